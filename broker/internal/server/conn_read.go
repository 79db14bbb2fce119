package server

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
)

const (
	// ReaderSize lets a request's header and body arrive in one read. A connection gets a buffer of this size only after a
	// request that does not fit into smallReader, so that a thousand connections that sent only a handshake do not hold 64
	// MiB.
	ReaderSize  = 64 << 10
	smallReader = 1 << 10
	// lastDoubling is the size up to which the buffer of an oversized request doubles, so that a length alone costs little.
	lastDoubling = 512 << 10
	// quietAfter is how long a connection must be without requests before it counts as idle and releases its reader.
	quietAfter = 5 * time.Second
)

// nextRequest waits for a request and reads it into a pooled buffer.
func (c *conn) nextRequest() ([]byte, error) {
	limits := c.server.cfg.Settings()
	end := after(limits.ConnectionsMaxIdle)
	if err := c.awaitRequest(end); err != nil {
		return nil, err
	}
	c.began = time.Now()
	if first := c.began.Add(limits.FirstRequestMax); c.largest == 0 && (end.IsZero() || first.Before(end)) {
		end = first
	}
	prefix, err := c.prefix(end)
	if err != nil {
		return nil, c.explainLateRequest(err, len(prefix))
	}
	limit := c.maxFrame()
	size := int32(binary.BigEndian.Uint32(prefix))
	if c.largest == 0 { // without an earlier request, a large size is the start of another protocol
		if err := connfail.UnexpectedTLS(prefix, c.info.Protocol); err != nil {
			return nil, err
		}
	} else if size > limits.RequestMaxBytes {
		return nil, c.tooLarge(size, limits.RequestMaxBytes)
	}
	var buf []byte
	c.due = end
	if size > 0 && size <= limit {
		if fits := memory.Current().MaxRequest(limits.QueuedMaxBytes); int64(size) > fits {
			return nil, c.exceedsMemory(size, fits)
		}
		c.size = int(size)
		if buf, err = c.frameBuffer(int(size)); err != nil {
			return nil, err
		}
	}
	if c.reader.Buffered() < int(size)+len(prefix) {
		if err := c.setReadDeadline(c.due); err != nil {
			return nil, err
		}
	}
	frame, err := protocol.ReadFrame(c.reader, limit, buf, c.grow)
	c.largest = max(c.largest, len(frame))
	if c.admitted != nil && c.admitted.slow.Stop() && err == nil {
		c.server.held.progress.Add(1)
	}
	if c.holds {
		if refused := c.server.held.markArrived(c); refused != nil {
			return nil, refused
		}
	}
	return frame, c.explainLateRequest(err, len(prefix))
}

// maxFrame returns the maximum size of the next request, which is lower until a SASL login has completed.
func (c *conn) maxFrame() int32 {
	s := c.server.cfg.Settings()
	if c.login != nil && !c.login.done {
		return min(s.RequestMaxBytes, c.login.endpoint.sasl.Load().MaxReceive)
	}
	return s.RequestMaxBytes
}

// reserveMemory reserves size bytes for a large request in the server's budget, before its buffer is allocated.
func (c *conn) reserveMemory(size int) error {
	limit := c.server.cfg.Settings().QueuedMaxBytes
	if !c.holds {
		began := time.Now()
		c.admitted = c.server.held.admit(c.ctx, int64(c.size), limit)
		if !c.due.IsZero() {
			c.due = c.due.Add(time.Since(began)) // the wait was not the client's fault
			if err := c.setReadDeadline(c.due); err != nil {
				return err
			}
		}
	}
	c.holds = true
	return c.server.held.reserve(c, size, limit)
}

// grow returns a pooled buffer of size bytes with the contents of old, and returns old to the pool, where other
// arriving requests can reuse it. It fails if the memory cannot be reserved.
func (c *conn) grow(old []byte, size int) ([]byte, error) {
	if size > lastDoubling && c.isOversized() {
		return c.growToFullSize(old)
	}
	if err := c.reserveMemory(size); err != nil {
		return nil, err
	}
	b := c.server.buffers.Take(size)[:size]
	copy(b, old)
	c.server.buffers.Put(old)
	return b, nil
}

// isOversized reports whether the arriving request exceeds queued.max.request.bytes by itself.
func (c *conn) isOversized() bool {
	limit := c.server.cfg.Settings().QueuedMaxBytes
	return limit >= 0 && int64(c.size) > limit
}

// growToFullSize is grow for an oversized request. It returns a buffer of exactly its size: one that keeps doubling, and is
// rounded up to a power of two, takes up to four times as much with those that it leaves behind.
func (c *conn) growToFullSize(old []byte) ([]byte, error) {
	if err := c.reserveMemory(c.size); err != nil {
		return nil, err
	}
	if memory.Current().Limit > 0 {
		runtime.GC() // Go would free the buffer of the previous such request only after it has allocated this one
	}
	b := make([]byte, c.size)
	copy(b, old)
	c.server.buffers.Put(old)
	return b, nil
}

func (c *conn) release() {
	if c.holds {
		c.holds = false
		c.server.held.release(c)
	}
	if c.admitted != nil {
		c.admitted.slow.Stop()
		c.admitted.release()
		c.admitted = nil
	}
}

// explainLateRequest turns a read timeout into an error that describes the incomplete request, of which at least came
// bytes arrived. Other errors, and timeouts during shutdown, are returned unchanged.
func (c *conn) explainLateRequest(err error, came int) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) || c.server.closing.Load() {
		return err
	}
	return fmt.Errorf("the request was not complete %v after its first byte (%d bytes or more were received): %w",
		time.Since(c.began), came, protocol.ErrClose)
}

// prefix returns the four-byte length prefix of the next frame without consuming it. It waits until the deadline end.
func (c *conn) prefix(end time.Time) ([]byte, error) {
	if c.reader.Buffered() < 4 {
		if err := c.setReadDeadline(end); err != nil {
			return nil, err
		}
	}
	return c.reader.Peek(4)
}

// awaitRequest blocks until the first bytes of the next request are in the reader, or until the deadline end, unless
// that is zero. After quietAfter it releases the reader and waits without one.
func (c *conn) awaitRequest(end time.Time) error {
	quiet := time.Now().Add(quietAfter)
	if !end.IsZero() && end.Before(quiet) {
		quiet = end
	}
	if c.reader != nil && c.reader.Buffered() == 0 && c.reader.Size() < c.readerFor() {
		c.releaseReader()
	}
	if c.reader == nil {
		c.takeReader()
	}
	if err := c.setReadDeadline(quiet); err != nil {
		return err
	}
	_, err := c.reader.Peek(1)
	if !errors.Is(err, os.ErrDeadlineExceeded) || quiet.Equal(end) || c.server.closing.Load() {
		return err
	}
	if err := c.setReadDeadline(end); err != nil {
		return err
	}
	c.releaseReader()
	var first [1]byte
	n, err := c.whole.Read(first[:])
	if err != nil {
		return err
	}
	c.head = first[:n]
	c.takeReader()
	return nil
}

// setReadDeadline sets the connection's read deadline. It returns net.ErrClosed if the server is stopping, so that
// nothing more is read.
func (c *conn) setReadDeadline(at time.Time) error {
	if err := c.net.SetReadDeadline(at); err != nil {
		return err
	}
	if c.server.closing.Load() { // Stop has set its own deadline, perhaps before ours
		return net.ErrClosed
	}
	return nil
}

// readers pools the *bufio.Readers of connections, by buffer size.
var readers = map[int]*sync.Pool{
	ReaderSize:  {New: func() any { return bufio.NewReaderSize(nil, ReaderSize) }},
	smallReader: {New: func() any { return bufio.NewReaderSize(nil, smallReader) }},
}

// readerFor returns the read buffer size in bytes, small or large, that suits the largest request of this connection so far.
func (c *conn) readerFor() int {
	if c.largest+4 > smallReader {
		return ReaderSize
	}
	return smallReader
}

func (c *conn) takeReader() {
	c.reader = readers[c.readerFor()].Get().(*bufio.Reader)
	c.reader.Reset(c)
}

func (c *conn) releaseReader() {
	if c.reader == nil {
		return
	}
	c.reader.Reset(nil)
	readers[c.reader.Size()].Put(c.reader)
	c.reader = nil
}

// Read is the source of the buffered reader. It returns the bytes in c.head first, and then reads from the connection.
func (c *conn) Read(b []byte) (int, error) {
	if len(c.head) > 0 {
		n := copy(b, c.head)
		c.head = c.head[n:]
		return n, nil
	}
	return c.whole.Read(b)
}

// frameBuffer returns a pooled buffer for a frame of size bytes, and reserves memory if it is large. It allocates a
// large buffer only if the client has sent a frame of at least half that size before, so a length prefix alone costs no
// memory. Otherwise it returns nil if the pool has none.
func (c *conn) frameBuffer(size int) ([]byte, error) {
	if size <= ReaderSize {
		return c.server.buffers.Take(size), nil
	}
	if c.isOversized() {
		return nil, nil // see growToFullSize
	}
	if size > 2*c.largest {
		buf := c.server.buffers.get(size)
		if buf == nil {
			return nil, nil
		}
		return buf, c.reserveMemory(size)
	}
	if err := c.reserveMemory(size); err != nil {
		return nil, err
	}
	return c.server.buffers.Take(size), nil
}

func after(d time.Duration) time.Time {
	if d < 0 {
		return time.Time{}
	}
	return time.Now().Add(d)
}
