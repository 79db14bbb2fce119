package demo

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var autoCommit = Demo{
	Name:      "auto-commit",
	Title:     "What does auto-commit commit?",
	Question:  "Does enable.auto.commit=true lose records?",
	Scenarios: []int{26, 27},
	Summary:   "Auto-commit can lose records if it commits them before their work is done, and can repeat them otherwise.",
	Moral: []string{
		"Auto-commit commits the records of earlier polls, in Kafka's Java client and in franz-go. If you process records in " +
			"the loop that polls, they are done by then. On close, librdkafka can commit past unread records of transactions, " +
			"unless you set enable.auto.offset.store=false and store offsets yourself.",
		"If such a consumer is killed, at least the records of its last poll are processed again. But Java's close() commits " +
			"the last poll too: if an exception closes the consumer, the rest of those records is lost.",
		"Auto-commit loses records if you hand them to other threads, or if a client commits records that poll has just " +
			"returned, as librdkafka (confluent-kafka) and aiokafka do. With these, disable auto-commit, and commit explicit " +
			"offsets after the work.",
	},
	Correction: "\"enable.auto.commit=true with a tiny auto.commit.interval.ms is at most once.\" The interval sets how " +
		"often the client commits, not what. A record that was processed after the last commit is processed again after a crash.",
	Needs: Needs{Brokers: 1},
	Code:  []string{"workWhilePolling", "byItself", "greedily"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "process records in the loop that polls", Effect: "packed", Doubled: 1,
			Code: []string{"byItself", "workWhilePolling"}, Play: func(ctx context.Context, sc *Scene) {
				sc.packed(ctx, 3, byItself())
			}},
		{Name: "commit records as soon as poll returns them", Effect: "packed", Lost: 2,
			Code: []string{"greedily", "workWhilePolling"}, Play: func(ctx context.Context, sc *Scene) {
				sc.packed(ctx, 6, greedily())
			}},
	},
}

// workWhilePolling polls up to three records and processes them all before it
// returns to poll again.
func workWhilePolling(
	ctx context.Context, client *kgo.Client, work func(*kgo.Record) error,
) error {
	fetches := client.PollRecords(ctx, 3)
	if err := fetches.Err(); err != nil {
		return err
	}
	for _, r := range fetches.Records() {
		if err := work(r); err != nil {
			return err
		}
	}
	return nil
}

// byItself returns the options of a consumer that commits the records of
// earlier polls every 100 ms (enable.auto.commit=true,
// auto.commit.interval.ms=100).
func byItself() []kgo.Opt {
	return []kgo.Opt{kgo.AutoCommitInterval(100 * time.Millisecond)}
}

// greedily returns the options of a consumer that commits every 100 ms,
// including the records of the latest poll. librdkafka and aiokafka also commit
// those records; Kafka's Java client has no such setting.
func greedily() []kgo.Opt {
	return []kgo.Opt{
		kgo.AutoCommitInterval(100 * time.Millisecond),
		kgo.GreedyAutoCommit(),
	}
}

// packed runs the demo scene in which an auto-committing consumer with the options how is killed at order-5, after it
// has processed order-4 and the group's committed offset has reached committed. A second consumer continues.
func (sc *Scene) packed(ctx context.Context, committed int64, how []kgo.Opt) {
	sc.Send(ctx, "order", 7)
	sc.Ask("order-5", "The consumer polls three orders at a time, and its client commits every 100 ms. It is killed just "+
		"before it packs order-5.")
	sc.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
		c := sc.AutoConsumer(name, how...)
		return c, func() error {
			return workWhilePolling(ctx, c.Client, func(r *kgo.Record) error {
				if first && keyOf(r) == "order-5" {
					sc.Committed(ctx, committed)
					sc.Does("group", "", "has committed offset %d: order-%d is next", committed, committed+1)
					return errCrash
				}
				sc.Processed(name, r, "packs %s", r.Key)
				return nil
			})
		}
	})
}
