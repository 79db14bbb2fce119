package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errClosed means that the broker closed the connection instead of responding, which is how Kafka refuses some requests.
var errClosed = errors.New("closed")

// A conn sends requests to a broker exactly as they are given. It connects on demand, and again after an error.
type conn struct {
	address string
	timeout time.Duration
	socket  net.Conn
}

func (c *conn) close() {
	if c.socket != nil {
		_ = c.socket.Close() // nothing is left to write
		c.socket = nil
	}
}

// send returns the response to request. Produce with acks=0 has none, so it returns that of an ApiVersions request that follows it.
func (c *conn) send(request kmsg.Request) (kmsg.Response, error) {
	if c.socket == nil {
		socket, err := net.DialTimeout("tcp", c.address, c.timeout)
		if err != nil {
			return nil, err
		}
		c.socket = socket
	}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("compare"))
	frames := formatter.AppendRequest(nil, request, 1)
	if produce, ok := request.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		request = kmsg.NewPtrApiVersionsRequest()
		frames = append(frames, formatter.AppendRequest(nil, request, 1)...)
	}
	frame, err := c.exchange(frames)
	if err != nil {
		c.close()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, errors.New("no response")
		}
		return nil, errClosed
	}
	return decodeResponse(request, frame)
}

// exchange writes frames, and returns the next frame without its length.
func (c *conn) exchange(frames []byte) ([]byte, error) {
	if err := c.socket.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return nil, err
	}
	if _, err := c.socket.Write(frames); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(c.socket, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(c.socket, frame)
	return frame, err
}

func decodeResponse(request kmsg.Request, frame []byte) (kmsg.Response, error) {
	reader := kbin.Reader{Src: frame}
	reader.Int32() // the correlation id
	response := request.ResponseKind()
	if response.IsFlexible() && request.Key() != kmsg.ApiVersions.Int16() {
		kmsg.SkipTags(&reader)
	}
	if err := response.ReadFrom(reader.Src); err != nil {
		return nil, fmt.Errorf("malformed response: %w", err)
	}
	return response, nil
}
