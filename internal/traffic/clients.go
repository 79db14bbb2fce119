package traffic

import (
	"net"
	"sync"

	"github.com/oncelog/oncelog/internal/hangup"
)

// Clients holds the connections of a proxy's clients. It is safe for concurrent use, and the zero value is empty.
type Clients struct {
	upstreams sync.Map // the connection to the broker, by that of its client
}

// Add adds the connection of a client, and the one on which its requests are forwarded, until remove is called.
func (c *Clients) Add(client, upstream net.Conn) (remove func()) {
	c.upstreams.Store(client, upstream)
	return func() { c.upstreams.Delete(client) }
}

// DropClosed closes the upstream connection of each client that has disconnected. The requests that a rule still holds then never
// reach the broker.
func (c *Clients) DropClosed() {
	for client, upstream := range c.upstreams.Range {
		if hangup.Seen(client.(net.Conn)) {
			_ = upstream.(net.Conn).Close() // its session reports how it ended
		}
	}
}
