package nemesis

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// A pipe holds both ends of a connection between two nodes of a mesh.
type pipe struct {
	*testing.T
	dialled, accepted net.Conn
}

// newPair returns a proxy mesh between nodes 1 and 2, and each node's own listener by node id.
func newPair(t *testing.T) (*Mesh, map[int32]net.Listener) {
	t.Helper()
	targets, listeners := map[int32]string{}, map[int32]net.Listener{}
	for id := int32(1); id <= 2; id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		targets[id], listeners[id] = l.Addr().String(), l
	}
	m, err := NewMesh(targets)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m, listeners
}

// open connects node 1 to node 2 through the mesh's proxy and returns both ends of the connection.
func open(t *testing.T, m *Mesh, listeners map[int32]net.Listener) pipe {
	t.Helper()
	dialled, err := net.Dial("tcp", m.Address(1, 2))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialled.Close() })
	accepted, err := listeners[2].Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return pipe{t, dialled, accepted}
}

func (p pipe) send(from net.Conn, text string) {
	p.Helper()
	if _, err := from.Write([]byte(text)); err != nil {
		p.Fatal(err)
	}
}

func (p pipe) expect(at net.Conn, want string) {
	p.Helper()
	at.SetReadDeadline(time.Now().Add(time.Minute))
	got := make([]byte, len(want))
	if _, err := io.ReadFull(at, got); err != nil || string(got) != want {
		p.Fatalf("heard %q, %v, want %q", got, err, want)
	}
}

func (p pipe) expectNothing(at net.Conn) {
	p.Helper()
	at.SetReadDeadline(time.Now().Add(30 * time.Millisecond))
	if n, err := at.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		p.Fatalf("heard %d bytes, %v, want nothing", n, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestACutWayHoldsBytesUntilItIsHealed(t *testing.T) {
	m, listeners := newPair(t)
	p := open(t, m, listeners)
	p.send(p.dialled, "a")
	p.expect(p.accepted, "a")
	must(t, m.Cut(1, 2))
	p.send(p.dialled, "b")
	p.send(p.accepted, "c")
	p.expect(p.dialled, "c") // the other direction still works
	p.expectNothing(p.accepted)
	if got := m.Ways(); !slices.Equal(got, []string{"1->2 cut"}) {
		t.Errorf("ways %v", got)
	}
	must(t, m.Cut(2, 1))
	p.send(p.accepted, "d")
	p.expectNothing(p.dialled)
	must(t, m.Heal())
	p.expect(p.accepted, "b")
	p.expect(p.dialled, "d")
}

func TestTheEndOfAConnectionIsNotHeardThroughACut(t *testing.T) {
	m, listeners := newPair(t)
	p := open(t, m, listeners)
	must(t, m.Cut(1, 2))
	p.dialled.Close()
	p.expectNothing(p.accepted)
	must(t, m.Heal())
	p.accepted.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := p.accepted.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%v, want the end of the connection", err)
	}
}

func TestADialThroughACutWaits(t *testing.T) {
	m, listeners := newPair(t)
	must(t, m.Cut(2, 1))
	dialled, err := net.Dial("tcp", m.Address(1, 2))
	must(t, err)
	defer dialled.Close()
	listeners[2].(*net.TCPListener).SetDeadline(time.Now().Add(30 * time.Millisecond))
	if _, err := listeners[2].Accept(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("accepted, %v, want nothing", err)
	}
	listeners[2].(*net.TCPListener).SetDeadline(time.Time{})
	must(t, m.Heal())
	accepted, err := listeners[2].Accept()
	must(t, err)
	accepted.Close()
}

func TestNobodyListensWhereANodeIsDown(t *testing.T) {
	m, listeners := newPair(t)
	must(t, m.Down(2))
	if c, err := net.Dial("tcp", m.Address(1, 2)); err == nil {
		c.Close()
		t.Error("a node that is down was reached")
	}
	must(t, m.Cut(1, 2)) // a cut link hides that the node is down
	c, err := net.Dial("tcp", m.Address(1, 2))
	must(t, err)
	c.Close()
	must(t, m.Up(2)) // or Heal would close the proxy's listener, and reset the dial if it is not accepted yet
	must(t, m.Heal())
	held, err := listeners[2].Accept() // the held dial completes now
	must(t, err)
	held.Close()
	must(t, m.Down(2))
	must(t, m.Up(2))
	p := open(t, m, listeners)
	p.send(p.dialled, "a")
	p.expect(p.accepted, "a")
	if err := m.Cut(1, 3); err == nil {
		t.Error("a link to nobody was cut")
	}
}

func TestASlowWayTakesItsTime(t *testing.T) {
	m, listeners := newPair(t)
	p := open(t, m, listeners)
	const delay = 50 * time.Millisecond
	must(t, m.Slow(1, 2, delay))
	began := time.Now()
	p.send(p.dialled, "a")
	p.expect(p.accepted, "a")
	if took := time.Since(began); took < delay {
		t.Errorf("heard after %v, want %v at least", took, delay)
	}
	must(t, m.Slow(1, 2, time.Hour))
	p.send(p.dialled, "b")
	must(t, m.Heal()) // healing ends the pending delay
	p.expect(p.accepted, "b")
}

// At one delay for each read of the proxy, these bytes would need more than the minute that the test waits.
func TestASlowWayIsNotNarrow(t *testing.T) {
	m, listeners := newPair(t)
	p := open(t, m, listeners)
	must(t, m.Slow(1, 2, 300*time.Millisecond))
	text, sent := strings.Repeat("0123456789", 1<<20), make(chan error, 1)
	go func() { _, err := io.WriteString(p.dialled, text); sent <- err }()
	p.accepted.SetReadDeadline(time.Now().Add(time.Minute))
	got := make([]byte, len(text))
	if n, err := io.ReadFull(p.accepted, got); err != nil || string(got) != text {
		t.Fatalf("%d of %d bytes arrived, or not in order: %v", n, len(text), err)
	}
	must(t, <-sent)
}

// Mesh.Rejoin ends only the given node's isolation: cut links and the isolation of other nodes remain until Heal.
func TestRejoinLeavesOtherCuts(t *testing.T) {
	m, err := NewMesh(map[int32]string{1: "127.0.0.1:1", 2: "127.0.0.1:1", 3: "127.0.0.1:1"}) // never dialed
	must(t, err)
	defer m.Close()
	must(t, m.Cut(1, 3))
	must(t, m.Isolate(2))
	must(t, m.Isolate(1))
	must(t, m.Rejoin(1))
	if err := m.Isolate(4); err == nil {
		t.Error("a node without links was isolated")
	}
	want := []string{"1->2 cut", "1->3 cut", "2->1 cut", "2->3 cut", "3->2 cut"}
	if got := m.Ways(); !slices.Equal(got, want) || !m.Isolated(2) || m.Isolated(1) {
		t.Errorf("ways %v, want %v", got, want)
	}
	must(t, m.Heal())
	if got := m.Ways(); len(got) > 0 || m.Isolated(2) {
		t.Errorf("ways %v after heal", got)
	}
}
