package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/oserr"
)

// secure wraps an accepted connection in a TLS server if the listener uses TLS, and otherwise returns c.
func (e *Endpoint) secure(c net.Conn) net.Conn {
	if !settings.UsesTLS(e.Protocol) {
		return c
	}
	return tls.Server(&peekConn{Conn: c}, e.TLS.Server())
}

// A peekConn reads a connection's first byte before the TLS handshake starts, which may be long after the client has connected.
type peekConn struct {
	net.Conn
	first []byte         // bytes that TLS has not read yet
	alert tls.AlertError // the alert of a client that aborted; 0 if it was encrypted
}

// await blocks until the client has sent its first byte, and keeps that byte for Read.
func (g *peekConn) await() error {
	first := make([]byte, 1)
	n, err := g.Conn.Read(first)
	g.first = first[:n]
	return err
}

// Read returns the first byte that await has already read, and then reads from the connection. It also records an
// unencrypted fatal TLS alert from the client in g.alert. OpenSSL sends such alerts when TLS 1.3 is already encrypted,
// so the handshake fails with "bad record MAC" whatever the actual alert is.
func (g *peekConn) Read(b []byte) (int, error) {
	if len(g.first) == 0 {
		n, err := g.Conn.Read(b)
		if last := len(fatalAlert); n == last+1 && bytes.HasPrefix(b, fatalAlert) {
			g.alert = tls.AlertError(b[last])
		}
		return n, err
	}
	n := copy(b, g.first)
	g.first = g.first[n:]
	return n, nil
}

// tlsHandshake is the first bytes that a TLS client sends.
var tlsHandshake = []byte{0x16, 0x03}

// fatalAlert is the start of an unencrypted fatal TLS alert. The alert's number follows.
var fatalAlert = []byte{0x15, 0x03, 0x03, 0, 2, 2}

// internalError is the number of the TLS alert internal_error.
const internalError = 80

// identify performs the TLS handshake, if the listener uses TLS, and sets the connection's principal from the client's
// certificate unless the listener has SASL. Without a login or a certificate, the client is anonymous.
func (c *conn) identify() error {
	if c.login == nil {
		c.info.SetPrincipal(protocol.Anonymous)
	}
	secure, ok := c.net.(*tls.Conn)
	if !ok {
		return nil
	}
	limits := c.server.cfg.Settings()
	if err := c.setReadDeadline(after(limits.ConnectionsMaxIdle)); err != nil {
		return err
	}
	raw := secure.NetConn().(*peekConn)
	if err := raw.await(); err != nil {
		return err
	}
	if err := c.setReadDeadline(after(limits.FirstRequestMax)); err != nil {
		return err
	}
	err := secure.HandshakeContext(c.ctx)
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.server.closing.Load() {
		err = fmt.Errorf("the handshake was not complete %v after its first byte", limits.FirstRequestMax)
	}
	if err != nil {
		if raw.alert != 0 {
			err = fmt.Errorf("remote error: %w", raw.alert)
		}
		return explainHandshake(err, c.info.Protocol)
	}
	if c.login != nil {
		return nil
	}
	principal, err := c.endpoint.TLS.Principal(secure.ConnectionState())
	if err != nil {
		return &loginError{mechanism: "TLS", cause: err}
	}
	if principal != "" {
		c.info.SetPrincipal(principal)
	}
	return nil
}

// explainHandshake converts a TLS handshake error to a loginError with a readable cause. security is the listener's
// protocol. It returns net.ErrClosed for a client that just disconnects, as a health check does. A client that does not
// use TLS is sent an alert.
func explainHandshake(err error, security string) error {
	var noTLS tls.RecordHeaderError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || oserr.IsReset(err):
		return net.ErrClosed
	case errors.As(err, &noTLS):
		_, _ = noTLS.Conn.Write(append(slices.Clone(fatalAlert), internalError)) // as Java does; some clients recognize it
		err = fmt.Errorf("the client does not use TLS, but the security protocol of this listener is %s", security)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		whose := "the client's certificate"
		if invalid.Cert.IsCA {
			whose = "the certificate of the client's CA"
		}
		err = fmt.Errorf("%s (%s) is valid only from %s to %s",
			whose, invalid.Cert.Subject, invalid.Cert.NotBefore.Format(time.DateOnly), invalid.Cert.NotAfter.Format(time.DateOnly))
	case strings.Contains(err.Error(), "remote error") && strings.Contains(err.Error(), "certificate"): // the alerts have no type of their own
		err = fmt.Errorf("the client does not accept the certificate of this listener: its CA, its host names or its dates (%w)", err)
	}
	return &loginError{mechanism: "TLS", cause: err}
}

// Identifies reports whether the listener requires clients to authenticate, with SASL or a certificate.
func (e *Endpoint) Identifies() bool {
	return settings.UsesSASL(e.Protocol) || settings.UsesTLS(e.Protocol) && e.TLS.NeedsCertificate()
}
