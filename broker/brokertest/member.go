package brokertest

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
)

// A member is one broker across its restarts, each of which has a new Server. In a cluster, the rig
// runs it. Both the test and its rules can stop and start it; the test has precedence.
type member struct {
	id        int32
	brokers   *brokers
	options   atomic.Pointer[Options]
	lifecycle iomutex.Mutex          // orders the test's starts and stops with the faults of rules
	victim    atomic.Pointer[Server] // the last one that a rule has killed; nil once the test has intervened
	faults    atomic.Int32           // the rules that have isolated it or broken its disk
	removed   atomic.Bool            // Cluster.Remove has unregistered it, and it has not started since

	// The rig keeps the configuration of the first start, which forwards to those of the newest.
	disk   struct{ vfs.FS }
	listen listenFunc

	mu     sync.Mutex // guards the fields below
	server *Server    // the newest, which may be closed
	next   *Server    // it replaces server when the rig has opened its Broker
}

// alive returns the broker if it runs, and otherwise nil.
func (m *member) alive() *Server {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.next != nil {
		if m.next.Broker = m.brokers.rig.Broker(m.id); m.next.Broker != nil {
			m.server, m.next = m.next, nil
		}
	}
	if m.server == nil || m.server.closed.Load() {
		return nil
	}
	return m.server
}

// isImpaired reports whether a rule has paused or isolated the broker, or broken its disk.
func (m *member) isImpaired() bool {
	return m.faults.Load() > 0 || m.brokers.rig.State(m.id) == "paused"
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
	if err := m.lock(ctx); err != nil {
		return err
	}
	m.cancelRestart()
	return nil
}

func (m *member) cancelRestart() {
	m.victim.Store(nil)
	_ = m.brokers.rig.CancelStart(m.id) // it fails only before the first start
}

// prepare creates the Server for the next start, and returns the configuration for the rig. The
// broker must be down, and the caller holds the lifecycle mutex.
func (m *member) prepare(faults *faults) (config broker.Config, isFirst bool, err error) {
	s, config, err := newServer(*m.options.Load(), faults)
	if err != nil {
		return config, false, err
	}
	s.inCluster, s.note = true, m.brokers.note
	m.disk.FS, m.listen = config.FS, config.Listen
	config.FS = &m.disk
	config.Listen = func(network, address string) (net.Listener, error) { return m.listen(network, address) }
	m.mu.Lock()
	defer m.mu.Unlock()
	m.next = s
	return config, m.server == nil, nil
}

// start starts the broker, unless it runs, and returns it. The caller has called lockForTest.
func (m *member) start(ctx context.Context, faults *faults) (*Server, error) {
	if s := m.alive(); s != nil {
		return s, nil
	}
	config, isFirst, err := m.prepare(faults)
	switch {
	case err != nil:
	case isFirst:
		_, err = m.brokers.rig.Open(ctx, config)
	default:
		err = m.brokers.rig.Reopen(ctx, m.id, config.Properties)
	}
	return m.alive(), err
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
