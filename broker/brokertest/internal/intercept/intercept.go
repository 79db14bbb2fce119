// Package intercept lets the simulator see the connections of clients at the broker's end. It keeps that out of the API of
// package brokertest.
package intercept

import (
	"net"
	"sync"

	"github.com/oncelog/oncelog/protocol/memnet"
)

// A Wrapper returns the connection that the broker on host uses in place of c, which it has accepted.
type Wrapper func(host string, c net.Conn) net.Conn

var wrappers sync.Map // from *memnet.Network to Wrapper

// Register applies w to each connection of a client that a broker on network accepts, until remove is called.
func Register(network *memnet.Network, w Wrapper) (remove func()) {
	wrappers.Store(network, w)
	return func() { wrappers.Delete(network) }
}

// Wrap applies the wrapper of network to c. If there is none, it returns c.
func Wrap(network *memnet.Network, host string, c net.Conn) net.Conn {
	if w, ok := wrappers.Load(network); ok {
		return w.(Wrapper)(host, c)
	}
	return c
}
