package conformance

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/wire"
)

// maxFrame is the largest response that a case reads, in bytes.
const maxFrame = 100 << 20

var (
	errHeader   = errors.New("response header is cut short")
	errLeftOver = errors.New("bytes left over")
	errTooLong  = errors.New("a string has more than 32,767 bytes")
)

// A conn is one raw connection that speaks the Kafka protocol: it negotiates nothing and retries nothing.
//
// Sending and receiving are separate, so that a case can have several requests in flight. A conn is not safe for concurrent use.
type conn struct {
	nc        net.Conn
	formatter *kmsg.RequestFormatter
	next      int32
	offered   []string // SASL mechanisms that the broker offered, if a login was attempted
	stop      func() bool
}

// newConn wraps an open connection. Its reads and writes fail once ctx is done.
func newConn(ctx context.Context, nc net.Conn, clientID string) *conn {
	c := &conn{nc: nc, formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))}
	c.stop = context.AfterFunc(ctx, func() {
		// A deadline in the past wakes a blocked read or write.
		_ = nc.SetDeadline(time.Unix(1, 0))
	})
	return c
}

func (c *conn) close() {
	c.stop()
	_ = c.nc.Close() // nothing is buffered; an error changes no verdict
}

// send writes req at the version that is set in it, without waiting for the response, and returns its correlation id.
func (c *conn) send(req kmsg.Request) (int32, error) {
	c.next++
	frame := c.formatter.AppendRequest(nil, req, c.next)
	if frame == nil {
		return c.next, fmt.Errorf("%s: %w", requestName(req), errTooLong)
	}
	_, err := c.nc.Write(frame)
	return c.next, err
}

// sendRaw writes frame unchanged, preceded by its length.
func (c *conn) sendRaw(frame []byte) error {
	_, err := c.nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err
}

// readFrame reads one whole response frame and returns it without its length prefix.
func (c *conn) readFrame() ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(c.nc, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxFrame {
		return nil, fmt.Errorf("answer of %d bytes", n)
	}
	frame := make([]byte, n)
	_, err := io.ReadFull(c.nc, frame)
	return frame, err
}

// receive reads and decodes the response to req, which was sent with the given correlation id.
func (c *conn) receive(req kmsg.Request, correlation int32) (kmsg.Response, error) {
	frame, err := c.readFrame()
	if err != nil {
		return nil, err
	}
	return decode(req, correlation, frame)
}

// request sends req and waits for its response.
func (c *conn) request(req kmsg.Request) (kmsg.Response, error) {
	correlation, err := c.send(req)
	if err != nil {
		return nil, err
	}
	return c.receive(req, correlation)
}

// decode checks the header of a response frame against the correlation id and decodes the body at req's version. If
// bytes are left over, it returns both the response and an error that wraps errLeftOver.
func decode(req kmsg.Request, correlation int32, frame []byte) (kmsg.Response, error) {
	if len(frame) < 4 {
		return nil, errHeader
	}
	if got := int32(binary.BigEndian.Uint32(frame)); got != correlation {
		return nil, fmt.Errorf("answer carries correlation id %d, want %d", got, correlation)
	}
	body := kbin.Reader{Src: frame[4:]}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if resp.IsFlexible() && req.Key() != keyApiVersions && !wire.SkipTags(&body) {
		return nil, errHeader
	}
	if err := resp.ReadFrom(body.Src); err != nil {
		return nil, fmt.Errorf("answer to %s: %w", requestName(req), err)
	}
	again := resp.AppendTo([]byte{})
	if again == nil {
		return resp, fmt.Errorf("answer to %s: %w", requestName(req), errTooLong)
	}
	if n := len(body.Src) - len(again); n > 0 { // kmsg never reads past the end, but may stop early
		return resp, fmt.Errorf("answer to %s has %d %w", requestName(req), n, errLeftOver)
	}
	return resp, nil
}
