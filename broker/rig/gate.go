package rig

import (
	"net"
	"os"
	"sync"
	"time"
)

// A gate can block the bytes that go into and out of a broker. That of a link also holds its delay, which a slowConn
// applies. The zero value is open.
type gate struct {
	mu       sync.Mutex    // guards the fields below
	moved    chan struct{} // closed when the gate opens; nil while it is open
	delay    time.Duration
	newDelay chan struct{} // closed when the delay is set; nil if currentDelay has not been called since
}

// shut closes the gate, which blocks the network traffic through it, and reports whether it was open.
func (g *gate) shut() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.moved != nil {
		return false
	}
	g.moved = make(chan struct{})
	return true
}

// open opens the gate, which releases the network traffic that it blocks, and reports whether it was shut.
func (g *gate) open() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.moved == nil {
		return false
	}
	close(g.moved)
	g.moved = nil
	return true
}

func (g *gate) slow(delay time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.delay = delay
	if g.newDelay != nil {
		close(g.newDelay)
		g.newDelay = nil
	}
}

// currentDelay is a latency.Delay.
func (g *gate) currentDelay() (time.Duration, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.newDelay == nil {
		g.newDelay = make(chan struct{})
	}
	return g.delay, g.newDelay
}

func (g *gate) isSlow() bool {
	delay, _ := g.currentDelay()
	return delay > 0
}

// whenOpen returns a channel that is closed when the gate opens, or nil if it is open.
func (g *gate) whenOpen() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.moved
}

func (g *gate) isShut() bool { return g.whenOpen() != nil }

// pass blocks until all gates are open. It calls wait with the channel of each shut gate, and returns wait's first error.
func pass(gates []*gate, wait func(opens <-chan struct{}) error) error {
	for i := 0; i < len(gates); i++ {
		opens := gates[i].whenOpen()
		if opens == nil {
			continue
		}
		if err := wait(opens); err != nil {
			return err
		}
		i = -1 // the gates before this one may have been shut meanwhile
	}
	return nil
}

// A gatedListener puts the connections that it accepts behind gates.
type gatedListener struct {
	net.Listener
	gates []*gate
}

func (l gatedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return behind(c, l.gates, l.gates), nil
}

// behind wraps c so that the gates in can block its reads, and the gates out its writes.
func behind(c net.Conn, in, out []*gate) net.Conn {
	return &conn{Conn: c, in: in, out: out, closed: make(chan struct{})}
}

// A conn is a connection behind gates: while one is shut, reads and writes block. Only one goroutine at a time may read it.
type conn struct {
	net.Conn
	in, out       []*gate
	reads, writes deadline
	arrived       []byte // bytes that were received but held back by a gate
	once          sync.Once
	closed        chan struct{}
}

func (c *conn) Read(p []byte) (int, error) {
	if err := c.pass(c.in, &c.reads); err != nil {
		return 0, err
	}
	if len(c.arrived) > 0 {
		n := copy(p, c.arrived)
		c.arrived = c.arrived[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p)
	if shut := c.pass(c.in, &c.reads); shut != nil {
		c.arrived = append(c.arrived, p[:n]...)
		return 0, shut
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if err := c.pass(c.out, &c.writes); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// pass blocks until all gates are open. It returns an error if the deadline d expires or the connection is closed first.
func (c *conn) pass(gates []*gate, d *deadline) error {
	return pass(gates, func(opens <-chan struct{}) error { return d.wait(opens, c.closed) })
}

func (c *conn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *conn) SetDeadline(t time.Time) error {
	c.reads.set(t)
	c.writes.set(t)
	return c.Conn.SetDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.reads.set(t)
	return c.Conn.SetReadDeadline(t)
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.writes.set(t)
	return c.Conn.SetWriteDeadline(t)
}

// A deadline limits the wait at a gate. The zero value is no deadline.
type deadline struct {
	mu    sync.Mutex // guards the fields below
	at    time.Time
	moved chan struct{} // closed and replaced by set; nil if no goroutine waits
}

func (d *deadline) set(at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at = at
	if d.moved != nil {
		close(d.moved)
		d.moved = nil
	}
}

func (d *deadline) get() (at time.Time, moved <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.moved == nil {
		d.moved = make(chan struct{})
	}
	return d.at, d.moved
}

// wait blocks until opens is closed. It returns os.ErrDeadlineExceeded if the deadline expires first, or net.ErrClosed
// if closed is closed first.
func (d *deadline) wait(opens, closed <-chan struct{}) error {
	for {
		at, moved := d.get()
		var over <-chan time.Time
		if !at.IsZero() {
			timer := time.NewTimer(time.Until(at))
			defer timer.Stop()
			over = timer.C
		}
		select {
		case <-opens:
			return nil
		case <-moved:
		case <-over:
			return os.ErrDeadlineExceeded
		case <-closed:
			return net.ErrClosed
		}
	}
}

// NetConn returns the connection behind the gates.
func (c *conn) NetConn() net.Conn { return c.Conn }
