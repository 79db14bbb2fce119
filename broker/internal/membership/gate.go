package membership

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// A nodeGate decides which nodes may connect as brokers, beyond TLS and the password of their connection. It has two requirements:
//
//   - As in Kafka, a node needs the permission ClusterAction on the cluster, or must be a super user.
//   - A node must meet the requirements of the second listener between brokers.
type nodeGate struct {
	member   *Member
	endpoint *server.Endpoint
	login    nodeLogin
	second   *secondListener // nil if it adds no requirement
	settings *acl.Authorizer // has only super.users; nil without an authorizer
	closed   bool            // no node is admitted, because the second listener's settings cannot be used

	needsPermission bool // there is an authorizer, and connections are authenticated
}

// newNodeGate builds the nodeGate, which decides which nodes may connect as brokers, from the settings of the listeners
// between brokers. stored is the data directory's format file.
func (m *Member) newNodeGate(s *settings.Broker, stored format) (*nodeGate, error) {
	first, second, err := m.nodeListeners(s)
	if err != nil {
		return nil, err
	}
	g := &nodeGate{member: m, endpoint: &server.Endpoint{Name: first.name, Protocol: settings.Plaintext}}
	if settings.UsesTLS(first.protocol) {
		g.endpoint.Protocol = settings.SSL
	}
	if g.login, err = first.login(s); err != nil {
		return nil, err
	}
	if err := m.cfg.Endpoints.LoadCertificates(g.endpoint, s); err != nil {
		return nil, err
	}
	if m.cfg.Authorizer != nil {
		g.settings = m.cfg.Authorizer.SuperUserRules()
	}
	g.needsPermission = m.cfg.Authorizer != nil && first.protocol != settings.Plaintext && first.protocol != ""
	return g, g.readSecond(s, second, stored)
}

// readSecond sets up the credentials and permission that l, the second listener between brokers,
// requires of connecting brokers. It returns an error if the listener's settings are unusable,
// unless this broker is still alone: it then refuses all others.
func (g *nodeGate) readSecond(s *settings.Broker, l nodeListenerSettings, stored format) (err error) {
	m := g.member
	g.second, err = m.newSecondListener(s, l, g.login)
	alone := m.wantedFormat().grown && !stored.remembersOthersThan([]int32{s.NodeID})
	if err == nil || !alone {
		return err
	}
	g.closed = true
	m.cfg.Logger.Warn("this broker admits no other broker, because the settings of a listener between brokers cannot be used", "error", err)
	return nil
}

// admit returns an error if a node may not connect as a broker over c, because this broker admits no others or
// the node lacks the permission ClusterAction.
//
// Errors: transport.ErrUnreachable if the node may be admitted later.
func (g *nodeGate) admit(ctx context.Context, _ int32, c net.Conn) error {
	if g.closed {
		return fmt.Errorf("broker %d admits no other broker; the warning at its start names the setting to correct", g.member.nodeID())
	}
	who, err := g.identify(c)
	if err != nil {
		return errCertificate(err)
	}
	return g.permit(ctx, who, errNoPermission(who))
}

// permit returns nil if who is a super user, or if the ACLs let it connect as a broker. Otherwise it
// returns refusal, or the error that prevented the check. For others than super users, it blocks
// until the cluster metadata is open.
func (g *nodeGate) permit(ctx context.Context, who acl.Subject, refusal error) error {
	if isNode(g.settings, who) {
		return nil
	}
	isOpen, err := g.member.awaitMetadata(ctx)
	if err != nil {
		return err
	}
	if !isOpen || g.member.image().ClusterID == "" || !isNode(g.member.cfg.Authorizer.Rules(), who) {
		return refusal
	}
	return nil
}

func errCertificate(reason error) error {
	return fmt.Errorf("its certificate (ssl.keystore.*) must be one that all brokers trust (ssl.truststore.*): %w", reason)
}

func errNoPermission(who acl.Subject) error {
	return fmt.Errorf("%s may not connect as a broker: add it to super.users of every broker", who.Principal)
}

// isNode reports whether rules give the subject who the permission that brokers need, ClusterAction on the cluster.
func isNode(rules *acl.Authorizer, who acl.Subject) bool {
	return who.Principal != "" && rules.Allowed(who, acl.ClusterAction, acl.Cluster, acl.ClusterName)
}

// subjectAt returns the ACL subject with the given principal and the remote host of c.
func subjectAt(c net.Conn, principal string) acl.Subject {
	host, _ := hostport.Split(c.RemoteAddr().String())
	return acl.Subject{Principal: principal, Host: acl.PlainHost(host)}
}

// identify returns the ACL subject of the node at c: the user that all nodes log in as, or else the principal of its
// certificate. On error, the subject is empty.
func (g *nodeGate) identify(c net.Conn) (acl.Subject, error) {
	if g.login.user != "" {
		return subjectAt(c, "User:"+g.login.user), nil
	}
	principal, err := g.endpoint.TLS.NodePrincipal(tlsState(c))
	if err != nil {
		return acl.Subject{}, err
	}
	return subjectAt(c, cmp.Or(principal, protocol.Anonymous)), nil
}

// run rechecks the connections of other nodes whenever the ACLs change, until ctx is done.
func (g *nodeGate) run(ctx context.Context) {
	for checked := int64(0); ; {
		changed := g.member.metadata.Changed()
		if version := g.member.image().ACLVersion(); version != checked {
			checked = version
			g.member.node.Mesh().Readmit(ctx)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
