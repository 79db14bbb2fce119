package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file has the part of a clear that runs on the leader of each partition.

// A namedPartition identifies a partition by the name of its topic.
type namedPartition struct {
	Topic string `json:"topic"`
	Index int32  `json:"index"`
}

func (p namedPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

func (p namedPartition) compare(o namedPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, o.Topic), cmp.Compare(p.Index, o.Index))
}

func noLeaderError(p namedPartition) error {
	return kafkaerr.New(kerr.LeaderNotAvailable, "partition %s has no leader: start the brokers that are down, then try again", p)
}

// A clearRange holds the offsets [From, To) that a clear deletes in one partition.
type clearRange struct {
	namedPartition
	TopicID     cluster.UUID     `json:"topicId"`
	LeaderEpoch int32            `json:"leaderEpoch"`
	From        int64            `json:"from"`
	To          int64            `json:"to"`
	Open        []int64          `json:"open,omitempty"`        // the producer ids with an open transaction
	ShareStarts map[string]int64 `json:"shareStarts,omitempty"` // of the share groups to which the leader delivers now
}

func (r clearRange) isEmpty() bool { return r.To <= r.From }

// localClearRanges returns a range for each partition that this broker leads. It is empty if the topic is not cleared.
func (b *core) localClearRanges(ctx context.Context, shareGroups []string) (ranges []clearRange, err error) {
	for name, t := range b.topics.load().names {
		for i, p := range t.partitions {
			if p == nil || !p.Leadership().Ready || p.Fenced() {
				continue
			}
			r := clearRange{namedPartition: namedPartition{name, int32(i)}, TopicID: t.ID, LeaderEpoch: p.Leadership().Epoch}
			if !t.Internal && name != registrystore.Topic {
				if err := b.fillClearRange(ctx, &r, p, shareGroups); err != nil {
					return ranges, fmt.Errorf("partition %s: %w", r.namedPartition, err)
				}
			}
			ranges = append(ranges, r)
		}
	}
	return ranges, nil
}

// fillClearRange sets the offsets of r, and the state of the partition's producers and share groups.
func (b *core) fillClearRange(ctx context.Context, r *clearRange, p *replication.Partition, shareGroups []string) (err error) {
	if end := p.EndOffset(); p.CommittedEnd(ctx) < end { // with acks=1, a test has its response before the followers have the record
		return kafkaerr.New(kerr.NotEnoughReplicas, "no majority of its replicas has the newest records")
	}
	view := viewOf(p)
	r.From = view.StartOffset()
	if r.To, err = endOfCommitted(&view); err != nil {
		return err
	}
	for _, producer := range p.Log().Producers() {
		if producer.TxnFirstOffset >= 0 {
			r.Open = append(r.Open, producer.ProducerID)
		}
	}
	if r.isEmpty() { // no group can be behind
		return nil
	}
	r.ShareStarts = map[string]int64{}
	for _, group := range shareGroups {
		if start, _, ok := b.shares.Records(delivery.Key{Group: group, Topic: r.TopicID, Partition: r.Index}); ok {
			r.ShareStarts[group] = start
		}
	}
	return nil
}

// endOfCommitted returns the offset after the last committed record before the last stable offset, or the log start
// offset if there is none. It searches backwards, in ranges that grow.
func endOfCommitted(view *log.View) (int64, error) {
	const firstRange, growth = 2, 8 // most logs end with a record, or with a record and its marker
	start, upTo := view.StartOffset(), view.LastStableOffset()
	for size := int64(firstRange); upTo > start; size *= growth {
		from := max(upTo-size, start)
		if end, err := endOfCommittedIn(view, from, upTo); err != nil || end >= 0 {
			return end, err
		}
		upTo = from
	}
	return start, nil
}

// endOfCommittedIn returns the offset after the last batch with committed records among those that overlap [from, upTo), or -1.
func endOfCommittedIn(view *log.View, from, upTo int64) (end int64, err error) {
	const maxBytes = 64 << 10
	var batches []byte
	var aborted []log.AbortedTxn
	for end = -1; from < upTo; {
		batches, aborted, err = view.ReadCommitted(batches[:0], aborted[:0], from, view.LastStableOffset(), maxBytes, true)
		if err != nil || len(batches) == 0 {
			return end, err
		}
		for rest := batches; len(rest) > 0; rest = rest[record.Batch(rest).Size():] {
			batch := record.Batch(rest)
			if from = batch.NextOffset(); hasCommittedRecords(batch, aborted) {
				end = from
			}
		}
	}
	return end, nil
}

// hasCommittedRecords reports whether a read_committed consumer gets records from a batch before the last stable offset.
func hasCommittedRecords(b record.Batch, aborted []log.AbortedTxn) bool {
	contains := func(t log.AbortedTxn) bool {
		return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= t.LastOffset
	}
	isAborted := b.IsTransactional() && slices.ContainsFunc(aborted, contains)
	return !b.IsControl() && b.Count() > 0 && !isAborted
}

// deleteLocalRanges deletes those of the ranges whose partitions this broker leads, and returns these partitions.
func (b *core) deleteLocalRanges(ctx context.Context, ranges []clearRange) (deleted []namedPartition, err error) {
	partitionOf := func(r clearRange) *replication.Partition {
		return b.node.Partition(replication.PartitionID{TopicID: r.TopicID, Partition: r.Index})
	}
	led := slices.DeleteFunc(slices.Clone(ranges), func(r clearRange) bool {
		p := partitionOf(r)
		return p == nil || !p.Leadership().Ready
	})
	for i, failure := range forEachLimited(led, func(r clearRange) error { return b.deleteRange(ctx, partitionOf(r), r) }) {
		if failure != nil {
			err = cmp.Or(err, fmt.Errorf("partition %s: %w", led[i].namedPartition, failure))
		} else {
			deleted = append(deleted, led[i].namedPartition)
		}
	}
	return deleted, err
}

// deleteRange deletes r in p, and reports that as an event. p is nil if the replica was removed meanwhile.
func (b *core) deleteRange(ctx context.Context, p *replication.Partition, r clearRange) error {
	if p == nil {
		return kerr.NotLeaderForPartition
	}
	if err := p.RaiseStartOffset(ctx, r.To); err != nil {
		return err
	}
	e := event.Of(event.Broker)
	e.State, e.Topic, e.Partition, e.Offset, e.LastOffset = "cleared", r.Topic, r.Index, r.From, r.To-1
	b.events.Add(&e)
	return nil
}
