package brokertest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/protocol"
)

// A tap is the broker's end of a client's connection. It passes all bytes unchanged until the test has its first fault.
// From the next request or fetched response on, they go through the fault proxy, and neither side notices. So tests without faults reach
// the broker directly, and a fault also affects the clients that are connected already.
//
// A permanent proxy would hide how the broker treats connections, and closing them would be a fault
// that the test has not asked for.
type tap struct {
	net.Conn
	// divert returns nil while the test has no faults. Otherwise it hands client to the proxy, and returns the
	// connection on which the proxy forwards the requests.
	divert func(client func() net.Conn) net.Conn
	// see receives the start of each request that is not diverted.
	see func(head []byte)

	requests, responses frames // of Read and of Write

	mu          sync.Mutex         // guards the fields below
	proxy       net.Conn           // nil until the connection is diverted
	pending     []decision.Pending // the requests without a response, until the connection is diverted
	read, write time.Time          // the broker's deadlines
}

// frames follows the frames in a stream of bytes.
type frames struct {
	head []byte // the start of the current frame, from its size on
	seen int64  // the bytes of the current frame so far; 0 between two frames
}

// maxHead is enough for the longest client id, and the fields of a Produce request up to acks.
const maxHead = 33 << 10

// next consumes the bytes of b that belong to the current frame, and returns their number. If they complete the frame,
// it also returns the frame's start, without its size.
func (f *frames) next(b []byte) (n int, head []byte) {
	if f.seen == 0 {
		f.head = f.head[:0]
	}
	if f.seen < 4 {
		n = min(len(b), 4-len(f.head))
		if f.head = append(f.head, b[:n]...); len(f.head) < 4 {
			f.seen += int64(n)
			return n, nil
		}
	}
	size := 4 + int64(binary.BigEndian.Uint32(f.head))
	end := int(min(int64(len(b)), size-f.seen))
	f.head = append(f.head, b[n:min(end, n+maxHead-len(f.head))]...)
	if f.seen += int64(end); f.seen < size {
		return end, nil
	}
	f.seen = 0
	return end, f.head[4:]
}

// getsResponse reports whether the request that begins with head gets a response, as all do but Produce with acks=0.
func getsResponse(head []byte) bool {
	request, body, err := protocol.ParseRequest(head)
	if err != nil || request.Key != int16(kmsg.Produce) {
		return true
	}
	noAcks := []byte{0, 0, 0} // no transactional id, and acks=0
	switch {
	case request.Version < 3:
		noAcks = noAcks[1:]
	case request.Version < 9:
		noAcks = []byte{0xff, 0xff, 0, 0}
	}
	return !bytes.HasPrefix(body, noAcks)
}

func (t *tap) Read(b []byte) (int, error) {
	if proxy := t.diverted(); proxy != nil {
		return proxy.Read(b)
	}
	n, err := t.Conn.Read(b)
	for at := 0; at < n; {
		if t.requests.seen == 0 && t.tryDivert(b[at:n]) {
			if at == 0 {
				return t.Read(b)
			}
			return at, nil
		}
		size, head := t.requests.next(b[at:n])
		if head != nil {
			t.see(head)
		}
		if at += size; head != nil && getsResponse(head) {
			t.addPending(t.requests.head)
		}
	}
	return n, err
}

// tryDivert reports whether the proxy has taken over the client's connection. unread is the start of the next request.
// Neither a request nor a response may have passed in part.
func (t *tap) tryDivert(unread []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.proxy = t.divert(func() net.Conn {
		_ = t.Conn.SetDeadline(time.Time{}) // it fails only if the connection is closed, which the proxy's first read reports
		return &handedOver{t.Conn, io.MultiReader(bytes.NewReader(bytes.Clone(unread)), t.Conn), t.pending}
	})
	if t.proxy != nil {
		_ = errors.Join(t.proxy.SetReadDeadline(t.read), t.proxy.SetWriteDeadline(t.write)) // as above
	}
	return t.proxy != nil
}

// Write passes responses to the client, or to the proxy. It diverts the connection for a fetch that has waited since before the
// first fault. The broker never reads while it writes.
func (t *tap) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		isBetweenFrames := t.requests.seen == 0 && t.responses.seen == 0
		if t.diverted() != nil || isBetweenFrames && t.awaitsRecords() && t.tryDivert(nil) {
			n, err = t.diverted().Write(b[written:])
			return written + n, err
		}
		size, head := t.responses.next(b[written:])
		n, err = t.Conn.Write(b[written : written+size])
		if written += n; head != nil {
			t.removePending()
		}
	}
	return written, err
}

// addPending records a request that will get a response. frame is its start, from its size on.
func (t *tap) addPending(frame []byte) {
	// The broker responds to one kind of bad header, that of a newer ApiVersions, whose correlation id is parsed nevertheless.
	request, _, _ := protocol.ParseRequest(frame[4:])
	one := decision.Pending{Request: request}
	if protocol.IsFetch(request.Key) && len(frame) < maxHead {
		one.Frame = bytes.Clone(frame)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending = append(t.pending, one)
}

func (t *tap) removePending() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending = t.pending[min(1, len(t.pending)):]
}

// awaitsRecords reports whether the next response is that to a fetch.
func (t *tap) awaitsRecords() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.pending) > 0 && protocol.IsFetch(t.pending[0].Key)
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

// A handedOver is the client's connection as the proxy gets it.
type handedOver struct {
	net.Conn
	all     io.Reader // the bytes that the tap has read already, and then the connection
	pending []decision.Pending
}

func (h *handedOver) Read(b []byte) (int, error) { return h.all.Read(b) }

// SetLinger lets the proxy reset the connection.
func (h *handedOver) SetLinger(seconds int) error {
	socket, ok := h.Conn.(interface{ SetLinger(seconds int) error })
	if !ok {
		return errors.ErrUnsupported
	}
	return socket.SetLinger(seconds)
}

// Pending implements decision.Resumed.
func (h *handedOver) Pending() []decision.Pending { return h.pending }

// NetConn returns the client's connection.
func (t *tap) NetConn() net.Conn { return t.Conn }
