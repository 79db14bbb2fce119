// Package wire records the traffic on connections to a Kafka-compatible broker, and presents it as decoded requests and
// responses with secrets removed.
//
// Recording only stores bytes. They are decoded on demand, so that a successful run pays little.
package wire

import (
	"context"
	"encoding/binary"
	"net"
	"sync"
	"time"
)

const (
	maxFrame    = 256 << 10 // bytes of one frame that are kept
	maxRecorder = 16 << 20  // bytes that one recorder keeps
)

// A Recorder stores the frames of the connections that it dials or wraps, in the order in which they were sent and
// received. The zero value is ready to use, and a nil Recorder dials without recording.
//
// A Recorder and its connections are safe for concurrent use.
type Recorder struct {
	mu      sync.Mutex // guards the fields below
	started time.Time
	frames  []frame
	bytes   int
	conns   int
	dropped int // frames beyond maxRecorder
}

// A frame is a recorded Frame with its time.
type frame struct {
	Frame
	at      time.Duration
	retried bool
}

// DialContext dials like a net.Dialer and records the connection's traffic. It has the signature that kgo.Dialer requires.
func (r *Recorder) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	var d net.Dialer
	nc, err := d.DialContext(ctx, network, addr)
	if err != nil || r == nil {
		return nc, err
	}
	return r.Wrap(nc, addr), nil
}

// Wrap returns a connection that records all frames read from and written to nc, labeled with addr.
func (r *Recorder) Wrap(nc net.Conn, addr string) net.Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns++
	c := &recorded{Conn: nc}
	number := r.conns
	c.out.emit = func(raw []byte, size int) { r.keep(Frame{Conn: number, Address: addr, Size: size, Raw: raw}) }
	c.in.emit = func(raw []byte, size int) {
		r.keep(Frame{Conn: number, Address: addr, Answer: true, Size: size, Raw: raw})
	}
	return c
}

// keep appends f to the recording, or counts it as dropped if that would exceed maxRecorder.
func (r *Recorder) keep(f Frame) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes+len(f.Raw) > maxRecorder {
		r.dropped++
		return
	}
	if r.started.IsZero() {
		r.started = time.Now()
	}
	r.bytes += len(f.Raw)
	r.frames = append(r.frames, frame{Frame: f, at: time.Since(r.started)})
}

// Mark returns the number of frames recorded so far, for a later call to Retried.
func (r *Recorder) Mark() int {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.frames)
}

// Retried flags all frames recorded since mark, a result of Mark, as belonging to an attempt that was retried.
func (r *Recorder) Retried(mark int) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := mark; i < len(r.frames); i++ {
		r.frames[i].retried = true
	}
}

// recorded is a connection that feeds its bytes to a splitter for each direction.
type recorded struct {
	net.Conn
	mu      sync.Mutex // guards the two splitters
	in, out splitter
}

func (c *recorded) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	c.in.feed(b[:n])
	c.mu.Unlock()
	return n, err
}

func (c *recorded) Write(b []byte) (int, error) {
	// Record before writing, so that the response is not recorded before its request.
	c.mu.Lock()
	c.out.feed(b)
	c.mu.Unlock()
	return c.Conn.Write(b)
}

// A splitter cuts a stream of bytes into frames.
type splitter struct {
	emit func(raw []byte, size int)
	head []byte // the length prefix, while it is incomplete
	size int
	left int // bytes of the frame that are still to come
	raw  []byte
	lost bool // a length was invalid; each later chunk is emitted as one frame
}

func (s *splitter) feed(b []byte) {
	for len(b) > 0 {
		if s.lost {
			s.emit(append([]byte(nil), b[:min(len(b), maxFrame)]...), len(b))
			return
		}
		if s.left == 0 {
			n := min(len(b), 4-len(s.head))
			s.head, b = append(s.head, b[:n]...), b[n:]
			if len(s.head) < 4 {
				return
			}
			s.begin()
			continue
		}
		n := min(len(b), s.left)
		s.raw = append(s.raw, b[:min(n, maxFrame-len(s.raw))]...)
		s.left -= n
		b = b[n:]
		if s.left == 0 {
			s.emit(s.raw, s.size)
		}
	}
}

// begin parses the complete length prefix in s.head and starts the next frame. After a negative length, the splitter
// stops looking for frame boundaries.
func (s *splitter) begin() {
	size := int32(binary.BigEndian.Uint32(s.head))
	switch {
	case size < 0:
		s.lost = true
		s.emit(append([]byte(nil), s.head...), len(s.head))
	case size == 0:
		s.emit(nil, 0)
	default:
		s.size, s.left, s.raw = int(size), int(size), nil
	}
	s.head = s.head[:0]
}
