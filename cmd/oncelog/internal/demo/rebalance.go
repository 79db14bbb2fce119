package demo

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var rebalance = Demo{
	Name:      "rebalance",
	Title:     "Two consumers with the same invoice",
	Question:  "What happens to a record if its partition moves to another consumer during the work?",
	Scenarios: []int{24, 26, 52, 61},
	Summary:   "If a partition moves before its consumer has committed, the next consumer does the same work again.",
	Moral: []string{
		"The group removes a consumer that is slow, paused or disconnected. Other consumers get its partitions and start at the committed offset, so its work is done twice.",
		"It does not help to disable auto-commit: the late commit is rejected, but the work is already done. If the work " +
			"writes to Kafka, commit results and offset in one transaction, with the consumer's group metadata: it fails if the " +
			"consumer was removed from the group.",
		"Let a rebalance wait until the work is committed: Java does between two polls, for up to max.poll.interval.ms, and " +
			"franz-go needs BlockRebalanceOnPoll. A transaction must also end before the consumer gives up its partitions.",
	},
	Correction: "\"enable.auto.commit=false and commitSync() after the work is exactly once.\" It is at least once: the work comes first, and the commit can fail.",
	Needs:      Needs{Brokers: 1},
	Code:       []string{"chargeThenCommit", "chargeInPeace", "workInTransaction"},
	About:      committedOffset,
	Scenes: []Plan{
		{Name: "removed from the group during the work", Effect: "charged", Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: playTakenForDead},
		{Name: "removed from the group during the work, with a transaction", Effect: "charged",
			About: transactionState, Code: []string{"workInTransaction"}, Play: playDeadInTransaction},
		{Name: "another consumer joins during the work", Effect: "charged", Doubled: 1,
			Code: []string{"chargeThenCommit"}, Play: func(ctx context.Context, sc *Scene) {
				sc.joined(ctx, "The rebalance does not wait for that work.", chargeThenCommit)
			}},
		{Name: "another consumer joins, and the rebalance waits", Effect: "charged",
			Code: []string{"chargeInPeace", "chargeThenCommit"}, Play: func(ctx context.Context, sc *Scene) {
				sc.joined(ctx, "The first one allows the rebalance only after its commit.", chargeInPeace, kgo.BlockRebalanceOnPoll())
			}},
	},
}

// chargeInPeace polls one invoice, calls charge, commits, and only then allows
// a rebalance. With kgo.BlockRebalanceOnPoll, the consumer keeps its partitions
// between the poll and AllowRebalance. Kafka's Java client always does so
// between two calls of poll, for up to max.poll.interval.ms.
func chargeInPeace(
	ctx context.Context, client *kgo.Client, charge func(*kgo.Record) error,
) error {
	defer client.AllowRebalance()
	return chargeThenCommit(ctx, client, charge)
}

// pausable returns the options of a consumer that sends no heartbeats, like a paused program. From a heartbeat, it
// would learn that its group has removed it, and could rejoin before its successor. It uses an eager balancer, because
// with a cooperative one franz-go sends the first heartbeat after half a second, whatever the interval. The successor
// needs heartbeats, because this consumer rejoins in the end, and the group then waits for the successor.
func pausable() []kgo.Opt {
	return []kgo.Opt{kgo.Balancers(kgo.RangeBalancer()), kgo.SessionTimeout(runTime), kgo.HeartbeatInterval(runTime)}
}

// Expel removes the client from its consumer group, as if its session had timed out. A client that sends no heartbeats
// (see pausable) does not notice.
func (c *Client) Expel(ctx context.Context) {
	c.scene.Breaks(c.Name, "is paused, and its group removes it")
	member, _ := c.GroupMetadata()
	c.leave(ctx, member)
}

// meanwhile runs work in a goroutine until it calls pause, then calls others, and then lets work finish. An error from
// work appears in the demo's narration as a failed commit.
func (sc *Scene) meanwhile(work func(pause func()) error, others func()) {
	paused, ended := make(chan struct{}), make(chan error, 1)
	pausing, goOn := context.WithCancel(sc.ctx)
	defer goOn()
	sc.working.Go(func() {
		ended <- work(func() {
			close(paused)
			<-pausing.Done()
		})
	})
	select {
	case <-paused:
	case err := <-ended:
		sc.must(fmt.Errorf("the work ended before it began: %w", err))
	}
	others()
	goOn()
	if worked := <-ended; worked != nil {
		sc.Does("consumer", "", "gets an error for its commit: %v", worked)
	}
}

// finish polls, charges and commits the remaining records of the topic.
func (c *Client) finish(ctx context.Context) error {
	return c.Each(ctx, func() error { return chargeThenCommit(ctx, c.Client, c.work) })
}

func playTakenForDead(ctx context.Context, sc *Scene) {
	sc.Send(ctx, "invoice", 3)
	sc.Ask("invoice-1", "The consumer is paused while it works on invoice-1. Another consumer takes over. Then the first one continues.")
	c := sc.Consumer("consumer", pausable()...)
	sc.meanwhile(func(pause func()) error {
		return chargeThenCommit(ctx, c.Client, func(r *kgo.Record) error {
			pause()
			sc.Processed(c.Name, r, "continues, and charges 10 for %s", r.Key)
			return nil
		})
	}, func() {
		c.Expel(ctx)
		sc.must(sc.Consumer("heir", classicProtocol()...).finish(ctx))
	})
}

func playDeadInTransaction(ctx context.Context, sc *Scene) {
	charges := sc.NewTopic(ctx, "charges")
	sc.Send(ctx, "invoice", 3)
	sc.Ask("invoice-1", "The same pause. But now a charge is a record, which is written in one transaction with the offset.")
	hire := func(name string, opts []kgo.Opt) (*Client, func(func()) error) {
		c, one := sc.Session(ctx, name, append(opts, kgo.TransactionalID(sc.Group+"-"+name))...)
		return c, func(pause func()) error {
			return one(func(r *kgo.Record) error {
				pause()
				return c.ProduceSync(ctx, &kgo.Record{Topic: charges, Key: r.Key, Value: r.Value}).FirstErr()
			})
		}
	}
	c, work := hire("consumer", pausable())
	sc.meanwhile(work, func() {
		c.Expel(ctx)
		heir, work := hire("heir", classicProtocol())
		sc.must(heir.Each(ctx, func() error { return work(func() {}) }))
	})
	sc.Collect(ctx, "bank", charges, "charges 10 for %s")
}

// joined runs the demo scene in which a second consumer joins the group while the first, which polls and commits with
// take and has the options how, works on invoice-1. The new consumer's name makes the range assignor give it the only
// partition. timing tells the learner when the rebalance happens.
func (sc *Scene) joined(
	ctx context.Context, timing string, take func(context.Context, *kgo.Client, func(*kgo.Record) error) error, how ...kgo.Opt,
) {
	sc.Send(ctx, "invoice", 3)
	sc.Ask("invoice-1", "No consumer is paused. But another one joins while the first one works on invoice-1. %s", timing)
	c := sc.Consumer("consumer", append(how, classicProtocol()...)...)
	joined := make(chan error, 1)
	sc.meanwhile(func(pause func()) error {
		return take(ctx, c.Client, func(r *kgo.Record) error {
			pause()
			sc.Processed(c.Name, r, "finishes, and charges 10 for %s", r.Key)
			return nil
		})
	}, func() {
		other := sc.Consumer("a-new-one", classicProtocol()...)
		sc.working.Go(func() { joined <- other.finish(ctx) })
		if len(how) > 0 {
			sc.Waiting(ctx)
			return
		}
		sc.must(<-joined)
		close(joined)
	})
	if len(how) == 0 {
		sc.Committed(ctx, 1)
		sc.Does("group", "", "is back at offset 1, because it accepted a late commit from a member. "+
			"A consumer that started now would process invoice-2 and invoice-3 again")
	}
	sc.must(<-joined)
}

// Waiting blocks until the consumer group sc.Group has two members and is in PreparingRebalance, waiting for one of them to rejoin.
func (sc *Scene) Waiting(ctx context.Context) {
	sc.must(until(ctx, func() error {
		groups, err := kadm.NewClient(sc.stage.plain).DescribeGroups(ctx, sc.Group)
		if group := groups[sc.Group]; err == nil && (group.State != "PreparingRebalance" || len(group.Members) != 2) {
			err = fmt.Errorf("group %s is %s with %d members, want PreparingRebalance with 2: %w", sc.Group, group.State, len(group.Members), errNotYet)
		}
		return err
	}))
}
