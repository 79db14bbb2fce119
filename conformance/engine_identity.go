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

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/internal/wire"
)

// suiteClient is the default client id of the suite's requests.
const suiteClient = checkers.Suite

// An identity holds the dialer, TLS settings, login and client id with which connections are opened.
type identity struct {
	open     func(ctx context.Context, network, address string) (net.Conn, error)
	secure   *tls.Config    // nil for no TLS
	login    sasl.Mechanism // nil for no login
	clientID string
	conns    map[int32]*conn // by node id
}

// identity returns a new identity with the run's dialer, TLS settings and login, and the suite's client id.
func (c Config) identity() *identity {
	open := c.Dial
	if open == nil {
		open = new(net.Dialer).DialContext
	}
	return &identity{open: open, secure: c.TLS, login: c.Login, clientID: suiteClient, conns: map[int32]*conn{}}
}

// with returns a new identity with the same dialer and TLS settings as i, but with a different login and client id.
func (i *identity) with(login sasl.Mechanism, clientID string) *identity {
	return &identity{open: i.open, secure: i.secure, login: login, clientID: clientID, conns: map[int32]*conn{}}
}

// as calls do with other as the case's identity, so that its requests use that login and client id, and then restores the identity.
func (t *T) as(other *identity, do func()) {
	own := t.identity
	defer func() { t.identity = own }()
	t.identity = other
	do()
}

// connect opens a connection to addr, with TLS if configured, but does not log in. If recorder is not nil, it records the traffic.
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

// dial connects to addr and logs in, if the identity has a login. If recorder is not nil, it records the traffic. The
// connection stops working when ctx is done.
func (i *identity) dial(ctx context.Context, recorder *wire.Recorder, addr string) (*conn, error) {
	nc, err := i.connect(ctx, recorder, addr)
	if err != nil {
		return nil, err
	}
	c := newConn(ctx, nc, i.clientID)
	if i.login == nil {
		return c, nil
	}
	result, err := c.logIn(ctx, i.login)
	c.offered = result.offered
	if err == nil && result.code != codeNone {
		err = fmt.Errorf("the broker refuses the login: %w: %s", kerr.ErrorForCode(result.code), result.message)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// A loginResult is the broker's response to a login.
type loginResult struct {
	code    int16
	message string
	offered []string      // the broker's SASL mechanisms
	expires time.Duration // time until the client must log in again; 0 for never
}

// logIn performs a SASL login or reauthentication on an open connection (KIP-152, KIP-368). A rejection by the broker
// is reported in the result's code, not as an error.
func (c *conn) logIn(ctx context.Context, mechanism sasl.Mechanism) (loginResult, error) {
	hello, err := c.handshake(mechanism.Name())
	if err != nil || hello.ErrorCode != codeNone {
		return loginResult{code: hello.ErrorCode, message: "the broker offers " + fmt.Sprint(hello.SupportedMechanisms), offered: hello.SupportedMechanisms}, err
	}
	host, _, err := net.SplitHostPort(c.nc.RemoteAddr().String())
	if err != nil {
		return loginResult{}, err
	}
	session, message, err := mechanism.Authenticate(ctx, host)
	var expires time.Duration
	for done := false; err == nil && !done; {
		req := kmsg.NewPtrSASLAuthenticateRequest()
		req.Version, req.SASLAuthBytes = 1, message
		var result kmsg.Response
		if result, err = c.request(req); err != nil {
			break
		}
		resp := result.(*kmsg.SASLAuthenticateResponse)
		if resp.ErrorCode != codeNone {
			return loginResult{code: resp.ErrorCode, message: text(resp.ErrorMessage), offered: hello.SupportedMechanisms}, nil
		}
		expires = time.Duration(resp.SessionLifetimeMillis) * time.Millisecond
		done, message, err = session.Challenge(resp.SASLAuthBytes)
	}
	return loginResult{offered: hello.SupportedMechanisms, expires: expires}, err
}

// handshake sends a SaslHandshake for the given mechanism and returns the response, which is empty but not nil on an error.
func (c *conn) handshake(mechanism string) (*kmsg.SASLHandshakeResponse, error) {
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version, req.Mechanism = 1, mechanism
	resp, err := c.request(req)
	if err != nil {
		return new(kmsg.SASLHandshakeResponse), err
	}
	return resp.(*kmsg.SASLHandshakeResponse), nil
}
