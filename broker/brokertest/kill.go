package brokertest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/internal/iomutex"
)

// restartTime bounds how long the end of a kill waits for its broker, which the test may have cut off. It is below faultTime.
const restartTime = 20 * time.Second

var errStale = errors.New("this Server is stale, because a rule has killed its broker: use Cluster.Stop or Cluster.Kill")

// A member is one broker across its restarts. Both the test and its rules can stop and start it; the test has precedence.
type member struct {
	id        int32
	options   atomic.Pointer[Options]
	lifecycle iomutex.Mutex           // held while the broker is started or stopped
	server    atomic.Pointer[Server]  // the newest, which may be closed
	restart   atomic.Pointer[restart] // of the newest kill by a rule
}

// A restart is the start of a broker at the end of a kill.
type restart struct {
	cancel context.CancelFunc
	begun  atomic.Bool
	over   <-chan struct{} // closed when it has succeeded, failed or been canceled
}

// alive returns the broker if it runs, and otherwise nil.
func (m *member) alive() *Server {
	if s := m.server.Load(); s != nil && !s.closed.Load() {
		return s
	}
	return nil
}

// restarting returns the restart that is in progress, or nil.
func (m *member) restarting() *restart {
	r := m.restart.Load()
	if r == nil || !r.begun.Load() {
		return nil
	}
	select {
	case <-r.over:
		return nil
	default:
		return r
	}
}

func (m *member) cancelRestart() {
	if r := m.restart.Load(); r != nil {
		r.cancel()
	}
}

// lock locks the lifecycle mutex. It fails only if it has to wait, and ctx ends.
func (m *member) lock(ctx context.Context) error {
	if m.lifecycle.TryLock() {
		return nil
	}
	return m.lifecycle.LockContext(ctx)
}

// lockForTest is like lock, and keeps a rule that has killed the broker from restarting it.
func (m *member) lockForTest(ctx context.Context) error {
	m.cancelRestart()       // it may hold the mutex while it waits for a majority
	defer m.cancelRestart() // that of a kill in between
	return m.lock(ctx)
}

// stop calls how with the broker's entry of Cluster.Servers or, if that is stale, with its successor if one runs.
func (m *member) stop(entry *Server, how func(*Server) error) error {
	if err := m.lockForTest(context.Background()); err != nil {
		return err
	}
	defer m.lifecycle.Unlock()
	if !entry.stale.Load() {
		return how(entry)
	}
	if s := m.alive(); s != nil {
		return how(s)
	}
	return nil
}

// kill kills the broker that e selects. It returns a description of the outcome, and a function that restarts the broker.
func (b *brokers) kill(ctx context.Context, e fault.Event) (string, proxy.End, error) {
	node, err := inject.Target(ctx, b.nodes(), b.running(), e)
	if err != nil {
		return "", nil, err
	}
	members := b.all()
	if node < 1 || int(node) > len(members) {
		return "", nil, rig.NoBroker(node, b.nodes())
	}
	m := members[node-1]
	if err := m.lock(ctx); err != nil {
		return "", nil, fmt.Errorf("broker %d is being started or stopped: %w", node, err)
	}
	defer m.lifecycle.Unlock()
	s := m.alive()
	if s == nil {
		return "", nil, fmt.Errorf("broker %d is not running", node)
	}
	s.stale.Store(true)
	inject.Kill(s.close)
	inject.EmitState(s.Events(), node, "killed")
	return fmt.Sprintf(inject.Killed, node), b.planRestart(m, s.note), nil
}

// planRestart returns the function that ends a kill of m. note receives the reason if the broker does not come back.
func (b *brokers) planRestart(m *member, note func(text string)) proxy.End {
	starting, cancel := context.WithCancel(context.Background())
	r := &restart{cancel: cancel, over: starting.Done()}
	m.restart.Store(r)
	return func(ctx context.Context) (string, error) {
		if starting.Err() != nil {
			return fmt.Sprintf(inject.Unchanged, m.id), nil
		}
		killed := m.server.Load()
		r.begun.Store(true)
		b.restarts.Go(func() {
			defer cancel()
			if err := b.reopen(starting, m); err != nil && starting.Err() == nil {
				note(fmt.Sprintf("broker %d could not restart after its kill, and stays down until Cluster.Start: %v", m.id, err))
			}
		})
		b.awaitRestarts(ctx, note)
		if m.server.Load() == killed {
			return "", fmt.Errorf("broker %d is not running yet", m.id)
		}
		return fmt.Sprintf(inject.Restarted, m.id), nil
	}
}

// reopen starts the broker of m, unless ctx ends first.
func (b *brokers) reopen(ctx context.Context, m *member) error {
	if err := m.lock(ctx); err != nil {
		return err
	}
	defer m.lifecycle.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := b.open(ctx, m)
	return err
}

// awaitRestarts waits for all restarts in progress, if enough brokers run or restart to form a majority. A test ends its
// rules one after another, so a rule must not wait for a broker that only the next one releases.
func (b *brokers) awaitRestarts(ctx context.Context, note func(text string)) {
	pending, up := map[int32]*restart{}, 0
	for _, m := range b.all() {
		if r := m.restarting(); r != nil {
			pending[m.id] = r
		}
		if pending[m.id] != nil || m.alive() != nil {
			up++
		}
	}
	if up <= b.voters/2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, restartTime)
	defer cancel()
	for node, r := range pending {
		select {
		case <-r.over:
		case <-ctx.Done():
			note(fmt.Sprintf("broker %d is still starting after its kill; it must reach a majority of the brokers", node))
			return
		}
	}
}
