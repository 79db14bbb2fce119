package main

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

const (
	backoff        = 100 * time.Millisecond // after an error that the library has reported
	commitAttempts = 10                     // more than a rule can fail
	timerPeriod    = time.Second            // of onTimer
)

// A service writes a receipt for each order, with the commands of an adapter. After an error that it cannot handle, it opens new
// clients. Only the goroutine of run uses the fields above mu.
type service struct {
	testCase
	program   *harness.Program
	bootstrap string
	note      func(format string, args ...any)

	open            []string         // "producer" and "consumer", if they are
	queue           []harness.Record // received, and not processed yet
	next            []any            // the offset after the last processed record of each partition, or -1
	commitsLeft     int              // the attempts that are left for a commit that has not succeeded
	mayBeWriting    bool
	lastTransaction time.Time

	stopped atomic.Bool
	mu      sync.Mutex // guards steps
	steps   serviceSteps
}

// serviceSteps holds what a service has done.
type serviceSteps struct {
	received []place
	work     []span    // in which it made no request
	resting  time.Time // since when it has had nothing to do; zero while it has
	polled   time.Time // when its last poll ended
}

// settings returns those of the service's adapter.
func (c testCase) settings() driver.Settings {
	s := driver.Settings{
		Topic: outputTopic, Input: inputTopic, Partitions: c.partitions, Defaults: true, FailFast: true,
		Committed: c.readCommitted, Uncommitted: !c.readCommitted, OneByOne: c.commits == afterRecord,
	}
	if c.commits == automatic {
		s.Commits = "auto"
	}
	if c.commits.isTransactional() {
		s.TransactionalID = serviceName
	}
	return s
}

// snapshot returns the steps so far.
func (s *service) snapshot() serviceSteps {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.steps // the slices only grow
}

func (s *service) update(change func(*serviceSteps)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.steps)
}

func (s *service) beginWork() { s.update(func(steps *serviceSteps) { steps.resting = time.Time{} }) }

// run serves until stopped is set. It ends the attempt if the adapter's process ends.
func (s *service) run() {
	for !s.stopped.Load() {
		err := s.openClients()
		for err == nil && !s.stopped.Load() {
			err = s.step()
		}
		if err != nil {
			s.beginWork()
			s.closeClients()
			time.Sleep(backoff)
		}
	}
}

// do executes a command, and returns its results. A JavaScript adapter can print records during any command.
func (s *service) do(words ...any) ([]string, error) {
	began := time.Now()
	out, err := s.program.Try(words...)
	isRoutine := words[0] == "poll" || words[0] == "pending"
	if err != nil || len(out.Got) > 0 || !isRoutine {
		s.note("%v took %.2f s; records: %d, error: %.300v", words, time.Since(began).Seconds(), len(out.Got), fmt.Sprint(err))
	}
	s.queue = append(s.queue, out.Got...)
	s.update(func(steps *serviceSteps) {
		for _, r := range out.Got {
			steps.received = append(steps.received, place{r.Partition, r.Offset})
			steps.resting = time.Time{}
		}
	})
	return out.Results, err
}

func (s *service) openClients() error {
	kind := "classic"
	if s.client.NewGroups {
		kind = "consumer"
	}
	s.queue = nil
	s.next = slices.Repeat([]any{int64(-1)}, s.partitions)
	s.commitsLeft = 0
	s.mayBeWriting = false
	for _, command := range [][]any{{"producer", s.bootstrap, s.idempotent}, {"consumer", s.bootstrap, kind, serviceName, "earliest", -1}} {
		if _, err := s.do(command...); err != nil {
			return err
		}
		s.open = append(s.open, command[0].(string))
	}
	return nil
}

func (s *service) closeClients() {
	for _, client := range slices.Backward(s.open) {
		_, _ = s.do("close-" + client) // do notes the error, and the client is not used again
	}
	s.open = nil
}

// step polls once, and processes what has arrived.
func (s *service) step() error {
	if _, err := s.do("poll"); err != nil {
		return err
	}
	s.update(func(steps *serviceSteps) { steps.polled = time.Now() })
	batch := s.queue
	s.queue = nil
	switch {
	case len(batch) == 0:
		return s.rest()
	case s.commits.isTransactional():
		return s.transact(batch)
	case s.commits == automatic:
		return s.process(batch)
	}
	s.commitsLeft = commitAttempts
	if s.commits == beforeWork {
		s.commit()
		return s.process(batch)
	}
	if err := s.process(batch); err != nil {
		return err
	}
	s.commit()
	return nil
}

// rest completes what earlier steps have left.
func (s *service) rest() error {
	if s.commitsLeft > 0 {
		s.commit()
	}
	if s.mayBeWriting {
		pending, err := s.do("pending")
		if err != nil {
			return err
		}
		if pending[0] == "0" {
			s.mayBeWriting = false
			s.note("each write has its result")
		}
	}
	s.update(func(steps *serviceSteps) {
		if steps.resting.IsZero() && s.commitsLeft == 0 && !s.mayBeWriting && len(s.queue) == 0 {
			steps.resting = time.Now()
		}
	})
	if s.commits == onTimer && !s.lastTransaction.IsZero() && time.Since(s.lastTransaction) >= timerPeriod {
		return s.transact(nil)
	}
	return nil
}

// commit makes one attempt. The next poll comes before another, so that the consumer can join its group again.
func (s *service) commit() {
	s.commitsLeft--
	if _, err := s.do("commit"); err == nil {
		s.commitsLeft = 0
	}
}

func (s *service) transact(batch []harness.Record) error {
	if _, err := s.do("begin"); err != nil {
		return err
	}
	err := s.process(batch)
	if err == nil {
		_, err = s.do(append([]any{"commit-transaction"}, s.next...)...)
	}
	if err != nil {
		_, abortErr := s.do("abort")
		return errors.Join(err, abortErr)
	}
	s.lastTransaction = time.Now()
	return nil
}

func (s *service) process(batch []harness.Record) error {
	for _, order := range batch {
		work := span{from: time.Now()}
		work.to = work.from.Add(s.work)
		s.update(func(steps *serviceSteps) { steps.work = append(steps.work, work) })
		time.Sleep(s.work)
		if err := s.write(fmt.Sprintf("receipt-%d-%d", order.Offset, order.Partition)); err != nil {
			return err
		}
		s.next[order.Partition] = order.Offset + 1
	}
	return nil
}

// write writes a receipt. Outside of a transaction, a service that does not repeat a failed write gives it up.
func (s *service) write(receipt string) error {
	if !s.awaits {
		s.mayBeWriting = true
		_, err := s.do("write", receipt)
		return err
	}
	_, err := s.do("send", 0, receipt)
	switch {
	case err == nil || s.commits.isTransactional():
		return err
	case s.repeats:
		time.Sleep(backoff)
		_, err = s.do("send", 0, receipt)
		return err
	}
	return nil
}
