// Package connfail describes why a client cannot use its connection: TLS, the login, a version or a limit. Most of these failures
// have no error code, so the client sees only a closed connection. The broker and the proxy report them in the same words.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
package connfail

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// The kinds of failures. Each is the Action of a Refused event.
const (
	WrongProtocol   = "wrong-protocol"   // the client's security.protocol is not the listener's
	UntrustedBroker = "untrusted-broker" // the client does not accept the broker's certificate
	SlowHandshake   = "tls-timeout"      // the TLS handshake took too long
	Handshake       = "tls-handshake"    // TLS failed for another reason
	Login           = "login"            // SASL failed
	NoTokenKeys     = "no-token-keys"    // the broker could not fetch the keys that verify an OAuth token
	Version         = "version"          // the broker does not serve this request, or not in this version
	TooLarge        = "too-large"        // a request exceeds socket.request.max.bytes
	TooMany         = "too-many"         // a limit on connections is reached
)

// IsLogin reports whether a failure of this kind concerns TLS or SASL.
func IsLogin(kind string) bool {
	switch kind {
	case WrongProtocol, UntrustedBroker, SlowHandshake, Handshake, Login, NoTokenKeys:
		return true
	}
	return false
}

// An Error is the reason why a client cannot use its connection.
type Error struct {
	Kind            string // empty if the peer only probed the port, which deserves no event
	Mechanism, User string
	Code            *kerr.Error       // the error in the response; nil if there is no response
	Request         *protocol.Request // the request that failed; nil if there is none
	Cause           error
}

func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause and protocol.ErrClose, which closes the connection.
func (e *Error) Unwrap() []error { return []error{e.Cause, protocol.ErrClose} }

// Emit adds a Refused event for the failure of conn to events.
func (e *Error) Emit(events event.Sink, conn *protocol.Conn) {
	if e.Kind == "" || !events.On() {
		return
	}
	refused := event.Of(event.Refused)
	if e.Request != nil {
		refused = e.Request.Event(event.Refused)
	}
	refused.Conn, refused.Port = conn.ID, protocol.PortOf(conn.Remote)
	refused.Action, refused.State = e.Kind, conn.Protocol
	refused.Code = cmp.Or(e.Code, kerr.UnknownServerError).Code
	refused.Reason = strings.TrimSuffix(protocol.OutcomeOf(e.Cause).Reason, ": "+protocol.ErrClose.Error())
	if e.User != "" {
		refused.Reason += fmt.Sprintf("; user %s, mechanism %s", e.User, e.Mechanism)
	}
	events.Add(&refused)
}
