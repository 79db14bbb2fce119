package demo

import (
	"net"
	"sync"
	"time"
)

// A farConn is a connection that delays all incoming data, like a long-distance link; many responses can be in flight
// concurrently. Only one goroutine may read from it.
type farConn struct {
	net.Conn
	away    time.Duration
	arrived chan piece
	closed  chan struct{}
	once    sync.Once
	first   piece // the piece that Read is consuming
}

type piece struct {
	due   time.Time
	bytes []byte
	err   error
}

// maxInFlight limits the pieces that a farConn buffers; beyond it, the sender blocks.
const maxInFlight = 256

// newFarConn wraps c so that incoming data is delayed by away. It starts a goroutine in tasks, which ends when the
// connection is closed.
func newFarConn(c net.Conn, away time.Duration, tasks *sync.WaitGroup) *farConn {
	f := &farConn{Conn: c, away: away, arrived: make(chan piece, maxInFlight), closed: make(chan struct{})}
	tasks.Go(f.carry)
	return f
}

func (f *farConn) carry() {
	for {
		buffer := make([]byte, 4<<10)
		n, err := f.Conn.Read(buffer)
		select {
		case f.arrived <- piece{time.Now().Add(f.away), buffer[:n], err}:
		case <-f.closed:
			return
		}
		if err != nil {
			return
		}
	}
}

func (f *farConn) Read(b []byte) (int, error) {
	if len(f.first.bytes) == 0 && f.first.err == nil {
		select {
		case f.first = <-f.arrived:
		case <-f.closed:
			return 0, net.ErrClosed
		}
		due := time.NewTimer(time.Until(f.first.due))
		defer due.Stop()
		select {
		case <-due.C:
		case <-f.closed:
			return 0, net.ErrClosed
		}
	}
	if len(f.first.bytes) == 0 {
		return 0, f.first.err
	}
	n := copy(b, f.first.bytes)
	f.first.bytes = f.first.bytes[n:]
	return n, nil
}

func (f *farConn) Close() error {
	f.once.Do(func() { close(f.closed) })
	return f.Conn.Close()
}
