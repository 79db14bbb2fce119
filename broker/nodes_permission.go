package broker

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/transport"
)

// A nodeGate decides which nodes may connect as brokers, beyond TLS and the password of their connection. It has two requirements:
//
//   - As in Kafka, a node needs the permission ClusterAction on the cluster, or is a super user. Releases up to 2a4c054 did not
//     ask for it.
//   - A node meets the requirements of the second listener between brokers. Releases up to 4ee7413 did not ask for that.
//     Its password and certificate are one requirement, and its permission is another.
//
// In a folder that such a release created, nodes are let in without if they are brokers beyond doubt, until all brokers meet the
// requirement. An ACL does not count for that: after a power failure, brokers must connect before they know it.
type nodeGate struct {
	b        *Broker
	endpoint *endpoint
	login    nodeLogin
	second   *secondListener // nil: it requires nothing more
	settings *acl.Authorizer // knows super.users alone; nil without an authorizer
	opened   chan struct{}   // closed when the metadata is open, which has the ACLs
	closed   bool            // no node is admitted, because the second listener's settings cannot be used

	permission       *nodeRequirement // nil without an authorizer, or if connections do not say who they are from
	both             *nodeRequirement // nil if second is
	secondPermission *nodeRequirement // nil if second is, or without an authorizer
}

// newNodeGate reads how the nodes of a cluster protect their connections.
func (b *Broker) newNodeGate(s *settings, folder format) (*nodeGate, error) {
	first, second, err := b.nodeListeners(s)
	if err != nil {
		return nil, err
	}
	g := &nodeGate{b: b, endpoint: &endpoint{name: first.name, protocol: plaintext}, opened: make(chan struct{})}
	if usesTLS(first.protocol) {
		g.endpoint.protocol = ssl
	}
	if g.login, err = first.login(s); err != nil {
		return nil, err
	}
	if err := b.loadCertificates(g.endpoint, s); err != nil {
		return nil, err
	}
	if b.authorizer != nil {
		g.settings = acl.New(nil, b.authorizer.superUsers, false)
	}
	if b.authorizer != nil && first.protocol != plaintext && first.protocol != "" {
		g.permission = b.newNodeRequirement("permission", folder.PermissionRequired, func(f *format) { f.PermissionRequired = true })
	}
	return g, g.readSecond(s, second, folder)
}

// readSecond sets the requirements of the second listener.
func (g *nodeGate) readSecond(s *settings, l nodeListenerSettings, folder format) (err error) {
	b := g.b
	switch g.second, err = b.newSecondListener(s, l, g.login); {
	case err != nil && b.plan.format(s).grown && !folder.hasOtherNodes():
		g.closed = true
		b.logger.Warn("this broker admits no other broker, because the settings of a listener between brokers cannot be used", "error", err)
	case err != nil && folder.BothListenersRequired:
		return err
	case err != nil:
		b.logger.Warn("the requirements of a listener do not apply between brokers, because its settings cannot be used. "+
			"This broker starts only because an earlier release created the cluster", "error", err)
	case g.second != nil:
		g.both = b.newNodeRequirement("both listeners", folder.BothListenersRequired, func(f *format) { f.BothListenersRequired = true })
		if b.authorizer != nil {
			store := func(f *format) { f.SecondPermissionRequired = true }
			g.secondPermission = b.newNodeRequirement("permission on the listener "+l.name, folder.SecondPermissionRequired, store)
		}
	}
	return nil
}

// admit returns why a node may not connect: the gate is closed, or the node does not have the permission of brokers.
//
// Errors: transport.ErrUnreachable if it may be allowed to later.
func (g *nodeGate) admit(ctx context.Context, from int32, c net.Conn) error {
	if g.closed {
		return fmt.Errorf("broker %d admits no other broker; the warning at its start names the setting to correct", g.b.nodeID())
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

// permit decides about a node that is no super user. It returns nil if the ACLs allow it, or admitEarlier does.
func (g *nodeGate) permit(ctx context.Context, r *nodeRequirement, from int32, c net.Conn, who acl.Subject, refusal error) error {
	if permitted, err := g.hasACL(ctx, who); permitted || err != nil {
		return err
	}
	return g.admitEarlier(ctx, r, from, c, refusal)
}

// notePermission records that a node was admitted. refusal is nil if it is a super user.
func (g *nodeGate) notePermission(r *nodeRequirement, from int32, refusal error) {
	if r.note(from, refusal == nil) && refusal != nil {
		g.b.logger.Warn("a broker is let in that is not in super.users, because an earlier release created this cluster. "+
			"When all brokers are, it will be required", "peer", from, "error", refusal)
	}
}

func errNoPermission(who acl.Subject) error {
	return fmt.Errorf("%s may not connect as a broker: add it to super.users of every broker", who.Principal)
}

// awaitMetadata waits until the metadata is open.
func (g *nodeGate) awaitMetadata(ctx context.Context) error {
	select {
	case <-g.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("this broker is starting: %w", transport.ErrUnreachable)
	}
}

// hasACL reports whether the ACLs give somebody the permission of brokers.
func (g *nodeGate) hasACL(ctx context.Context, who acl.Subject) (bool, error) {
	if err := g.awaitMetadata(ctx); err != nil {
		return false, err
	}
	return g.b.ClusterID() != "" && isNode(g.b.aclIndex(), who), nil
}

// admitEarlier decides about a node that does not meet a requirement; refusal says why not. It returns nil
// only while the requirement is lenient, and the node is a broker beyond doubt.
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

// isNode says whether somebody has the permission that brokers need.
func isNode(rules *acl.Authorizer, who acl.Subject) bool {
	return who.Principal != "" && rules.Allowed(who, acl.ClusterAction, acl.Cluster, acl.ClusterName)
}

// subjectAt returns a principal at the remote address of a connection.
func subjectAt(c net.Conn, principal string) acl.Subject {
	host, _ := splitHostPort(c.RemoteAddr().String())
	return acl.Subject{Principal: principal, Host: acl.PlainHost(host)}
}

// identify finds out who a node is: the user that all nodes log in as, or the subject of its
// certificate. After an error it is nobody.
func (g *nodeGate) identify(c net.Conn) (acl.Subject, error) {
	if g.login.user != "" {
		return subjectAt(c, "User:"+g.login.user), nil
	}
	principal, err := g.endpoint.tls.NodePrincipal(tlsState(c))
	if err != nil {
		return acl.Subject{}, err
	}
	return subjectAt(c, cmp.Or(principal, protocol.Anonymous)), nil
}

// isCertificateOf says whether a registered broker has this certificate: it shows the same one
// to those who connect to it. So a certificate of a client never passes, whatever it is valid
// for, and neither does that of a broker under another node id.
func (g *nodeGate) isCertificateOf(ctx context.Context, node int32, certificate []byte) (bool, error) {
	address, known := g.b.knownNodes()[node]
	if !known {
		return false, nil
	}
	c, err := g.b.dialNode(ctx, g.endpoint, address)
	if err != nil {
		return false, fmt.Errorf("compare its certificate: %w: %w", transport.ErrUnreachable, err)
	}
	defer c.Close()
	return bytes.Equal(c.(nodeConn).ConnectionState().PeerCertificates[0].Raw, certificate), nil
}

// run checks the connections of other nodes again when ACLs have changed, until ctx ends.
func (g *nodeGate) run(ctx context.Context) {
	for checked := int64(0); ; {
		changed := g.b.metadata.Changed()
		g.permission.requireIfAllMeet()
		g.both.requireIfAllMeet()
		g.secondPermission.requireIfAllMeet()
		if version := g.b.image().ACLVersion(); version != checked {
			checked = version
			g.b.node.Mesh().Readmit(ctx)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
