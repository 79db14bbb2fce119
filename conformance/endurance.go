package conformance

import (
	"fmt"
	"time"
)

var enduranceCases = []Case{{
	ID:          "endurance/txn/1",
	Title:       "after 50 transactions of one producer without a pause, read_committed returns each committed record once, in order",
	Requirement: "KIP-98, KIP-890; TransactionCoordinator.endTransaction",
	Run:         eachProtocol(func(t *T, tv int) { t.manyTransactions(tv, 50) }),
}}

// These cases are destructive because they make the transaction coordinator store thousands of changes as fast as it can.
var destructiveEnduranceCases = []Case{{
	ID:          "endurance/txn/2",
	Title:       "after 2000 transactions of one producer without a pause, read_committed returns each committed record once, in order",
	Requirement: "KIP-98, KIP-890; TransactionCoordinator.endTransaction",
	Destructive: true,
	Run: func(t *T) {
		t.manyTransactions(t.protocols()[0], 2000) // with protocol 2, Kafka delays a write by 20 ms if it meets the previous commit
	},
}, {
	ID:          "endurance/epoch/1",
	Title:       "InitProducerId with epoch 32766 and no open transaction returns a new producer id with epoch 0, as does its retry",
	Requirement: "KIP-360; TransactionMetadata.prepareProducerIdRotation",
	Level:       Should, // a producer that is fenced instead loses nothing
	Needs:       append(tv1(), api(keyInitProducerID, 3)),
	Destructive: true,
	Run: func(t *T) {
		log, old := t.openAtLastEpoch(1)
		old.endSettled(true, log)
		t.deliversCount("records committed with the last epoch", log, 1)
		p := t.producerWith(old.resumeCall(), 1)
		t.equal("epoch", p.epoch, 0)
		retry := t.producerWith(old.resumeCall(), 1)
		t.equal("the retry gets the same response", retry.id == p.id && retry.epoch == p.epoch, true)
		t.checkNewProducerID(log, old, p, 1)
	},
}}

// manyTransactions has one producer end n transactions of one record each, of which it aborts every fifth, and checks
// what a consumer gets. It skips the case if the broker is too slow.
func (t *T) manyTransactions(tv, n int) {
	log, p := t.oneLog(), t.transactional(tv)
	t.setup.over = true
	deadline, _ := t.ctx.Deadline() // every case has one
	reserve := min(waitTime, time.Until(deadline)/4)
	var want []string
	for i := range n {
		if time.Until(deadline) < reserve {
			t.skipf("needs a longer --timeout: the producer ended %d of %d transactions", i, n)
		}
		if i == 2 {
			defer t.wire.Retried(t.wire.Mark()) // a recording needs no more of them
		}
		b, commit := p.batch(p.next[log], 0), i%5 != 1
		b.values = []string{fmt.Sprint("transaction ", i)}
		t.quietly(func() {
			p.begin(log).appendBatch(log, b)
			p.end(commit)
		})
		if commit {
			want = append(want, b.values...)
		}
	}
	t.stable(log)
	got := t.committed(log)
	t.equal(fmt.Sprintf("protocol %d: records committed", tv), len(got), len(want))
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.fatalf(fmt.Sprintf("protocol %d: committed record %d", tv, i), want[i], "%s", got[i])
		}
	}
}
