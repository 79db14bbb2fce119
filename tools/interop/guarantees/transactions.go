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
	h := &p.scene.history
	t := &transaction{number: len(h.transactions) + 1, inputs: slices.Clone(p.got[p.processed:])}
	p.processed, h.transactions = len(p.got), append(h.transactions, t)
	t.failed = !p.try("begin")
	p.extendIn(t, partitions...)
	return t
}

// extend sends two more records to each partition, unless the transaction has failed.
func (p *program) extend(t *transaction) { p.extendIn(t, 0, 1) }

func (p *program) extendIn(t *transaction, partitions ...int) {
	if t.failed {
		return
	}
	before := len(t.values)
	for _, partition := range slices.Repeat(partitions, 2) {
		t.values = append(t.values, fmt.Sprintf("t%d.%d-p%d", t.number, len(t.values), partition))
	}
	t.failed = !p.send(0, t.values[before:])
}

// end commits or aborts a transaction; a failed one is aborted. It reports whether the library has accepted that.
func (p *program) end(t *transaction, how outcome) bool {
	if t.failed || how == aborted {
		t.outcome = aborted
		return p.try("abort")
	}
	if p.try("commit-transaction", t.nextOffset()) {
		t.outcome = committed
	}
	return t.outcome == committed
}

// healthy ends the attempt if the library has reported an error although no fault has affected it.
func (p *program) healthy() {
	if p.Failed {
		must("a transaction without a fault", errors.New("the library reported an error"))
	}
}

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
		p.Kill()
		s.transactor("a").commitOne()
	}
	return s.judge()
}

func (s *scene) judge() (verdict, error) {
	for _, p := range s.programs {
		if p.Failed {
			s.history.reported = true
			p.Kill()
			s.fence(p.settings.TransactionalID)
		}
	}
	return judgeTransactions(s.history, slices.Concat(s.readOutput()...))
}

// loseAtStart loses the response to a request with which a producer starts.
func loseAtStart(api string) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		s.createOutput()
		s.settings.TransactionalID = s.id + "-a"
		p, usable := s.start(), false
		s.WithFault("lose-answer api="+api, func() { usable = p.openProducer() == nil && p.end(p.begin(), committed) })
		return s.finish(p, usable)
	}
}

// warmTransactor creates the output, and returns a program that has committed a transaction.
func (s *scene) warmTransactor() *program {
	s.createOutput()
	p := s.transactor("a")
	p.commitOne()
	return p
}

// loseOneOfTwoResponses loses the Produce response of one partition, while that of the other is slow.
func (s *scene) loseOneOfTwoResponses() (verdict, error) {
	p, usable := s.warmTransactor(), false
	s.WithFault("lose-answer api=Produce partition=0", func() {
		s.WithFault("delay api=Produce partition=1 at=answer for=2s times=all", func() { usable = p.end(p.begin(), committed) })
	})
	return s.finish(p, usable)
}

func (s *scene) loseAbort() (verdict, error) {
	p, usable := s.warmTransactor(), false
	s.WithFault("lose-answer api=EndTxn", func() { usable = p.end(p.begin(), aborted) })
	return s.finish(p, usable)
}

// timeOut commits after the coordinator has aborted the transaction. With an odd seed, it sends more records first.
func (s *scene) timeOut() (verdict, error) {
	s.settings.TransactionMillis = 5000
	p := s.warmTransactor()
	t, id := p.begin(), p.settings.TransactionalID
	p.healthy()
	s.Retry("wait for the timeout", func() error {
		described, err := s.admin.DescribeTransactions(s.Ctx, id)
		if state := described[id].State; err == nil && state != "CompleteAbort" {
			return fmt.Errorf("the transaction's state is %q", state)
		}
		return err
	})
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
