package relay

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
)

// A Listener listens on a free port of the loopback interface, and can act as a server that is down.
type Listener struct {
	*net.TCPListener

	mu    sync.Mutex // guards the fields below
	down  bool
	conns map[*conn]bool
	peak  int // of len(conns)
}

// Listen opens a TCP listener on a free loopback port.
func Listen() (*Listener, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	return &Listener{TCPListener: l, conns: map[*conn]bool{}}, nil
}

// Port returns the port that the listener has.
func (l *Listener) Port() int { return l.Addr().(*net.TCPAddr).Port }

// Accept returns the next connection that is opened while the listener is not down.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.accept()
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (l *Listener) accept() (*conn, error) {
	for {
		tcp, err := l.AcceptTCP()
		if err != nil {
			return nil, err
		}
		c := &conn{TCPConn: tcp, listener: l}
		c.ctx, c.cancel = context.WithCancel(context.Background())
		l.mu.Lock()
		l.conns[c] = true
		l.peak = max(l.peak, len(l.conns))
		down := l.down
		l.mu.Unlock()
		if !down {
			return c, nil
		}
		c.reset()
	}
}

// Peak returns the largest number of connections that were open at the same time.
func (l *Listener) Peak() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peak
}

// SetDown starts or ends a simulated outage. While down is true, all existing and new connections are reset.
// The port stays open, so no other process can take it.
func (l *Listener) SetDown(down bool) {
	l.mu.Lock()
	l.down = down
	conns := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock()
	if !down {
		return
	}
	for _, c := range conns {
		c.reset()
	}
}

// A conn is a connection of a Listener. Its context is canceled when it is closed.
type conn struct {
	*net.TCPConn
	listener *Listener
	ctx      context.Context
	cancel   context.CancelFunc
}

func (c *conn) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.conns, c)
	c.listener.mu.Unlock()
	c.cancel()
	return c.TCPConn.Close()
}

// reset closes the connection with a TCP reset. It ignores errors, which occur only if the connection is closed already.
func (c *conn) reset() {
	_ = c.SetLinger(0)
	_ = c.Close()
}
