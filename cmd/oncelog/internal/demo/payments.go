package demo

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

var payments = Demo{
	Name:      "payments",
	Title:     "A payment is never charged",
	Question:  "What does a consumer lose if it commits its offset before the work?",
	Scenarios: []int{22, 40, 42},
	Summary:   "A consumer that commits before the work loses the record if it crashes in between.",
	Moral: []string{
		"A consumer that commits, waits for the response, and only then works delivers at most once.",
		"After a crash in between, the record is lost for good: the group continues after it, and there is no error.",
		"Use this only if a lost record is less harmful than a duplicate.",
	},
	Correction: "\"At most once: no duplicates ever appear.\" Only if the log contains none. A producer without idempotence can store a payment twice, and then the customer is charged twice.",
	Needs:      Needs{Brokers: 1, Faults: true},
	Code:       []string{"commitThenCharge", "tryAgain"},
	About:      committedOffset,
	Scenes: []Plan{
		{Name: "the offset is committed, then the customer is charged", Effect: "charged", Lost: 1,
			Code: []string{"commitThenCharge"}, Play: playPayments},
		{Name: "the same consumer, and a payment that the producer stored twice", Effect: "charged", Doubled: 1,
			Code: []string{"tryAgain", "commitThenCharge"}, Play: playDoubledPayment},
	},
}

// commitThenCharge polls one payment, commits its offset, and only then calls
// charge.
func commitThenCharge(
	ctx context.Context, client *kgo.Client, charge func(*kgo.Record) error,
) error {
	fetches := client.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	for _, payment := range fetches.Records() {
		if err := client.CommitRecords(ctx, payment); err != nil {
			return err
		}
		// After a crash here, the customer is never charged.
		if err := charge(payment); err != nil {
			return err
		}
	}
	return nil
}

// errCrash is the sentinel error by which a scene makes a client crash at that point.
var errCrash = errors.New("the process is killed")

// errLastCrash is like errCrash, but no new instance is started.
var errLastCrash = fmt.Errorf("%w for the last time", errCrash)

func playPayments(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "payment", 5)
	sc.Ask("payment-3", "The consumer commits, then charges the customer. It is killed between the two, at payment-3.")
	sc.Restarted(ctx, func(c *Client, first bool) error {
		return commitThenCharge(ctx, c.Client, func(payment *kgo.Record) error {
			err := crashAt(first, payment, "payment-3")
			if err == nil {
				c.charge(payment)
			}
			return err
		})
	})
}

func playDoubledPayment(ctx context.Context, sc *Scene) {
	sc.lose(ctx, "lose-response", tryAgain, "No consumer is killed. But the producer is not idempotent, and the broker's "+
		"response to order-2 is lost.")
	sc.Restarted(ctx, func(c *Client, _ bool) error {
		return commitThenCharge(ctx, c.Client, c.work)
	})
}

// Send writes n records with the keys what-1 to what-n to sc.Topic, with an idempotent producer.
func (sc *Scene) Send(ctx context.Context, what string, n int) {
	producer := sc.Producer("producer")
	defer producer.Close()
	for i := range n {
		key := fmt.Sprintf("%s-%d", what, i+1)
		producer.send(ctx, &kgo.Record{Key: []byte(key), Value: []byte("10")})
	}
}

// Restarted consumes sc.Topic to its end by calling one repeatedly to handle a record. If one returns errCrash, the
// consumer crashes and a new one continues. first is true for the first consumer.
func (sc *Scene) Restarted(ctx context.Context, one func(c *Client, first bool) error) {
	sc.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
		c := sc.Consumer(name)
		return c, func() error { return one(c, first) }
	})
}

// runInstances runs consumer instances one after another: begin creates each, with a function that handles a record,
// and a new one starts when that returns errCrash. It stops when an instance reaches the end of the topic, or ends
// with errLastCrash.
func (sc *Scene) runInstances(ctx context.Context, begin func(name string, first bool) (*Client, func() error)) {
	for n := 1; ; n++ {
		c, one := begin(fmt.Sprintf("consumer-%d", n), n == 1)
		err := c.Each(ctx, one)
		if !errors.Is(err, errCrash) {
			c.Close()
			sc.must(err)
			return
		}
		c.Crash(ctx)
		if errors.Is(err, errLastCrash) {
			return
		}
		sc.Explain("The consumer is started again%s.", c.whereSuccessorStarts())
	}
}

// whereSuccessorStarts returns a clause on where the next member of the client's group starts, or "" if it has no group.
func (c *Client) whereSuccessorStarts() string {
	const committed = ", and continues at the offset that its group has committed"
	switch {
	case c.OptValue(kgo.ConsumerGroup) == "":
		return ""
	case c.has(c.scene.Topic, map[int32]int64{0: 2}): // it has got past its first record
		return committed
	}
	return committed + ", or else at the first record"
}
