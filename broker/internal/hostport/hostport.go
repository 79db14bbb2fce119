// Package hostport splits network addresses.
package hostport

import (
	"net"
	"strconv"
)

// Localhost is the host that is advertised to a local client when the broker listens on all interfaces.
const Localhost = "localhost"

// Split splits "host:port". Any other text is returned as the host, and an invalid port as 0.
func Split(address string) (host string, port int32) {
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

// SplitAddr returns the host and the port of a.
func SplitAddr(a net.Addr) (host string, port int32) { return Split(a.String()) }

// Host returns the host of a.
func Host(a net.Addr) string {
	host, _ := SplitAddr(a)
	return host
}
