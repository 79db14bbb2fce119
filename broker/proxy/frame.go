package proxy

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

const (
	// headSize is large enough for any header without large tagged fields: a client ID takes at most 32 KiB.
	headSize = 34 << 10
	// ioTimeout is how long a peer may take for the next bytes within a frame.
	ioTimeout = time.Minute
	// writeSize is the number of bytes that are written under one ioTimeout.
	writeSize = 256 << 10
)

// A side is one connection of a session. Only one goroutine at a time may read it.
type side struct {
	net.Conn
	in     *bufio.Reader
	within bool // within a frame, where reads have the ioTimeout

	writing atomic.Pointer[time.Time] // when the write of the current piece began; nil between writes
}

func newSide(c net.Conn) *side {
	s := &side{Conn: c}
	s.in = bufio.NewReaderSize(timed{s}, headSize)
	return s
}

// timed is a reader that applies ioTimeout while its side is within a frame.
type timed struct{ *side }

func (t timed) Read(b []byte) (int, error) {
	if t.within {
		if err := t.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
			return 0, err
		}
	}
	return t.Conn.Read(b)
}

// beginFrame waits for the next frame, and returns its size and its first bytes after the length prefix, without
// consuming them. A size outside minSize to maxSize is an error.
func (s *side) beginFrame(minSize, maxSize int32) (size int, head []byte, err error) {
	prefix, err := s.in.Peek(4)
	if err != nil {
		return 0, nil, err
	}
	n := int32(binary.BigEndian.Uint32(prefix))
	if n < minSize || n > maxSize {
		return 0, nil, fmt.Errorf("a frame has %d bytes, but must have %d to %d: %w", n, minSize, maxSize, protocol.ErrClose)
	}
	s.within = true
	all, err := s.in.Peek(min(4+int(n), headSize))
	if err != nil {
		return 0, nil, noEOF(err)
	}
	return int(n), all[4:], nil
}

// endFrame clears the read timeout. It must be called after a frame has been read completely.
func (s *side) endFrame() error {
	s.within = false
	return s.SetReadDeadline(time.Time{})
}

// reset closes c, with a TCP reset if it can send one. Clients take a silent close for a broker that requires TLS.
func reset(c net.Conn) {
	if socket, ok := c.(interface{ SetLinger(seconds int) error }); ok {
		_ = socket.SetLinger(0) // otherwise the client gets a plain close
	}
	_ = c.Close() // it fails only if c is closed already
}

// noEOF converts io.EOF to io.ErrUnexpectedEOF, for a stream that ends within a frame.
func noEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// copyFrame streams the frame that beginFrame has found, with its length prefix, to the other side.
func (s *side) copyFrame(to *side, size int) error {
	if _, err := io.CopyN(to, s.in, int64(4+size)); err != nil {
		return noEOF(err)
	}
	return s.endFrame()
}

// readFrame reads and returns the whole frame that beginFrame has found, with its length prefix.
func (s *side) readFrame(size int) ([]byte, error) {
	frame, err := protocol.ReadBody(s.in, 4+size, nil, nil)
	if err != nil {
		return nil, err
	}
	return frame, s.endFrame()
}

// Write writes b in pieces of writeSize, each with its own write timeout.
func (s *side) Write(b []byte) (written int, err error) {
	defer s.writing.Store(nil)
	for len(b) > 0 && err == nil {
		now := time.Now()
		s.writing.Store(&now)
		if err = s.SetWriteDeadline(now.Add(ioTimeout)); err != nil {
			return written, err
		}
		var n int
		n, err = s.Conn.Write(b[:min(len(b), writeSize)])
		written, b = written+n, b[n:]
	}
	return written, err
}

// blockedFor returns how long the peer has taken for the piece that is being written, or 0. Any goroutine may call it.
func (s *side) blockedFor() time.Duration {
	if began := s.writing.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}
