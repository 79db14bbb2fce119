package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/logread"
)

// Records waits until a topic has count committed records, and returns the oldest count of them, sorted by partition
// and offset. Age is decided by timestamps between partitions, and by offsets within one. At the timeout, it returns
// the records found so far with the error. A count of 0 returns all current records. If the topic has more than count
// records, Records calls Note, because a test that compares the result would miss a duplicate.
//
// Unlike a read_committed consumer, Records does not stop at an open transaction, or at one whose markers are overdue. It
// calls Note in these cases, if a rule holds a Produce request for the topic, and if the topic does not exist.
func (c *Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	r := &records{Cluster: c, admin: kadm.NewClient(c.Client), topic: topic, count: max(count, 0)}
	r.startOver(kadm.TopicID{})
	if err := c.until(ctx, r.done, r.missing); err != nil {
		return r.result.sorted(), c.withDownBrokers(ctx, err)
	}
	if !r.known {
		c.notef("the read has checked nothing: %s", c.noSuchTopic(ctx, topic))
	}
	c.Reads.remember(r)
	c.markInput(topic, false)
	if count > 0 {
		c.coverInputs(ctx)
	}
	if r.held != "" {
		c.notef("%s", r.held)
	}
	if r.result.more {
		c.notef("%s has more than the %s that you asked for, and you get only the oldest. "+
			"To see duplicates, read all records: leave out the count (oncelog wait: use --all)",
			topic, phrase.Count(count, "committed record"))
	}
	for _, d := range r.doubts[:min(len(r.doubts), maxNamed)] {
		c.notef("%s", d.text)
	}
	if more := len(r.doubts) - maxNamed; more > 0 {
		c.notef("%s has %s without a marker", topic, phrase.Count(more, "more transaction"))
	}
	return r.result.sorted(), nil
}

// A cursor is the read position in a partition.
type cursor struct {
	next int64 // the records before it were offered
	time int64 // their latest timestamp
}

// records is a wait for the records of a topic.
type records struct {
	*Cluster
	admin *kadm.Client
	topic string
	count int

	known  bool // the topic exists
	id     kadm.TopicID
	ends   map[int32]int64 // the high watermarks; kept once there are enough records, so that a busy producer cannot prolong the wait
	listed time.Time       // when ends was set
	at     map[int32]cursor
	stable oldest          // of the records before the last stable offsets
	result *oldest         // of those, and of the committed records behind them
	tails  map[int32]*tail // of the partitions whose last stable offset is before ends
	doubts []doubt         // about transactions without a marker
	held   string          // the note about a Produce request that a rule held just before ends was set
}

// startOver discards all that was read, because the topic now has the given ID.
func (r *records) startOver(id kadm.TopicID) {
	r.id, r.stable, r.result = id, oldest{count: r.count}, &r.stable
	r.at, r.tails, r.ends, r.doubts = map[int32]cursor{}, map[int32]*tail{}, nil, nil
}

func (r *records) done(ctx context.Context) (bool, error) {
	topics, err := r.admin.ListTopicsWithInternal(ctx, r.topic)
	if err != nil {
		return false, err
	}
	detail := topics[r.topic]
	if errors.Is(detail.Err, kerr.UnknownTopicOrPartition) { // it may be created later
		return r.count == 0 && !r.isKnownElsewhere(ctx), nil
	} else if detail.Err != nil {
		return false, detail.Err
	}
	if r.known = true; detail.ID != r.id {
		r.startOver(detail.ID)
	}
	if err := r.read(ctx, detail); err != nil {
		return false, err
	}
	if r.result.Len() < r.count {
		r.ends = nil
		return false, nil
	}
	// A doubt takes at most half of the time, so that it ends in a note even with a short timeout.
	return !slices.ContainsFunc(r.doubts, func(d doubt) bool { return time.Since(r.listed) < min(d.timeout, timeLeft(ctx)) }), nil
}

// isKnownElsewhere reports whether any broker that responds has the topic. Brokers learn of a new topic at different times.
func (r *records) isKnownElsewhere(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	var known atomic.Bool
	var requests sync.WaitGroup
	for _, broker := range r.Client.DiscoveredBrokers() {
		requests.Go(func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.topic}}
			response, err := request.RequestWith(ctx, broker)
			if err == nil && len(response.Topics) == 1 && response.Topics[0].ErrorCode == 0 {
				known.Store(true)
			}
		})
	}
	requests.Wait()
	return known.Load()
}

// read updates r.result and r.doubts with the topic's records before r.ends, which it sets if they are nil.
func (r *records) read(ctx context.Context, topic kadm.TopicDetail) error {
	starts, err := offsetsOf(ctx, topic, r.admin.ListStartOffsets)
	if err != nil {
		return err
	}
	if r.ends == nil {
		if r.held, err = r.heldWrite(ctx); err != nil {
			return err
		}
		if r.ends, err = offsetsOf(ctx, topic, r.admin.ListEndOffsets); err != nil {
			return err
		}
		r.listed = time.Now()
	}
	for _, p := range topic.Partitions.Sorted() {
		blocked, err := r.readStable(ctx, topic, p.Partition, starts[p.Partition])
		if err != nil {
			return err
		}
		switch known := r.tails[p.Partition] != nil; {
		case blocked && !known:
			r.tails[p.Partition] = newTail(p.Partition, r.at[p.Partition])
		case !blocked && known:
			delete(r.tails, p.Partition)
			r.result = &r.stable
		}
	}
	if len(r.tails) > 0 {
		return r.readUnstable(ctx, topic)
	}
	r.result, r.doubts = &r.stable, nil
	return nil
}

// offsetsOf returns the offset that list finds for each partition of a topic, or an error if it lacks any.
func offsetsOf(
	ctx context.Context, topic kadm.TopicDetail, list func(context.Context, ...string) (kadm.ListedOffsets, error),
) (map[int32]int64, error) {
	listed, err := list(ctx, topic.Topic)
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for partition := range topic.Partitions {
		one, found := listed.Lookup(topic.Topic, partition)
		if !found || one.Err != nil {
			return nil, cmp.Or[error](one.Err, kerr.UnknownTopicOrPartition)
		}
		offsets[partition] = one.Offset
	}
	return offsets, nil
}

// readStable adds the committed records of a partition to r.stable, from where the last call stopped, or start. It stops
// at r.ends, at the first record that is not among the oldest, or at the last stable offset, which it reports as blocked.
func (r *records) readStable(ctx context.Context, topic kadm.TopicDetail, partition int32, start int64) (blocked bool, err error) {
	at := r.at[partition]
	defer func() { r.at[partition] = at }()
	if at.next = max(at.next, start); at.next >= r.ends[partition] {
		return false, nil
	}
	read, err := logread.Records(ctx, r.Client, topic, partition, at.next, func(one *kgo.Record) error {
		if r.tails[partition] != nil { // r.result may have the record already
			r.result = &r.stable
		}
		err := r.offer(&r.stable, &at, one)
		if err != nil || r.result == &r.stable {
			return err
		}
		r.result.offer(aged{one, at.time})
		return r.reserveFor(r.result)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return false, err
	}
	at.next = read.Read
	return err == nil && at.next < r.ends[partition], nil
}

// offer adds a record to found and advances at. It returns errEnough if the record is behind r.ends, or not among the oldest.
func (r *records) offer(found *oldest, at *cursor, one *kgo.Record) error {
	latest := max(at.time, one.Timestamp.UnixMilli())
	if one.Offset >= r.ends[one.Partition] || !found.offer(aged{one, latest}) {
		return errEnough
	}
	*at = cursor{one.Offset + 1, latest}
	return r.reserveFor(found)
}

func (r *records) reserveFor(found *oldest) error {
	if r.reserve == nil {
		return nil
	}
	return r.reserve(found.bytes)
}

func (r *records) missing(ctx context.Context) string {
	if !r.known {
		return r.noSuchTopic(ctx, r.topic)
	}
	if r.result.Len() >= r.count {
		return fmt.Sprintf("the time was over before all of %s was read", r.topic)
	}
	text := fmt.Sprintf("%s has %s instead of %d", r.topic, phrase.Count(r.result.Len(), "committed record"), r.count)
	if open := progress.OpenTransactions(ctx, r.Client, r.topic); len(open) > 0 {
		text += "; " + openText(open)
	}
	return text
}

// openText returns a message that the given open transactions block read_committed consumers.
func openText(transactions []kadm.DescribedTransaction) string {
	var open []string
	for _, t := range transactions {
		open = append(open, t.TxnID)
	}
	if len(open) == 1 {
		return fmt.Sprintf("transaction %s is open, and read_committed consumers stop at its first record", open[0])
	}
	return fmt.Sprintf("the transactions %s are open, and read_committed consumers stop at their first record", strings.Join(open, " and "))
}
