package await

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/protocol"
)

// Records waits until a topic has count committed records, and returns the oldest count of them, sorted by partition
// and offset. Age is decided by timestamps between partitions, and by offsets within one. At the timeout, it returns
// the records found so far with the error. A count of 0 returns all current records. If the topic has more than count
// records, Records calls Note, because a test that compares the result would miss a duplicate.
func (c *Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	r := &records{Cluster: c, admin: kadm.NewClient(c.Client), topic: topic, at: map[int32]cursor{}, found: oldest{count: max(count, 0)}}
	err := c.until(ctx, func(ctx context.Context) (bool, error) {
		err := r.read(ctx)
		return r.found.Len() >= count, err
	}, func(ctx context.Context) string { return r.missing(ctx, count) })
	if err == nil && r.found.more && c.Note != nil {
		c.Note(fmt.Sprintf("%s has more than the %s that you asked for, and you get only the oldest. "+
			"To see duplicates, read all records: leave out the count", topic, protocol.Count(count, "committed record")))
	}
	return r.found.sorted(), err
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
	known bool // the topic exists
	id    kadm.TopicID
	at    map[int32]cursor
	found oldest
}

// read fetches the topic's committed records that have arrived since the last call, and adds them to r.found, which
// keeps the oldest. It starts over if the topic was recreated.
func (r *records) read(ctx context.Context) error {
	topics, err := r.admin.ListTopicsWithInternal(ctx, r.topic)
	if err != nil {
		return err
	}
	detail := topics[r.topic]
	if errors.Is(detail.Err, kerr.UnknownTopicOrPartition) {
		return nil // it may be created later
	} else if detail.Err != nil {
		return detail.Err
	}
	if detail.ID != r.id {
		r.id, r.found = detail.ID, oldest{count: r.found.count}
		clear(r.at)
	}
	r.known = true
	starts, err := r.admin.ListStartOffsets(ctx, r.topic)
	if err != nil {
		return err
	}
	ends, err := r.admin.ListCommittedOffsets(ctx, r.topic)
	if err != nil {
		return err
	}
	for _, p := range detail.Partitions.Sorted() {
		start, _ := starts.Lookup(r.topic, p.Partition)
		end, _ := ends.Lookup(r.topic, p.Partition)
		if err := errors.Join(start.Err, end.Err); err != nil {
			return err
		}
		if err := r.readPartition(ctx, detail, p.Partition, start.Offset, end.Offset); err != nil {
			return err
		}
	}
	return nil
}

// readPartition adds the committed records of a partition to r.found, which keeps the oldest, from where the last call
// stopped, or start, up to the offset end. It stops early at the first record that is not among the oldest.
func (r *records) readPartition(ctx context.Context, topic kadm.TopicDetail, partition int32, start, end int64) error {
	at := r.at[partition]
	defer func() { r.at[partition] = at }()
	if at.next = max(at.next, start); at.next >= end {
		return nil
	}
	read, err := logread.Records(ctx, r.Client, topic, partition, at.next, func(one *kgo.Record) error {
		time := max(at.time, one.Timestamp.UnixMilli())
		if one.Offset >= end || !r.found.offer(aged{one, time}) {
			return errEnough
		}
		at = cursor{one.Offset + 1, time}
		if r.reserve == nil {
			return nil
		}
		return r.reserve(r.found.bytes)
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	at.next = read.Read
	return nil
}

func (r *records) missing(ctx context.Context, count int) string {
	if !r.known {
		return r.noSuchTopic(ctx, r.topic)
	}
	text := fmt.Sprintf("%s has %s instead of %d", r.topic, protocol.Count(r.found.Len(), "committed record"), count)
	if open := r.openTransactions(ctx, r.topic); len(open) > 0 {
		text += "; " + openText(open)
	}
	return text
}

// openText returns a message that the given open transactions block read_committed consumers.
func openText(open []string) string {
	if len(open) == 1 {
		return fmt.Sprintf("transaction %s is open, and read_committed consumers stop at its first record", open[0])
	}
	return fmt.Sprintf("the transactions %s are open, and read_committed consumers stop at their first record", strings.Join(open, " and "))
}
