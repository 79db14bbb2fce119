package main

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// transactor starts a program with a transactional producer. Programs with the same name have the same transactional id.
func (s *scene) transactor(name string) *program {
	s.settings.TransactionalID = s.id + "-" + name
	p := s.start()
	must("open the producer", p.openProducer())
	return p
}

// begin begins a transaction, and sends its first records. It is the result of all input that is not processed yet.
func (p *program) begin() *transaction { return p.beginIn(0, 1) }

func (p *program) beginIn(partitions ...int) *transaction {
	if len(slices.Compact(slices.Sorted(slices.Values(p.got)))) < len(p.got) { // a real program would have dropped its buffered input
		must("begin a transaction", errors.New("the consumer has rewound, as after a rebalance that was not planned"))
	}
	h, isFirst := &p.scene.history, p.processed == 0
	t := &transaction{number: len(h.transactions) + 1, inputs: slices.Clone(p.got[p.processed:])}
	p.processed, h.transactions = len(p.got), append(h.transactions, t)
	if !p.hasProducer {
		must("open the producer", p.openProducer())
	}
	t.failed = !p.try("begin")
	if isFirst && p.scene.workaround == fetchAgain {
		next := p.scene.committedOffset()
		t.inputs = slices.DeleteFunc(t.inputs, func(offset int64) bool { return offset < next })
	}
	p.extendIn(t, partitions...)
	return t
}

// extend sends two more records to each partition, unless the transaction has failed.
func (p *program) extend(t *transaction) { p.extendIn(t, 0, 1) }

func (p *program) extendIn(t *transaction, partitions ...int) {
	if t.failed || len(partitions) == 0 {
		return
	}
	before := len(t.values)
	for _, partition := range slices.Repeat(partitions, 2) {
		t.values = append(t.values, fmt.Sprintf("t%d.%d-p%d", t.number, len(t.values), partition))
	}
	t.failed = !p.send(0, t.values[before:])
}

// commit commits a transaction, and reports whether that has succeeded.
func (p *program) commit(t *transaction) bool {
	if p.try("commit-transaction", t.nextOffset()) {
		t.outcome = committed
	}
	return t.outcome == committed
}

// end commits or aborts a transaction. It aborts after any error, also of the commit. It reports whether the library has accepted
// either, so that the producer is still usable.
func (p *program) end(t *transaction, how outcome) bool {
	if t.failed || how == aborted {
		t.outcome = aborted
		return p.try("abort")
	}
	if !p.commit(t) && p.try("abort") {
		t.outcome = withdrawn
	}
	return t.outcome != undecided
}

// healthy ends the attempt if the library has reported an error although no fault has affected it.
func (p *program) healthy() { must("a step without a fault", p.reported) }

// settle waits for the markers of the last commit. Until then, a fault would hit a request that the coordinator rejects anyway.
func (p *program) settle() { p.scene.awaitState(p.settings.TransactionalID, "CompleteCommit") }

// commitOne commits a transaction that no fault affects.
func (p *program) commitOne() {
	p.end(p.begin(), committed)
	p.healthy()
}

// finish commits one more transaction, which shows what earlier ones have left behind, and judges all.
// If the producer is not usable, a new one does that.
func (s *scene) finish(p *program, usable bool) (verdict, error) {
	if usable {
		p.end(p.begin(), committed)
	}
	if p.Failed {
		p.retire()
		s.transactor("a").commitOne()
	}
	return s.judge()
}

func (s *scene) judge() (verdict, error) {
	for _, p := range s.programs {
		if p.Failed {
			s.history.reported = true
			p.retire()
			s.fence(p.settings.TransactionalID)
		}
	}
	return judgeTransactions(s.history, slices.Concat(s.readOutput()...))
}

// disturbStart injects the fault while a producer starts.
func (s *scene) disturbStart() (verdict, error) {
	s.createOutput()
	s.settings.TransactionalID = s.id + "-a"
	p, usable := s.start(), false
	s.inject(s.situation.fault, "", func() { usable = p.openProducer() == nil && p.end(p.begin(), committed) })
	return s.finish(p, usable)
}

// warmTransactor creates the output, and returns a program that has committed a transaction.
func (s *scene) warmTransactor() *program {
	s.createOutput()
	p := s.transactor("a")
	p.commitOne()
	p.settle()
	return p
}

// loseOneOfTwoResponses loses the Produce response of one partition, while that of the other is slow.
func (s *scene) loseOneOfTwoResponses() (verdict, error) {
	p, usable := s.warmTransactor(), false
	s.inject(produce.lostResponse(), "partition=0", func() {
		s.WithFault("delay api=Produce partition=1 at=response for=2s times=all", func() { usable = p.end(p.begin(), committed) })
	})
	return s.finish(p, usable)
}

// disturbTransaction injects the fault into a transaction that the program tries to end in this way.
func disturbTransaction(how outcome) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		p, usable := s.warmTransactor(), false
		s.inject(s.situation.fault, "", func() {
			t := p.begin()
			p.extend(t)
			usable = p.end(t, how)
		})
		return s.finish(p, usable)
	}
}

// disturbBothInTransaction injects the fault into partition 1 while partition 0 loses a response.
func (s *scene) disturbBothInTransaction() (verdict, error) {
	s.settings.FailFast = true
	p := s.warmTransactor()
	t := p.begin()
	p.healthy()
	s.inject(s.situation.fault, "partition=1", func() { s.withPendingResponse(func() { p.extend(t) }) })
	return s.finish(p, p.end(t, committed))
}

// rejectInTransaction commits although the broker has rejected a record, as a program does that ignores the results of its sends.
func (s *scene) rejectInTransaction() (verdict, error) {
	p := s.warmTransactor()
	t := p.begin()
	p.healthy()
	if large := tooLarge(); p.send(0, []string{large}) {
		t.values = append(t.values, large)
	} else {
		t.incomplete = true
	}
	return requireRejection(s.finish(p, p.end(t, committed)))
}

// timeOut commits after the coordinator has aborted the transaction. With an odd seed, it sends more records first.
func (s *scene) timeOut() (verdict, error) {
	s.settings.TransactionMillis = 5000
	p := s.warmTransactor()
	t, id := p.begin(), p.settings.TransactionalID
	p.healthy()
	s.awaitState(id, "CompleteAbort")
	if s.seed%2 == 1 {
		p.extend(t)
	}
	return s.finish(p, p.end(t, committed))
}

// fenceZombie lets a producer go on after another one has taken its id. With an odd seed, it sends more records before it commits.
func (s *scene) fenceZombie() (verdict, error) {
	zombie := s.warmTransactor()
	old := zombie.begin()
	zombie.healthy()
	successor := s.transactor("a")
	current := successor.begin()
	successor.healthy()
	old.fenced = true
	if s.seed%2 == 1 {
		zombie.extend(old)
	}
	if zombie.end(old, committed) {
		next := zombie.begin()
		next.fenced = true
		zombie.end(next, committed)
	}
	return s.finish(successor, successor.end(current, committed))
}

// lateEndTxn delivers a copy of the first transaction's EndTxn request in the middle of the second.
func lateEndTxn(first, second outcome) func(*scene) (verdict, error) {
	const delay = 5 * time.Second
	return func(s *scene) (verdict, error) {
		p := s.warmTransactor()
		t := p.begin()
		fault, began := s.AddFault(fmt.Sprint("duplicate api=EndTxn after=", delay)), time.Now()
		p.end(t, first)
		if s.workaround == newProducer {
			p.close()
			must("open the producer", p.openProducer())
		}
		t = p.beginIn(0)
		p.healthy()
		if time.Since(began) >= delay {
			return verdict{}, errors.New("the copy may have arrived before the second transaction")
		}
		s.AwaitHit(fault)
		s.EndFault(fault)
		p.extendIn(t, 1) // with TV1, a new partition begins a new transaction if the copy has ended this one
		return s.finish(p, p.end(t, second))
	}
}
