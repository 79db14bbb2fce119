package rig

import (
	"context"
	"fmt"

	"github.com/oncelog/oncelog/broker"
)

// A start is one attempt to start a broker again.
type start struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error // when done is closed
}

func (s *start) over() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// whileRunning does something to a broker that runs, and that nobody starts or ends meanwhile.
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

// kill ends the broker as SIGKILL would: it does not wait for requests under way, and does
// not say goodbye to clients or other brokers.
func (m *member) kill() error {
	return m.whileRunning(func(b *broker.Broker) {
		m.set(nil)
		m.disk.SetRules() // a dying broker does not wait for a slow disk
		at, cancel := context.WithCancel(context.Background())
		cancel()
		// What a dying broker complains of is of no account: its folder is read as a killed
		// process leaves it.
		_ = b.Close(at)
		m.paused.open() // as a process that was killed: the next one is not paused
		m.mu.Lock()
		m.applyDiskFaultsLocked()
		m.mu.Unlock()
		m.emitState("killed")
	})
}

// pause shuts the doors of a broker that runs. One that starts would never come up.
func (m *member) pause() error {
	return m.whileRunning(func(*broker.Broker) {
		if m.paused.shut() {
			m.emitState("paused")
		}
	})
}

// terminate ends the broker as SIGTERM would.
func (m *member) terminate(ctx context.Context) error {
	if err := m.lifecycle.LockContext(ctx); err != nil {
		return fmt.Errorf("broker %d is being started: %w", m.id.Load(), err)
	}
	defer m.lifecycle.Unlock()
	b := m.alive()
	if b == nil {
		return nil
	}
	m.set(nil)
	return b.Close(ctx)
}

// begin starts the broker, and returns before it serves. A start under way goes on.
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
		s.err = m.open(ctx)
	}()
}

// open opens the broker again in its folder, once faults of its disk let it. One that runs
// is left alone.
func (m *member) open(ctx context.Context) error {
	if err := m.lifecycle.LockContext(ctx); err != nil {
		return err
	}
	defer m.lifecycle.Unlock()
	m.rig.mu.Lock()
	closed := m.rig.closed
	m.rig.mu.Unlock()
	switch {
	case closed:
		return errClosed
	case m.alive() != nil:
		return nil
	}
	for {
		changed, spoilt := m.disk.Changed(), m.hasDiskFault()
		b, err := broker.Open(ctx, m.config)
		if err == nil {
			m.set(b)
			return nil
		}
		if !spoilt {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return err
		}
	}
}

// close opens the doors, so that nothing holds the broker up, and closes it.
func (m *member) close(ctx context.Context) error {
	m.disk.SetRules()
	m.paused.open()
	m.isolated.open()
	m.mu.Lock()
	newest := m.start
	m.mu.Unlock()
	if newest != nil {
		newest.cancel()
	}
	return m.terminate(ctx)
}
