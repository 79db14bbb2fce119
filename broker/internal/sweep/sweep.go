// Package sweep tests everything that a Table advertises: it builds one minimal valid request for each key and version,
// and checks that the response is well-formed at that version. It is for tests, and handles only the wire format of
// messages, not their meaning.
package sweep

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// A Case is one request of the sweep.
type Case struct {
	Key, Version int16
	Request      kmsg.Request
	Frame        []byte // without the length prefix, as Table.Serve takes it
}

// String returns the case's name, such as "Fetch/v12".
func (c Case) String() string { return fmt.Sprintf("%s/v%d", kmsg.NameForKey(c.Key), c.Version) }

// NoAnswer reports whether the case's request gets no response, which is true only of a Produce with acks=0.
func (c Case) NoAnswer() bool {
	r, ok := c.Request.(*kmsg.ProduceRequest)
	return ok && r.Acks == 0
}

// Cases returns a minimal request for each API key and version that t supports. If prepare is not nil, it is called to
// fill in each request after its defaults and version are set.
func Cases(t *protocol.Table, prepare func(kmsg.Request)) []Case {
	var cases []Case
	for _, a := range t.APIs() {
		lowest, highest := a.Versions()
		for version := lowest; version <= highest; version++ {
			cases = append(cases, New(a.Key(), version, prepare))
		}
	}
	return cases
}

// Beyond returns, for each key of the table, a request one version above the highest supported one. The broker must
// close the connection for all of them except ApiVersions, which gets a version 0 response with UNSUPPORTED_VERSION
// (35).
func Beyond(t *protocol.Table) []Case {
	var cases []Case
	for _, a := range t.APIs() {
		_, highest := a.Versions()
		c := New(a.Key(), highest, nil)
		c.Version++
		binary.BigEndian.PutUint16(c.Frame[2:], uint16(c.Version))
		binary.BigEndian.PutUint32(c.Frame[4:], uint32(Correlation(c.Key, c.Version)))
		cases = append(cases, c)
	}
	return cases
}

// CheckUnsupported returns an error unless reply, a frame with its length prefix, is a version 0 ApiVersions response
// with UNSUPPORTED_VERSION and c's correlation id. That is the required answer to an ApiVersions request of too high a
// version.
func (c Case) CheckUnsupported(reply []byte) error {
	c.Request = kmsg.NewPtrApiVersionsRequest()
	if len(reply) < 8 || int32(binary.BigEndian.Uint32(reply[4:])) != Correlation(c.Key, c.Version) {
		return fmt.Errorf("the response of %d bytes has the wrong correlation id", len(reply))
	}
	plain := append([]byte(nil), reply...)
	binary.BigEndian.PutUint32(plain[4:], uint32(Correlation(c.Key, 0)))
	c.Version = 0
	response, err := c.Check(plain)
	if err != nil {
		return err
	}
	if code := response.(*kmsg.ApiVersionsResponse).ErrorCode; code != kerr.UnsupportedVersion.Code {
		return fmt.Errorf("error code %d, want %d", code, kerr.UnsupportedVersion.Code)
	}
	return nil
}

// New returns the case with a minimal request for an API key and version. If prepare is not nil, it may modify the
// request before it is encoded. The correlation id comes from Correlation.
func New(key, version int16, prepare func(kmsg.Request)) Case {
	r := kmsg.RequestForKey(key)
	if d, ok := r.(interface{ Default() }); ok {
		d.Default()
	}
	r.SetVersion(version)
	minimal(r)
	if prepare != nil {
		prepare(r)
	}
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("sweep")).AppendRequest(nil, r, Correlation(key, version))
	return Case{Key: key, Version: version, Request: r, Frame: frame[4:]}
}

// minimal sets the fields that a request needs in order to get a response at all.
func minimal(r kmsg.Request) {
	switch r := r.(type) {
	case *kmsg.ProduceRequest:
		r.Acks = -1
	case *kmsg.ApiVersionsRequest:
		r.ClientSoftwareName, r.ClientSoftwareVersion = "sweep", "1"
	case *kmsg.FetchRequest:
		r.SessionEpoch = -1
	case *kmsg.FindCoordinatorRequest:
		r.CoordinatorKey = "sweep"
	}
}

// Correlation returns the correlation id of a case, which encodes its key and version.
func Correlation(key, version int16) int32 { return int32(key)<<16 | int32(version) }

// Check decodes and returns the response in reply, a frame with its length prefix. The response must match the case's
// key, version and correlation id, decode without an error, and encode to the same length, so that no bytes are left
// over.
func (c Case) Check(reply []byte) (kmsg.Response, error) {
	if len(reply) < 8 {
		return nil, fmt.Errorf("response of %d bytes", len(reply))
	}
	if size := int(binary.BigEndian.Uint32(reply)); size != len(reply)-4 {
		return nil, fmt.Errorf("length %d, but %d bytes follow", size, len(reply)-4)
	}
	if got := int32(binary.BigEndian.Uint32(reply[4:])); got != Correlation(c.Key, c.Version) {
		return nil, fmt.Errorf("correlation id %#x, want %#x", got, Correlation(c.Key, c.Version))
	}
	body := reply[8:]
	response := c.Request.ResponseKind()
	response.SetVersion(c.Version)
	if response.IsFlexible() && c.Key != int16(kmsg.ApiVersions) {
		if len(body) == 0 || body[0] != 0 {
			return nil, errors.New("no empty tag section in the response header")
		}
		body = body[1:]
	}
	if err := response.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode: %w", err)
	}
	if again := response.AppendTo(nil); len(again) != len(body) {
		return nil, fmt.Errorf("%d bytes encode to %d: %d are left over", len(body), len(again), len(body)-len(again))
	}
	return response, nil
}
