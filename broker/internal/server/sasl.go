package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
)

// A login holds the SASL state of one connection, from the choice of a mechanism to the end of the session. Only the
// connection's goroutine uses it. Source: SaslServerAuthenticator.
type login struct {
	endpoint  *Endpoint
	conn      *protocol.Conn
	mechanism string            // the mechanism of the newest SaslHandshake
	first     string            // the mechanism of the first login
	versions  bool              // the client has sent ApiVersions, which it may do once before it logs in
	exchange  auth.Exchange     // nil unless the broker expects a token
	bare      bool              // tokens come without a header, as after SaslHandshake v0
	done      bool              // the client is logged in, and its requests are served
	failed    *connfail.Error   // if set, the connection is closed after the next response
	request   *protocol.Request // the newest request of the login
	again     time.Time         // when the last reauthentication started
	expires   time.Time         // when the session ends; zero for never
}

type loginKey struct{}

// LoginFrom returns the SASL state of the connection in ctx, or nil if its listener has no SASL.
func LoginFrom(ctx context.Context) *login {
	l, _ := ctx.Value(loginKey{}).(*login)
	return l
}

// IsDone reports whether the client is logged in and has not started to reauthenticate.
func (l *login) IsDone() bool { return l.done }

// ExpectsToken reports whether an exchange is in progress, so that Step may be called.
func (l *login) ExpectsToken() bool { return l.exchange != nil }

// Mechanisms returns the mechanisms that the client can choose from.
func (l *login) Mechanisms() []string { return l.endpoint.Mechanisms() }

// NoteAPIVersions records that the client has sent ApiVersions, which it may do once before it logs in.
func (l *login) NoteAPIVersions() { l.versions = true }

// minReauthentication is the minimum time between two reauthentications on a connection. Source: KafkaChannel.
const minReauthentication = time.Second

// admit returns an error if the connection's SASL state does not allow the request, which is not decoded yet. Before
// and during a login, only ApiVersions and the SASL requests are allowed, in their order; afterwards all are, until the
// session expires (KIP-368). A new SaslHandshake starts a reauthentication.
func (l *login) admit(r *protocol.Request) error {
	const handshake, versions, authenticate = 17, 18, 36
	now := time.Now()
	if !l.done || r.Key == handshake {
		l.request = new(*r)
	}
	switch {
	case l.done && r.Key == handshake && !l.expires.IsZero() && now.Sub(l.again) >= minReauthentication:
		l.done, l.again = false, now
		return nil
	case l.done && !l.expires.IsZero() && now.After(l.expires):
		return fmt.Errorf("the client has not logged in again in time (connections.max.reauth.ms, or its token's life): %w", protocol.ErrClose)
	case l.done:
		return nil
	case l.exchange != nil && r.Key != authenticate:
		err := kafkaerr.New(kerr.IllegalSaslState, "Unexpected Kafka request of type %s during SASL authentication.", kmsg.NameForKey(r.Key))
		l.fail(kerr.IllegalSaslState, err)
		return err
	case l.exchange == nil && r.Key == versions && l.versions:
		return l.skipped(errors.New("the client sent ApiVersions again instead of SaslHandshake"))
	case l.exchange == nil && r.Key != handshake && r.Key != versions:
		return l.skipped(fmt.Errorf("the client sent %s without logging in; does it have security.protocol=%s?",
			kmsg.NameForKey(r.Key), l.endpoint.Protocol))
	}
	return nil
}

// skipped returns the failure of a client that does not log in.
func (l *login) skipped(cause error) error {
	return &connfail.Error{Kind: connfail.WrongProtocol, Request: l.request, Cause: cause}
}

// fail marks the login as failed, which closes the connection after the next response. err is logged as the reason.
func (l *login) fail(code *kerr.Error, err error) {
	l.failed = &connfail.Error{Kind: connfail.Login, Mechanism: l.mechanism, Code: code, Request: l.request, Cause: err}
	if errors.As(err, new(interface{ LacksKeys() })) {
		l.failed.Kind = connfail.NoTokenKeys
	}
	if l.exchange != nil {
		l.failed.User = phrase.Shorten(l.exchange.User(), kafkaerr.MaxShownName)
	}
}

// Begin starts a SASL exchange with the mechanism that the client chose in a SaslHandshake of the given version.
//
// Errors: UNSUPPORTED_SASL_MECHANISM.
func (l *login) Begin(mechanism string, version int16) error {
	exchange, ok := l.endpoint.beginExchange(mechanism)
	if !ok {
		l.mechanism = phrase.Shorten(mechanism, kafkaerr.MaxShownName)
		err := kafkaerr.New(kerr.UnsupportedSaslMechanism, "Unsupported SASL mechanism %s", l.mechanism)
		l.fail(kerr.UnsupportedSaslMechanism, err)
		return err
	}
	l.mechanism = mechanism
	l.exchange = exchange
	l.bare = version == 0
	return nil
}

// Step processes one SASL token from the client and returns the broker's token. When the login completes, it also
// returns the session's lifetime.
//
// Errors: SASL_AUTHENTICATION_FAILED, with a message that does not reveal whether the user exists.
func (l *login) Step(ctx context.Context, token []byte) (response []byte, lifetime time.Duration, err error) {
	var who *auth.Identity
	if l.first == "" || l.mechanism == l.first {
		response, who, err = l.exchange.Step(ctx, token)
	} else {
		err = fmt.Errorf("the client logged in with %s before, and must use it again", l.first)
	}
	if err == nil && who != nil {
		lifetime, err = l.finish(who)
	}
	if err == nil {
		return response, lifetime, nil
	}
	during := "authentication"
	if l.first != "" {
		during = "re-authentication"
	}
	message := fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", during, l.mechanism)
	if refusal, ok := errors.AsType[*auth.Refusal](err); ok {
		message = refusal.Text
	}
	l.fail(kerr.SaslAuthenticationFailed, err)
	return nil, 0, kafkaerr.New(kerr.SaslAuthenticationFailed, "%s", message)
}

// finish completes the login: it sets the connection's principal and returns the session's lifetime. It rejects a
// reauthentication as a different principal.
func (l *login) finish(who *auth.Identity) (time.Duration, error) {
	principal, now := "User:"+who.Name, time.Now()
	if was := l.conn.Principal(); l.first != "" && was != principal {
		return 0, &auth.Refusal{
			Text: fmt.Sprintf("Cannot change principals during re-authentication from %s: %s",
				strings.Replace(was, ":", ".", 1), strings.Replace(principal, ":", ".", 1)),
		}
	}
	lifetime, limited := l.endpoint.sasl.Load().Lifetime(l.mechanism, who, now)
	l.expires = time.Time{}
	if limited {
		l.expires = now.Add(lifetime)
	}
	l.conn.SetPrincipal(principal)
	l.first = l.mechanism
	l.exchange, l.done = nil, true
	return lifetime, nil
}

// readBareTokens runs the SASL exchange after SaslHandshake v0, whose tokens have a length prefix but no request header
// (before KIP-152).
func (c *conn) readBareTokens() error {
	for c.login.exchange != nil {
		if err := c.setReadDeadline(after(c.server.cfg.Settings().FirstRequestMax)); err != nil {
			return err
		}
		prefix, err := c.reader.Peek(4)
		if err != nil {
			return err
		}
		size := int32(binary.BigEndian.Uint32(prefix))
		if size < 0 || size > c.maxFrame() {
			return fmt.Errorf("a SASL token of %d bytes; the limit is %d: %w", size, c.maxFrame(), protocol.ErrClose)
		}
		if _, err := c.reader.Discard(len(prefix)); err != nil {
			return err
		}
		token, err := protocol.ReadBody(c.reader, int(size), nil, nil)
		if err != nil {
			return err
		}
		response, _, err := c.login.Step(c.ctx, token)
		if err != nil {
			c.delayFailure()
			return c.login.failed // this format cannot carry an error, so there is no response
		}
		if _, err := c.net.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...)); err != nil {
			return err
		}
	}
	return nil
}

// delayFailure sleeps for connection.failed.authentication.delay.ms, to slow down password guessing. Only this connection waits.
func (c *conn) delayFailure() {
	sleep.For(c.ctx, c.server.cfg.Settings().FailedLoginDelay)
}
