package await

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/logread"
)

// Records returns the records of a topic that a read_committed consumer gets, sorted by partition
// and offset. At the timeout, it returns those found so far with the error.
//
// With a count, it waits until the topic exists and has that many, and returns all that are there.
//
// With a count of 0, a missing topic is an error. Records then waits up to 2 s for the transactions
// that were open at the call, and until the timeout if committed records lie behind one of them.
//
// While c.Faults has a rule, Records first waits for the connected groups and for a quiet period; see settle.
//
// Records calls Note if it has stopped at a transaction, if a rule holds a Produce request for
// the topic, and if a group is behind.
func (c *Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	r := c.newRecords(topic, max(count, 0))
	c.noteLateWrite(ctx)
	hasRule := len(c.rules()) > 0 || c.Faults != nil && c.Faults.HasEndedEarly()
	err := r.wait(ctx, hasRule && c.Tests.hasHistory())
	slices.SortStableFunc(r.found, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	if err != nil {
		return r.found, err
	}
	if !r.known {
		return nil, noTopicError{&MissingError{endSentence(c.noSuchTopic(ctx, topic)) + " " + noTopicAdvice}}
	}
	c.Reads.remember(r)
	if count > 0 {
		c.coverInputs(ctx)
	}
	if r.held != "" {
		c.notef("%s", r.held)
	}
	if len(r.tails) > 0 && (count == 0 || r.mayHide()) {
		c.notef("the read has left out records of %s: %s", topic, r.text())
	}
	if !hasRule && c.Tests.hasHistory() {
		c.noteBehind(ctx)
	}
	return r.found, nil
}

// wait reads until there are enough records. If settles is set, it then waits for the effects of the faults, and reads the rest.
func (r *records) wait(ctx context.Context, settles bool) error {
	read := func() error {
		r.enough = false
		if err := r.until(ctx, r.done, r.missing); err != nil {
			return r.withDownBrokers(ctx, err)
		}
		return nil
	}
	if !settles || r.count > 0 {
		if err := read(); err != nil || !settles {
			return err
		}
	}
	if err := r.settle(ctx); err != nil {
		return err
	}
	return read()
}

const noTopicAdvice = "If it must stay empty, create it with --topic (in Go, with Options.Topics). " +
	"If the test polls, read with a count instead, which waits for the topic"

// A noTopicError is the error of a read that does not wait for its topic.
type noTopicError struct{ error }

func (e noTopicError) Unwrap() error { return e.error }

// recordOverhead and headerOverhead approximate the bytes that a record and a header take in memory
// besides their contents.
const recordOverhead, headerOverhead = 200, 48

// records is a wait for the records of a topic.
type records struct {
	*Cluster
	blockage
	admin *kadm.Client
	topic string
	count int

	known  bool // the topic exists
	detail kadm.TopicDetail
	at     map[int32]int64 // by partition, the offset up to which the records were read
	found  []*kgo.Record   // in the order of the offsets within each partition
	bytes  int64           // of found

	// The transactions before ends delay the read. So that a busy producer cannot prolong it, these
	// fields no longer change once there are enough records.
	ends   map[int32]int64 // the high watermarks
	stable map[int32]int64 // the last stable offsets; they are listed after ends, and can be higher
	listed time.Time       // when ends was set
	held   string          // the note about a Produce request that a rule held just before that
	enough bool
}

func (c *Cluster) newRecords(topic string, count int) *records {
	r := &records{Cluster: c, admin: kadm.NewClient(c.Client), topic: topic, count: count}
	r.startOver()
	return r
}

// startOver discards all that was read.
func (r *records) startOver() {
	r.at, r.found, r.bytes = map[int32]int64{}, nil, 0
	r.ends, r.enough = nil, false
	r.blockage = blockage{tails: map[int32]*tail{}}
}

func (r *records) done(ctx context.Context) (bool, error) {
	topics, err := r.admin.ListTopicsWithInternal(ctx, r.topic)
	if err != nil {
		return false, err
	}
	detail := topics[r.topic]
	if errors.Is(detail.Err, kerr.UnknownTopicOrPartition) { // it may be created later
		r.known = false
		return r.count == 0 && !r.isKnownElsewhere(ctx), nil
	} else if detail.Err != nil {
		return false, detail.Err
	}
	if detail.ID != r.detail.ID {
		r.startOver()
	}
	r.known, r.detail = true, detail
	if err := r.read(ctx, r.keep); err != nil {
		return false, err
	}
	if r.enough = len(r.found) >= r.count; !r.enough {
		return false, nil
	}
	if err := r.examine(ctx); err != nil {
		return false, err
	}
	// This takes at most half of the time, so that it ends in a note even with a short timeout.
	hasWaited := time.Since(r.listed) >= min(openTime, timeLeft(ctx))
	if r.count > 0 {
		return hasWaited || !r.mayBeEnding(), nil
	}
	return len(r.tails) == 0 || hasWaited && !r.mayHide(), nil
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

// read passes to each the committed records from r.at up to the last stable offsets, and advances
// r.at. An error from each stops it.
func (r *records) read(ctx context.Context, each func(*kgo.Record) error) error {
	starts, err := offsetsOf(ctx, r.detail, r.admin.ListStartOffsets)
	if err != nil {
		return err
	}
	if !r.enough {
		if r.held, err = r.heldWrite(ctx); err != nil {
			return err
		}
		ends, err := offsetsOf(ctx, r.detail, r.admin.ListEndOffsets)
		if err != nil {
			return err
		}
		r.ends, r.listed = ends, time.Now()
	}
	stable, err := offsetsOf(ctx, r.detail, r.admin.ListCommittedOffsets)
	if err != nil {
		return err
	}
	r.stable = stable
	for _, p := range r.detail.Partitions.Sorted() {
		r.at[p.Partition] = max(r.at[p.Partition], starts[p.Partition])
		if err := r.readPartition(ctx, p.Partition, stable[p.Partition], each); err != nil {
			return err
		}
	}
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

// readPartition implements read for one partition, up to the offset end.
func (r *records) readPartition(ctx context.Context, partition int32, end int64, each func(*kgo.Record) error) error {
	if r.at[partition] >= end {
		return nil
	}
	read, err := logread.Records(ctx, r.Client, r.detail, partition, r.at[partition], func(one *kgo.Record) error {
		if one.Offset >= end {
			return errEnough
		}
		r.at[partition] = one.Offset + 1
		return each(one)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	r.at[partition] = read.Read
	return nil
}

// keep adds a record to r.found. It copies the contents, which would otherwise retain a whole response.
func (r *records) keep(one *kgo.Record) error {
	one.Key, one.Value = bytes.Clone(one.Key), bytes.Clone(one.Value)
	size := recordOverhead + len(one.Key) + len(one.Value)
	for i, h := range one.Headers {
		one.Headers[i].Value = bytes.Clone(h.Value)
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	r.found, r.bytes = append(r.found, one), r.bytes+int64(size)
	if r.reserve == nil {
		return nil
	}
	return r.reserve(r.bytes)
}

func (r *records) missing(ctx context.Context) string {
	switch {
	case !r.known:
		return r.noSuchTopic(ctx, r.topic)
	case len(r.found) < r.count:
		text := fmt.Sprintf("%s has %s instead of %d", r.topic, phrase.Count(len(r.found), "committed record"), r.count)
		if r.examine(ctx) != nil || len(r.tails) == 0 { // the message is useful without the transactions
			return text
		}
		if r.hidden() != nil {
			text += ", and more that consumers do not get yet"
		}
		return text + "; " + r.text()
	case r.hidden() != nil:
		return fmt.Sprintf("%s has committed records that consumers do not get yet: %s", r.topic, r.text())
	case r.unlisted != nil:
		return fmt.Sprintf("%s may have committed records that consumers do not get yet: %s", r.topic, r.text())
	}
	return fmt.Sprintf("the time was over before all of %s was read", r.topic)
}
