package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
)

// eventsPerSecond limits the events of failed connections, so that clients without a login cannot quickly evict other events.
// One librdkafka client can fail more than ten times a second.
const eventsPerSecond = 100

// report logs why a client cannot use its connection, unless err is nil, and emits an event if a setting can be the cause.
func (s *Server) report(conn *protocol.Conn, err error) {
	peer := []any{"listener", conn.Listener, "peer", conn.Remote.String()}
	failure := new(connfail.Error)
	errors.As(err, &failure)
	count := 0
	switch {
	case errors.Is(err, errPanic):
		s.cfg.Logger.Error("a bug ended a connection; please report it", append(peer, "error", err)...)
	case err == nil || s.closing.Load():
		return
	case failure.Kind == connfail.TooMany:
		count = s.LogLimited(slog.LevelWarn, "connection refused", append(peer, "error", failure)...)
	case failure.Mechanism != "" || connfail.IsLogin(failure.Kind):
		peer = append(peer, "mechanism", failure.Mechanism, "user", failure.User, "error", failure)
		count = s.LogLimited(slog.LevelWarn, "login failed", peer...)
	case errors.Is(err, errNoMemory) || errors.Is(err, kerr.PolicyViolation): // the latter is a budget of the dispatcher
		count = s.LogLimited(slog.LevelWarn, "request dropped", append(peer, "client_software", conn.Software().Name, "error", err)...)
	default:
		count = s.LogLimited(slog.LevelInfo, "connection closed", append(peer, "client_software", conn.Software().Name, "error", err)...)
	}
	if count <= eventsPerSecond {
		failure.Emit(s.cfg.Events, conn)
	}
}

// reportUnexpectedLogin reports the SaslHandshake r on a listener without logins. As in Kafka, the connection stays open.
func (c *conn) reportUnexpectedLogin(r *protocol.Request) {
	c.server.report(c.info, &connfail.Error{
		Kind: connfail.WrongProtocol, Code: kerr.IllegalSaslState, Request: r,
		Cause: fmt.Errorf("the client logs in with SASL, but the security protocol of this listener is %s", c.info.Protocol),
	})
}

// oldestProduce is the oldest version of Produce that is served. Older ones are only advertised (KAFKA-18659).
const oldestProduce = 3

// headerSize is the size of the API key, the version and the correlation id, which every request has.
const headerSize = 8

// clientIDOf returns the client id in the header of a request, or nil if it has none.
func clientIDOf(frame []byte) *string {
	reader := kbin.Reader{Src: frame[headerSize:]}
	if id := reader.NullableString(); reader.Ok() {
		return id
	}
	return nil
}

// explainRequest returns the reason for closing a connection whose request, with the given header, failed with err.
func (c *conn) explainRequest(header [headerSize]byte, err error) error {
	r := protocol.Request{
		Key: int16(binary.BigEndian.Uint16(header[:])), Version: int16(binary.BigEndian.Uint16(header[2:])),
		CorrelationID: int32(binary.BigEndian.Uint32(header[4:])), ClientID: c.clientID,
	}
	served := slices.ContainsFunc(c.server.cfg.Table.ApiVersions(), func(api kmsg.ApiVersionsResponseApiKey) bool {
		return api.ApiKey == r.Key && r.Version >= api.MinVersion && r.Version <= api.MaxVersion
	})
	switch kmsg.Key(r.Key) {
	case kmsg.Produce:
		served = served && r.Version >= oldestProduce
	case kmsg.ApiVersions:
		served = true // every version gets a response
	}
	if served || kmsg.RequestForKey(r.Key) == nil {
		return fmt.Errorf("request: %w", err)
	}
	return &connfail.Error{Kind: connfail.Version, Request: &r, Cause: err}
}

// tooLarge returns the failure for a request of size bytes, of which only the size has been read.
func (c *conn) tooLarge(size, limit int32) error {
	return &connfail.Error{
		Kind: connfail.TooLarge, Request: &protocol.Request{Key: -1, CorrelationID: -1, ClientID: c.clientID},
		Cause: fmt.Errorf("a request has %d bytes, but socket.request.max.bytes is %d", size, limit),
	}
}

// exceedsMemory is tooLarge for a request that the container's memory limit does not allow.
func (c *conn) exceedsMemory(size int32, limit int64) error {
	return &connfail.Error{
		Kind: connfail.TooLarge, Request: &protocol.Request{Key: -1, CorrelationID: -1, ClientID: c.clientID},
		Cause: fmt.Errorf("a request has %d bytes, but %s allows %d; send smaller requests, or raise that limit: %w",
			size, memory.Current().Cause(), limit, errNoMemory),
	}
}
