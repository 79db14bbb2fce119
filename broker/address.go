package broker

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/certname"
	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// addressFor returns the address at which the client of the request in ctx should dial node. That is the entry of
// advertised.listeners for the client's listener or, by default, the address that the client itself dialed.
func (b *core) addressFor(ctx context.Context, node *cluster.Broker) (host string, port int32) {
	return b.addressOn(protocol.RequestFrom(ctx).Conn, node)
}

// addressOn returns the address at which the client of conn should dial node: the one that node advertises for the
// client's listener, or else for its first listener. conn may be nil.
func (b *core) addressOn(conn *protocol.Conn, node *cluster.Broker) (host string, port int32) {
	if conn != nil && node.ID == b.nodeID() {
		return b.ownAddress(conn)
	}
	for i, l := range node.Listeners {
		if i == 0 || conn != nil && l.Name == conn.Listener {
			host, port = l.Host, l.Port
		}
	}
	if host == hostport.Localhost && conn != nil && conn.Local != nil { // both brokers are on one machine, which the client can reach
		if b.plan.Advertised[conn.Listener].Host == "" {
			host, _ = b.ownAddress(conn)
		}
	}
	return host, port
}

// ownAddress returns the address that this broker advertises for itself to the client of conn.
func (b *core) ownAddress(conn *protocol.Conn) (host string, port int32) {
	advertised := b.plan.Advertised[conn.Listener]
	if advertised.Host != "" {
		return advertised.Host, int32(advertised.Port)
	}
	host, port = hostport.SplitAddr(conn.Local)
	port = cmp.Or(int32(advertised.Port), port)
	if b.cfg.Forwarded != nil && b.cfg.Forwarded(conn.Local, conn.Remote) {
		return b.override(hostport.Localhost, port)
	}
	if net.ParseIP(host).IsLoopback() && b.isWildcardListener(conn.Listener) {
		host = hostport.Localhost
	}
	if settings.UsesTLS(conn.Protocol) {
		host = b.certifiedHost(conn.Listener, host)
	}
	return b.override(host, port)
}

// certifiedHost returns the host that the named listener advertises in place of host; see certname.Advertised.
func (b *core) certifiedHost(listener, host string) string {
	at := slices.IndexFunc(b.plan.Listen, func(l settings.Listener) bool { return l.Name == listener })
	if at < 0 {
		return host
	}
	return certname.Advertised(b.endpoints.At(at).Certificate(), b.plan.Listen[at].Host, host)
}

// override returns host and port, replaced by Config.AdvertisedHost and AdvertisedPort where those are set.
func (b *core) override(host string, port int32) (string, int32) {
	return cmp.Or(b.cfg.AdvertisedHost, host), cmp.Or(b.cfg.AdvertisedPort, port)
}

// isWildcardListener reports whether the named listener is bound to all interfaces, of both IPv4 and IPv6.
func (b *core) isWildcardListener(name string) bool {
	return slices.ContainsFunc(b.plan.Listen, func(l settings.Listener) bool { return l.Name == name && (l.Host == "" || l.Host == "::") })
}

// registeredAddress returns the address that this broker registers in the cluster metadata for the listener on, which
// is bound to bound. Other nodes advertise it to their clients.
func (b *core) registeredAddress(on settings.Listener, bound net.Addr) (host string, port int32) {
	advertised := b.plan.Advertised[on.Name]
	if advertised.Host != "" {
		return advertised.Host, int32(advertised.Port)
	}
	host, port = hostport.SplitAddr(bound)
	port = cmp.Or(int32(advertised.Port), port)
	if ip := net.ParseIP(host); on.Host == hostport.Localhost || ip == nil || ip.IsUnspecified() {
		host = hostport.Localhost
	} else {
		host = b.certifiedHost(on.Name, host)
	}
	return b.override(host, port)
}
