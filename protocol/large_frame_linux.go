package protocol

import (
	"io"
	"net"
	"os"
	"syscall"
)

// largeFrameWakeup is how many bytes of a large frame must arrive to wake its reader. A smaller value costs more
// wake-ups; with a larger one, the sender waits while the bytes are read.
const largeFrameWakeup = 512 << 10

// A wholeReader reads from a socket. A read of more than firstChunk bytes is the body of a frame, which is needed in
// full, so the kernel is set to wake the reader every largeFrameWakeup bytes (SO_RCVLOWAT) instead of for every TCP
// segment.
type wholeReader struct {
	conn   net.Conn
	raw    syscall.RawConn
	wakeAt int // current value of SO_RCVLOWAT

	// State of the read in progress, kept here so that a read does not allocate.
	fill   func(fd uintptr) (done bool)
	body   []byte
	filled int
	err    error
}

// LargeFrameReader wraps c for use under a buffered reader of frames, so that the reading goroutine is woken less often
// while a large frame arrives. The result is not safe for concurrent use. If c is not a plain socket, it is returned
// unchanged.
func LargeFrameReader(c net.Conn) io.Reader {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return c // c is closed, which its next Read reports
	}
	r := &wholeReader{conn: c, raw: raw, wakeAt: 1}
	r.fill = r.fillBody
	return r
}

// Read fills b completely if b is larger than firstChunk, unless the connection ends or its deadline passes first. For
// a smaller b it is an ordinary read.
func (r *wholeReader) Read(b []byte) (int, error) {
	r.err = nil
	if len(b) > firstChunk {
		r.body, r.filled = b, 0
		err := r.raw.Read(r.fill)
		r.body = nil
		if err == nil {
			err = r.err
		}
		return r.filled, err
	}
	if r.wakeAt != 1 {
		var err error
		if closed := r.raw.Control(func(fd uintptr) { err = r.setLowWatermark(fd, 1) }); closed != nil {
			return 0, closed
		}
		if err != nil {
			return 0, err
		}
	}
	return r.conn.Read(b)
}

// fillBody reads the available bytes from the socket into r.body, and reports whether the body is complete or the read
// failed. Before it lets the poller wait, it sets SO_RCVLOWAT to no more than the missing bytes and reads once more,
// because bytes that arrived just before did not trigger a wake-up.
func (r *wholeReader) fillBody(fd uintptr) (done bool) {
	for r.filled < len(r.body) && r.err == nil {
		n, err := syscall.Read(int(fd), r.body[r.filled:])
		switch {
		case n > 0:
			r.filled += n
		case err == nil:
			r.err = io.EOF
		case err == syscall.EAGAIN:
			missing := min(largeFrameWakeup, len(r.body)-r.filled)
			if r.wakeAt == missing || r.setLowWatermark(fd, missing) != nil { // without SO_RCVLOWAT, wake-ups stay as before
				return false
			}
		case err != syscall.EINTR:
			r.err = os.NewSyscallError("read", err)
		}
	}
	return true
}

// setLowWatermark sets SO_RCVLOWAT, the number of bytes that must be available before the poller wakes the reader.
func (r *wholeReader) setLowWatermark(fd uintptr, at int) error {
	if err := syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, at); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	r.wakeAt = at
	return nil
}
