// Package latency delays a stream of bytes as a long cable does: each byte is late, and none waits for the ones before it.
package latency

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// Window limits the memory for the bytes in flight. As with TCP's window, a sender waits when it is full.
const Window = 16 << 20

// pieceCost is the memory that a piece needs besides its bytes.
const pieceCost = 64

// A Delay returns the current delay, and a channel that is closed when the delay may have changed.
type Delay func() (delay time.Duration, changed <-chan struct{})

// Copy writes each byte of src to dst once the delay has passed since it was read. A change of the delay also applies to
// the bytes in flight. The end of src is late too: Copy then returns src's error, or nil for io.EOF.
//
// Copy returns at once if a write fails, and with net.ErrClosed if stop is closed while it waits for the delay. It may
// leave a read of src pending, so the caller must close src afterwards.
func Copy(dst io.Writer, src io.Reader, delay Delay, stop <-chan struct{}) error {
	q := &queue{added: make(chan struct{}, 1), removed: make(chan struct{}, 1), abandoned: make(chan struct{})}
	defer close(q.abandoned)
	buffer := make([]byte, 32<<10)
	for { // until the first delay, there is no need for a queue
		p := read(src, buffer)
		if d, _ := delay(); d > 0 {
			go q.fill(p, src, buffer)
			return q.drain(dst, delay, stop)
		}
		if last, err := p.deliver(dst); last {
			return err
		}
	}
}

// A piece is the result of one read.
type piece struct {
	data []byte
	err  error
	at   time.Time
}

func read(src io.Reader, buffer []byte) piece {
	n, err := src.Read(buffer)
	return piece{buffer[:n], err, time.Now()}
}

// deliver writes p to dst, and reports whether the copy ends with it.
func (p piece) deliver(dst io.Writer) (last bool, err error) {
	if len(p.data) > 0 {
		if _, err := dst.Write(p.data); err != nil {
			return true, err
		}
	}
	if errors.Is(p.err, io.EOF) {
		return true, nil
	}
	return p.err != nil, p.err
}

// await blocks until p is due, and reports whether that was before stop was closed.
func (p piece) await(delay Delay, stop <-chan struct{}) bool {
	for {
		d, changed := delay()
		left := d - time.Since(p.at)
		if left <= 0 {
			return true
		}
		select {
		case <-time.After(left):
		case <-changed:
		case <-stop:
			return false
		}
	}
}

// A queue holds the pieces in flight. One goroutine fills it, and one drains it.
type queue struct {
	added, removed chan struct{} // each wakes the other goroutine
	abandoned      chan struct{} // closed when the queue is no longer drained

	mu     sync.Mutex // guards the fields below
	pieces []piece
	size   int
}

// fill adds p and then the rest of src to the queue.
func (q *queue) fill(p piece, src io.Reader, buffer []byte) {
	for ; ; p = read(src, buffer) {
		p.data = bytes.Clone(p.data)
		q.mu.Lock()
		q.pieces, q.size = append(q.pieces, p), q.size+len(p.data)+pieceCost
		q.mu.Unlock()
		wake(q.added)
		if p.err != nil || !q.awaitCapacity() {
			return
		}
	}
}

// awaitCapacity blocks while the window is full, and reports whether the queue is still drained.
func (q *queue) awaitCapacity() bool {
	for {
		q.mu.Lock()
		isFull := q.size >= Window
		q.mu.Unlock()
		if !isFull {
			return true
		}
		select {
		case <-q.removed:
		case <-q.abandoned:
			return false
		}
	}
}

func (q *queue) drain(dst io.Writer, delay Delay, stop <-chan struct{}) error {
	for {
		p := q.take()
		if !p.await(delay, stop) {
			return net.ErrClosed
		}
		if last, err := p.deliver(dst); last {
			return err
		}
	}
}

// take waits for the oldest piece, and removes it.
func (q *queue) take() piece {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.pieces) == 0 {
		q.mu.Unlock()
		<-q.added
		q.mu.Lock()
	}
	p := q.pieces[0]
	q.pieces[0] = piece{}
	q.pieces, q.size = q.pieces[1:], q.size-len(p.data)-pieceCost
	wake(q.removed)
	return p
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
