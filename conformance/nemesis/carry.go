package nemesis

import (
	"net"
	"time"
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
	if !m.pass(l.pair, 0) || !m.pass(l.back(), 0) {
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
	buffer := make([]byte, pieceSize)
	for {
		n, err := from.Read(buffer)
		if !m.pass(p, n) {
			return
		}
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// pass blocks while the network direction p between two nodes is cut and then, if the number of bytes n is not 0, for
// the direction's delay. It returns false if the mesh is closed meanwhile, and otherwise true.
func (m *Mesh) pass(p pair, n int) bool {
	delayed := n == 0
	for {
		m.mu.Lock()
		w, moved := m.wayLocked(p), m.moved
		m.mu.Unlock()
		var ready <-chan time.Time
		switch {
		case w.Cut:
		case w.Delay > 0 && !delayed:
			ready = time.After(w.Delay)
		default:
			return true
		}
		select {
		case <-ready:
			delayed = true
		case <-moved:
		case <-m.done:
			return false
		}
	}
}
