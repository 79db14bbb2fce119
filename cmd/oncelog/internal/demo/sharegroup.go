package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sharegroup"
)

var shareGroup = Demo{
	Name:      "share-group",
	Title:     "A queue that counts deliveries",
	Question:  "When does a share group deliver a record again, and when does it give the record up?",
	Scenarios: []int{65, 66},
	Summary: "A share group delivers a record again if its lock expires or its worker releases it, and gives it " +
		"up at the delivery limit.",
	Moral: []string{
		"A share group locks each record for one worker, by default for 30 s. If the worker needs longer, another one gets the record too.",
		"A worker can renew its lock, since Kafka 4.2. But make the work safe to repeat as well: a killed worker may have done half of it.",
		"By default, the broker gives a record up after five deliveries. Look at the delivery count, and write the record " +
			"elsewhere in time.",
	},
	Needs: Needs{Brokers: 1, API: kmsg.ShareFetch},
	Code:  []string{"takeOne", "acknowledge", "renewUntil", "parse"},
	Scenes: []Plan{
		{Name: "a lock that expires", Effect: "charged", Doubled: 1,
			Code: []string{"takeOne", "acknowledge"}, Play: with(tooSlow, false)},
		{Name: "a lock that is renewed", Effect: "charged",
			Code: []string{"takeOne", "acknowledge", "renewUntil"}, Play: with(tooSlow, true)},
		{Name: "a record that is given up", Effect: "handled", Lost: 1,
			Code: []string{"takeOne", "parse", "acknowledge"}, Play: with(failing, false)},
		{Name: "a record that is set aside", Effect: "handled",
			Code: []string{"takeOne", "parse", "acknowledge"}, Play: with(failing, true)},
	},
}

// takeOne polls one record from a share group. The record is then locked for
// this worker. The next poll accepts it, unless the worker has released or
// rejected it.
func takeOne(ctx context.Context, worker *kgo.Client) (*kgo.Record, error) {
	fetches := worker.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return nil, err
	}
	return fetches.Records()[0], nil
}

// acknowledge accepts a record, releases it for another attempt, or renews its
// lock, and waits for the broker's response. It returns nil even if the broker
// rejects the acknowledgment: only kgo.ShareAckCallback gets that error.
func acknowledge(
	ctx context.Context, worker *kgo.Client, r *kgo.Record, how kgo.AckStatus,
) error {
	r.Ack(how)
	return worker.FlushAcks(ctx)
}

// renewUntil keeps renewing the lock of a record, well before it expires, until
// the time done.
func renewUntil(
	ctx context.Context, worker *kgo.Client, r *kgo.Record, done time.Time,
) error {
	for time.Now().Before(done) {
		if err := acknowledge(ctx, worker, r, kgo.AckRenew); err != nil {
			return err
		}
		select {
		case <-time.After(time.Until(r.AcquisitionDeadline()) / 4):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// shortestLock is the minimum lock duration, in ms, that Kafka allows by default.
const shortestLock = "15000"

// share configures the share group sc.Group to start at the beginning of the topic. On external brokers it also selects
// the shortest lock duration; the demo's own brokers have short locks already.
func (sc *Scene) share(ctx context.Context) {
	settings := map[string]string{sharegroup.OffsetReset: "earliest"}
	if sc.stage.brokers == nil {
		settings[sharegroup.LockDuration] = shortestLock
	}
	sc.must(sharegroup.Configure(ctx, sc.stage.plain, sc.Group, settings))
}

// Worker creates a member of the share group sc.Group that fetches one record of sc.Topic at a time. Acknowledgments
// that the broker rejects appear in the demo's narration.
func (sc *Scene) Worker(name string) *Client {
	sc.addGroup(sc.Group)
	rejected := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			sc.Does(name, "", "gets an error for its acknowledgment: %v", err)
		}
	}
	return sc.Client(name, kgo.ShareGroup(sc.Group), kgo.ConsumeTopics(sc.Topic),
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.ShareAckCallback(rejected))
}

// tooSlow runs the demo scene in which a share-group worker needs longer for an invoice than its lock lasts, so that an
// idle worker processes it too. If renews is set, the slow worker renews its lock, which prevents that.
func tooSlow(ctx context.Context, sc *Scene, renews bool) {
	sc.share(ctx)
	sc.Send(ctx, "invoice", 1)
	if renews { // before the lock is taken, because it would expire during the pause
		sc.Ask("invoice-1", "The same invoice, and it takes as long. But now the worker renews its lock while it works.")
	} else {
		sc.Ask("invoice-1", "A worker takes invoice-1, and needs longer than the lock lasts. Another worker is waiting for records.")
	}
	slow, idle := sc.Worker("slow"), sc.Worker("idle")
	invoice, err := takeOne(ctx, slow.Client)
	sc.must(err)
	if renews {
		sc.keepLock(ctx, slow, idle, invoice)
	} else {
		again, err := takeOne(ctx, idle.Client)
		sc.must(err)
		sc.Processed(idle.Name, again, "charges 10 for %s, which is its delivery %d", again.Key, again.DeliveryCount())
		sc.must(acknowledge(ctx, idle.Client, again, kgo.AckAccept))
	}
	sc.Processed(slow.Name, invoice, "finishes, and charges 10 for %s", invoice.Key)
	sc.must(acknowledge(ctx, slow.Client, invoice, kgo.AckAccept))
	sc.Check(!sc.hasMore(ctx), "invoice-1 is accepted, but the group would deliver it again")
}

// keepLock makes slow renew the lock of a record beyond its original deadline, and checks that idle receives no record meanwhile.
func (sc *Scene) keepLock(ctx context.Context, slow, idle *Client, r *kgo.Record) {
	done := r.AcquisitionDeadline().Add(time.Second)
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	got := make(chan int, 1)
	sc.working.Go(func() { got <- idle.PollRecords(waiting, 1).NumRecords() })
	sc.must(renewUntil(ctx, slow.Client, r, done))
	stop()
	sc.Check(<-got == 0, "another worker was given %s, although its lock was renewed", r.Key)
}

// maxTries is how often a careful worker tries to process a record.
const maxTries = 3

// failing runs the demo scene in which a share-group worker takes five orders, the third of which is invalid and is
// released each time. If careful is set, the worker writes it to a dead-letter topic after maxTries.
func failing(ctx context.Context, sc *Scene, careful bool) {
	sc.share(ctx)
	letters := sc.NewTopic(ctx, "dead-letters")
	shop := sc.Producer("shop")
	for i, amount := range []string{"10", "20", "ten", "40", "50"} {
		shop.send(ctx, &kgo.Record{Key: fmt.Append(nil, "order-", i+1), Value: []byte(amount)})
	}
	if careful {
		sc.Ask("order-3", "The same orders. But now the worker looks at the delivery count, and sets an order aside after %d tries.", maxTries)
	} else {
		sc.Ask("order-3", "Five orders arrive, and the amount of order-3 is \"ten\". The worker releases an order that fails, to try it again.")
	}
	worker := sc.Worker("worker")
	for more := true; more; more = sc.hasMore(ctx) {
		order, err := takeOne(ctx, worker.Client)
		sc.must(err)
		how := kgo.AckAccept
		_, failed := parse(order)
		switch {
		case failed == nil:
			sc.Processed(worker.Name, order, "handles %s", order.Key)
		case careful && order.DeliveryCount() >= maxTries:
			worker.send(ctx, &kgo.Record{Topic: letters, Key: order.Key, Value: order.Value})
			sc.Processed(worker.Name, order, "writes %s to %s", order.Key, letters)
		default:
			sc.Does(worker.Name, keyOf(order), "cannot process %s, which is its delivery %d: %v", order.Key, order.DeliveryCount(), failed)
			how = kgo.AckRelease
		}
		sc.must(acknowledge(ctx, worker.Client, order, how))
	}
}

// hasMore reports whether the share group has records that are neither acknowledged nor archived.
func (sc *Scene) hasMore(ctx context.Context) bool {
	var all kadm.TopicsSet
	all.Add(sc.Topic, 0)
	done, err := sharegroup.Done(ctx, sc.stage.plain, sc.Group, all)
	sc.must(err)
	return !done
}
