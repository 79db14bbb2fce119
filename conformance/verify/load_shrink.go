package verify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// shrinking returns the names and configs of the topics from which brokers constantly drop records, by compaction or
// retention. A history cannot determine what must remain of them, but their replicas can be compared.
func (n names) shrinking() map[string]map[string]*string {
	short := func(policy string) map[string]*string {
		return map[string]*string{
			"cleanup.policy": &policy, "segment.ms": new("300"), "retention.bytes": new("4096"),
			"min.cleanable.dirty.ratio": new("0.01"), "delete.retention.ms": new("100"),
		}
	}
	return map[string]map[string]*string{
		n.base + "-compacted": short("compact"), n.base + "-trimmed": short("delete"), n.base + "-both": short("compact,delete"),
	}
}

// startShrinking creates the topics that brokers compact or trim, and starts a plain and a transactional writer for
// each. The writers run under the context writers.
func (l *Load) startShrinking(ctx, writers context.Context) error {
	topics := l.names.shrinking()
	for topic, configs := range topics {
		if err := l.createTopics(ctx, configs, topic); err != nil {
			return err
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		for _, transactions := range []bool{false, true} {
			w := shrinkWriter{Load: l, topic: topic, process: topic, transactions: transactions}
			if transactions {
				w.process += "-transactions"
			}
			w.random = l.random(w.process)
			l.writers.run(writers, w.run)
		}
	}
	return nil
}

// A shrinkWriter repeatedly writes a few keys, deletes some with tombstones, and occasionally deletes all records
// before an acknowledged one.
type shrinkWriter struct {
	*Load
	topic, process string
	transactions   bool
	random         *rand.Rand
}

func (w shrinkWriter) run(ctx context.Context) error {
	options := []kgo.Opt{kgo.MaxBufferedRecords(100)}
	if w.transactions {
		options = append(options, kgo.TransactionalID(w.process), kgo.TransactionTimeout(w.options.TransactionTimeout))
	}
	return w.sessions(ctx, w.process, func(name string, sess *clientSession) error {
		sess.copies = !w.transactions || w.options.copiesTransactions()
		client, err := w.clientOf(sess, options...)
		if err != nil {
			return err
		}
		if w.granted(sess.ctx, client, name) == nil {
			w.paced(sess.ctx, 10*time.Millisecond, func() bool { return w.write(sess.ctx, client) == nil })
		}
		return nil
	})
}

// write produces a few random records and tombstones. A transactional writer does so in a transaction that it commits
// or aborts at random; a plain writer occasionally also deletes older records. After an error the client is unusable or
// its broker is down, and a new one must continue.
func (w shrinkWriter) write(ctx context.Context, client *kgo.Client) error {
	if w.transactions {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	var records []*kgo.Record
	for range 1 + w.random.IntN(8) {
		r := &kgo.Record{Topic: w.topic, Partition: w.random.Int32N(partitionsOfTopic), Key: fmt.Appendf(nil, "key %d", w.random.IntN(40))}
		if w.random.IntN(5) > 0 {
			r.Value = fmt.Appendf(nil, "%x", w.random.Uint64())
		}
		records = append(records, r)
	}
	results := client.ProduceSync(ctx, records...)
	if err := results.FirstErr(); err != nil {
		return err
	}
	if w.transactions {
		return client.EndTransaction(ctx, kgo.TransactionEndTry(w.random.IntN(3) > 0))
	}
	if w.random.IntN(100) == 0 {
		return w.deleteBefore(ctx, client, results[0].Record)
	}
	return nil
}

// deleteBefore sends DeleteRecords to raise the log start offset to that of r. It does not retry, and ignores a
// timeout: a broker may be down, and a topic that is only compacted rejects the request.
func (w shrinkWriter) deleteBefore(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.Offsets{r.Topic: {r.Partition: {Topic: r.Topic, Partition: r.Partition, At: r.Offset, LeaderEpoch: -1}}})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}
