package freeport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/oncelog/oncelog/internal/oserr"
)

// Address never returns the same port twice, although the port stays free until its broker listens on it.
func TestAddressGivesAPortOnce(t *testing.T) {
	given := map[string]bool{}
	var r Reservation
	defer r.Release()
	for range 10 * blockSize {
		address, err := r.Address()
		if err != nil {
			t.Fatal(err)
		}
		if given[address] {
			t.Fatalf("%s was given twice, the second time as one of %d", address, len(given)+1)
		}
		given[address] = true
	}
}

// The ports that Listen chooses from lie below the system's ephemeral range, so the system does not assign them to a
// program that requests any free port.
func TestPortsAreNotThoseOfTheSystem(t *testing.T) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		t.Skip("this system does not say which ports it gives: ", err)
	}
	var first, last int
	if _, err := fmt.Sscan(string(text), &first, &last); err != nil {
		t.Fatal(err)
	}
	if first < 32768 {
		t.Skip("this machine gives other ports than Linux does by default")
	}
	if highest := lowest + count - 1; highest >= first {
		t.Errorf("the highest port is %d, and the system gives those from %d on", highest, first)
	}
}

func mustTake(t *testing.T, p *pool) int {
	t.Helper()
	port, err := p.take()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// occupy listens on address until the test ends, as another program would.
func occupy(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // the test may have closed it
	return l
}

// Pools share nothing but the system's ports, so each stands for a process.
func TestOtherProcessesSkipAReservedBlock(t *testing.T) {
	var own pool
	port := mustTake(t, &own)
	defer own.release(port)
	own.release(mustTake(t, &own))
	if conn, err := net.Dial("tcp", loopback(port)); err == nil {
		t.Errorf("the reserved port accepts connections: %v", conn.Close())
	}
	cornered := pool{order: []int{blockOf(port)}}
	if got, err := cornered.take(); !oserr.IsAddressInUse(err) {
		t.Errorf("with only the reserved block to choose from: got %d, %v", got, err)
	}
	twin := pool{order: own.order}
	other := mustTake(t, &twin)
	defer twin.release(other)
	if blockOf(other) == blockOf(port) {
		t.Errorf("the ports %d and %d are in one block", port, other)
	}
}

func TestABlockIsReleasedWithItsLastPort(t *testing.T) {
	var p pool
	port := mustTake(t, &p)
	guard := p.current.guard
	p.release(port)
	if err := guard.Close(); !errors.Is(err, net.ErrClosed) || len(p.blocks) > 0 {
		t.Errorf("%d blocks are left, and closing the guard returns %v", len(p.blocks), err)
	}
}

func TestAPortInUseIsSkipped(t *testing.T) {
	var p pool
	used := mustTake(t, &p)
	defer p.release(used)
	occupy(t, loopback(used))
	p.current.next = used
	port := mustTake(t, &p)
	defer p.release(port)
	if port == used {
		t.Errorf("got the used port %d", port)
	}
}

func TestRetry(t *testing.T) {
	exited := errors.New("exit status 2")
	collide := func(address string) error {
		other := occupy(t, address)
		defer other.Close()
		_, err := net.Listen("tcp", other.Addr().String())
		return fmt.Errorf("start: %w", err)
	}
	inChild := func(address string) error {
		occupy(t, address)
		return exited
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, test := range map[string]struct {
		ctx             context.Context
		fail            func(address string) error
		failures, calls int
	}{
		"a port is taken for a moment":   {t.Context(), collide, 2, 3},
		"a child's port is taken":        {t.Context(), inChild, 2, 3},
		"every port is taken":            {t.Context(), collide, 100, attempts},
		"the user's own port is taken":   {t.Context(), func(string) error { return collide("127.0.0.1:0") }, 1, 1},
		"the error has another cause":    {t.Context(), func(string) error { return exited }, 1, 1},
		"the servers were asked to stop": {canceled, inChild, 1, 1},
	} {
		var r Reservation
		t.Cleanup(r.Release)
		calls := 0
		err := r.Retry(test.ctx, func() error {
			calls++
			address, err := r.Address()
			if err != nil || calls > test.failures {
				return err
			}
			return test.fail(address)
		})
		if calls != test.calls || (err == nil) != (calls > test.failures) {
			t.Errorf("%s: %d calls end with %v, want %d calls", name, calls, err, test.calls)
		}
	}
}
