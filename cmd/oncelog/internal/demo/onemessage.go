package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// followed is the key of the message that the demo follows. Each scene kills its consumer once at this message.
const followed = "message-3"

var oneMessage = Demo{
	Name:      "one-message",
	Title:     "Follow one message",
	Question:  "How often is a message processed if its consumer is killed?",
	Scenarios: []int{1, 2, 3, 4, 39},
	Summary:   "Whether a crash loses a record or repeats its work depends on when the consumer commits its offset.",
	Moral: []string{
		"At most once means 0 or 1 times. At least once means 1 or more times. Without a guarantee, it is 0, 1 or more times.",
		"Exactly once describes the effect. Here too, the message is processed twice, but the result of the first attempt is aborted.",
		"You choose the guarantee by the order of the work and the commit, or, if the work only writes to Kafka, by putting " +
			"both into one transaction.",
	},
	Correction: "\"Exactly-once delivery means that a message is delivered once.\" It means that its effect happens once.",
	Needs:      Needs{Brokers: 1},
	Code:       []string{"commitThenCharge", "chargeThenCommit", "workInTransaction", "workLater"},
	About:      committedOffset,
	Scenes: []Plan{
		{Name: "at most once", Effect: "processed", Follow: followed, Lost: 1,
			Code: []string{"commitThenCharge"}, Play: playAtMostOnce},
		{Name: "at least once", Effect: "processed", Follow: followed, Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: playAtLeastOnce},
		{Name: "exactly once", Effect: "in the results", Follow: followed,
			About: transactionState, Code: []string{"workInTransaction"}, Play: playExactlyOnce},
		{Name: "no guarantee", Effect: "processed", Lost: 1, Doubled: 1,
			Code: []string{"workLater"}, Play: playNoGuarantee},
	},
}

func playAtMostOnce(ctx context.Context, sc *Scene) {
	sc.Explain("A producer sends five messages. From here on, the demo shows only what happens to %s.", followed)
	sc.Send(ctx, "message", 5)
	sc.Ask(followed, "The consumer commits its offset, and then processes the message. It is killed in between, at %s.", followed)
	sc.Restarted(ctx, func(c *Client, first bool) error {
		return commitThenCharge(ctx, c.Client, func(r *kgo.Record) error {
			err := crashAt(first, r, followed)
			if err == nil {
				sc.Processed(c.Name, r, "processes %s", r.Key)
			}
			return err
		})
	})
	sc.Explain("The killed consumer had committed offset 3, which is after %s. No consumer reads this message again, so it "+
		"is never processed.", followed)
}

func playAtLeastOnce(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "message", 5)
	sc.Ask(followed, "The consumer processes the message, and then commits its offset. It is killed in between, at %s.", followed)
	sc.Restarted(ctx, func(c *Client, first bool) error {
		return chargeThenCommit(ctx, c.Client, func(r *kgo.Record) error {
			sc.Processed(c.Name, r, "processes %s", r.Key)
			return crashAt(first, r, followed)
		})
	})
}

// workInTransaction polls one message and calls work in a transaction. The
// records that work writes and the offset are committed together, or not at
// all. work must return the error of a failed write. After an error, close the
// session: the transaction may still be open.
func workInTransaction(
	ctx context.Context, session *kgo.GroupTransactSession,
	work func(*kgo.Record) error,
) error {
	fetches := session.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	if err := session.Begin(); err != nil {
		return err
	}
	for _, message := range fetches.Records() {
		if err := work(message); err != nil {
			return err
		}
	}
	_, err := session.End(ctx, kgo.TryCommit)
	return err
}

func playExactlyOnce(ctx context.Context, sc *Scene) {
	results := sc.NewTopic(ctx, "results")
	sc.Send(ctx, "message", 5)
	sc.Ask(followed, "The consumer writes a result to another topic, in one transaction with its offset. It is killed in between, at %s.", followed)
	worked := map[string]int{}
	sc.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
		c, one := sc.Session(ctx, name, kgo.TransactionalID(sc.Group))
		return c, func() error {
			return one(func(r *kgo.Record) error {
				worked[keyOf(r)]++
				sc.works(name, keyOf(r), "processes %s", r.Key)
				c.send(ctx, &kgo.Record{Topic: results, Key: r.Key})
				return crashAt(first, r, followed)
			})
		}
	})
	sc.Explain("Both results of %s are in the log. But read_committed consumers get only one of them.", followed)
	sc.Collect(ctx, "reader", results, "reads the result of %s")
	sc.Check(worked[followed] == 2, "%s was processed %d times, want 2", followed, worked[followed])
	sc.EndsWell("processed twice, 1 result committed", followed+" was processed twice, but only one of its results was committed")
}

// workLater polls up to three messages and hands them to workers. The client
// auto-commits them, whether or not the work is done.
func workLater(
	ctx context.Context, client *kgo.Client, workers chan<- *kgo.Record,
) error {
	fetches := client.PollRecords(ctx, 3)
	if err := fetches.Err(); err != nil {
		return err
	}
	for _, message := range fetches.Records() {
		workers <- message
	}
	return nil
}

func playNoGuarantee(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "message", 6)
	sc.Ask(followed, "The consumer hands messages to worker threads, and its client commits every 100 ms. The consumer is killed "+
		"while %s waits for a slow worker.", followed)
	for instance := 1; instance <= 2; instance++ {
		c := sc.AutoConsumer(fmt.Sprint("consumer-", instance), kgo.AutoCommitInterval(100*time.Millisecond))
		workers := make(chan *kgo.Record, 6)
		sc.must(c.Each(ctx, func() error { return workLater(ctx, c.Client, workers) }))
		if instance == 1 { // the first poll's records are committed, processed or not
			sc.Committed(ctx, 3)
		}
		close(workers)
		for r := range workers {
			slow := instance == 1 && (keyOf(r) == followed || r.Offset > 3)
			if !slow {
				sc.Processed(c.Name, r, "processes %s", r.Key)
			}
		}
		if instance == 1 {
			c.Crash(ctx)
			sc.Explain("The consumer is started again, at the committed offset. This is after %s, which was never processed, but before message-4, which was.", followed)
		}
	}
}
