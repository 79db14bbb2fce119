package broker

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// localhost is the host that is advertised to a local client when the broker listens on all interfaces.
const localhost = "localhost"

// addressFor returns the address at which the client of the request in ctx should dial node. That is the entry of
// advertised.listeners for the client's listener or, by default, the address that the client itself dialed.
func (b *Broker) addressFor(ctx context.Context, node *cluster.Broker) (host string, port int32) {
	return b.addressOn(protocol.RequestFrom(ctx).Conn, node)
}

// addressOn returns the address at which the client of conn should dial node: the one that node advertises for the
// client's listener, or else for its first listener. conn may be nil.
func (b *Broker) addressOn(conn *protocol.Conn, node *cluster.Broker) (host string, port int32) {
	if conn != nil && node.ID == b.nodeID() {
		return b.ownAddress(conn)
	}
	for i, l := range node.Listeners {
		if i == 0 || conn != nil && l.Name == conn.Listener {
			host, port = l.Host, l.Port
		}
	}
	if host == localhost && conn != nil && conn.Local != nil { // both brokers are on one machine, which the client can reach
		if b.plan.advertised[conn.Listener].host == "" {
			host, _ = b.ownAddress(conn)
		}
	}
	return host, port
}

// ownAddress returns the address that this broker advertises for itself to the client of conn.
func (b *Broker) ownAddress(conn *protocol.Conn) (host string, port int32) {
	advertised := b.plan.advertised[conn.Listener]
	if advertised.host != "" {
		return advertised.host, int32(advertised.port)
	}
	host, port = splitAddress(conn.Local)
	port = cmp.Or(int32(advertised.port), port)
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() && b.isWildcardListener(conn.Listener) || b.cfg.Forwarded != nil && b.cfg.Forwarded(conn.Local, conn.Remote) {
		host = localhost
	}
	return b.override(host, port)
}

// override returns host and port, replaced by Config.AdvertisedHost and AdvertisedPort where those are set.
func (b *Broker) override(host string, port int32) (string, int32) {
	return cmp.Or(b.cfg.AdvertisedHost, host), cmp.Or(b.cfg.AdvertisedPort, port)
}

// isWildcardListener reports whether the named listener is bound to all interfaces, of both IPv4 and IPv6.
func (b *Broker) isWildcardListener(name string) bool {
	return slices.ContainsFunc(b.plan.listen, func(l listener) bool { return l.name == name && (l.host == "" || l.host == "::") })
}

// registeredAddress returns the address that this broker registers in the cluster metadata for the listener on, which
// is bound to bound. Other nodes advertise it to their clients.
func (b *Broker) registeredAddress(on listener, bound net.Addr) (host string, port int32) {
	advertised := b.plan.advertised[on.name]
	if advertised.host != "" {
		return advertised.host, int32(advertised.port)
	}
	host, port = splitAddress(bound)
	port = cmp.Or(int32(advertised.port), port)
	if ip := net.ParseIP(host); on.host == localhost || ip == nil || ip.IsUnspecified() {
		host = localhost
	}
	return b.override(host, port)
}

func splitAddress(a net.Addr) (host string, port int32) { return splitHostPort(a.String()) }

// splitHostPort splits "host:port". Any other text is returned as the host, and an invalid port as 0.
func splitHostPort(address string) (host string, port int32) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return address, 0
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return host, 0
	}
	return host, int32(n)
}
