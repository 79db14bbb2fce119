package protocol

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Conn holds the broker's state for one client connection. The exported fields are set before the first request and
// not changed afterwards.
type Conn struct {
	ID            int64
	Local, Remote net.Addr
	Host          string // the IP address of Remote as Kafka prints it: /127.0.0.1
	Listener      string // the listener's name, as in advertised.listeners
	Protocol      string // the listener's security protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL

	// Admit, if set, is called before each request is decoded, and rejects the request by returning an error. Its errors
	// are treated like those of a handler.
	Admit func(*Request) error

	// Throttle, if set, is called after each request is handled and before its response is encoded, and returns how long
	// the client must pause. For a Fetch, sent is the size of the response.
	Throttle func(r *Request, sent int) time.Duration
	// Rest is how long the broker stops reading from the connection after the next response. Only the connection's
	// goroutine accesses it.
	Rest time.Duration
	// Timed is set if the broker measures how long it works on the current request. Waited counts the nanoseconds of that
	// time that it spent only waiting.
	Timed  bool
	Waited atomic.Int64

	// Abandoned is set if the client has closed the connection while it was due a response.
	Abandoned atomic.Bool

	// Free, if set, is called with each request's frame after its last use.
	Free func(frame []byte)

	principal atomic.Pointer[string]
	software  atomic.Pointer[Software]
	client    atomic.Pointer[string] // the last client id
}

// Software is the client's name and version, as sent in ApiVersions v3 (KIP-511).
type Software struct{ Name, Version string }

// Anonymous is the principal of a client that need not log in.
const Anonymous = "User:ANONYMOUS"

// Principal returns the peer's identity in Kafka's form "User:name", or "" if the peer has not authenticated yet.
func (c *Conn) Principal() string {
	if p := c.principal.Load(); p != nil {
		return *p
	}
	return ""
}

// SetPrincipal records the peer's identity after authentication has completed.
func (c *Conn) SetPrincipal(principal string) { c.principal.Store(&principal) }

// Software returns the name and version that the client sent in ApiVersions, or the zero value if it has not sent them.
func (c *Conn) Software() Software {
	if s := c.software.Load(); s != nil {
		return *s
	}
	return Software{}
}

// SetSoftware records the name and version that the client sent in ApiVersions.
func (c *Conn) SetSoftware(s Software) { c.software.Store(&s) }

func (c *Conn) free() func(frame []byte) {
	if c == nil {
		return nil
	}
	return c.Free
}

// clientID converts the client id name to a string. It caches the last result, because a connection sends the same id
// with every request. c may be nil.
func (c *Conn) clientID(name []byte) *string {
	if c == nil {
		id := string(name)
		return &id
	}
	if last := c.client.Load(); last != nil && *last == string(name) {
		return last
	}
	id := string(name)
	c.client.Store(&id)
	return &id
}

// A Request is the header of the request that is being served. It must not be
// changed.
type Request struct {
	Key, Version  int16
	CorrelationID int32
	ClientID      *string // nil when the client sent null
	Conn          *Conn   // nil when Serve's context has none
}

// ClientName returns the client id, or "" if it is null.
func (r *Request) ClientName() string {
	return ValueOr(r.ClientID, "")
}

// Event returns a new event of the given kind, with the request's client id, correlation id, API key, connection and
// principal filled in.
func (r *Request) Event(kind event.Kind) event.Event {
	e := event.Of(kind)
	e.Client, e.Correlation, e.API = r.ClientName(), r.CorrelationID, r.Key
	if r.Conn != nil {
		e.Conn, e.Software = r.Conn.ID, r.Conn.Software().Name
		e.Port = PortOf(r.Conn.Remote)
		if who := r.Conn.Principal(); who != Anonymous {
			e.Principal = who
		}
	}
	return e
}

// PortOf returns the port of a TCP address, or 0 for any other kind of address.
func PortOf(a net.Addr) int32 {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return int32(tcp.Port)
	}
	return 0
}

type connKey struct{}

// WithConn returns a context that carries c, to be used for all requests of that connection.
func WithConn(ctx context.Context, c *Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

type requestKey struct{}

// requestContext carries one Request with a single allocation. It is never reused: the deadline of a derived context
// may expire while the request ends, and the derived context then accesses its parent.
type requestContext struct {
	context.Context
	request      Request
	frame        lease.Lease
	lease        *lease.Lease // &frame, once it is granted
	wantsOutcome bool         // Table.Answered is set, so the outcome must be recorded
	outcome      Outcome
	failed       bool // the response has an error code; it is set reliably only if isClosing
}

// isClosing reports whether the server has canceled the request because it stops.
func (c *requestContext) isClosing() bool {
	return c.Err() != nil && errors.Is(context.Cause(c.Context), ErrClose)
}

// needsOutcome reports whether the response must be searched for its first error.
func (c *requestContext) needsOutcome() bool { return c.wantsOutcome || c.isClosing() }

func (c *requestContext) setOutcome(o Outcome) { c.outcome, c.failed = o, o.Code != 0 }

// Value returns the Request, the lease on its frame or the Conn for their context keys, without walking up the chain of
// contexts. Other keys go to the parent.
func (c *requestContext) Value(key any) any {
	switch key.(type) {
	case requestKey:
		return &c.request
	case leaseKey:
		return c.lease
	case connKey:
		return c.request.Conn
	}
	return c.Context.Value(key)
}

// RequestFrom returns the header of the request whose handler was called with ctx. Outside a handler it returns an
// empty Request, never nil.
func RequestFrom(ctx context.Context) *Request {
	if r, ok := ctx.Value(requestKey{}).(*Request); ok {
		return r
	}
	return &Request{Conn: connFrom(ctx)}
}

type leaseKey struct{}

// LeaseFrom returns the lease that keeps the frame's buffer from being reused, for the request whose handler was called
// with ctx, or nil outside a handler.
func LeaseFrom(ctx context.Context) *lease.Lease {
	l, _ := ctx.Value(leaseKey{}).(*lease.Lease)
	return l
}

// WithRequest returns a context for which RequestFrom returns r. It is used for requests that another broker forwards,
// and by tests that call a handler without Serve.
func WithRequest(ctx context.Context, r Request) context.Context {
	if r.Conn == nil {
		r.Conn = connFrom(ctx)
	}
	return &requestContext{Context: ctx, request: r}
}

func connFrom(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}
