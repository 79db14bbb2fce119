package membership

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/oncelog/oncelog/broker/internal/certproof"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/transport"
)

// A secondListener holds the requirements of the less secure of the two listeners between brokers. Connections use the
// protocol of the other listener, and a nodeGate checks these requirements on them.
type secondListener struct {
	name        string
	login       nodeLogin        // empty without SASL, or if both listeners have the same login
	certificate *server.Endpoint // nil if the listener needs no certificate
	byName      bool             // the certificate's subject needs the permission that brokers need
}

// newSecondListener returns the login and certificate that brokers need for l, the less secure of the two listeners
// between brokers. It returns nil if l needs nothing beyond first, the login of the other listener.
func (m *Member) newSecondListener(s *settings.Broker, l nodeListenerSettings, first nodeLogin) (*secondListener, error) {
	login, err := l.login(s)
	if err != nil {
		return nil, err
	}
	second := &secondListener{name: l.name, byName: l.protocol == settings.SSL && m.cfg.Authorizer != nil}
	if !bytes.Equal(login.secret, first.secret) {
		second.login = login
	}
	if settings.UsesTLS(l.protocol) && (second.byName || l.requiresCertificate(s)) {
		if second.certificate = m.cfg.Endpoints.Named(l.name); second.certificate == nil {
			second.certificate = &server.Endpoint{Name: l.name, Protocol: settings.SSL}
			if err := m.cfg.Endpoints.LoadCertificates(second.certificate, s); err != nil {
				return nil, err
			}
			m.cfg.Endpoints.Add(second.certificate)
		}
	}
	if second.login.secret == nil && second.certificate == nil {
		return nil, nil
	}
	return second, nil
}

// secondConfig returns the transport configuration that enforces the requirements of the second (less secure) listener
// between brokers, or nil if it has none.
func (g *nodeGate) secondConfig() *transport.Second {
	if g.second == nil {
		return nil
	}
	return &transport.Second{
		Secret: g.second.login.secret, Source: fmt.Sprintf("%s (listener %s)", g.second.login.setting, g.second.name),
		Greetings: g.greetings, Credential: g.credential, Admit: g.admitSecond,
	}
}

// greetings implements transport.Second. It reports whether this broker may open a connection to another with a
// handshake that proves the password or certificate of the second listener between brokers, and whether it may do so
// without. If there is a second password, the acceptor must prove it too.
func (g *nodeGate) greetings() (with, without bool) {
	password := g.second.login.secret != nil
	return password || g.hasTwoCertificates(), !password
}

// hasTwoCertificates reports whether the second listener between brokers needs a different certificate from the one
// that this broker presents in the TLS handshake.
func (g *nodeGate) hasTwoCertificates() bool {
	e := g.second.certificate
	return e != nil && !e.TLS.Client().Certificates[0].Leaf.Equal(g.endpoint.TLS.Client().Certificates[0].Leaf)
}

// credential implements transport.Second. It returns a proof, bound to the TLS session of c, that this broker holds the
// certificate of the second listener between brokers, or nil if it needs no second certificate.
func (g *nodeGate) credential(c net.Conn) ([]byte, error) {
	if !g.hasTwoCertificates() {
		return nil, nil
	}
	return certproof.Make(tlsState(c), g.second.certificate.TLS.Client().Certificates[0])
}

// admitSecond implements transport.Second. It returns an error if a dialing node lacks the password,
// certificate or permission of the second listener between brokers. proved is whether the node
// proved that password, and credential is its proof of that certificate.
func (g *nodeGate) admitSecond(ctx context.Context, _ int32, c net.Conn, proved bool, credential []byte) error {
	principals, err := g.checkSecond(c, proved, credential)
	if err != nil {
		return g.second.refusal(err)
	}
	if g.member.cfg.Authorizer == nil {
		return nil
	}
	for _, principal := range principals {
		who := subjectAt(c, principal)
		if err := g.permit(ctx, who, g.second.refusal(errNoPermission(who))); err != nil {
			return err
		}
	}
	return nil
}

// refusal wraps the reason why a dialer does not meet the listener's requirements in an error that names the listener.
func (l *secondListener) refusal(reason error) error {
	return fmt.Errorf("the requirements of the listener %s apply between brokers too: %w", l.name, reason)
}

// checkSecond returns an error if a dialing node lacks the password or certificate of the second listener between
// brokers. Otherwise it returns the node's principals on that listener. proved is
// whether the node proved the password, and credential is its proof of the certificate.
func (g *nodeGate) checkSecond(c net.Conn, proved bool, credential []byte) (principals []string, err error) {
	if g.second.login.secret != nil {
		if !proved {
			return nil, fmt.Errorf("it did not prove the password in %s; all brokers must have the same login", g.second.login.setting)
		}
		principals = append(principals, "User:"+g.second.login.user)
	}
	if g.second.certificate != nil {
		principal, err := g.secondPrincipal(c, credential)
		if err != nil {
			return nil, errCertificate(err)
		}
		if g.second.byName {
			principals = append(principals, principal)
		}
	}
	return principals, nil
}

// secondPrincipal verifies a dialing node's certificate for the second listener between brokers and returns its
// principal. It uses the certificate in credential, or else the one from the TLS handshake. If the listener requires
// none and anonymous users may be brokers, every dialer is anonymous, as in Kafka.
func (g *nodeGate) secondPrincipal(c net.Conn, credential []byte) (principal string, err error) {
	settings, state := &g.second.certificate.TLS, tlsState(c)
	required := settings.NeedsCertificate()
	if !required && g.member.cfg.Authorizer != nil && isNode(g.settings, subjectAt(c, protocol.Anonymous)) {
		return protocol.Anonymous, nil
	}
	if len(credential) > 0 {
		if state.PeerCertificates, err = certproof.Verify(state, credential); err != nil {
			return "", err
		}
	}
	if required {
		if err := certproof.VerifyClient(state.PeerCertificates, settings.Server().ClientCAs); err != nil {
			return "", err
		}
	}
	principal, err = settings.NodePrincipal(state)
	return cmp.Or(principal, protocol.Anonymous), err
}

// tlsState returns the state of a connection between nodes, which is empty without TLS.
func tlsState(c net.Conn) tls.ConnectionState {
	if secure, ok := c.(nodeConn); ok {
		return secure.ConnectionState()
	}
	return tls.ConnectionState{}
}
