// Package freeport finds ports for brokers that may be down for a while, and then need the same
// port again.
package freeport

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
)

// Listen chooses among count ports, starting at lowest. They are below the ephemeral ports that systems assign to
// outgoing connections and to programs that request any free port.
const lowest, count = 10240, 32768 - 10240

// given counts the ports that Listen has tried.
var given atomic.Int32

// Listen opens a TCP listener on a free port of 127.0.0.1. It hands out ports in sequence, so that a port whose
// listener was closed stays available to its original user. For the same reason, different processes start at ports far
// apart.
func Listen() (net.Listener, error) {
	const tries, apart = 1000, 13923 // count divided by the golden ratio
	process := int(uint32(os.Getpid()) % count)
	var err error
	for range tries {
		at := (process*apart + int(given.Add(1))) % count
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", lowest+at)); err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("find a free port between %d and %d: %w", lowest, lowest+count-1, err)
}

// Address returns a free loopback address, as host:port, without keeping a listener open on it.
func Address() (string, error) {
	l, err := Listen()
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}
