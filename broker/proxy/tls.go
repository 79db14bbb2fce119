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

// secure wraps the accepted connection c in a TLS server if the proxy uses TLS, and otherwise returns c.
func (p *Proxy) secure(c net.Conn) net.Conn {
	if p.config.TLS == nil {
		return c
	}
	return tls.Server(&connfail.RawConn{Conn: c}, p.config.TLS)
}

// dialerFor returns the function that connects to a broker for client, a result of secure. If that
// depends on the client's certificate, it performs the handshake, and returns its error.
func (p *Proxy) dialerFor(client net.Conn) (dialFunc, error) {
	if p.config.DialAs == nil || p.config.TLS == nil || p.config.TLS.ClientAuth < tls.VerifyClientCertIfGiven {
		return p.config.Dial, nil
	}
	secure := client.(*tls.Conn)
	if err := secure.HandshakeContext(p.ctx); err != nil {
		return nil, err
	}
	if chain := secure.ConnectionState().PeerCertificates; len(chain) > 0 {
		return p.config.DialAs(chain[0]), nil
	}
	return p.config.DialAs(nil), nil
}

// certifiedHost returns the host that the listener for the broker id advertises in place of host; see certname.Advertised.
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

// reportTLSMistake emits an event if the session s has ended before its first request because of a
// mistake with TLS, which the broker cannot see.
func (p *Proxy) reportTLSMistake(s *session) {
	switch {
	case s.began:
	case p.config.TLS != nil:
		p.reportHandshake(s.client.Conn, s.id, s.node)
	default:
		unread, _ := s.client.in.Peek(s.client.in.Buffered()) // it cannot fail
		p.reportFailure(connfail.UnexpectedTLS(unread, p.securityProtocol()), s.client, s.id, s.node)
	}
}

// reportHandshake emits an event if the handshake of the TLS connection client has failed. The
// handshake must be over, or the connection closed.
func (p *Proxy) reportHandshake(client net.Conn, id int64, node int32) {
	secure := client.(*tls.Conn)
	if err := secure.Handshake(); err != nil { // this only returns the earlier result
		p.reportFailure(secure.NetConn().(*connfail.RawConn).Explain(err, p.securityProtocol()), client, id, node)
	}
}

// reportFailure emits an event for the connection client to the broker node, if err is a *connfail.Error.
func (p *Proxy) reportFailure(err error, client net.Conn, id int64, node int32) {
	if failure, ok := errors.AsType[*connfail.Error](err); ok {
		failure.Emit(p.config.Events.Sink(node), &protocol.Conn{ID: id, Remote: client.RemoteAddr(), Protocol: p.securityProtocol()})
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
