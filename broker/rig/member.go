package rig

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/protocol/event"
)

// A start is one attempt to start a broker again.
type start struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid once done is closed
}

func (s *start) over() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// whileRunning calls do with the running broker, while it holds the lifecycle mutex. It returns an error instead if the
// broker is not running, or is being started or stopped.
func (m *member) whileRunning(do func(*broker.Broker)) error {
	if !m.lifecycle.TryLock() {
		return fmt.Errorf("broker %d is being started or stopped", m.id.Load())
	}
	defer m.lifecycle.Unlock()
	b := m.alive()
	if b == nil {
		return fmt.Errorf("broker %d is not running", m.id.Load())
	}
	do(b)
	return nil
}

// kill stops the broker as SIGKILL would: it does not wait for requests in flight, and does not notify clients or other brokers.
func (m *member) kill() error {
	return m.whileRunning(func(b *broker.Broker) {
		began := time.Now()
		at, cancel := context.WithCancel(context.Background())
		cancel()
		// The error is ignored: the next start recovers the directory as a killed process leaves it.
		_ = m.end(at, b)
		// The event must follow all those of the broker, so other brokers may have reacted before it. Took shows that.
		killed := event.Of(event.Broker)
		killed.State, killed.Took = "killed", time.Since(began)
		m.config.Events.Sink(m.id.Load()).Add(&killed)
	})
}

// end closes the running broker b, and ends its pause. The caller holds the lifecycle mutex.
func (m *member) end(ctx context.Context, b *broker.Broker) error {
	m.set(nil)
	m.rig.outages.Forget(fault.Pause, m.id.Load())
	if ctx.Err() == nil {
		m.resume() // a graceful shutdown needs the network
	}
	defer m.paused.open() // as after a real kill, the next process is not paused
	defer m.suspendDiskFaults()()
	return b.Close(ctx)
}

// pause blocks all network traffic of the broker. It fails unless the broker is running, because one that is starting
// would never come up.
func (m *member) pause() error {
	return m.whileRunning(func(*broker.Broker) {
		if m.paused.shut() {
			m.emitState("paused")
		}
	})
}

// stop implements Rig.Stop.
func (m *member) stop(ctx context.Context) error {
	if !m.lifecycle.TryLock() {
		if err := m.lifecycle.LockContext(ctx); err != nil {
			return fmt.Errorf("broker %d is being started: %w", m.id.Load(), err)
		}
	}
	defer m.lifecycle.Unlock()
	b := m.alive()
	if b == nil {
		return nil
	}
	return m.end(ctx, b)
}

// begin starts the broker in a new goroutine, and returns before it serves. It does nothing if a start is already in progress.
func (m *member) begin() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.start != nil && !m.start.over() {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &start{cancel: cancel, done: make(chan struct{})}
	m.start = s
	go func() {
		defer close(s.done)
		if s.err = m.open(ctx); s.err != nil {
			s.err = errors.Join(ctx.Err(), s.err)
		}
	}()
}

// open reopens the broker with its existing data. While a disk fault makes that fail, it retries whenever the disk's
// rules change. It does nothing if the broker is running.
func (m *member) open(ctx context.Context) error {
	if err := m.lifecycle.LockContext(ctx); err != nil {
		return err
	}
	defer m.lifecycle.Unlock()
	for {
		changed, spoilt := m.disk.Changed(), m.hasDiskFault()
		err := m.openOnce(ctx)
		if err == nil || !spoilt {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return err
		}
	}
}

// openOnce opens the broker, unless it is running. The caller holds the lifecycle mutex.
func (m *member) openOnce(ctx context.Context) error {
	m.rig.mu.Lock()
	closed := m.rig.closed
	m.rig.mu.Unlock()
	switch {
	case closed:
		return inject.ErrClosed
	case m.alive() != nil:
		return nil
	}
	config := m.config
	config.Properties = m.properties
	b, err := broker.Open(ctx, config)
	if err == nil {
		m.set(b)
	}
	return err
}

// reopen implements Rig.Reopen.
func (m *member) reopen(ctx context.Context, properties map[string]string) error {
	m.cancelStart()
	m.mu.Lock()
	m.start = nil // AwaitServing must not return its error any more
	m.mu.Unlock()
	m.lifecycle.Lock()
	defer m.lifecycle.Unlock()
	defer m.suspendDiskFaultsAfter(ctx)()
	m.properties = properties
	return m.openOnce(ctx)
}

// cancelStart implements Rig.CancelStart.
func (m *member) cancelStart() {
	m.mu.Lock()
	newest := m.start
	m.mu.Unlock()
	if newest != nil && !newest.over() {
		newest.cancel()
		defer m.suspendDiskFaults()()
		<-newest.done
	}
}

// close ends the broker's pause and isolation, cancels a pending start, and shuts the broker down.
func (m *member) close(ctx context.Context) error {
	m.paused.open()
	m.isolated.open()
	m.cancelStart()
	return m.stop(ctx)
}
