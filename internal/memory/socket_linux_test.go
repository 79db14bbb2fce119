package memory

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestSocketBuffersAreBoundedOnlyUnderASmallLimit(t *testing.T) {
	defer Use(defaults)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for limit, isBounded := range map[int64]bool{0: false, 64 * mib: true, ample: false} {
		Use(For(limit, 1, 1))
		c, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		LimitBuffers(tls.Client(c, nil))
		for _, option := range []int{syscall.SO_SNDBUF, syscall.SO_RCVBUF} {
			if size := socketOption(t, c.(*net.TCPConn), option); (size == 2*socketBuffer) != isBounded {
				t.Errorf("with a limit of %d, option %d is %d", limit, option, size)
			}
		}
	}
}

func socketOption(t *testing.T, c *net.TCPConn, option int) (value int) {
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	err = raw.Control(func(fd uintptr) { value, failed = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, option) })
	if err := errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return value
}
