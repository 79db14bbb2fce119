package demo

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

var pipeline = Demo{
	Name:      "pipeline",
	Title:     "Killed at every step",
	Question:  "Is each result written once if the worker between two topics is killed again and again?",
	Scenarios: []int{25, 47, 48, 54},
	Summary: "If a worker commits its results and its offset in one transaction, its crash duplicates no result for read_committed " +
		"consumers.",
	Moral: []string{
		"The worker commits its results and its offset in one transaction. At whatever step it is killed, either both are " +
			"committed or neither. With the older transaction protocol (TV1), a late request can break this (demo zombie).",
		"The next worker has the same transactional.id, so it aborts the transaction that was left open, and starts at the last " +
			"committed offset.",
		"Kafka Streams commits results and offsets in one transaction if you set processing.guarantee=exactly_once_v2.",
	},
	Correction: "\"Exactly-once processing.\" Here, order-1 is read seven times. read_committed consumers see its result " +
		"once, but other effects of the work are not undone.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"chargeThenCommit", "workInTransaction"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "results first, then the offset", Effect: "in the results", Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: playLoosePipeline},
		{Name: "results and offset in one transaction", Effect: "in the results",
			About: transactionState, Code: []string{"workInTransaction"}, Play: playPipeline},
	},
}

// A crashPoint is the step at which a worker is killed: when the rule hits or, without a rule, as soon as the worker
// has read its record.
type crashPoint struct{ when, rule string }

// crashPoints returns the five moments at which a demo kills a worker that copies records to the topic out: after its
// read, and during the request and the response of both its produce and its offset commit. commit is the name of the
// API with which the worker commits its offset.
func (sc *Scene) crashPoints(out, commit string) []crashPoint {
	return []crashPoint{
		{"after it has read order-1", ""},
		{"while its result is on the way to the broker", "drop then=hang api=Produce topic=" + out},
		{"after its result is stored, but before it gets the response", "lose-response then=hang api=Produce topic=" + out},
		{"while its offset is on the way to the broker", "drop then=hang api=" + commit + " group=" + sc.Group},
		{"after its offset is stored, but before it gets the response", "lose-response then=hang api=" + commit + " group=" + sc.Group},
	}
}

// crashEach sends four orders and runs workers from newWorker that copy them to the topic out. It kills one worker at
// each of the points, lets the last finish, and counts the results in out.
func (sc *Scene) crashEach(ctx context.Context, out string, points []crashPoint, newWorker func(name string) (*Client, worker)) {
	sc.Send(ctx, "order", 4)
	instance := 0
	sc.runInstances(ctx, func(name string, _ bool) (*Client, func() error) {
		c, one := newWorker(name)
		at := crashPoint{}
		if instance++; instance <= len(points) {
			at = points[instance-1]
			sc.Explain("%s will be killed %s.", name, at.when)
		}
		rule := ""
		if at.rule != "" {
			rule = sc.Fault(at.rule)
		}
		transform := func(r *kgo.Record) error {
			if at.when != "" && at.rule == "" {
				return errCrash
			}
			return c.ProduceSync(ctx, &kgo.Record{Topic: out, Key: r.Key, Value: r.Value}).FirstErr()
		}
		return c, func() error {
			if rule == "" {
				return one(transform)
			}
			return c.KilledBy(ctx, rule, func() error { return one(transform) })
		}
	})
	sc.Check(instance == len(points)+1, "%d workers lived, want %d", instance, len(points)+1)
	sc.Collect(ctx, "reader", out, "reads the result of %s")
}

func playLoosePipeline(ctx context.Context, sc *Scene) {
	out := sc.NewTopic(ctx, "results")
	sc.crashEach(ctx, out, sc.crashPoints(out, "OffsetCommit"), func(name string) (*Client, worker) {
		return sc.newStageWorker(ctx, name, atLeastOnce)
	})
}

func playPipeline(ctx context.Context, sc *Scene) {
	out := sc.NewTopic(ctx, "results")
	points := append(sc.crashPoints(out, "TxnOffsetCommit"),
		crashPoint{"while its commit is on the way to the broker", "drop then=hang api=EndTxn txid=" + sc.Group},
		crashPoint{"after its transaction is committed, but before it gets the response",
			"lose-response then=hang api=EndTxn txid=" + sc.Group},
	)
	sc.crashEach(ctx, out, points, func(name string) (*Client, worker) { return sc.newStageWorker(ctx, name, exactlyOnce) })
	sc.EndsWell("1 committed result per order", "order-1 was read several times, but each order has one committed result")
}
