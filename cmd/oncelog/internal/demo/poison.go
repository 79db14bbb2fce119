package demo

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

var poison = Demo{
	Name:      "poison",
	Title:     "A record that always fails",
	Question:  "What can a consumer do with a record that fails every time?",
	Scenarios: []int{61},
	Summary:   "A record that always fails blocks its partition, until the consumer skips it or moves it to a dead-letter topic.",
	Moral: []string{
		"If the consumer retries forever, it loses no record, but it never reaches the records after this one.",
		"If the consumer skips the record, it can continue. But the record is lost, and at best a log line says so.",
		"The consumer can write the record to a dead-letter topic, in one transaction with its offset. Then no record is lost, and somebody can examine this one.",
	},
	Needs: Needs{Brokers: 1},
	Code:  []string{"parse", "insist", "skip", "setAside", "workInTransaction"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "retried forever", Effect: "handled", Lost: 3,
			Code: []string{"insist", "parse", "workInTransaction"}, Play: with(playPoison, insist)},
		{Name: "skipped", Effect: "handled", Lost: 1,
			Code: []string{"skip", "parse", "workInTransaction"}, Play: with(playPoison, skip)},
		{Name: "written to a dead-letter topic", Effect: "handled",
			Code: []string{"setAside", "parse", "workInTransaction"}, Play: with(playPoison, setAside)},
	},
}

var errParse = errors.New("the amount is not a number")

// parse processes an order: it returns a record with twice the amount, or
// errParse if the value is not a number.
func parse(order *kgo.Record) (result *kgo.Record, err error) {
	var amount int
	if _, err := fmt.Sscan(string(order.Value), &amount); err != nil {
		return nil, errParse
	}
	return &kgo.Record{Key: order.Key, Value: fmt.Append(nil, 2*amount)}, nil
}

// insist handles a failed order by returning the error, so the worker exits and
// the next one gets the same order.
func insist(_ *kgo.Record, err error) (*kgo.Record, error) { return nil, err }

// skip handles a failed order by continuing without a result.
func skip(*kgo.Record, error) (*kgo.Record, error) { return nil, nil }

// setAside handles a failed order by returning a copy for the dead-letter
// topic, with the error in a header.
func setAside(order *kgo.Record, err error) (*kgo.Record, error) {
	why := kgo.RecordHeader{Key: "error", Value: []byte(err.Error())}
	return &kgo.Record{
		Topic:   "dead-letters",
		Key:     order.Key,
		Value:   order.Value,
		Headers: []kgo.RecordHeader{why},
	}, nil
}

// tries is how often a worker is started before the demo gives up.
const tries = 5

// playPoison runs the demo scene in which transactional workers process five orders, the third of which is invalid and
// is passed to fail. The first worker is also killed after it has handled that order, before it commits.
func playPoison(ctx context.Context, sc *Scene, fail func(*kgo.Record, error) (*kgo.Record, error)) {
	topics := map[string]string{"": "results", "dead-letters": "dead-letters"}
	for name, what := range topics {
		topics[name] = sc.NewTopic(ctx, what)
	}
	sc.Ask("order-3", "Five orders arrive, and the amount of order-3 is \"ten\". The worker writes each result in one transaction "+
		"with its offset. It crashes at its first attempt at order-3.")
	shop := sc.Producer("shop")
	for i, amount := range []string{"10", "20", "ten", "40", "50"} {
		shop.send(ctx, &kgo.Record{Key: fmt.Append(nil, "order-", i+1), Value: []byte(amount)})
	}
	instance := 0
	sc.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
		instance++
		c, one := sc.newStageWorker(ctx, name, exactlyOnce)
		return c, func() error {
			err := one(func(order *kgo.Record) error { return c.processOrder(ctx, order, fail, topics, first) })
			if errors.Is(err, errCrash) && instance == tries {
				return errLastCrash
			}
			return err
		}
	})
	if instance == tries {
		sc.Explain("After %d attempts, the demo stops the worker. order-3 was not handled, and neither were the orders after it.", tries)
		sc.Committed(ctx, 2)
		sc.Mark(markBlocked, "order-3", "order-4", "order-5")
		sc.EndsBadly("3 blocked", "No record is lost, but the committed offset stays at 2, before order-3")
	}
	for _, topic := range topics {
		sc.must(sc.ReadCommitted(ctx, topic, func(r *kgo.Record) { sc.found(topic, r, "contains %s: %s", r.Key, r.Value) }))
	}
}

// processOrder parses an order and produces the result; for an invalid order, it produces what fail returns. topics
// maps the results' topic names to real ones. It returns errCrash if fail returns an error, or if the order was invalid
// and killed is set.
func (c *Client) processOrder(ctx context.Context, order *kgo.Record, fail func(*kgo.Record, error) (*kgo.Record, error), topics map[string]string, killed bool) error {
	result, failed := parse(order)
	if failed != nil {
		c.scene.Does(c.Name, keyOf(order), "cannot process %s: %v", order.Key, failed)
		var err error
		if result, err = fail(order, failed); err != nil {
			return errors.Join(errCrash, err)
		}
	}
	if result != nil {
		result.Topic = topics[result.Topic]
		c.send(ctx, result)
	}
	if failed != nil && killed {
		return errCrash
	}
	return nil
}
