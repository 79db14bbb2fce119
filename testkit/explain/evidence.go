package explain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/testkit/logread"
	"github.com/oncelog/oncelog/txn"
)

// stateTopic is the topic in which coordinators store the state of transactional ids.
const stateTopic = "__transaction_state"

// Gather collects the evidence about a transactional id from any Kafka-compatible broker, except for the events. Parts
// that it could not get are described in Unknown. It fails if the coordinator cannot be queried.
func Gather(ctx context.Context, client *kgo.Client, id string) (Evidence, error) {
	admin := kadm.NewClient(client)
	k := Evidence{ID: id, Now: time.Now(), Partition: -1}
	all, err := admin.DescribeTransactions(ctx, id)
	if err != nil {
		return k, err
	}
	switch d := all[id]; {
	case d.Err == nil:
		k.Described = &d
	case !errors.Is(d.Err, kerr.TransactionalIDNotFound):
		return k, fmt.Errorf("describe %s: %w", id, d.Err)
	}
	if err := k.readRecords(ctx, client); err != nil {
		k.Unknown = append(k.Unknown, fmt.Sprintf("the history: %s cannot be read: %v", stateTopic, err))
	}
	if k.Described == nil {
		return k, nil
	}
	if err := k.fetchHeld(ctx, admin); err != nil {
		k.Unknown = append(k.Unknown, fmt.Sprintf("which readers it blocks: %v", err))
	}
	return k, nil
}

// readRecords reads the id's records from __transaction_state into k.Records, and sets k.Partition.
func (k *Evidence) readRecords(ctx context.Context, client *kgo.Client) error {
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, stateTopic)
	if err != nil {
		return err
	}
	topic := topics[stateTopic]
	if len(topic.Partitions) > 0 {
		k.Partition = shard.PartitionFor(k.ID, int32(len(topic.Partitions)))
	}
	buffers := new(record.Buffers)
	_, err = logread.Batches(ctx, client, topic, max(k.Partition, 0), 0, func(b record.Batch) error {
		if b.IsControl() {
			return nil
		}
		for r, err := range b.Records(buffers) {
			if err != nil {
				return err
			}
			id, t, err := txn.Decode(r)
			if err != nil {
				return fmt.Errorf("record at offset %d: %w", r.Offset, err)
			}
			if id == k.ID {
				k.Records = append(k.Records, Record{Offset: r.Offset, At: time.UnixMilli(r.Timestamp), Transaction: t})
			}
		}
		return nil
	})
	return err
}

// fetchHeld fills k.Held with the transaction's first offset, the last stable offset and the high watermark of each of
// its partitions.
func (k *Evidence) fetchHeld(ctx context.Context, admin *kadm.Client) error {
	set := k.Described.Topics
	if len(set) == 0 {
		return nil
	}
	producers, err := admin.DescribeProducers(ctx, set)
	if err != nil {
		return err
	}
	stable, err := admin.ListCommittedOffsets(ctx, set.Topics()...)
	if err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx, set.Topics()...)
	if err != nil {
		return err
	}
	for _, p := range set.Sorted() {
		for _, number := range p.Partitions {
			h := Held{Topic: p.Topic, Partition: number, First: -1, LastStable: -1, HighWatermark: -1}
			if producer, ok := producers[p.Topic].Partitions[number].ActiveProducers[k.Described.ProducerID]; ok {
				h.First = producer.CurrentTxnStartOffset
			}
			if o, ok := stable.Lookup(p.Topic, number); ok && o.Err == nil {
				h.LastStable = o.Offset
			}
			if o, ok := ends.Lookup(p.Topic, number); ok && o.Err == nil {
				h.HighWatermark = o.Offset
			}
			k.Held = append(k.Held, h)
		}
	}
	return nil
}

// Transaction returns the history of q.TransactionalID on any broker. q.Events must return only the events of that id, and nil
// if no broker has sent any. expiration is the brokers' transactional.id.expiration.ms, or 0 if it is not known.
func Transaction(ctx context.Context, client *kgo.Client, q Query, expiration time.Duration) (*History, error) {
	known, err := Gather(ctx, client, q.TransactionalID)
	if err != nil {
		return nil, err
	}
	events, missing, err := q.Events(ctx)
	if err != nil {
		return nil, err
	}
	known.Events, known.Told = events, events != nil
	known.Unknown = append(known.Unknown, missing...)
	known.Expires = expiration
	return new(Tell(known)), nil
}
