package transport

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/protocol"
)

// A kind is the type of a frame.
type kind uint8

const (
	kindAppend kind = 1 + iota
	kindVote
	kindPreVote
	kindTimeoutNow
	kindInstall
	kindHeartbeats
	kindPing
	kindCall
	kindResponse
	kindRefusal // the text of an error
	kindNotOpen // ErrNotOpen
)

// A class is the purpose of a connection.
type class uint8

const (
	control class = iota
	data
	classes              // number of permanent connections to a peer
	singleCall = classes // one call from a node that need not be a peer; see Mesh.CallAddress
)

func (c class) String() string { return [...]string{"control", "data", "visit"}[c] }

// A frame consists of the length of the rest (4 bytes), the kind (1), the request id (8), the group (24) and the body.
// docs/internals/format/peer.md describes the layout.
const (
	headerSize = 4 + 1 + 8 + groupSize
	groupSize  = 16 + 4 + 4

	// maxControl and maxData bound the body of a frame. An append carries at
	// least one entry, which may be a batch as large as a request may be.
	maxControl = 8 << 20
	maxData    = 128 << 20
)

type header struct {
	size  int // of the body
	kind  kind
	id    uint64
	group Group
}

func (h header) put(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(headerSize-4+h.size))
	b = append(b, byte(h.kind))
	b = binary.BigEndian.AppendUint64(b, h.id)
	return h.group.put(b)
}

func (g Group) put(b []byte) []byte {
	b = append(b, g.TopicID[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(g.Partition))
	return binary.BigEndian.AppendUint32(b, g.Generation)
}

func groupOf(b []byte) (g Group) {
	copy(g.TopicID[:], b)
	g.Partition = int32(binary.BigEndian.Uint32(b[16:]))
	g.Generation = binary.BigEndian.Uint32(b[20:])
	return g
}

// A conn is one connection after its handshake. One goroutine reads it. Writers hold writeMu, so frames are never interleaved.
type conn struct {
	net.Conn
	class   class
	dialer  hello // the dialer's greeting, if this node accepted the connection
	r       *bufio.Reader
	writeMu iomutex.Mutex // held while a frame is written

	once sync.Once
	done chan struct{} // closed with the connection
	err  error         // why it was closed; valid once done is closed
}

// newReader returns the buffered reader for c. The same reader must be used for the handshake and the frames, because
// the first frame may arrive together with the greeting.
func newReader(c net.Conn) *bufio.Reader {
	return bufio.NewReaderSize(protocol.LargeFrameReader(c), readBuffer)
}

// readBuffer is the size of the read buffer. Small frames fit in it; larger bodies bypass it.
const readBuffer = 64 << 10

func newConn(c net.Conn, r *bufio.Reader, class class) *conn {
	return &conn{Conn: c, class: class, r: r, writeMu: iomutex.New(), done: make(chan struct{})}
}

// close closes the connection and records err as the reason. Only the first call has an effect.
func (c *conn) close(err error) {
	c.once.Do(func() {
		c.err = err
		close(c.done)
		_ = c.Conn.Close() // the peer was promised no delivery
	})
}

// write sends one frame with the header h and the concatenation of parts as its body. The parts may be reused when it
// returns. A partial write closes the connection. If the peer stops reading, it is detected as silent, which closes the
// connection too.
func (c *conn) write(h header, parts ...[]byte) error {
	h.size = 0
	for _, p := range parts {
		h.size += len(p)
	}
	if limit := c.limit(); h.size > limit {
		return fmt.Errorf("frame of %d bytes on the %v connection, at most %d are allowed", h.size, c.class, limit)
	}
	select {
	case c.writeMu <- struct{}{}:
	case <-c.done:
		return c.err
	}
	defer c.writeMu.Unlock()
	var head [headerSize]byte
	buffers := make(net.Buffers, 0, 1+len(parts))
	buffers = append(buffers, h.put(head[:0]))
	buffers = append(buffers, parts...)
	if _, err := buffers.WriteTo(c.Conn); err != nil {
		c.close(fmt.Errorf("%w: %w", ErrUnreachable, err))
		return c.err
	}
	return nil
}

func (c *conn) limit() int {
	if c.class == data {
		return maxData
	}
	return maxControl
}

// bodies pools the buffers of received frames.
var bodies = sync.Pool{New: func() any { return new([]byte) }}

// A body holds the bytes of one received frame. It may be released at most once.
type body struct{ bytes *[]byte }

func (b body) release() {
	if cap(*b.bytes) <= maxPooled {
		bodies.Put(b.bytes)
	}
}

// maxPooled is the size of the largest buffer that is kept for another frame.
const maxPooled = 8 << 20

// read blocks until the next frame has arrived, and returns its header and its body in a pooled buffer. The buffer
// grows only as the bytes arrive.
func (c *conn) read() (header, body, error) {
	var fixed [headerSize]byte
	if _, err := io.ReadFull(c.r, fixed[:]); err != nil {
		return header{}, body{}, err
	}
	size := int64(binary.BigEndian.Uint32(fixed[:])) - (headerSize - 4)
	if size < 0 || size > int64(c.limit()) {
		return header{}, body{}, fmt.Errorf("frame with a body of %d bytes on the %v connection; it must have 0 to %d", size, c.class, c.limit())
	}
	h := header{size: int(size), kind: kind(fixed[4]), id: binary.BigEndian.Uint64(fixed[5:]), group: groupOf(fixed[13:])}
	b := body{bodies.Get().(*[]byte)}
	read, err := protocol.ReadBody(c.r, h.size, *b.bytes, nil)
	if err != nil {
		return header{}, body{}, err
	}
	*b.bytes = read
	return h, b, nil
}
