package main

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// An input is written only when the programs have got all earlier ones. So nothing is fetched ahead, and they print all deliveries.

// startPipeline returns a worker that has committed the result of offset 0. Offset 1 is written.
func (s *scene) startPipeline(settings driver.Settings) *application {
	s.startWithOutput()
	s.write(1)
	a := s.transactor(settings).join()
	a.workTo(0)
	s.write(1)
	return a
}

// finishPipeline writes offset 2, and has a worker do the rest.
func (s *scene) finishPipeline(a *application) {
	s.write(1)
	a.workTo(2)
	a.Release()
}

// replaceWorker has a new worker finish the pipeline.
func (s *scene) replaceWorker() {
	s.awaitNoClients()
	s.finishPipeline(s.transactor(driver.Settings{OneByOne: true}).join())
}

// abortWithoutSeek aborts the transaction of offset 1, and goes on. The twin seeks back, which a session of franz-go does by itself.
func (s *scene) abortWithoutSeek(sendOffset bool) {
	a := s.startPipeline(driver.Settings{OwnOffsets: !s.repaired()})
	result, offset := a.work()
	must("begin", a.begin(result))
	if sendOffset {
		a.do("send-offset", offset+1)
	}
	must("abort", a.abort())
	if s.repaired() {
		if s.client.Name != franz {
			a.do("seek", offset)
		}
		a.workTo(offset)
	}
	s.finishPipeline(a)
}

func (s *scene) commitLastOffset() {
	s.startWithOutput()
	a := s.transactor(driver.Settings{OwnOffsets: true}).join()
	for range 2 {
		s.write(1)
		result, offset := a.work()
		must("commit", a.transact(result, choose(s, offset, offset+1)))
	}
	a.Release()
	s.replaceWorker()
}

// crashAfterResult kills a worker that has committed the next result. Only the twin's transaction includes the offset.
func (s *scene) crashAfterResult(a *application) {
	result, offset := a.work()
	must("commit", a.transact(result, choose(s, noOffset, offset+1)))
	a.Kill()
	s.replaceWorker()
}

// commitOutside commits each offset with the consumer, after the transaction.
func (s *scene) commitOutside() {
	s.startWithOutput()
	s.write(1)
	a := s.transactor(driver.Settings{OwnOffsets: true}).join()
	result, offset := a.work()
	must("commit", a.transact(result, choose(s, noOffset, offset+1)))
	if !s.repaired() {
		a.do("commit")
	}
	s.write(1)
	s.crashAfterResult(a)
}

// commitOutsideFirst commits an offset with the consumer, and is killed before the transaction ends.
func (s *scene) commitOutsideFirst() {
	a := s.startPipeline(driver.Settings{})
	result, _ := a.work()
	must("begin", a.begin(result))
	if !s.repaired() {
		a.do("commit")
	}
	a.Kill()
	s.replaceWorker()
}

func (s *scene) deferOffsets() {
	s.crashAfterResult(s.startPipeline(driver.Settings{OwnOffsets: true}))
}

// commitWithoutGeneration stops a worker in a transaction until another one has processed the same input.
// aiokafka cannot send the generation, so its twin has one transactional id for the input partition.
func (s *scene) commitWithoutGeneration() {
	settings := driver.Settings{NoGeneration: !s.repaired()}
	first := s.startPipeline(settings)
	result, offset := first.work()
	must("begin", first.begin(result))
	first.Signal("STOP")
	if !s.repaired() || s.client.Name != "aiokafka" {
		settings.TransactionalID = "pay-2"
	}
	second := s.transactor(settings).join()
	second.workTo(offset)
	first.Signal("CONT")
	if first.commit(offset+1) != nil && settings.TransactionalID != "" { // with one id, the second worker has aborted it
		must("abort", first.abort())
	}
	first.Kill()
	second.Release()
}

// crashBeforeCommit kills a worker without transactions. The twin skips an input whose result is stored.
func (s *scene) crashBeforeCommit() {
	s.startWithOutput()
	process := func(a *application) {
		if result, _ := a.work(); !s.repaired() || !slices.Contains(s.history.trusted, result) {
			a.send(result)
		}
	}
	s.write(2)
	for _, crashes := range []bool{true, false} {
		a := s.writer(true, driver.Settings{}).join()
		process(a)
		process(a)
		if crashes {
			a.Kill()
		} else {
			a.do("commit")
			a.Release()
		}
	}
}

// failDeadLetter commits the offset of an input although the broker has rejected its dead letter.
func (s *scene) failDeadLetter() {
	s.startWithOutput(choose(s, []string{"--set", smallBatches}, nil)...)
	s.write(1)
	a := s.writer(true, driver.Settings{}).join()
	letter, _ := a.work()
	planned("only the faulty program's send fails", (a.stream(0, large(letter)) == nil) == s.repaired())
	a.do("commit")
	a.Release()
}

// holdBack leaves a transaction open at offset 1, before a record that the group needs.
func (s *scene) holdBack() {
	s.startWithOutput()
	s.write(1)
	must("begin", s.transactor(driver.Settings{Topic: topic}).begin("a0"))
	s.write(1)
	a := s.application(driver.Settings{}).join()
	a.next()
	a.do("commit")
	for range quietPolls {
		a.do("poll")
	}
	if s.repaired() {
		s.oncelog("txn", "abort", transactionalID)
		a.next()
		a.do("commit")
	}
	s.history.stuck = s.history.got[inputAt(2)] == 0
}

// readAborted reads a record that was aborted at offset 0, and committed at offset 2.
func (s *scene) readAborted(settings driver.Settings) {
	s.startWithOutput()
	client := s.connect(kgo.TransactionalID(transactionalID))
	defer client.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		must("begin", client.BeginTransaction())
		must("write", client.ProduceSync(s.Ctx, &kgo.Record{Topic: topic, Value: []byte("a0")}).FirstErr())
		must("end the transaction", client.EndTransaction(s.Ctx, end))
	}
	a := s.application(settings).join()
	for s.history.got[inputAt(2)] == 0 {
		a.do("poll")
	}
	a.do("commit")
	a.Release()
}

func (s *scene) readUncommitted() { s.readAborted(driver.Settings{Uncommitted: !s.repaired()}) }
