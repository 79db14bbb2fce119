package nemesis

import (
	"net"
	"slices"
	"testing"
)

func TestListenLow(t *testing.T) {
	l, err := ListenLow()
	must(t, err)
	defer l.Close()
	if port := l.Addr().(*net.TCPAddr).Port; port >= 32768 {
		t.Errorf("port %d may be used for outgoing connections", port)
	}
}

func TestNodes(t *testing.T) {
	m, _ := newPair(t)
	if got := m.Nodes(); !slices.Equal(got, []int32{1, 2}) {
		t.Errorf("nodes %v, want 1 and 2", got)
	}
}

func TestMendOpensOneDirection(t *testing.T) {
	m, listeners := newPair(t)
	p := open(t, m, listeners)
	must(t, m.Cut(1, 2))
	must(t, m.Cut(2, 1))
	p.send(p.dialled, "a")
	must(t, m.Mend(1, 2))
	p.expect(p.accepted, "a")
	if got := m.Ways(); !slices.Equal(got, []string{"2->1 cut"}) {
		t.Errorf("ways %v", got)
	}
}
