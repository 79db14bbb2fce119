package brokertest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
)

// restartTime bounds how long a fault waits for a killed broker, which the test may have cut off. It is below faultTime.
const restartTime = 20 * time.Second

// contactTime bounds how long the end of a fault waits for the connections between brokers.
const contactTime = 5 * time.Second

var errStale = errors.New("this Server is stale, because a rule has killed its broker: use Cluster.Stop or Cluster.Kill")

// breakBroker lets the rig kill, pause or isolate the broker that e selects, or break its disk.
func (b *brokers) breakBroker(ctx context.Context, rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	node, err := b.Target(ctx, e)
	if err != nil {
		return "", nil, err
	}
	e.Node = node
	m, weight := b.all()[node-1], int32(1)
	if rule.Act == fault.Kill || rule.Act == fault.Pause {
		// A broker gets its first requests just before its start returns.
		starting, cancel := context.WithTimeout(ctx, restartTime)
		defer cancel()
		_ = b.rig.AwaitServing(starting, m.id) // if it does not run then, the fault fails below
		if err := m.lock(ctx); err != nil {
			return "", nil, fmt.Errorf("broker %d is being started or stopped: %w", m.id, err)
		}
		defer m.lifecycle.Unlock()
		weight = 0 // these two end with the broker's process
	}
	if rule.Act == fault.Kill {
		return b.kill(m)
	}
	outcome, end, err := b.rig.Do(ctx, rule, e)
	if err != nil {
		return "", nil, err
	}
	m.faults.Add(weight)
	return outcome, func(ctx context.Context) (string, error) {
		outcome, err := end(ctx)
		m.faults.Add(-weight)
		b.awaitRestarts(ctx) // the fault may have kept a killed broker from starting
		if rig.IsOutage(rule.Act) {
			b.awaitContact(ctx, m)
		}
		return outcome, err
	}, nil
}

// awaitContact waits until the broker of m and the others without a fault have connected to each
// other again, so that a reset or a move of the clock can follow at once.
func (b *brokers) awaitContact(ctx context.Context, m *member) {
	ctx, cancel := context.WithTimeout(ctx, contactTime)
	defer cancel()
	for _, other := range b.all() {
		near, far := m.alive(), other.alive()
		if other != m && near != nil && far != nil && !m.isImpaired() && !other.isImpaired() {
			// They fail if the test itself has cut the link, which is no error of the rule.
			_, _ = near.WaitReaches(ctx, other.id), far.WaitReaches(ctx, m.id)
		}
	}
}

// kill kills the broker of m, whose lifecycle mutex the caller holds. It returns a description of the
// outcome, and a function that restarts the broker.
func (b *brokers) kill(m *member) (string, proxy.End, error) {
	s := m.alive()
	if s == nil {
		return "", nil, fmt.Errorf("broker %d is not running", m.id)
	}
	if err := b.rig.CancelStart(m.id); err != nil { // a restart that has just succeeded must return first
		return "", nil, err
	}
	s.stale.Store(true)
	s.closed.Store(true)
	m.victim.Store(s)
	return fmt.Sprintf(inject.Killed, m.id), func(ctx context.Context) (string, error) {
		if begun, err := b.restart(ctx, m, s); !begun {
			return fmt.Sprintf(inject.Unchanged, m.id), err
		}
		if b.awaitRestarts(ctx); m.alive() == nil {
			return "", fmt.Errorf("broker %d is not running yet", m.id)
		}
		return fmt.Sprintf(inject.Restarted, m.id), nil
	}, b.rig.Kill(m.id)
}

// restart begins to start the successor of killed, unless the test has started or stopped the broker
// since. The test gets a note if the start fails.
func (b *brokers) restart(ctx context.Context, m *member, killed *Server) (begun bool, err error) {
	if m.victim.Load() != killed { // the test's own start may hold the mutex for long
		return false, nil
	}
	if err := m.lock(ctx); err != nil {
		return false, err
	}
	defer m.lifecycle.Unlock()
	if m.victim.Load() != killed {
		return false, nil
	}
	if _, _, err = m.prepare(killed.faults); err == nil {
		err = b.rig.Start(m.id)
	}
	b.restarts.Go(func() {
		err := errors.Join(err, b.rig.AwaitServing(context.Background(), m.id))
		if err != nil && !errors.Is(err, context.Canceled) {
			b.note(fmt.Sprintf("broker %d could not restart after its kill, and stays down until Cluster.Start: %v", m.id, err))
		}
	})
	return true, nil
}

// awaitRestarts waits for the restarts in progress that no rule hinders, if enough such brokers run or
// restart to form a majority. A test ends its rules one after another, so a rule must not wait for a
// broker that only the next one releases.
func (b *brokers) awaitRestarts(ctx context.Context) {
	var pending []int32
	up := 0
	for _, m := range b.all() {
		switch {
		case m.isImpaired():
		case b.rig.Starting(m.id):
			pending = append(pending, m.id)
		case m.alive() != nil:
			up++
		}
	}
	if up+len(pending) <= b.voters/2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, restartTime)
	defer cancel()
	for _, node := range pending {
		if b.rig.AwaitServing(ctx, node) != nil && ctx.Err() != nil {
			b.note(fmt.Sprintf("broker %d is still starting after its kill; it must reach a majority of the brokers", node))
			return
		}
	}
}
