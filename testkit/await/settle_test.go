package await_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// careless writes a receipt again after a failure.
var careless = worker{options: []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(4 * sec), kgo.RequestTimeoutOverhead(sec)}}

func TestAReadWithARuleFindsTheDuplicate(t *testing.T) {
	t.Parallel()
	const write = " api=Produce topic=receipts"
	for rule, w := range map[string]worker{
		"lose-response" + write:           careless,
		"lose-response then=hang" + write: careless.with(func(w *worker) { w.relay = time.Millisecond }),
		"duplicate after=5s" + write:      careless,

		"error api=OffsetCommit topic=orders code=UNKNOWN_MEMBER_ID":  {interval: 5 * sec},
		"error api=OffsetCommit group=billing code=UNKNOWN_MEMBER_ID": {options: []kgo.Opt{kgo.HeartbeatInterval(10 * sec)}},
	} {
		for _, count := range []int{0, 1} {
			inPlant(t, "", func(p *plant) {
				p.start(w)
				p.must(p.server.WaitForMembers(p.ctx, "billing", 1))
				p.server.Fault(p, rule)
				p.send("tea")
				records, err := p.server.Records(p.ctx, "receipts", count)
				if notes := p.notes.take(); len(records) != 2 || err != nil || notes != "" {
					p.Errorf("%s, count %d: %d receipts, %v, notes %q; want 2", rule, count, len(records), err, notes)
				}
			})
		}
	}
}

func TestAReadWithARuleWaitsForAConsumerWithAssign(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(careless.with(func(w *worker) { w.assigns, w.work = true, 3*sec }))
		p.send("rice")
		p.idle()
		p.server.Fault(p, "lose-response api=Produce topic=receipts")
		p.send("tea")
		p.read(3)
	})
}

func TestAReadWaitsForAWriteThatAKilledBrokerHoldsUp(t *testing.T) {
	t.Parallel()
	inPlantOf(t, 3, "default.replication.factor=3", func(p *plant) {
		p.start(worker{}.with(outlastsASession))
		p.send("rice")
		p.idle()
		p.server.Fault(p, "kill node=3")
		p.send("tea")
		time.Sleep(3 * sec)
		p.read(2)
	})
}

func TestAReadAfterAHitHasANote(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		const rule = "lose-response api=Produce topic=receipts"
		p.start(careless)
		p.server.Fault(p, rule)
		p.send("tea")
		p.must(p.server.WaitForHit(p.ctx, rule))
		if _, notes := p.read(1); !strings.Contains(notes, "it follows the wait for a hit") {
			t.Errorf("notes %q, want that the read has not waited", notes)
		}
	})
}

// read returns how long a read of receipts takes, and its notes.
func (p *plant) read(want int) (time.Duration, string) {
	p.Helper()
	began := time.Now()
	if got := p.count("receipts"); got != want {
		p.Errorf("%d receipts, want %d", got, want)
	}
	return time.Since(began), p.notes.take()
}

func TestAReadLooksAtTheLogDuringAFault(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		const rule = "lose-response api=Produce topic=receipts then=hang"
		p.server.Fault(p, rule)
		first := p.start(worker{options: []kgo.Opt{kgo.ProduceRequestTimeout(time.Hour)}})
		p.send("tea")
		p.must(p.server.WaitForHit(p.ctx, rule))
		p.must(p.server.Send(p.ctx, "dead", "other work"))
		if took, notes := p.read(1); took > backoff || notes != "" {
			t.Errorf("after the hit, the read took %v, with the notes %q", took, notes)
		}
		first.kill()
		p.must(p.server.Clock(p.ctx, 2*time.Minute))
		p.start(worker{work: 3 * sec})
		time.Sleep(sec)
		p.read(2) // after the restart, it waits again
		p.server.Fault(p, "lose-response api=Produce topic=dead then=hang")
		p.start(careless.with(func(w *worker) { w.group, w.to, w.relay = "audit", "dead", time.Millisecond }))
		if records, err := p.server.Records(p.ctx, "dead", 2); len(records) != 3 || err != nil {
			t.Errorf("after the hit of another rule, the read found %d records, %v; want 3", len(records), err)
		}
	})
}

func TestAReadDuringALastingFaultGivesANote(t *testing.T) {
	t.Parallel()
	for _, rule := range []string{"hold api=Produce topic=dead for=1s", "delay api=Produce topic=dead for=1s times=all", "hold-markers txid=pay"} {
		inPlant(t, "", func(p *plant) {
			p.start(worker{to: "dead"})
			p.server.Fault(p, rule)
			p.send("tea")
			if took, notes := p.read(0); took > backoff || !strings.Contains(notes, "can miss a duplicate") {
				p.Errorf("%s: the read took %v, with the notes %q", rule, took, notes)
			}
			p.idle()
			if _, notes := p.read(0); notes != "" {
				p.Errorf("%s: after the wait, the notes %q", rule, notes)
			}
			client := p.stage.client(kgo.TransactionalID("pay"))
			p.must(client.BeginTransaction())
			p.must(client.ProduceSync(p.ctx, &kgo.Record{Topic: "dead"}).FirstErr())
			p.end(client, kgo.TryCommit)
			time.Sleep(sec)
		})
	}
}

func TestAReadNamesTheGroupThatBlocksIt(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{"": "the test has a fault rule|group spy has committed 0 of 1|" + ignore + "spy", ignore + "spy": ""} {
		inPlant(t, settings, func(p *plant) {
			p.start(worker{})
			p.start(worker{group: "spy", from: "receipts", to: "-", noCommit: "*"})
			p.start(worker{group: "gone", onRecord: dies})
			p.server.Fault(p, "lose-response api=Produce topic=receipts")
			p.send("tea")
			_, err := p.server.Records(p.ctx, "receipts", 1)
			p.wantError(err, want)
		})
	}
}

func TestAReadWithoutARuleNotesAGroupThatIsBehind(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(firstStage.with(func(w *worker) { w.work = sec }))
		p.start(secondStage.with(func(w *worker) { w.work = 2 * sec }))
		p.idle()
		p.send("tea")
		if took, notes := p.read(0); took > backoff || notes != "" {
			t.Errorf("with only the input left, the read took %v, with the notes %q", took, notes)
		}
		p.must(p.server.WaitFor(p.ctx, "billing", "orders"))
		if _, notes := p.read(0); !strings.Contains(notes, "group retries has not committed all that clients have written to retry") {
			t.Errorf("notes %q, want the group that is behind", notes)
		}
		p.must(p.server.WaitFor(p.ctx, "retries", "retry"))
		if _, notes := p.read(1); notes != "" {
			t.Errorf("after both waits, the notes %q", notes)
		}
	})
}

func TestAWaitIgnoresATransactionFromBeforeAClear(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		client := p.transaction("pay", 1)
		p.end(client, kgo.TryCommit)
		p.must(p.server.Clear(p.ctx))
		_, err := p.server.WaitForTransaction(p.ctx, "pay")
		p.wantError(err, "has ended before the last clear")
		p.running.Go(func() {
			time.Sleep(sec)
			p.must(client.BeginTransaction())
			p.produce(client, 1)
			p.end(client, kgo.TryAbort)
		})
		for range 2 {
			if committed, err := p.server.WaitForTransaction(p.ctx, "pay"); committed || err != nil {
				t.Errorf("committed = %v, %v; want the abort after the clear", committed, err)
			}
		}
	})
}

func TestAWaitForAGroupFailsEarlyForASkippedRecord(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.send("tea")
		p.start(worker{options: []kgo.Opt{latest}, work: 5 * sec})
		began := time.Now()
		p.wantError(p.server.WaitFor(p.ctx, "billing", "orders"), "began at offset 1")
		if took := time.Since(began); took > 3*sec {
			t.Errorf("the wait took %v", took)
		}
		p.send("rice")
		p.must(p.server.WaitFor(p.ctx, "billing", "orders"))
	})
}

func TestAWaitSuggestsAGroupWithASuffix(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(worker{group: "billing-server"})
		p.wantError(p.server.WaitForMembers(p.ctx, "billing", 1), "did you mean billing-server?")
	})
}
