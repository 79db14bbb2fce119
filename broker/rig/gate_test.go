package rig

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// Data that arrives on a connection while a shut gate blocks its traffic is delivered when the gate opens, even if
// reads have timed out meanwhile.
func TestAShutGateKeepsWhatArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		far, near := net.Pipe()
		g := new(gate)
		c := behind(near, []*gate{g}, []*gate{g})
		read := func(within time.Duration) (string, error) {
			b := make([]byte, 2)
			if err := c.SetReadDeadline(time.Now().Add(within)); err != nil {
				t.Fatal(err)
			}
			n, err := c.Read(b)
			return string(b[:n]), err
		}
		time.AfterFunc(time.Second, func() { g.shut() }) // during a read
		time.AfterFunc(2*time.Second, func() {
			if _, err := far.Write([]byte("abcd")); err != nil {
				t.Error(err)
			}
		})
		for range 2 {
			if got, err := read(5 * time.Second); got != "" || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("through a shut gate: %q, %v", got, err)
			}
		}
		time.AfterFunc(time.Second, func() { g.open() })
		for _, want := range []string{"ab", "cd"} {
			if got, err := read(5 * time.Second); got != want || err != nil {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		}
		if err := errors.Join(c.Close(), far.Close()); err != nil {
			t.Error(err)
		}
	})
}

// A read or write on a connection that a shut gate blocks fails when its deadline expires or the connection is closed.
func TestAShutGateHoldsNobodyForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, end := range map[error]func(net.Conn) error{
			os.ErrDeadlineExceeded: func(c net.Conn) error { return c.SetDeadline(time.Unix(1, 0)) },
			net.ErrClosed:          net.Conn.Close,
		} {
			far, near := net.Pipe()
			g := new(gate)
			g.shut()
			c := behind(near, []*gate{g}, []*gate{g})
			ended := make(chan error, 2)
			go func() { _, err := c.Read(make([]byte, 1)); ended <- err }()
			go func() { _, err := c.Write([]byte("a")); ended <- err }()
			synctest.Wait()
			if len(ended) > 0 {
				t.Errorf("%v through a shut gate", <-ended)
			}
			if err := end(c); err != nil {
				t.Error(err)
			}
			for range 2 {
				if err := <-ended; !errors.Is(err, want) {
					t.Errorf("%v, want %v", err, want)
				}
			}
			if err := errors.Join(c.Close(), far.Close()); err != nil {
				t.Error(err)
			}
		}
	})
}
