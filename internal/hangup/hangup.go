// Package hangup finds out whether the peer has closed a connection, without reading the bytes that it has sent before.
package hangup

import (
	"net"
	"syscall"
)

// Seen reports whether the end of the peer's bytes has arrived on c. A wrapper must have the method NetConn, as tls.Conn has.
// The result is false on other systems than Linux, and for a connection that is no socket.
func Seen(c net.Conn) bool {
	for {
		switch inner := c.(type) {
		case syscall.Conn:
			raw, err := inner.SyscallConn()
			isSeen := false
			return err == nil && raw.Control(func(fd uintptr) { isSeen = poll(fd) }) == nil && isSeen
		case interface{ NetConn() net.Conn }:
			c = inner.NetConn()
		default:
			return false
		}
	}
}
