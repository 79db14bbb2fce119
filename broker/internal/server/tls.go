package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
)

// secure wraps an accepted connection in a TLS server if the listener uses TLS, and otherwise returns c.
func (e *Endpoint) secure(c net.Conn) net.Conn {
	if !settings.UsesTLS(e.Protocol) {
		return c
	}
	return tls.Server(&connfail.RawConn{Conn: c}, e.TLS.Server())
}

// Certificate returns the listener's current certificate, or nil if it does not use TLS.
func (e *Endpoint) Certificate() *x509.Certificate {
	if !settings.UsesTLS(e.Protocol) {
		return nil
	}
	return e.TLS.Server().Certificates[0].Leaf
}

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
	raw := secure.NetConn().(*connfail.RawConn)
	if err := raw.Await(); err != nil {
		return err
	}
	if err := c.setReadDeadline(after(limits.FirstRequestMax)); err != nil {
		return err
	}
	err := secure.HandshakeContext(c.ctx)
	if errors.Is(err, os.ErrDeadlineExceeded) && !c.server.closing.Load() {
		err = fmt.Errorf("the handshake was not complete %v after its first byte", limits.FirstRequestMax)
		return &connfail.Error{Kind: connfail.SlowHandshake, Mechanism: "TLS", Cause: err}
	}
	if err != nil {
		return raw.Explain(err, c.info.Protocol)
	}
	if c.login != nil {
		return nil
	}
	principal, err := c.endpoint.TLS.Principal(secure.ConnectionState())
	if err != nil {
		return &connfail.Error{Kind: connfail.Handshake, Mechanism: "TLS", Cause: err}
	}
	if principal != "" {
		c.info.SetPrincipal(principal)
	}
	return nil
}

// Identifies reports whether the listener requires clients to authenticate, with SASL or a certificate.
func (e *Endpoint) Identifies() bool {
	return settings.UsesSASL(e.Protocol) || settings.UsesTLS(e.Protocol) && e.TLS.NeedsCertificate()
}
