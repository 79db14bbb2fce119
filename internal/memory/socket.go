package memory

import "net"

// socketBuffer is the size of a socket's buffer under a small limit. It is Kafka's default. Linux doubles it.
const socketBuffer = 100 << 10

// LimitBuffers bounds the bytes that the kernel holds for c while either side does not read, if the process has a small limit.
// Linux would let each buffer grow to several MiB, and cgroup v2 charges that to the container.
func LimitBuffers(c net.Conn) {
	if socket := limitedSocket(c); socket != nil {
		// These calls fail only if the connection is closed, which its first use reports.
		_ = socket.SetWriteBuffer(socketBuffer)
		_ = socket.SetReadBuffer(socketBuffer)
	}
}

// limitedSocket returns the TCP socket of c, or nil if it has none or the limit is ample.
func limitedSocket(c net.Conn) *net.TCPConn {
	if limit := Current().Limit; limit == 0 || limit >= ample {
		return nil
	}
	for {
		wrapper, isWrapped := c.(interface{ NetConn() net.Conn }) // by TLS, or for faults
		if !isWrapped {
			socket, _ := c.(*net.TCPConn)
			return socket
		}
		c = wrapper.NetConn()
	}
}
