package nemesis

import (
	"net"
	"time"

	"github.com/oncelog/oncelog/internal/latency"
)

// serveLocked stores listener in the link and starts a goroutine that accepts and proxies its connections until it is
// closed. The caller must hold m.mu.
func (m *Mesh) serveLocked(l *link, listener net.Listener) {
	l.listener = listener
	m.tasks.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // closed
			}
			m.tasks.Go(func() { m.connect(l, conn) })
		}
	})
}

// connect proxies one accepted connection to the link's target node, in both directions and subject to the link's cuts
// and delays, until either side closes it.
func (m *Mesh) connect(l *link, dialled net.Conn) {
	if !m.track(l, dialled) {
		return
	}
	defer m.drop(l, dialled)
	if !m.pass(l.pair) || !m.pass(l.back()) {
		return // a handshake needs both directions
	}
	accepted, err := net.Dial("tcp", m.targets[l.to])
	if err != nil {
		return // the target is not listening; the dialer sees the connection close
	}
	if !m.track(l, accepted) {
		return
	}
	defer m.drop(l, accepted)
	over := make(chan struct{}, 2)
	m.tasks.Go(func() { m.carry(accepted, dialled, l.pair); over <- struct{}{} })
	m.tasks.Go(func() { m.carry(dialled, accepted, l.back()); over <- struct{}{} })
	<-over
}

// track registers c with the link, so that Close closes it. If the mesh is already closed, it closes c and returns false.
func (m *Mesh) track(l *link, c net.Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	select {
	case <-m.done:
		_ = c.Close() // nothing was sent
		return false
	default:
		l.conns[c] = struct{}{}
		return true
	}
}

// drop resets the connection immediately, as the exit of a process does, and removes it from the link.
func (m *Mesh) drop(l *link, c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // discards unsent data
	}
	_ = c.Close()
	m.mu.Lock()
	delete(l.conns, c)
	m.mu.Unlock()
}

// carry copies bytes from one connection to the other, subject to the cut or delay of direction p, until either fails.
// A close is held back like data, so a node that is cut off does not notice it.
func (m *Mesh) carry(to, from net.Conn, p pair) {
	delay := func() (time.Duration, <-chan struct{}) {
		w, moved := m.wayOf(p)
		return w.Delay, moved
	}
	_ = latency.Copy(heldWriter{m, p, to}, from, delay, m.done) // after any error, the caller resets both connections
	m.pass(p)
}

// A heldWriter blocks while its direction is cut.
type heldWriter struct {
	mesh *Mesh
	way  pair
	to   net.Conn
}

func (w heldWriter) Write(b []byte) (int, error) {
	if !w.mesh.pass(w.way) {
		return 0, net.ErrClosed
	}
	return w.to.Write(b)
}

// wayOf returns the fault state of direction p, and a channel that is closed when it may have changed.
func (m *Mesh) wayOf(p pair) (way, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.wayLocked(p), m.moved
}

// pass blocks while the network direction p between two nodes is cut. It returns false if the mesh is closed meanwhile.
func (m *Mesh) pass(p pair) bool {
	for {
		w, moved := m.wayOf(p)
		if !w.Cut {
			return true
		}
		select {
		case <-moved:
		case <-m.done:
			return false
		}
	}
}
