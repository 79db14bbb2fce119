package main

import (
	"strings"
	"time"
)

// worker starts a program that consumes, transforms and produces. Each name has its own transactional id, if the library allows it.
// Otherwise the id belongs to the input partition. A member learns its partitions only by joining, so begin opens that producer.
func (s *scene) worker(name string) (p *program) {
	s.settings.EarlyMetadata = s.workaround == earlyMetadata
	if s.library.Has("no-group-metadata") {
		s.settings.TransactionalID = s.id + "-partition-0"
		p = s.start()
	} else {
		p = s.transactor(name)
	}
	must("open the consumer", p.join())
	return p
}

// firstWorker creates the output, and returns a worker that has received the first input.
func (s *scene) firstWorker(w *logWriter) *program {
	s.createOutput()
	w.write("P2")
	p := s.worker("a")
	p.pollTo(w.last)
	return p
}

// startPipeline returns a worker that has committed one transaction, and has received the input of the next.
func (s *scene) startPipeline(w *logWriter) *program {
	p := s.firstWorker(w)
	p.commitOne()
	w.write("P2")
	p.pollTo(w.last)
	return p
}

// finishPipeline has p process the rest of the input and one more record, and judges all.
func (s *scene) finishPipeline(w *logWriter, p *program) (verdict, error) {
	w.write("P1")
	p.pollTo(w.last)
	p.commitOne()
	s.history.input = w.log
	s.history.transactions[len(s.history.transactions)-1].groupOffset = new(s.committedOffset())
	return s.judge()
}

// disturbPipeline injects the fault into a transaction with offsets. After a reported error, a new program replaces the old one.
func (s *scene) disturbPipeline() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	p := s.startPipeline(w)
	t := p.begin()
	p.healthy()
	s.inject(s.situation.fault, "", func() { p.end(t, committed) })
	p = s.replaceIfFailed(p)
	t.groupOffset = new(s.committedOffset())
	w.write("P1")
	p.pollTo(w.last)
	p.end(p.begin(), committed) // the library may report the fault only now
	return s.finishPipeline(w, s.replaceIfFailed(p))
}

// replaceIfFailed returns p, or a new worker if the library of p has reported an error.
func (s *scene) replaceIfFailed(p *program) *program {
	if !p.Failed {
		return p
	}
	p.retire()
	s.fence(p.settings.TransactionalID)
	return s.worker("a")
}

// commitOnlyOffsets commits input that has no result, as a filter does. With an even seed, that is the producer's first transaction.
func (s *scene) commitOnlyOffsets() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	start := s.startPipeline
	if s.seed%2 == 0 {
		start = s.firstWorker
	}
	p := start(w)
	t := p.beginIn()
	p.end(t, committed)
	p.healthy()
	t.groupOffset = new(s.committedOffset())
	return s.finishPipeline(w, p)
}

// rebalanceBeforeOffsets stops a worker in a transaction until another one has processed the same input. Then the first commits.
func (s *scene) rebalanceBeforeOffsets() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	s.settings.InHandler = true // a library must be able to tell that the program is still at work
	first := s.startPipeline(w)
	t := first.begin()
	first.healthy()
	first.Signal("STOP")
	second := s.worker("b")
	second.pollTo(w.last)
	second.commitOne()
	second.close()
	first.Signal("CONT")
	if s.seed%2 == 1 {
		time.Sleep(2 * time.Second) // the program is still at work, while the library can notice that its session has expired
	}
	first.end(t, committed)
	s.history.input = w.log
	return s.judge()
}

// rebalanceBeforeEndTxn stops a worker whose offsets are pending. Its EndTxn arrives after another one has requested the offsets.
func (s *scene) rebalanceBeforeEndTxn() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	first := s.startPipeline(w)
	t := first.begin()
	first.healthy()
	hold := s.AddFault("hold api=EndTxn times=1 for=70s")
	var second *program
	concurrently(func() { first.commit(t) }, func() {
		s.AwaitHit(hold)
		first.Signal("STOP")
		request := s.AddFault("delay api=OffsetFetch at=response for=1ms")
		second = s.worker("b")
		for !s.HasHit(request) {
			second.do("poll")
		}
		second.pollMore()
		s.EndFault(hold)
		w.write("P1")
		second.pollTo(w.last)
		second.commitOne()
		second.close()
		first.Signal("CONT")
	})
	s.history.input = w.log
	return s.judge()
}

// restartPipeline closes a worker that has fetched more transactional input than it has processed. Another one does the rest.
func (s *scene) restartPipeline() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	s.createOutput()
	w.write(strings.Repeat("A1 A+ ", 8) + interleave(s.seed))
	s.settings.OneByOne = true
	first := s.worker("a")
	first.pollTo(int64(2 * (s.seed - 1)))
	first.commitOne()
	first.close()
	s.settings.OneByOne = false
	return s.finishPipeline(w, s.worker("a"))
}
