package conformance

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/oncelog/oncelog/conformance/wire"
)

// suiteClient is the client id of all requests that no case gives another one.
const suiteClient = "oncelog-conformance"

// An identity is how connections are made, and as whom.
type identity struct {
	open     func(ctx context.Context, network, address string) (net.Conn, error)
	secure   *tls.Config    // nil: without TLS
	login    sasl.Mechanism // nil: without a login
	clientID string
	conns    map[int32]*conn // by node id
}

// identity is that of the run.
func (c Config) identity() *identity {
	open := c.Dial
	if open == nil {
		open = new(net.Dialer).DialContext
	}
	return &identity{open: open, secure: c.TLS, login: c.Login, clientID: suiteClient, conns: map[int32]*conn{}}
}

// with is the same way to connect, for somebody else.
func (i *identity) with(login sasl.Mechanism, clientID string) *identity {
	return &identity{open: i.open, secure: i.secure, login: login, clientID: clientID, conns: map[int32]*conn{}}
}

// as does something as somebody else.
func (t *T) as(other *identity, do func()) {
	own := t.identity
	defer func() { t.identity = own }()
	t.identity = other
	do()
}

// connect opens a connection that has not logged in yet.
func (i *identity) connect(ctx context.Context, recorder *wire.Recorder, addr string) (net.Conn, error) {
	nc, err := i.open(ctx, "tcp", addr)
	if err == nil && i.secure != nil {
		nc, err = startTLS(ctx, nc, addr, i.secure)
	}
	if err != nil || recorder == nil {
		return nc, err
	}
	return recorder.Wrap(nc, addr), nil
}

// startTLS performs the handshake on a connection to addr. It closes the connection if that fails.
func startTLS(ctx context.Context, nc net.Conn, addr string, config *tls.Config) (net.Conn, error) {
	if host, _, err := net.SplitHostPort(addr); err == nil && config.ServerName == "" {
		config = config.Clone()
		config.ServerName = host
	}
	secure := tls.Client(nc, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = nc.Close() // the handshake's error is the cause
		return nil, err
	}
	return secure, nil
}

// dial connects to addr by way of a recorder, or of none that is nil, and logs in; the
// connection ends with ctx.
func (i *identity) dial(ctx context.Context, recorder *wire.Recorder, addr string) (*conn, error) {
	nc, err := i.connect(ctx, recorder, addr)
	if err != nil {
		return nil, err
	}
	c := newConn(ctx, nc, i.clientID)
	if i.login == nil {
		return c, nil
	}
	answer, err := c.logIn(ctx, i.login)
	c.offered = answer.offered
	if err == nil && answer.code != codeNone {
		err = fmt.Errorf("the broker refuses the login: %w: %s", kerr.ErrorForCode(answer.code), answer.message)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// A loginAnswer is what a broker said to a login.
type loginAnswer struct {
	code    int16
	message string
	offered []string      // mechanisms
	expires time.Duration // until the client must log in again; 0: never
}

// logIn logs in on an open connection, for the first time or again (KIP-152, KIP-368).
func (c *conn) logIn(ctx context.Context, mechanism sasl.Mechanism) (loginAnswer, error) {
	hello, err := c.handshake(mechanism.Name())
	if err != nil || hello.ErrorCode != codeNone {
		return loginAnswer{code: hello.ErrorCode, message: "the broker offers " + fmt.Sprint(hello.SupportedMechanisms), offered: hello.SupportedMechanisms}, err
	}
	host, _, err := net.SplitHostPort(c.nc.RemoteAddr().String())
	if err != nil {
		return loginAnswer{}, err
	}
	session, message, err := mechanism.Authenticate(ctx, host)
	var expires time.Duration
	for done := false; err == nil && !done; {
		req := kmsg.NewPtrSASLAuthenticateRequest()
		req.Version, req.SASLAuthBytes = 1, message
		var answer kmsg.Response
		if answer, err = c.request(req); err != nil {
			break
		}
		resp := answer.(*kmsg.SASLAuthenticateResponse)
		if resp.ErrorCode != codeNone {
			return loginAnswer{code: resp.ErrorCode, message: text(resp.ErrorMessage), offered: hello.SupportedMechanisms}, nil
		}
		expires = time.Duration(resp.SessionLifetimeMillis) * time.Millisecond
		done, message, err = session.Challenge(resp.SASLAuthBytes)
	}
	return loginAnswer{offered: hello.SupportedMechanisms, expires: expires}, err
}

// handshake names the mechanism of the login that follows.
func (c *conn) handshake(mechanism string) (*kmsg.SASLHandshakeResponse, error) {
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version, req.Mechanism = 1, mechanism
	resp, err := c.request(req)
	if err != nil {
		return new(kmsg.SASLHandshakeResponse), err
	}
	return resp.(*kmsg.SASLHandshakeResponse), nil
}
