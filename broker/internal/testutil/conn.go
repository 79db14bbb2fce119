// Package testutil has the helpers that the tests of package broker share with the tests of its parts.
package testutil

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// Dial connects to 127.0.0.1:9092 of a network in memory.
func Dial(t *testing.T, network *memnet.Network) net.Conn {
	t.Helper()
	c, err := network.Dial(t.Context(), "tcp", "127.0.0.1:9092")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Send writes a request with the given correlation id.
func Send(t *testing.T, c net.Conn, correlation int32, r kmsg.Request) {
	t.Helper()
	b := []byte{0, 0, 0, 0}
	b = binary.BigEndian.AppendUint16(b, uint16(r.Key()))
	b = binary.BigEndian.AppendUint16(b, uint16(r.GetVersion()))
	b = binary.BigEndian.AppendUint32(b, uint32(correlation))
	b = append(b, 0xff, 0xff) // no client id
	if r.IsFlexible() {
		b = append(b, 0)
	}
	b = r.AppendTo(b)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	if _, err := c.Write(b); err != nil {
		t.Fatal(err)
	}
}

// Ask sends r over a new connection, so that the server's memory budget for requests applies, decodes the response
// into as and returns it.
func Ask[R kmsg.Response](t *testing.T, network *memnet.Network, r kmsg.Request, as R) R {
	t.Helper()
	c := Dial(t, network)
	defer c.Close()
	Send(t, c, 1, r)
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		t.Fatalf("%T: %v", r, err)
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, frame); err != nil {
		t.Fatal(err)
	}
	_, body, err := protocol.ParseResponse(r.Key(), r.GetVersion(), frame)
	as.SetVersion(r.GetVersion())
	if err = errors.Join(err, as.ReadFrom(body)); err != nil {
		t.Fatal(err)
	}
	return as
}
