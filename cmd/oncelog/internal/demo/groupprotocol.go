package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

var groupProtocol = Demo{
	Name:      "group-protocol",
	Title:     "A rebalance that stops nobody",
	Question:  "Which consumers must stop when another one joins their group?",
	Scenarios: []int{62},
	Summary: "With the classic protocol, a rebalance can stop all consumers; with the new protocol, only the " +
		"partitions that move must wait.",
	Moral: []string{
		"With the classic protocol and the default assignor of Java and librdkafka, all consumers give up all partitions, and " +
			"wait for the slowest one. With a cooperative assignor, franz-go's default, they keep those that do not move.",
		"With group.protocol=consumer (Kafka 4.0), the broker moves single partitions. Only these wait; all others are processed without a pause.",
		"The new consumer gets its partitions with its next heartbeats, every 5 s by default. `oncelog group members` shows who waits for whom.",
	},
	Needs: Needs{Brokers: 1, API: kmsg.ConsumerGroupHeartbeat},
	Code:  []string{"classicProtocol", "newProtocol", "chargeInPeace"},
	Scenes: []Plan{
		{Name: "the classic protocol: everybody stops", Effect: "charged", Partitions: 6, Quiet: true,
			Code: []string{"classicProtocol", "chargeInPeace"}, Play: func(ctx context.Context, sc *Scene) {
				sc.thirdJoins(ctx, classicProtocol(), (*team).allStop)
			}},
		{Name: "the new protocol: the others go on", Effect: "charged", Partitions: 6, Quiet: true,
			Code: []string{"newProtocol", "chargeInPeace"}, Play: func(ctx context.Context, sc *Scene) {
				sc.thirdJoins(ctx, newProtocol(), (*team).othersGoOn)
			}},
	},
}

// classicProtocol returns the options of a consumer that behaves as Kafka's
// Java client does by default: group.protocol=classic. Members learn of a
// rebalance through their heartbeats.
func classicProtocol() []kgo.Opt {
	return []kgo.Opt{
		kgo.Balancers(kgo.RangeBalancer()),
		kgo.HeartbeatInterval(50 * time.Millisecond),
	}
}

// newProtocol returns the options of a consumer with group.protocol=consumer,
// where the broker assigns the partitions.
func newProtocol() []kgo.Opt {
	return []kgo.Opt{
		kgo.ServerSideBalancer(),
		kgo.Balancers(kgo.StickyBalancer()),
	}
}

// A team is the set of consumers of a group, which work concurrently.
type team struct {
	sc      *Scene
	working errgroup.Group
	busy    chan struct{} // closed when a consumer starts on long-invoice
	done    chan struct{} // closed when that work may end
	allSent chan struct{} // closed when no more invoices arrive

	mu     sync.Mutex // guards the fields below
	clerks []*clerk
	sent   int
}

// A clerk is one consumer of a team. The team's mutex guards it.
type clerk struct {
	*Client
	owns    map[int32]bool // its partitions
	stopped bool           // it has had no partitions at some point
	charged int            // number of invoices
	last    time.Time
	longest time.Duration // the longest gap between two invoices
}

const longInvoice = "long-invoice"

// addConsumer starts one more member of the group, with the given options, which charges invoices in a goroutine until ctx is done.
func (t *team) addConsumer(ctx context.Context, name string, how []kgo.Opt) {
	w := &clerk{owns: map[int32]bool{}, last: time.Now()}
	gets := func(_ context.Context, _ *kgo.Client, moved map[string][]int32) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, p := range moved[t.sc.Topic] {
			w.owns[p] = true
		}
	}
	givesUp := func(_ context.Context, _ *kgo.Client, moved map[string][]int32) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, p := range moved[t.sc.Topic] {
			delete(w.owns, p)
		}
		w.stopped = w.stopped || len(w.owns) == 0
	}
	how = append(how, kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsAssigned(gets), kgo.OnPartitionsRevoked(givesUp), kgo.OnPartitionsLost(givesUp))
	w.Client = t.sc.Consumer(name, how...)
	t.mu.Lock()
	t.clerks = append(t.clerks, w)
	t.mu.Unlock()
	t.working.Go(func() error {
		for ctx.Err() == nil {
			err := chargeInPeace(ctx, w.Client.Client, func(r *kgo.Record) error { return t.charge(ctx, w, r) })
			if err != nil && !errors.Is(err, context.Canceled) {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	})
}

func (t *team) charge(ctx context.Context, w *clerk, r *kgo.Record) error {
	if keyOf(r) == longInvoice {
		close(t.busy)
		select {
		case <-t.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	t.sc.Processed(w.Name, r, "")
	t.mu.Lock()
	defer t.mu.Unlock()
	w.charged++
	w.longest, w.last = max(w.longest, time.Since(w.last)), time.Now()
	return nil
}

// send writes one invoice every 20 ms, to the partitions in round-robin order, until ctx is done.
func (t *team) send(ctx context.Context, producer *Client) error {
	defer close(t.allSent)
	every := time.NewTicker(20 * time.Millisecond)
	defer every.Stop()
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return nil
		case <-every.C:
		}
		r := &kgo.Record{Key: fmt.Append(nil, "invoice-", i+1), Partition: int32(i) % t.sc.plan.Partitions}
		if err := producer.ProduceSync(context.WithoutCancel(ctx), r).FirstErr(); err != nil {
			return err
		}
		t.mu.Lock()
		t.sent++
		t.mu.Unlock()
	}
}

// await polls until wanted, which is called with t.mu held, returns true. If ctx is done first, it aborts the demo
// scene with an error that names what.
func (t *team) await(ctx context.Context, what string, wanted func() bool) {
	t.sc.must(until(ctx, func() error {
		t.mu.Lock()
		defer t.mu.Unlock()
		if wanted() {
			return nil
		}
		var now []string
		for _, w := range t.clerks {
			now = append(now, fmt.Sprintf("%s has %d partitions and has charged %d invoices", w.Name, len(w.owns), w.charged))
		}
		return fmt.Errorf("waiting until %s (%s): %w", what, strings.Join(now, ", "), errNotYet)
	}))
}

// chargedLocked returns the total number of invoices that the consumers have charged.
func (t *team) chargedLocked() (n int) {
	for _, w := range t.clerks {
		n += w.charged
	}
	return n
}

// thirdJoins runs the demo scene in which a third consumer joins a group, all with the options how, while the first is
// busy with a slow invoice. That work lasts until expected, which checks the behavior of the others, has returned.
func (sc *Scene) thirdJoins(ctx context.Context, how []kgo.Opt, expected func(*team, context.Context)) {
	t := &team{sc: sc, busy: make(chan struct{}), done: make(chan struct{}), allSent: make(chan struct{})}
	working, stop := context.WithCancel(ctx)
	defer func() {
		stop()
		sc.must(t.working.Wait())
	}()
	for _, name := range []string{"billing-1", "billing-2"} {
		t.addConsumer(working, name, how)
	}
	t.await(ctx, "each consumer has half of the partitions", func() bool { return len(t.clerks[0].owns) == 3 && len(t.clerks[1].owns) == 3 })
	sc.Explain("Two consumers have three partitions each. billing-1 works on a long invoice. Meanwhile, billing-3 joins the " +
		"group, and new invoices arrive in all partitions.")
	producer := sc.Producer("shop", kgo.RecordPartitioner(kgo.ManualPartitioner()))
	t.begin(ctx, producer)
	sending, enough := context.WithCancel(ctx)
	defer enough()
	t.working.Go(func() error { return t.send(sending, producer) })
	t.addConsumer(working, "billing-3", how)
	expected(t, ctx)
	close(t.done)
	t.settle(ctx)
	enough()
	<-t.allSent
	t.await(ctx, "all invoices are charged", func() bool { return t.chargedLocked() == t.sent+1 })
}

// begin sends the slow invoice (longInvoice) to a partition of the consumer billing-1, waits until billing-1 works on
// it, and resets the consumers' idle times.
func (t *team) begin(ctx context.Context, producer *Client) {
	t.mu.Lock()
	invoice := &kgo.Record{Key: []byte(longInvoice), Partition: slices.Min(slices.Collect(maps.Keys(t.clerks[0].owns)))}
	t.mu.Unlock()
	producer.send(ctx, invoice)
	select {
	case <-t.busy:
	case <-ctx.Done():
		t.sc.must(fmt.Errorf("nobody works on %s: %w", longInvoice, ctx.Err()))
	}
	t.sc.Does("billing-1", "", "works on %s", longInvoice)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range t.clerks {
		w.last, w.longest, w.stopped = time.Now(), 0, false
	}
}

// allStop waits until the consumer billing-2 has given up its partitions in a rebalance, and then checks that no
// consumer charges an invoice while 30 more arrive.
func (t *team) allStop(ctx context.Context) {
	t.await(ctx, "billing-2 has given up its partitions", func() bool { return t.clerks[1].stopped })
	t.sc.Does("billing-2", "", "gives up all its partitions, and waits for billing-1")
	t.mu.Lock()
	charged, sent := t.chargedLocked(), t.sent
	t.mu.Unlock()
	t.await(ctx, "thirty more invoices have arrived", func() bool { return t.sent >= sent+30 })
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sc.Check(t.chargedLocked() == charged, "%d invoices were charged while the group waited for billing-1, want none", t.chargedLocked()-charged)
	t.sc.EndsBadly("all consumers stopped", "No invoice was charged while the group waited for billing-1")
}

// othersGoOn checks that the consumers billing-2 and billing-3 keep charging invoices while billing-1 is busy, that
// billing-2 never gives up all its partitions, and that billing-3 has exactly one.
func (t *team) othersGoOn(ctx context.Context) {
	t.await(ctx, "billing-2 and billing-3 charge invoices", func() bool { return t.clerks[1].charged >= 5 && t.clerks[2].charged >= 5 })
	t.sc.Does("billing-3", "", "has a partition of billing-2, and charges its invoices. It still waits for one of billing-1")
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sc.Check(!t.clerks[1].stopped, "billing-2 had to give up all its partitions, want one")
	t.sc.Check(len(t.clerks[2].owns) == 1, "billing-3 has %d partitions while billing-1 is busy, want 1", len(t.clerks[2].owns))
	t.sc.EndsWell("the other consumers continued", "billing-2 and billing-3 charged invoices while billing-1 was busy")
}

// settle waits until all consumers have two partitions and charge invoices again, and reports the longest idle time of each.
func (t *team) settle(ctx context.Context) {
	before := map[*clerk]int{}
	t.mu.Lock()
	for _, w := range t.clerks {
		before[w] = w.charged
	}
	t.mu.Unlock()
	t.await(ctx, "all consumers charge invoices again", func() bool {
		return !slices.ContainsFunc(t.clerks, func(w *clerk) bool { return len(w.owns) != 2 || w.charged == before[w] })
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range t.clerks {
		pause := w.longest.Round(time.Millisecond)
		t.sc.finds(w.Name, timed("Longest time without charging an invoice", w.Name, pause), "charged no invoice for %v", pause)
	}
}
