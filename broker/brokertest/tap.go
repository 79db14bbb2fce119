package brokertest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// requestHead and responseHead are the bytes of a frame up to the end of its correlation id.
	requestHead, responseHead = 12, 8
	// maxUnanswered limits the correlation ids that a tap remembers. Requests with acks=0 are never answered.
	maxUnanswered = 1024
)

// A tap is the broker's end of a client's connection. It passes all bytes unchanged until the test has its first fault.
// From the next request on, they go through the fault proxy, and neither side notices. So tests without faults reach
// the broker directly, and a fault also affects the clients that are connected already.
type tap struct {
	net.Conn
	// divert returns nil while the test has no faults. Otherwise it hands client to the proxy, and returns the
	// connection on which the proxy forwards the requests.
	divert func(client func() net.Conn) net.Conn

	requests, responses frames // of Read and of Write
	toClient            bool   // the response that Write is passing answers a request from before the proxy

	mu          sync.Mutex // guards the fields below
	proxy       net.Conn   // nil until the connection is diverted
	unanswered  []uint32   // the correlation ids of the requests from before the proxy
	read, write time.Time  // the broker's deadlines
}

// frames follows the frames in a stream of bytes.
type frames struct {
	head []byte // the first bytes of the current frame; empty between two frames
	left int64  // the bytes after head that belong to the frame, once head is complete
}

// next consumes the bytes of b that belong to the current frame, and returns their number. When the frame's first size
// bytes have arrived, it calls begin with the last four of them, the correlation id.
func (f *frames) next(b []byte, size int, begin func(correlation uint32)) (n int) {
	if n = min(len(b), size-len(f.head)); n > 0 {
		if f.head = append(f.head, b[:n]...); len(f.head) < size {
			return n
		}
		f.left = max(0, int64(binary.BigEndian.Uint32(f.head))+4-int64(size))
		begin(binary.BigEndian.Uint32(f.head[size-4:]))
	}
	body := min(int64(len(b)-n), f.left)
	if f.left -= body; f.left == 0 {
		f.head = f.head[:0]
	}
	return n + int(body)
}

func (t *tap) Read(b []byte) (int, error) {
	if proxy := t.diverted(); proxy != nil {
		return proxy.Read(b)
	}
	n, err := t.Conn.Read(b)
	for at := 0; at < n; at += t.requests.next(b[at:n], requestHead, t.remember) {
		if len(t.requests.head) > 0 || !t.tryDivert(b[at:n]) {
			continue
		}
		if at == 0 {
			return t.Read(b)
		}
		return at, nil
	}
	return n, err
}

// tryDivert reports whether the proxy has taken over the client's connection. unread is the start of the next request.
func (t *tap) tryDivert(unread []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.proxy = t.divert(func() net.Conn {
		_ = t.Conn.SetDeadline(time.Time{}) // it fails only if the connection is closed, which the proxy's first read reports
		return &prefixed{t.Conn, io.MultiReader(bytes.NewReader(bytes.Clone(unread)), t.Conn)}
	})
	if t.proxy != nil {
		_ = errors.Join(t.proxy.SetReadDeadline(t.read), t.proxy.SetWriteDeadline(t.write)) // as above
	}
	return t.proxy != nil
}

// Write passes a response to the proxy if that has forwarded its request, and otherwise to the client. The broker
// writes the start of a response, up to its correlation id, in one call.
func (t *tap) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		part := b[written:]
		part = part[:t.responses.next(part, responseHead, t.answer)]
		to := t.diverted()
		if to == nil || t.toClient {
			to = t.Conn
		}
		var n int
		n, err = to.Write(part)
		written += n
	}
	return written, err
}

func (t *tap) remember(correlation uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unanswered = append(t.unanswered[max(0, len(t.unanswered)+1-maxUnanswered):], correlation)
}

// answer decides where a response goes. Responses are in order, so earlier requests will get none.
func (t *tap) answer(correlation uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := slices.Index(t.unanswered, correlation)
	if t.toClient = at >= 0; !t.toClient {
		at = len(t.unanswered) - 1
	}
	t.unanswered = t.unanswered[at+1:]
}

func (t *tap) diverted() net.Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.proxy
}

func (t *tap) SetDeadline(at time.Time) error {
	return errors.Join(t.SetReadDeadline(at), t.SetWriteDeadline(at))
}

func (t *tap) SetReadDeadline(at time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.read = at
	return t.currentLocked().SetReadDeadline(at)
}

func (t *tap) SetWriteDeadline(at time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.write = at
	return t.currentLocked().SetWriteDeadline(at)
}

// Close closes the broker's connection. The proxy closes the client's once it has forwarded the last response.
func (t *tap) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.currentLocked().Close()
}

func (t *tap) currentLocked() net.Conn {
	if t.proxy != nil {
		return t.proxy
	}
	return t.Conn
}

// A prefixed is a connection whose first bytes were read already.
type prefixed struct {
	net.Conn
	all io.Reader
}

func (p *prefixed) Read(b []byte) (int, error) { return p.all.Read(b) }
