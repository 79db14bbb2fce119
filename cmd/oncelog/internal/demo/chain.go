package demo

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

var chain = Demo{
	Name:      "chain",
	Title:     "A pipeline with a weak stage",
	Question:  "What does a pipeline guarantee if its three stages give different guarantees?",
	Scenarios: []int{57},
	Summary:   "Transactions in later stages do not repair what an earlier stage has lost or duplicated.",
	Moral: []string{
		"A pipeline is only as good as its weakest stage: transactions in later stages do not repair what one stage has lost or " +
			"duplicated.",
		"If one stage can lose records and another can duplicate them, the pipeline can do both.",
		"For exactly once from end to end, every stage must work exactly once, and all consumers must use read_committed. " +
			"Some clients deliver aborted records even then (demo isolation).",
	},
	Needs: Needs{Brokers: 1},
	Code:  []string{"commitThenCharge", "chargeThenCommit", "workInTransaction", "seeCommitted"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "exactly once, exactly once, exactly once", Effect: "in the results",
			Code: []string{"workInTransaction", "seeCommitted"}, Play: with(link, []delivery{exactlyOnce, exactlyOnce, exactlyOnce})},
		{Name: "exactly once, at least once, exactly once", Effect: "in the results", Doubled: 1,
			Code: []string{"workInTransaction", "chargeThenCommit", "seeCommitted"},
			Play: with(link, []delivery{exactlyOnce, atLeastOnce, exactlyOnce})},
		{Name: "at least once, exactly once, at most once", Effect: "in the results", Doubled: 1, Lost: 1,
			Play: with(link, []delivery{atLeastOnce, exactlyOnce, atMostOnce})},
	},
}

// A delivery is the delivery guarantee of one stage.
type delivery string

const (
	atMostOnce  delivery = "at most once"
	atLeastOnce delivery = "at least once"
	exactlyOnce delivery = "exactly once"
)

// newStageWorker creates the consumer of a pipeline stage, and a worker function that processes one record with the
// given delivery guarantee.
func (sc *Scene) newStageWorker(ctx context.Context, name string, keeps delivery) (*Client, worker) {
	if keeps == exactlyOnce {
		c, one := sc.Session(ctx, name, append(seeCommitted(), kgo.TransactionalID(sc.Group))...)
		c.requestID(ctx)
		return c, one
	}
	take := chargeThenCommit
	if keeps == atMostOnce {
		take = commitThenCharge
	}
	c := sc.Consumer(name, seeCommitted()...)
	return c, func(work func(*kgo.Record) error) error { return take(ctx, c.Client, work) }
}

// link runs the demo scene that passes five orders through a pipeline of stages with the given delivery guarantees.
// Each stage's worker is killed once, at a different order, at the worst point for its guarantee.
func link(ctx context.Context, sc *Scene, stages []delivery) {
	sc.Send(ctx, "order", 5)
	topic := sc.Topic
	for i, keeps := range stages {
		next := sc.NewTopic(ctx, fmt.Sprint("after-", i+1))
		sc.Explain("Stage %d delivers %s. Its worker is killed at order-%d.", i+1, keeps, i+2)
		sc.from(topic).pass(ctx, fmt.Sprint("stage-", i+1), next, keeps, fmt.Sprint("order-", i+2))
		topic = next
	}
	sc.Collect(ctx, "reader", topic, "reads %s")
}

// pass runs one stage of a demo's pipeline, which copies sc.Topic to the topic next with the delivery guarantee keeps.
// Its worker is killed once, at the record with key killedAt, and restarted.
func (sc *Scene) pass(ctx context.Context, stage, next string, keeps delivery, killedAt string) {
	sc.runInstances(ctx, func(_ string, first bool) (*Client, func() error) {
		if !first {
			stage += "-again"
		}
		c, one := sc.newStageWorker(ctx, stage, keeps)
		return c, func() error {
			return one(func(r *kgo.Record) error {
				if keeps == atMostOnce { // its offset is committed by now
					if err := crashAt(first, r, killedAt); err != nil {
						return err
					}
				}
				c.send(ctx, &kgo.Record{Topic: next, Key: r.Key, Value: r.Value})
				return crashAt(first, r, killedAt)
			})
		}
	})
}
