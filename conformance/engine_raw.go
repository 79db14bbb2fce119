package conformance

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/oserr"
)

// apiVersions sends ApiVersions on c, in the nearest version that is offered, and returns the response. Every broker
// accepts this request at any time.
func (t *T) apiVersions(c *conn, version int16) *kmsg.ApiVersionsResponse {
	return rpcOn[*kmsg.ApiVersionsResponse](t, c, versionsRequest(t.cluster.nearest(keyApiVersions, version)))
}

// versionsRequest builds an ApiVersions request with the suite's software name and version.
func versionsRequest(version int16) *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version = version
	req.ClientSoftwareName, req.ClientSoftwareVersion = "oncelog-conformance", Version
	return req
}

// closed checks that the broker closes c without sending a response, and that it still serves a new connection. what
// labels the checks.
func (t *T) closed(what string, c *conn) {
	t.must(what, "a deadline", c.nc.SetReadDeadline(time.Now().Add(waitTime)))
	frame, err := c.readFrame()
	switch {
	case err == nil:
		t.record(what, false, "connection closed", "an answer")
		t.observe(what+", bytes", string(frame))
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), oserr.IsReset(err), errors.Is(err, net.ErrClosed):
		t.record(what, true, "connection closed", "connection closed")
	default:
		t.record(what, false, "connection closed", err.Error())
	}
	other := t.apiVersions(t.dialNode(t.any()), 3)
	t.code(what+", then another connection", other.ErrorCode, codeNone)
}
