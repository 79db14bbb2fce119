package broker

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

const (
	// readerSize lets a request header and body arrive in one read. A connection
	// has so much once it has sent a request that does not fit into smallReader:
	// a thousand that only said hello must not hold 64 MiB.
	readerSize  = 64 << 10
	smallReader = 1 << 10
	// quietAfter is how long nothing is asked before a connection is quiet.
	quietAfter = 5 * time.Second
)

// nextRequest waits for a request and reads it into a pooled buffer.
func (c *conn) nextRequest() ([]byte, error) {
	settings := c.server.settings()
	end := after(settings.connectionsMaxIdle)
	if err := c.awaitRequest(end); err != nil {
		return nil, err
	}
	c.began = time.Now()
	if first := c.began.Add(settings.firstRequestMax); c.largest == 0 && (end.IsZero() || first.Before(end)) {
		end = first
	}
	prefix, err := c.prefix(end)
	if err != nil {
		return nil, c.explainLateRequest(err, len(prefix))
	}
	limit := c.maxFrame()
	size := int32(binary.BigEndian.Uint32(prefix))
	if c.largest == 0 && bytes.HasPrefix(prefix, tlsHandshake) {
		return nil, &loginError{mechanism: "TLS", cause: fmt.Errorf("the client uses TLS, but the security protocol of this listener is %s", c.info.Protocol)}
	}
	var buf []byte
	if size > 0 && size <= limit {
		if buf, err = c.frameBuffer(int(size)); err != nil {
			return nil, err
		}
	}
	if c.reader.Buffered() < int(size)+len(prefix) {
		if err := c.deadline(end); err != nil {
			return nil, err
		}
	}
	frame, err := protocol.ReadFrame(c.reader, limit, buf, c.grow)
	c.largest = max(c.largest, len(frame))
	if c.holds {
		if refused := c.server.held.markArrived(c); refused != nil {
			return nil, refused
		}
	}
	return frame, c.explainLateRequest(err, len(prefix))
}

// maxFrame is the size that a request may have.
func (c *conn) maxFrame() int32 {
	s := c.server.settings()
	if c.login != nil && !c.login.done {
		return min(s.requestMaxBytes, c.login.endpoint.sasl.Load().MaxReceive)
	}
	return s.requestMaxBytes
}

// reserveMemory counts the bytes of a large request before memory is allocated for them.
func (c *conn) reserveMemory(size int) error {
	c.holds = true
	return c.server.held.reserve(c, size, c.server.settings().queuedMaxBytes)
}

// grow is a pooled buffer for a request that turns out larger: many that arrive at a
// time pass the smaller ones on to each other.
func (c *conn) grow(old []byte, size int) ([]byte, error) {
	if err := c.reserveMemory(size); err != nil {
		return nil, err
	}
	b := c.server.buffers.take(size)[:size]
	copy(b, old)
	c.server.buffers.put(old)
	return b, nil
}

func (c *conn) release() {
	if c.holds {
		c.holds = false
		c.server.held.release(c)
	}
}

// explainLateRequest says why a request that had begun to arrive ended its connection.
func (c *conn) explainLateRequest(err error, came int) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) || c.server.closing.Load() {
		return err
	}
	return fmt.Errorf("the request was not complete %v after its first byte (%d bytes or more were received): %w", time.Since(c.began), came, protocol.ErrClose)
}

// prefix returns the length of the next frame, which it leaves in the reader.
func (c *conn) prefix(end time.Time) ([]byte, error) {
	if c.reader.Buffered() < 4 {
		if err := c.deadline(end); err != nil {
			return nil, err
		}
	}
	return c.reader.Peek(4)
}

// awaitRequest returns once the next request has begun to arrive; its first bytes are then
// in the reader. Quiet connections wait without a reader.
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
	if err := c.deadline(quiet); err != nil {
		return err
	}
	_, err := c.reader.Peek(1)
	if !errors.Is(err, os.ErrDeadlineExceeded) || quiet.Equal(end) || c.server.closing.Load() {
		return err
	}
	if err := c.deadline(end); err != nil {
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

// deadline bounds reading. While the server stops, nothing is read any more.
func (c *conn) deadline(at time.Time) error {
	if err := c.net.SetReadDeadline(at); err != nil {
		return err
	}
	if c.server.closing.Load() { // stop has set its own deadline, perhaps before ours
		return net.ErrClosed
	}
	return nil
}

// readers hold the *bufio.Readers of connections that are not quiet, by their size.
var readers = map[int]*sync.Pool{
	readerSize:  {New: func() any { return bufio.NewReaderSize(nil, readerSize) }},
	smallReader: {New: func() any { return bufio.NewReaderSize(nil, smallReader) }},
}

// readerFor is the size that fits the requests that came so far.
func (c *conn) readerFor() int {
	if c.largest+4 > smallReader {
		return readerSize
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

// Read is what the buffered reader reads.
func (c *conn) Read(b []byte) (int, error) {
	if len(c.head) > 0 {
		n := copy(b, c.head)
		c.head = c.head[n:]
		return n, nil
	}
	return c.whole.Read(b)
}

// frameBuffer is a pooled buffer for a frame. Only a peer that has sent half as
// much at a time is given a new one of that size: a length alone takes no memory.
func (c *conn) frameBuffer(size int) ([]byte, error) {
	if size <= readerSize {
		return c.server.buffers.take(size), nil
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
	return c.server.buffers.take(size), nil
}

func after(d time.Duration) time.Time {
	if d < 0 {
		return time.Time{}
	}
	return time.Now().Add(d)
}
