// Package memnet provides an in-memory network for tests. Its listeners and connections block goroutines durably, as a
// testing/synctest bubble requires.
package memnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// A Network is a set of in-memory listeners and connections. Goroutines wait only on channels and condition variables,
// so it works in a synctest bubble. It is safe for concurrent use.
type Network struct {
	mu        sync.Mutex // guards the fields below
	listeners map[string]*memListener
	nextPort  int
	cuts      map[direction]bool
	slow      map[direction]time.Duration
	changed   chan struct{} // closed and replaced when cuts change
	streams   map[*stream]struct{}
}

// A direction is from one host to another.
type direction struct{ from, to string }

// New returns an in-memory network without listeners.
func New() *Network {
	return &Network{
		listeners: map[string]*memListener{}, nextPort: 40000,
		cuts: map[direction]bool{}, slow: map[direction]time.Duration{}, changed: make(chan struct{}), streams: map[*stream]struct{}{},
	}
}

// A Host is one machine of the network: cuts are between hosts.
type Host struct {
	network *Network
	name    string
}

// Host returns a handle for listening and dialing as the machine with the given name.
func (n *Network) Host(name string) *Host { return &Host{n, name} }

// Listen opens an in-memory listener on an unnamed host, which is never cut off from other hosts.
func (n *Network) Listen(network, address string) (net.Listener, error) {
	return n.Host("").Listen(network, address)
}

// Dial connects to the in-memory listener on the address's port from an unnamed host, which is never cut off from other hosts.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return n.Host("").Dial(ctx, network, address)
}

// Listen opens an in-memory listener on this host; port 0 selects a free port. It has the signature of net.Listen.
func (h *Host) Listen(network, address string) (net.Listener, error) {
	n := h.network
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return nil, err
	}
	ip := net.ParseIP(host)
	if ip == nil {
		ip = net.IPv4(127, 0, 0, 1)
	}
	if ip.Equal(net.IPv6loopback) {
		return nil, &net.OpError{Op: "listen", Net: network, Err: syscall.EADDRNOTAVAIL} // this network has only IPv4
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for port == 0 {
		if n.nextPort++; n.listeners[portKey(n.nextPort)] == nil {
			port = n.nextPort
		}
	}
	addr := &net.TCPAddr{IP: ip, Port: port}
	if n.listeners[portKey(port)] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: addr, Err: errors.New("address already in use")}
	}
	l := &memListener{network: n, host: h.name, addr: addr, accept: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners[portKey(port)] = l
	return l, nil
}

func portKey(port int) string { return strconv.Itoa(port) }

// Dial connects to the listener on the address's port; the host in the address is ignored. It blocks while the two
// hosts are cut off from each other. It has the signature of net.Dialer.DialContext.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n := h.network
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if err := h.reach(ctx, port); err != nil {
		return nil, err
	}
	n.mu.Lock()
	l := n.listeners[port]
	n.nextPort++
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: n.nextPort}
	n.mu.Unlock()
	if l == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("%s: connection refused", address)}
	}
	client, server := n.pipe(from, l.addr, h.name, l.host)
	select {
	case l.accept <- server:
		return client, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "dial", Net: network, Addr: l.addr, Err: errors.New("connection refused")}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// reach blocks until neither direction is cut between h and the host that listens on port, or ctx is done.
func (h *Host) reach(ctx context.Context, port string) error {
	n := h.network
	for {
		n.mu.Lock()
		l, changed := n.listeners[port], n.changed
		cut := l != nil && (n.cuts[direction{h.name, l.host}] || n.cuts[direction{l.host, h.name}])
		n.mu.Unlock()
		if !cut {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

type memListener struct {
	network *Network
	host    string
	addr    *net.TCPAddr
	accept  chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func (l *memListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
}

func (l *memListener) Close() error {
	l.once.Do(func() {
		l.network.mu.Lock()
		delete(l.network.listeners, portKey(l.addr.Port))
		l.network.mu.Unlock()
		close(l.closed)
	})
	return nil
}

func (l *memListener) Addr() net.Addr { return l.addr }

// maxBuffered is how many bytes one direction holds before a writer waits, as
// the socket buffers of a kernel do.
const maxBuffered = 256 << 10

// A stream is one direction of a connection.
type stream struct {
	network *Network
	way     direction

	mu     sync.Mutex // guards the fields below
	moved  *sync.Cond // signaled on new data, free space, a close or a deadline
	data   []byte
	late   []arrival // the delayed parts at the end of data, in order
	ended  bool      // the writer closed; remaining data can still be read
	reset  bool      // with ended: the reader gets ECONNRESET instead of EOF
	broken bool      // the reader closed: writing fails
}

func (n *Network) newStream(way direction) *stream {
	s := &stream{network: n, way: way}
	s.moved = sync.NewCond(&s.mu)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.streams[s] = struct{}{}
	return s
}

// An arrival is the time at which a number of delayed bytes become readable.
type arrival struct {
	bytes int
	at    time.Time
}

// arrivedLocked returns how many bytes of s.data are readable now, excluding those that the network still delays, and
// forgets the delays that have passed. The caller must hold s.mu.
func (s *stream) arrivedLocked() int {
	n, now := len(s.data), time.Now()
	for len(s.late) > 0 && !now.Before(s.late[0].at) {
		s.late = s.late[1:]
	}
	for _, a := range s.late {
		n -= a.bytes
	}
	return n
}

// delayLocked makes the last n bytes of s.data unreadable until the network's delay has passed and earlier bytes have
// arrived. The caller must hold s.mu.
func (s *stream) delayLocked(n int) {
	at := time.Now().Add(s.network.delay(s.way))
	if last := len(s.late) - 1; last >= 0 && at.Before(s.late[last].at) {
		at = s.late[last].at
	}
	if wait := time.Until(at); wait > 0 {
		s.late = append(s.late, arrival{n, at})
		time.AfterFunc(wait, s.wake)
	}
}

// A deadline wakes the waiters of a stream when it passes. Its fields are
// guarded by the stream's mutex.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (d *deadline) set(s *stream, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		d.timer = time.AfterFunc(wait, s.wake)
	}
	s.moved.Broadcast()
}

func (s *stream) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.moved.Broadcast()
}

// memConn is one end of a connection.
type memConn struct {
	local, remote net.Addr
	in, out       *stream
	read, write   deadline // of in and of out
	closed        bool     // guarded by in.mu
}

// pipe returns the client and server ends of a new connection between the hosts dialer and listener.
func (n *Network) pipe(client, server net.Addr, dialer, listener string) (net.Conn, net.Conn) {
	up, down := n.newStream(direction{dialer, listener}), n.newStream(direction{listener, dialer})
	return &memConn{local: client, remote: server, in: down, out: up}, &memConn{local: server, remote: client, in: up, out: down}
}

func (c *memConn) Read(b []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, net.ErrClosed
		case c.read.passed():
			return 0, os.ErrDeadlineExceeded
		case s.network.isCut(s.way): // nothing arrives
		case s.arrivedLocked() > 0:
			n := copy(b, s.data[:s.arrivedLocked()])
			s.data = s.data[n:]
			s.moved.Broadcast()
			return n, nil
		case s.ended && s.reset:
			return 0, &net.OpError{Op: "read", Net: "tcp", Addr: c.remote, Err: os.NewSyscallError("read", syscall.ECONNRESET)}
		case s.ended && len(s.data) == 0:
			return 0, io.EOF
		case len(b) == 0:
			return 0, nil
		}
		s.moved.Wait()
	}
}

func (c *memConn) Write(b []byte) (int, error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	written := 0
	for {
		switch {
		case s.ended:
			return written, net.ErrClosed
		case s.broken:
			return written, io.ErrClosedPipe
		case c.write.passed():
			return written, os.ErrDeadlineExceeded
		}
		if freeSpace := maxBuffered - len(s.data); freeSpace > 0 {
			n := min(freeSpace, len(b)-written)
			s.data = append(s.data, b[written:written+n]...)
			s.delayLocked(n)
			written += n
			s.moved.Broadcast()
		}
		if written == len(b) {
			return written, nil
		}
		s.moved.Wait()
	}
}

// Close closes both directions. The peer can still read the data that was already written.
func (c *memConn) Close() error {
	c.read.set(c.in, time.Time{})
	c.write.set(c.out, time.Time{})
	c.in.mu.Lock()
	c.closed, c.in.broken = true, true
	c.in.data, c.in.late = nil, nil
	c.in.moved.Broadcast()
	c.in.mu.Unlock()
	c.in.network.forget(c.in)
	return c.CloseWrite()
}

// SetLinger is like that of net.TCPConn: with 0, Close resets the connection.
func (c *memConn) SetLinger(seconds int) error {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.reset = seconds == 0
	return nil
}

// CloseWrite closes the sending direction. The connection can still be read.
func (c *memConn) CloseWrite() error {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.ended = true
	c.out.moved.Broadcast()
	return nil
}

// forget removes a stream whose reader has closed from the network's set of streams.
func (n *Network) forget(s *stream) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.streams, s)
}

func (c *memConn) LocalAddr() net.Addr  { return c.local }
func (c *memConn) RemoteAddr() net.Addr { return c.remote }

func (c *memConn) SetDeadline(t time.Time) error {
	c.read.set(c.in, t)
	c.write.set(c.out, t)
	return nil
}

func (c *memConn) SetReadDeadline(t time.Time) error {
	c.read.set(c.in, t)
	return nil
}

func (c *memConn) SetWriteDeadline(t time.Time) error {
	c.write.set(c.out, t)
	return nil
}
