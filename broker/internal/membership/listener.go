package membership

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strings"

	"github.com/oncelog/oncelog/broker/internal/certname"
	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// A nodeLogin holds the credentials with which all nodes of a cluster log in. It is empty without SASL.
type nodeLogin struct {
	user    string
	secret  []byte
	setting string // the most specific setting that can hold the credentials
}

// A nodeListenerSettings describes one of the two listeners that Kafka's brokers use among themselves.
type nodeListenerSettings struct {
	name, protocol string
	mechanism      string // if empty, sasl.mechanism.inter.broker.protocol applies
}

// nodeListeners returns the controller listener and the inter-broker listener, the more secure one first. second is
// empty if they are the same. oncelog's brokers have a single connection, which uses the protocol of first.
func (m *Member) nodeListeners(s *settings.Broker) (first, second nodeListenerSettings, err error) {
	name, other := m.cfg.Plan.Controller.Name, cmp.Or(s.InterBrokerListener, s.InterBrokerProtocol)
	first = nodeListenerSettings{name, s.ProtocolOf(name), s.Values["sasl.mechanism.controller.protocol"]}
	second = nodeListenerSettings{name: other, protocol: s.ProtocolOf(other)}
	switch {
	case second.protocol == "" && other != settings.Plaintext:
		err = fmt.Errorf("brokers are to use the listener %s (inter.broker.listener.name, security.inter.broker.protocol), "+
			"but listener.security.protocol.map does not have it", other)
	case other == name:
		second = nodeListenerSettings{}
	case safety(second.protocol) > safety(first.protocol):
		first, second = second, first
	}
	return first, second, err
}

// login returns the credentials with which brokers log in at the listener. They are empty if it has no SASL.
func (l nodeListenerSettings) login(s *settings.Broker) (login nodeLogin, err error) {
	if !settings.UsesSASL(l.protocol) {
		return login, nil
	}
	own := auth.ForListener(s.Values, l.name)
	mechanism := cmp.Or(l.mechanism, own.Get("sasl.mechanism.inter.broker.protocol"))
	if login.secret, err = auth.NodeSecret(own, mechanism); err != nil {
		return login, fmt.Errorf("listener %s: %w", l.name, err)
	}
	login.user, _ = auth.OwnLogin(own, mechanism)
	login.setting = strings.ToLower(auth.ListenerPrefix + l.name + "." + mechanism + ".sasl.jaas.config")
	return login, nil
}

// requiresCertificate reports whether ssl.client.auth is required. With SASL, only the listener's own setting counts (KIP-684).
func (l nodeListenerSettings) requiresCertificate(s *settings.Broker) bool {
	const key = "ssl.client.auth"
	value := auth.ForListener(s.Values, l.name).Get(key)
	if settings.UsesSASL(l.protocol) {
		value = strings.TrimSpace(s.Values[auth.ListenerPrefix+strings.ToLower(l.name)+"."+key])
	}
	return strings.EqualFold(value, "required")
}

// warnIfOpen logs a warning if the listener between brokers, bound to at, has no authentication although it is open to
// the network or clients need logins or permissions.
func (g *nodeGate) warnIfOpen(at net.Addr) {
	m, e := g.member, g.endpoint
	refusesAnonymous := m.cfg.Authorizer.DeniesByDefault() && !isNode(g.settings, acl.Subject{Principal: protocol.Anonymous})
	protected := g.closed || g.login.user != "" || settings.UsesTLS(e.Protocol) && (e.TLS.NeedsCertificate() || refusesAnonymous)
	if second := g.second; second != nil {
		protected = protected || second.login.user != "" || second.certificate.TLS.NeedsCertificate()
	}
	ip := net.ParseIP(hostport.Host(at))
	guarded := m.cfg.Authorizer != nil || m.cfg.Endpoints.AnyIdentifies()
	if protected || !guarded && (ip == nil || ip.IsLoopback()) {
		return
	}
	m.cfg.Logger.Warn("everybody who reaches the listener between brokers can join the cluster as a broker, and then read, change and delete "+
		"everything, whatever logins and permissions clients need. Set its protocol to SASL_SSL (listener.security.protocol.map)",
		"listener", m.cfg.Plan.Controller.Name, "address", at.String())
}

// safety returns a rank for a security protocol that is higher for more secure ones: PLAINTEXT, SASL_PLAINTEXT, SSL, SASL_SSL.
func safety(protocol string) (order int) {
	if settings.UsesTLS(protocol) {
		order += 2
	}
	if settings.UsesSASL(protocol) {
		order++
	}
	return order
}

// A nodeConn is a TLS connection between nodes. Its frames carry their own lengths, so it closes without TLS's
// close_notify, which could block.
type nodeConn struct{ *tls.Conn }

func (c nodeConn) Close() error { return c.NetConn().Close() }

// A nodeListener accepts the connections of other nodes.
type nodeListener struct {
	net.Listener
	endpoint   *server.Endpoint
	identifies bool // request a certificate from nodes, regardless of ssl.client.auth
}

func (l nodeListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil || !settings.UsesTLS(l.endpoint.Protocol) {
		return c, err
	}
	config := l.endpoint.TLS.Server()
	if l.identifies {
		config = l.endpoint.TLS.NodeServer()
	}
	return nodeConn{tls.Server(c, config)}, nil
}

// checksHosts reports whether brokers that connect through e compare each other's hosts with their certificates.
func checksHosts(e *server.Endpoint) bool {
	return settings.UsesTLS(e.Protocol) && !e.TLS.Client().InsecureSkipVerify
}

// nodeAddress returns the address at which other nodes reach the node self, whose endpoint e is bound to bound.
func (m *Member) nodeAddress(self int32, e *server.Endpoint, bound net.Addr) string {
	var certificate *x509.Certificate
	if checksHosts(e) {
		certificate = e.Certificate()
	}
	return m.cfg.Plan.NodeAddress(self, bound, certificate)
}

// dialNode connects to another node at address, and performs the TLS handshake if e uses TLS.
func (m *Member) dialNode(ctx context.Context, e *server.Endpoint, address string) (net.Conn, error) {
	c, err := m.cfg.Dial(ctx, "tcp", address)
	if err != nil || !settings.UsesTLS(e.Protocol) {
		return c, err
	}
	config := e.TLS.Client().Clone()
	config.ServerName, _ = hostport.Split(address)
	if checksHosts(e) {
		config.InsecureSkipVerify = true // VerifyConnection verifies instead
		config.VerifyConnection = certname.Verify(config.RootCAs, config.ServerName, hostport.Host(c.RemoteAddr()))
	}
	secure := nodeConn{tls.Client(c, config)}
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = c.Close() // no data was sent on it
		return nil, fmt.Errorf("TLS with %s: %w", address, err)
	}
	return secure, nil
}
