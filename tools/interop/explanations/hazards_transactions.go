package main

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// timeOutCommit loses the responses to a commit until the call fails. The twin then calls it again.
func (s *scene) timeOutCommit() {
	s.startWithOutput()
	millis := 2000
	if s.client.Name == java {
		millis = 10000 // max.block.ms also limits the start
	}
	a := s.transactor(driver.Settings{CommitMillis: millis})
	must("begin", a.begin("a0"))
	fault := s.AddFault("lose-response api=EndTxn times=all")
	planned("the call fails", a.commit(noOffset) != nil)
	s.AwaitHit(fault)
	if !s.repaired() {
		a.Kill() // or its library would finish the commit in the background
	}
	s.oncelog("fault", "remove", fault)
	if s.repaired() {
		for a.commit(noOffset) != nil {
			time.Sleep(100 * time.Millisecond)
		}
	} else {
		a = s.transactor(driver.Settings{})
		must("repeat the transaction", a.transact("a0", noOffset))
	}
	a.Release()
}

// lateEndTxn returns a program in whose second transaction a copy of the first one's EndTxn request has arrived.
func (s *scene) lateEndTxn(endFirst func(*application) error) *application {
	const delay = 3 * time.Second
	s.startWithOutput("--feature", "transaction.version="+choose(s, "1", "2"))
	a := s.transactor(driver.Settings{})
	must("begin", a.begin("a0"))
	fault, began := s.AddFault(fmt.Sprint("duplicate api=EndTxn after=", delay)), time.Now()
	must("end the first transaction", endFirst(a))
	err := a.begin("b0")
	planned("the second transaction begins before the copy arrives", time.Since(began) < delay)
	must("begin", err)
	s.AwaitHit(fault)
	return a
}

// lateCommit commits the first half of a transaction. The second half is rejected, so the program aborts.
func (s *scene) lateCommit() {
	a := s.lateEndTxn(func(a *application) error { return a.commit(noOffset) })
	if a.stream(0, "c0") == nil {
		must("commit", a.commit(noOffset))
	} else if a.abort() != nil {
		a.Kill()
		return
	}
	a.Release()
}

// lateAbort aborts the first half of a transaction. The second half goes to another partition, so the program gets no error.
func (s *scene) lateAbort() {
	a := s.lateEndTxn((*application).abort)
	a.send("c1")
	must("commit", a.commit(noOffset))
	a.Release()
}

func (s *scene) shareID() {
	s.startWithOutput()
	first := s.transactor(driver.Settings{})
	must("begin", first.begin("a0"))
	second := s.transactor(driver.Settings{TransactionalID: choose(s, transactionalID, "pay-2")})
	must("commit", second.transact("b0", noOffset))
	s.history.stuck = first.commit(noOffset) != nil
	second.Release()
}

func (s *scene) outlastTimeout() {
	const timeout, work = 3000, 4 * time.Second
	s.startWithOutput("--set", "transaction.abort.timed.out.transaction.cleanup.interval.ms=200")
	a := s.transactor(driver.Settings{TransactionMillis: choose(s, timeout, 0)})
	planned("the record is sent in time", a.begin("a0") == nil)
	time.Sleep(work)
	if !s.repaired() {
		s.awaitTransactions("Ongoing")
	}
	s.history.stuck = a.commit(noOffset) != nil
}

// commitWithoutSend commits although a send has failed. The twin aborts.
func (s *scene) commitWithoutSend() {
	s.startWithOutput("--set", smallBatches)
	a := s.transactor(driver.Settings{})
	must("begin", a.begin("a0"))
	planned("the send fails", a.stream(0, large("b1")) != nil)
	if s.repaired() || a.commit(noOffset) != nil {
		must("abort", a.abort())
	}
	a.Release()
}

// expireID has a program abort and try again after an error. The twin creates a new producer.
func (s *scene) expireID() {
	s.startWithOutput("--set", "transactional.id.expiration.ms=3600000")
	a := s.transactor(driver.Settings{})
	must("commit", a.transact("a0", noOffset))
	s.awaitTransactions("PrepareCommit")
	s.oncelog("clock", "+3h")
	planned("the transaction fails", a.transact("b0", noOffset) != nil)
	if s.repaired() {
		a.Kill()
		a = s.transactor(driver.Settings{})
	}
	s.history.stuck = !s.repaired() && a.abort() != nil || a.transact("b0", noOffset) != nil
}
