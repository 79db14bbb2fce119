package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Reader creates a named client that reads sc.Topic from its start, without a consumer group.
func (sc *Scene) Reader(name string, opts ...kgo.Opt) *Client {
	all := []kgo.Opt{kgo.ConsumeTopics(sc.Topic), earliest()}
	return sc.Client(name, append(all, opts...)...)
}

// Take polls until it has received at least n records, counts them as processed, and returns their keys.
func (c *Client) Take(ctx context.Context, n int) (keys []string) {
	for len(keys) < n {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.scene.must(fmt.Errorf("%s has %d records, want %d: %w", c.Name, len(keys), n, err))
		}
		fetches.EachRecord(func(r *kgo.Record) {
			c.scene.ledger.count(keyOf(r), func(row *Row) { row.Processed++ })
			keys = append(keys, keyOf(r))
		})
	}
	return keys
}

// explainingTime is the timeout of transactions and requests that stay open while the user reads an explanation.
const explainingTime = 15 * time.Minute // brokers allow no longer transactions by default

// Transactor creates a named producer whose transactional id is sc.Group plus id, with a long transaction timeout.
// Producers with the same id fence each other.
func (sc *Scene) Transactor(name, id string, opts ...kgo.Opt) *Client {
	return sc.Producer(name, append(patient(sc.Group+"-"+id, explainingTime), opts...)...)
}

// write produces records with the given keys in one transaction, and commits or
// aborts it according to end.
func write(
	ctx context.Context, client *kgo.Client, end kgo.TransactionEndTry,
	keys ...string,
) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	for _, key := range keys {
		record := &kgo.Record{Key: []byte(key)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	return client.EndTransaction(ctx, end)
}

// Marks waits until partition 0 of sc.Topic has the given last stable offset and high watermark, and shows them in the
// demo's narration.
func (sc *Scene) Marks(ctx context.Context, stable, high int64) {
	sc.awaitMarks(ctx, stable, high)
	sc.Does(sc.Topic+"-0", "", "has last stable offset %d and high watermark %d", stable, high)
}

func (sc *Scene) awaitMarks(ctx context.Context, stable, high int64) {
	sc.must(until(ctx, func() error {
		committed, err := sc.endsFor(ctx, sc.Topic, kgo.ReadCommitted())
		if err != nil {
			return err
		}
		all, err := sc.ends(ctx, sc.Topic)
		if err == nil && (committed[0] != stable || all[0] != high) {
			err = fmt.Errorf("the last stable offset of %s-0 is %d and its high watermark %d, want %d and %d: %w",
				sc.Topic, committed[0], all[0], stable, high, errNotYet)
		}
		return err
	}))
}
