package membership

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/transport"
)

// A nodeGate decides which nodes may connect as brokers, beyond TLS and the password of their connection. It has two requirements:
//
//   - As in Kafka, a node needs the permission ClusterAction on the cluster, or must be a super user. Releases up to
//     2a4c054 did not require this.
//   - A node must meet the requirements of the second listener between brokers. Releases up to 4ee7413 did not require
//     this. That listener's password and certificate are one requirement, and its permission is another.
//
// In a data directory that such a release created, nodes that are certainly brokers are admitted without a requirement,
// until all brokers meet it. An ACL does not count as meeting it, because after a power failure brokers must connect
// before they know the ACLs.
type nodeGate struct {
	member   *Member
	endpoint *server.Endpoint
	login    nodeLogin
	second   *secondListener // nil if it adds no requirement
	settings *acl.Authorizer // has only super.users; nil without an authorizer
	opened   chan struct{}   // closed when the metadata, which holds the ACLs, is open
	closed   bool            // no node is admitted, because the second listener's settings cannot be used

	permission       *nodeRequirement // nil without an authorizer, or if connections are not authenticated
	both             *nodeRequirement // nil if second is
	secondPermission *nodeRequirement // nil if second is, or without an authorizer
}

// newNodeGate builds the nodeGate, which decides which nodes may connect as brokers, from the settings of the listeners
// between brokers. stored is the data directory's format file, which records the requirements that are already
// enforced.
func (m *Member) newNodeGate(s *settings.Broker, stored format) (*nodeGate, error) {
	first, second, err := m.nodeListeners(s)
	if err != nil {
		return nil, err
	}
	g := &nodeGate{member: m, endpoint: &server.Endpoint{Name: first.name, Protocol: settings.Plaintext}, opened: make(chan struct{})}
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
	if m.cfg.Authorizer != nil && first.protocol != settings.Plaintext && first.protocol != "" {
		g.permission = m.newNodeRequirement("permission", stored.PermissionRequired, func(f *format) { f.PermissionRequired = true })
	}
	return g, g.readSecond(s, second, stored)
}

// readSecond sets up the credentials and permission that l, the second listener between brokers, requires of connecting
// brokers. If its settings are unusable, readSecond makes a broker that is still alone refuse all others, returns the
// error if the format file stored requires both listeners, and otherwise logs a warning.
func (g *nodeGate) readSecond(s *settings.Broker, l nodeListenerSettings, stored format) (err error) {
	m := g.member
	switch g.second, err = m.newSecondListener(s, l, g.login); {
	case err != nil && m.wantedFormat().grown && !stored.hasOtherNodes():
		g.closed = true
		m.cfg.Logger.Warn("this broker admits no other broker, because the settings of a listener between brokers cannot be used", "error", err)
	case err != nil && stored.BothListenersRequired:
		return err
	case err != nil:
		m.cfg.Logger.Warn("the requirements of a listener do not apply between brokers, because its settings cannot be used. "+
			"This broker starts only because an earlier release created the cluster", "error", err)
	case g.second != nil:
		g.both = m.newNodeRequirement("both listeners", stored.BothListenersRequired, func(f *format) { f.BothListenersRequired = true })
		if m.cfg.Authorizer != nil {
			store := func(f *format) { f.SecondPermissionRequired = true }
			g.secondPermission = m.newNodeRequirement("permission on the listener "+l.name, stored.SecondPermissionRequired, store)
		}
	}
	return nil
}

// admit returns an error if the node from may not connect as a broker over c, because this broker admits no others or
// the node lacks the permission ClusterAction.
//
// Errors: transport.ErrUnreachable if the node may be admitted later.
func (g *nodeGate) admit(ctx context.Context, from int32, c net.Conn) error {
	if g.closed {
		return fmt.Errorf("broker %d admits no other broker; the warning at its start names the setting to correct", g.member.nodeID())
	}
	who, refusal := g.identify(c)
	if !isNode(g.settings, who) {
		refusal = cmp.Or(refusal, errNoPermission(who))
		if err := g.permit(ctx, g.permission, from, c, who, refusal); err != nil {
			return err
		}
	}
	g.notePermission(g.permission, from, refusal)
	return nil
}

// permit decides whether a node that is not a super user may connect as a broker. It returns nil if the ACLs allow it,
// or if the requirement r is not enforced yet and the node is certainly a broker. Otherwise it returns refusal, or the
// error that prevented the check.
func (g *nodeGate) permit(ctx context.Context, r *nodeRequirement, from int32, c net.Conn, who acl.Subject, refusal error) error {
	if permitted, err := g.hasACL(ctx, who); permitted || err != nil {
		return err
	}
	return g.admitEarlier(ctx, r, from, c, refusal)
}

// notePermission records whether the admitted node from meets the permission requirement r. refusal is nil if the node
// is a super user; otherwise a warning is logged, once, as long as r is not enforced.
func (g *nodeGate) notePermission(r *nodeRequirement, from int32, refusal error) {
	if r.note(from, refusal == nil) && refusal != nil {
		g.member.cfg.Logger.Warn("a broker is let in that is not in super.users, because an earlier release created this cluster. "+
			"When all brokers are, it will be required", "peer", from, "error", refusal)
	}
}

func errNoPermission(who acl.Subject) error {
	return fmt.Errorf("%s may not connect as a broker: add it to super.users of every broker", who.Principal)
}

// awaitMetadata waits until the broker has opened the cluster metadata, which holds the ACLs. It returns
// transport.ErrUnreachable if ctx is done first.
func (g *nodeGate) awaitMetadata(ctx context.Context) error {
	select {
	case <-g.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("this broker is starting: %w", transport.ErrUnreachable)
	}
}

// hasACL reports whether the ACLs give the subject who ClusterAction on the cluster, which brokers need. It blocks
// until the cluster metadata is open.
func (g *nodeGate) hasACL(ctx context.Context, who acl.Subject) (bool, error) {
	if err := g.awaitMetadata(ctx); err != nil {
		return false, err
	}
	return g.member.image().ClusterID != "" && isNode(g.member.cfg.Authorizer.Rules(), who), nil
}

// admitEarlier decides whether to admit a node that does not meet the requirement r, as in a cluster that an earlier
// release created. It returns nil if r is not enforced yet and the node is certainly a broker, by its password or
// certificate. Otherwise it returns refusal, or the error that prevented the check.
func (g *nodeGate) admitEarlier(ctx context.Context, r *nodeRequirement, from int32, c net.Conn, refusal error) error {
	if !r.isLenient() {
		return refusal
	}
	if g.login.user != "" {
		return nil // it has proved that it knows the brokers' password
	}
	if err := g.awaitMetadata(ctx); err != nil {
		return err
	}
	shown := tlsState(c).PeerCertificates
	if len(shown) == 0 {
		return refusal
	}
	same, err := g.isCertificateOf(ctx, from, shown[0].Raw)
	if err == nil && !same {
		err = refusal
	}
	return err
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

// isCertificateOf reports whether certificate belongs to the known broker node, by dialing that broker and comparing
// the certificate that it presents. So a client's certificate never passes, whatever it is valid for, and neither does
// that of a broker with another node id.
func (g *nodeGate) isCertificateOf(ctx context.Context, node int32, certificate []byte) (bool, error) {
	address, known := g.member.knownNodes()[node]
	if !known {
		return false, nil
	}
	c, err := g.member.dialNode(ctx, g.endpoint, address)
	if err != nil {
		return false, fmt.Errorf("compare its certificate: %w: %w", transport.ErrUnreachable, err)
	}
	defer c.Close()
	return bytes.Equal(c.(nodeConn).ConnectionState().PeerCertificates[0].Raw, certificate), nil
}

// run rechecks the connections of other nodes whenever the ACLs change, and starts to enforce each optional requirement
// for connecting once all brokers meet it, until ctx is done.
func (g *nodeGate) run(ctx context.Context) {
	for checked := int64(0); ; {
		changed := g.member.metadata.Changed()
		g.permission.requireIfAllMeet()
		g.both.requireIfAllMeet()
		g.secondPermission.requireIfAllMeet()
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
