package rig

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/latency"
)

// A slowConn is a connection to another broker whose bytes are late by the delays of two links. Each direction uses the
// connection directly until its first delay, and from then on a pipe that latency.Copy serves.
type slowConn struct {
	net.Conn
	in, out *gate
	holds   []*gate // while one is shut, the written bytes that are in flight do not arrive
	closed  chan struct{}

	mu                  sync.Mutex // guards the fields below
	reads, writes       net.Conn   // the connection, or a pipe
	readsEnd, writesEnd time.Time  // the deadlines
}

func newSlowConn(c net.Conn, in, out *gate, holds []*gate) *slowConn {
	return &slowConn{Conn: c, in: in, out: out, holds: holds, closed: make(chan struct{}), reads: c, writes: c}
}

func (c *slowConn) Read(p []byte) (int, error) {
	c.mu.Lock()
	from := c.reads
	c.mu.Unlock()
	n, err := from.Read(p)
	if from == c.Conn && c.in.isSlow() && (n > 0 || errors.Is(err, io.EOF)) {
		if from, err = c.delayReads(bytes.Clone(p[:n])); err != nil {
			return 0, c.orClosed(err)
		}
		n, err = from.Read(p)
	}
	return n, c.orClosed(err)
}

// delayReads returns a pipe that delivers first, and then the rest of the connection, late.
func (c *slowConn) delayReads(first []byte) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return nil, net.ErrClosed
	}
	near, far := net.Pipe()
	// Only a closed connection rejects a deadline, and its next read fails too.
	_, _ = near.SetReadDeadline(c.readsEnd), c.Conn.SetReadDeadline(time.Time{})
	c.reads = near
	go func() {
		defer far.Close() // the reader takes each error for the end of the connection
		_ = latency.Copy(far, io.MultiReader(bytes.NewReader(first), c.Conn), c.in.currentDelay, c.closed)
	}()
	return near, nil
}

func (c *slowConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	if c.writes == c.Conn && c.out.isSlow() && !c.isClosed() {
		c.delayWritesLocked()
	}
	to := c.writes
	c.mu.Unlock()
	n, err := to.Write(p)
	return n, c.orClosed(err)
}

// delayWritesLocked sends all further writes through a pipe, whose goroutine also closes the connection after the last one.
func (c *slowConn) delayWritesLocked() {
	near, far := net.Pipe()
	// Only a closed connection rejects a deadline, and its next write fails too.
	_, _ = near.SetWriteDeadline(c.writesEnd), c.Conn.SetWriteDeadline(time.Time{})
	c.writes = near
	go func() {
		_ = latency.Copy(behind(c.Conn, nil, c.holds), far, c.out.currentDelay, nil) // after an error, the next Write fails
		far.Close()
		<-c.closed
		c.Conn.Close()
	}()
}

// Close does not wait for the bytes in flight. They still arrive, as those of a killed process do.
func (c *slowConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	close(c.closed)
	if c.reads != c.Conn {
		c.reads.Close()
	}
	if c.writes != c.Conn {
		_ = c.Conn.SetReadDeadline(time.Unix(1, 0)) // ends a pending read; it fails only if the connection has ended
	}
	return c.writes.Close()
}

func (c *slowConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// orClosed returns net.ErrClosed in place of an error that Close has caused.
func (c *slowConn) orClosed(err error) error {
	if err != nil && c.isClosed() {
		return net.ErrClosed
	}
	return err
}

func (c *slowConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *slowConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return net.ErrClosed
	}
	c.readsEnd = t
	return c.reads.SetReadDeadline(t)
}

func (c *slowConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writesEnd = t
	return c.writes.SetWriteDeadline(t)
}

// NetConn returns the connection without its delays.
func (c *slowConn) NetConn() net.Conn { return c.Conn }
