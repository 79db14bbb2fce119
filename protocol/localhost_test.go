package protocol

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/internal/freeport"
)

// hello writes "hello" to every connection that l accepts, until the test ends.
func hello(t *testing.T, l net.Listener) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				if !errors.Is(err, net.ErrClosed) {
					t.Error(err)
				}
				return
			}
			if _, err := c.Write([]byte("hello")); err != nil {
				t.Error(err)
			}
			_ = c.Close() // nothing more to write
		}
	}()
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		<-done
	})
}

// Listen on localhost accepts connections at both 127.0.0.1 and ::1, and a second Listen on the same port fails.
func TestLocalhostIsBothLoopbackAddresses(t *testing.T) {
	if probe, err := net.Listen("tcp", "[::1]:0"); err != nil {
		t.Skip("this machine has no IPv6: ", err)
	} else if err := probe.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := Listen(net.Listen, "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	hello(t, l)
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"127.0.0.1", "::1"} {
		c, err := net.Dial("tcp", net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 5)
		if _, err := c.Read(got); err != nil || string(got) != "hello" {
			t.Errorf("%s: %q, %v", host, got, err)
		}
		_ = c.Close() // only read from
	}
	if l, err := Listen(net.Listen, "localhost:"+port); err == nil {
		t.Errorf("port %s was taken twice: %v", port, l.Close())
	}
}

// refusing returns a net.Listen that fails with err for addresses that start with prefix.
func refusing(err error, prefix string) func(network, address string) (net.Listener, error) {
	return func(network, address string) (net.Listener, error) {
		if strings.HasPrefix(address, prefix) {
			return nil, &net.OpError{Op: "listen", Net: network, Err: os.NewSyscallError("bind", err)}
		}
		return net.Listen(network, address)
	}
}

func TestLocalhostWithoutIPv6(t *testing.T) {
	for _, err := range []error{syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT} {
		l, err := Listen(refusing(err, "[::1]"), "localhost:0")
		if err != nil {
			t.Fatal(err)
		}
		hello(t, l)
	}
}

// Listen on localhost fails if another program has the port at ::1, because clients would reach that program.
func TestLocalhostWithAPortTakenAtOneAddress(t *testing.T) {
	var ports freeport.Reservation
	defer ports.Release()
	port, err := ports.Port()
	if err != nil {
		t.Fatal(err)
	}
	fixed := fmt.Sprint("localhost:", port)
	for address, want := range map[string]string{fixed: "address already in use", "localhost:0": "no port that is free"} {
		if l, err := Listen(refusing(syscall.EADDRINUSE, "[::1]"), address); err == nil {
			t.Errorf("%s: listens: %v", address, l.Close())
		} else if !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", address, err, want)
		}
	}
}
