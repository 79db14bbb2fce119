package proxy

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/certname"
	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/connfail"
)

// serveClient proxies the accepted connection c to up, the broker id. It reports a mistake with TLS, which the broker cannot see.
func (p *Proxy) serveClient(c, up net.Conn, id int32) {
	if p.config.TLS == nil {
		s := newSession(p, c, up, id)
		p.runSession(s)
		unread, _ := s.client.in.Peek(s.client.in.Buffered()) // it cannot fail
		p.reportTLS(s, connfail.UnexpectedTLS(unread, p.securityProtocol()))
		return
	}
	raw := &connfail.RawConn{Conn: c}
	secure := tls.Server(raw, p.config.TLS)
	s := newSession(p, secure, up, id)
	p.runSession(s)
	if err := secure.Handshake(); err != nil { // the connection is closed, so this only returns the earlier result
		p.reportTLS(s, raw.Explain(err, p.securityProtocol()))
	}
}

// certifiedHost returns host, or the configured host of the listener for the broker id if the proxy's certificate is valid
// only for that.
func (p *Proxy) certifiedHost(id int32, host string) string {
	if p.config.TLS == nil || len(p.config.TLS.Certificates) == 0 {
		return host
	}
	address := p.config.Listen
	if at := slices.IndexFunc(p.config.Nodes, func(n Node) bool { return n.ID == id }); at >= 0 {
		address = p.config.Nodes[at].Listen
	} else if len(p.config.Nodes) > 0 {
		address = p.config.Nodes[0].Listen
	}
	listening, _ := hostport.Split(address)
	return certname.Advertised(p.config.TLS.Certificates[0].Leaf, listening, host)
}

// reportTLS emits an event if err is a *connfail.Error, and the session s has ended before its first request.
func (p *Proxy) reportTLS(s *session, err error) {
	var failure *connfail.Error
	if errors.As(err, &failure) && !s.began {
		failure.Emit(p.config.Events.Sink(s.node), &protocol.Conn{ID: s.id, Remote: s.client.RemoteAddr(), Protocol: p.securityProtocol()})
	}
}

// securityProtocol returns the security.protocol that the proxy's clients need.
func (p *Proxy) securityProtocol() string {
	name := "PLAINTEXT"
	if p.config.TLS != nil {
		name = "SSL"
	}
	if p.config.Login != nil {
		return "SASL_" + name
	}
	return name
}
