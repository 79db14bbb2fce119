package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

const (
	// startTime is how long a service may take to start. A Spring service has needed more than 60 s on a busy machine.
	startTime = 300 * time.Second
	// maxRestarts limits the restarts during one wait, which a rule with times=all would make endless.
	maxRestarts = 20
)

// A state is what the waits need to know of the service at one moment.
type state struct {
	changed  <-chan struct{}
	failure  error
	programs int
	restarts int
	isDown   bool   // a program does not run, or is about to be killed
	start    *start // nil if the service has taken up its work
}

func (h *Harness) state() state {
	h.mu.Lock()
	defer h.mu.Unlock()
	isCrashing := h.restarting || h.config.Faults.IsCrashDue()
	isDown := isCrashing || slices.ContainsFunc(h.programs, func(p *Program) bool { return !p.status.isRunning() })
	return state{changed: h.changed, failure: h.failure, programs: len(h.programs), restarts: h.restarts, isDown: isDown, start: h.start}
}

// Watch runs a wait so that it allows for the starts of the service, and fails as soon as the service ends unexpectedly. The
// error then has the service's last output. Without a program, it only adds the timeout.
func (h *Harness) Watch(ctx context.Context, w await.Watched) error {
	err := h.watch(ctx, w)
	if errors.As(err, new(serviceError)) {
		return fmt.Errorf("%w\n%s", err, h.output())
	}
	return err
}

// A serviceError says that a wait has failed because the service has ended, or has not started.
type serviceError struct{ error }

func (e serviceError) Unwrap() error { return e.error }

// watch begins the wait again, with its whole timeout, each time that the state changes. So a result counts only if the service
// has been in one state throughout.
func (h *Harness) watch(ctx context.Context, w await.Watched) error {
	restarts := h.state().restarts
	for {
		s := h.state()
		switch {
		case s.failure != nil:
			return serviceError{s.failure}
		case s.restarts-restarts > maxRestarts:
			return serviceError{fmt.Errorf("the service has crashed %d times during this wait: give the rule a number of times=", maxRestarts)}
		}
		err := s.attempt(ctx, w)
		now := h.state()
		hasChanged := now.changed != s.changed || now.isDown != s.isDown // the supervisor may not have seen a hit yet
		if !hasChanged || ctx.Err() != nil {
			return err
		}
	}
}

// attempt runs a wait, or holds it back, until it ends or s changes.
func (s state) attempt(ctx context.Context, w await.Watched) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-s.changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	timeout := w.Timeout
	switch {
	case s.isDown:
		return holdBack(ctx, startTime, func() string { return "the service has not been started again" })
	case s.start == nil:
	case s.start.isFirst && !w.NeedsService: // a service that only writes on request can have done nothing yet
		timeout = max(timeout, s.start.left())
	default:
		return holdBack(ctx, s.start.left(), s.start.missing)
	}
	bounded, release := context.WithTimeout(ctx, timeout)
	defer release()
	return w.Wait(bounded)
}

// holdBack returns the error of a timeout after the given time, or when ctx ends.
func holdBack(ctx context.Context, limit time.Duration, missing func() string) error {
	select {
	case <-time.After(limit):
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err()
		}
	}
	return serviceError{await.Missing(missing())}
}

func (s *start) left() time.Duration { return startTime - time.Since(s.began) }

// missing returns the message for a start that has not ended.
func (s *start) missing() string {
	age := diagnosis.Seconds(time.Since(s.began))
	if !s.isFirst {
		return fmt.Sprintf("the service was started again %s ago, and runs, but has not joined all its groups again", age)
	}
	return fmt.Sprintf("the service was started %s ago, and runs, but has neither joined a group nor written a record. "+
		"Check that it takes the broker's address from KAFKA_BOOTSTRAP_SERVERS, or pass {brokers} in its own variable", age)
}
