package released_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Names that both the writer and the later test of a data directory use.
const (
	openTopic, openTransaction = "open", "left-open"
	readTopic, readGroup       = "codecs", "readers"
	readBefore                 = 4 // records that readGroup has committed
	staticGroup                = "static"
	idempotentTopic            = "idempotent"
	openFor                    = 15 * time.Minute // transaction.max.timeout.ms
)

// A writer fills a broker with a sample of every kind of persistent state.
type writer struct {
	brokers []string
	admin   *kadm.Client
}

// topics lists the topics and their configs. None loses records by age. Small segments result in many files.
var topics = []struct {
	name       string
	partitions int32
	configs    map[string]string
}{
	{readTopic, 1, map[string]string{"max.message.bytes": "2000000"}},
	{idempotentTopic, 1, nil},
	{"transactions", 2, nil},
	{openTopic, 1, nil},
	{"segments", 1, map[string]string{"internal.segment.bytes": "1500"}},
	{"trimmed", 1, map[string]string{"internal.segment.bytes": "1500"}},
	{compacted, 1, map[string]string{"cleanup.policy": "compact", "internal.segment.bytes": "1500", cleanableRatio: "0.01"}},
	{"made-again", 3, nil},
	{"extended", 1, nil},
}

const (
	compacted      = "compacted"
	cleanableRatio = "min.cleanable.dirty.ratio"
)

// everything fills the broker with a sample of every kind of persistent state: topics, records, producers,
// transactions, groups, configs and quotas.
func (w *writer) everything(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		w.createTopics, w.codecs, w.idempotent, w.transactions, w.transform, w.segments, w.compact, w.consume, w.change,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// with calls do with a new client, and closes the client afterward.
func (w *writer) with(do func(*kgo.Client) error, options ...kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(w.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner())}, options...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	return do(client)
}

func (w *writer) createTopics(ctx context.Context) error {
	for _, t := range topics {
		if err := w.createTopic(ctx, t.name, t.partitions, t.configs); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) createTopic(ctx context.Context, name string, partitions int32, configs map[string]string) error {
	forever := "-1"
	all := map[string]*string{"retention.ms": &forever}
	for name, value := range configs {
		all[name] = &value
	}
	if _, err := w.admin.CreateTopic(ctx, partitions, -1, all, name); err != nil {
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	return nil
}

// codecs sends one batch with each compression codec, of records with and without key, value and headers.
func (w *writer) codecs(ctx context.Context) error {
	for name, codec := range map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	} {
		err := w.with(func(client *kgo.Client) error {
			return client.ProduceSync(ctx,
				&kgo.Record{Topic: readTopic, Key: []byte(name), Value: []byte(strings.Repeat(name+" ", 50)), Headers: []kgo.RecordHeader{{Key: "codec", Value: []byte(name)}, {Key: "null"}}},
				&kgo.Record{Topic: readTopic, Value: []byte{}},
				&kgo.Record{Topic: readTopic, Key: []byte{}},
			).FirstErr()
		}, kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(10*time.Millisecond))
		if err != nil {
			return fmt.Errorf("codec %s: %w", name, err)
		}
	}
	return nil
}

// one sends records one by one, each in its own batch.
func one(ctx context.Context, client *kgo.Client, records ...*kgo.Record) error {
	for _, r := range records {
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return fmt.Errorf("produce to %s: %w", r.Topic, err)
		}
	}
	return nil
}

// numbered returns n records for topic, with the values value-0, value-1, ... and keys that cycle through the given
// number of distinct keys.
func numbered(topic string, n, keys int) []*kgo.Record {
	all := make([]*kgo.Record, n)
	for i := range all {
		all[i] = &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", i%keys), Value: fmt.Append(nil, "value-", i)}
	}
	return all
}

// idempotent sends seven batches from an idempotent producer, which is more than a partition remembers per producer.
func (w *writer) idempotent(ctx context.Context) error {
	return w.with(func(client *kgo.Client) error { return one(ctx, client, numbered(idempotentTopic, 7, 7)...) })
}

// transactions writes one committed, one aborted and one open transaction.
func (w *writer) transactions(ctx context.Context) error {
	for id, end := range map[string]kgo.TransactionEndTry{"committed": kgo.TryCommit, "aborted": kgo.TryAbort} {
		err := w.with(func(client *kgo.Client) error {
			if err := client.BeginTransaction(); err != nil {
				return err
			}
			records := numbered("transactions", 4, 4)
			records[3].Partition = 1
			return errors.Join(one(ctx, client, records...), client.EndTransaction(ctx, end))
		}, kgo.TransactionalID(id))
		if err != nil {
			return fmt.Errorf("transaction %s: %w", id, err)
		}
	}
	return w.with(func(client *kgo.Client) error {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		return one(ctx, client, numbered(openTopic, 2, 2)...)
	}, kgo.TransactionalID(openTransaction), kgo.TransactionTimeout(openFor))
}

// transform consumes records in a group, and produces a record and commits the group's offsets in one transaction.
func (w *writer) transform(ctx context.Context) error {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(w.brokers...), kgo.TransactionalID("transformer"), kgo.ConsumerGroup("transformers"),
		kgo.ConsumeTopics(idempotentTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer session.Close()
	fetches := session.PollFetches(ctx)
	if err := errors.Join(fetches.Err(), session.Begin()); err != nil {
		return fmt.Errorf("transform: %w", err)
	}
	if err := session.ProduceSync(ctx, &kgo.Record{Topic: "transactions", Value: fmt.Append(nil, "records read: ", fetches.NumRecords())}).FirstErr(); err != nil {
		return fmt.Errorf("transform: %w", err)
	}
	if committed, err := session.End(ctx, kgo.TryCommit); err != nil || !committed {
		return fmt.Errorf("transform: committed %v, %w", committed, err)
	}
	return nil
}

// segments fills two topics with many segments, and raises the log start of one.
func (w *writer) segments(ctx context.Context) error {
	return w.with(func(client *kgo.Client) error {
		if err := errors.Join(one(ctx, client, numbered("segments", 60, 60)...), one(ctx, client, numbered("trimmed", 60, 60)...)); err != nil {
			return err
		}
		before := make(kadm.Offsets)
		before.Add(kadm.Offset{Topic: "trimmed", At: 37})
		deleted, err := w.admin.DeleteRecords(ctx, before)
		return errors.Join(err, deleted.Error())
	})
}

// compact fills a compacted topic, waits until the broker has compacted it, and then turns compaction off, so that
// later reads do not depend on timing.
func (w *writer) compact(ctx context.Context) error {
	const sent, keys = 200, 10
	return w.with(func(client *kgo.Client) error {
		records := numbered(compacted, sent, keys)
		records[sent-1].Value = nil // deletes its key
		if err := one(ctx, client, records...); err != nil {
			return err
		}
		r := &reader{client: client, admin: w.admin}
		for left := sent; left > sent/2; time.Sleep(pollInterval) {
			topics, err := w.admin.ListTopics(ctx, compacted)
			if err != nil {
				return err
			}
			all, _, err := r.fetch(ctx, topics[compacted], topics[compacted].Partitions[0], kgo.ReadUncommitted())
			if err != nil {
				return err
			}
			left = len(all)
		}
		return w.configure(ctx, compacted, cleanableRatio, "1")
	})
}

func (w *writer) configure(ctx context.Context, topic, name, value string) error {
	changed, err := w.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err != nil {
		return err
	}
	return changed[0].Err
}

// staticMember returns the options of a member that does not leave its group when it closes (KIP-345).
func staticMember() []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(staticGroup), kgo.InstanceID("stays"), kgo.SessionTimeout(openFor),
		kgo.ConsumeTopics(readTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit(),
	}
}

// consume creates three groups: one in the middle of a topic, one with an absent static member, and one that never had a member.
func (w *writer) consume(ctx context.Context) error {
	err := w.with(func(client *kgo.Client) error {
		fetches := client.PollRecords(ctx, readBefore)
		if err := fetches.Err(); err != nil {
			return err
		}
		return client.CommitRecords(ctx, fetches.Records()...)
	}, kgo.ConsumerGroup(readGroup), kgo.ConsumeTopics(readTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	if err != nil {
		return fmt.Errorf("group %s: %w", readGroup, err)
	}
	err = w.with(func(client *kgo.Client) error { return client.PollRecords(ctx, 1).Err() }, staticMember()...)
	if err != nil {
		return fmt.Errorf("static member: %w", err)
	}
	offsets := make(kadm.Offsets)
	offsets.Add(kadm.Offset{Topic: idempotentTopic, At: 3, LeaderEpoch: -1, Metadata: "by hand"})
	answer, err := w.admin.CommitOffsets(ctx, "by-hand", offsets)
	return errors.Join(err, answer.Error())
}

// change alters existing state: it adds partitions, recreates a topic under the same name, and sets a broker config and a quota.
func (w *writer) change(ctx context.Context) error {
	if _, err := w.admin.UpdatePartitions(ctx, 3, "extended"); err != nil {
		return err
	}
	if _, err := w.admin.DeleteTopic(ctx, "made-again"); err != nil {
		return err
	}
	for {
		err := w.createTopic(ctx, "made-again", 1, nil)
		if err == nil {
			break
		}
		if !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
	}
	value, user := "1234567", "reader"
	if _, err := w.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.flush.interval.ms", Value: &value}}); err != nil {
		return err
	}
	_, err := w.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1e6}},
	}})
	return err
}
