package transport

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/memnet"
)

var errOtherName = errors.New("another name")

// A namesake accepts only nodes with its own name or without one, unless it is lenient.
type namesake struct {
	name    atomic.Value // a string; "?" means no name
	lenient bool
	checks  atomic.Int32
}

func named(name string) *namesake {
	n := new(namesake)
	n.name.Store(name)
	return n
}

func (n *namesake) use(c *Config) { c.Introducer = n }

func (n *namesake) Introduce(context.Context, int32) ([]byte, error) {
	return []byte(n.name.Load().(string)), nil
}

func (n *namesake) Check(_ context.Context, other Introduction) error {
	n.checks.Add(1)
	if own, theirs := n.name.Load(), string(other.Body); !n.lenient && own != theirs && own != "?" && theirs != "?" {
		return errOtherName
	}
	return nil
}

// introduced starts nodes 1 and 2, configured by first and second, makes them peers, and returns them after ten
// seconds, whether or not they have connected.
func introduced(t *testing.T, first, second func(*Config)) (one, two *node) {
	network := memnet.New()
	one, two = start(t, network, 1, first), start(t, network, 2, second)
	addresses := map[int32]string{1: one.address, 2: two.address}
	one.SetPeers(addresses)
	two.SetPeers(addresses)
	time.Sleep(10 * time.Second)
	return one, two
}

func wantContact(t *testing.T, one, two *node, want bool) {
	t.Helper()
	if there, back := one.Peer(2).Alive(), two.Peer(1).Alive(); there != want || back != want {
		t.Errorf("the nodes hear each other: %v and %v, want %v", there, back, want)
	}
}

func TestOneRefusalKeepsTwoNodesApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		strict, lenient := named("a"), named("b")
		lenient.lenient = true
		one, two := introduced(t, strict.use, lenient.use)
		wantContact(t, one, two, false)
		if _, err := one.CallAddress(t.Context(), two.address, []byte("hi")); !errors.Is(err, errOtherName) {
			t.Errorf("a call of the node that refuses: %v", err)
		}
		if _, err := two.CallAddress(t.Context(), one.address, []byte("hi")); !errors.Is(err, errNotAccepted) {
			t.Errorf("a call of the node that is refused: %v", err)
		}
	})
}

func TestNodesThatRefuseEachOtherDialWithPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := named("a")
		introduced(t, first.use, named("b").use)
		if n := first.checks.Load(); n == 0 || n > 120 {
			t.Errorf("%d connections in ten seconds, want pauses between them", n)
		}
	})
}

func TestNodeWithoutIntroductionsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := introduced(t, named("a").use, nil)
		wantContact(t, one, two, false)
		if _, err := one.CallAddress(t.Context(), two.address, []byte("hi")); !errors.Is(err, errNoIntroduction) {
			t.Errorf("a call of the node that refuses: %v", err)
		}
	})
}

func TestChangedIntroductionEndsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		undecided := named("?")
		one, two := introduced(t, undecided.use, named("b").use)
		wantContact(t, one, two, true)
		undecided.name.Store("a")
		if err := one.Reintroduce(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		wantContact(t, one, two, false)
	})
}
