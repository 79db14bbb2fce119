package nemesis

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/freeport"
)

// A Mesh is a TCP proxy for each ordered pair of nodes. If nodes are configured with the proxies' addresses instead of
// each other's, they can be partitioned without the privileges that a firewall needs.
//
// Cut holds back the bytes from one node to another, whichever of them opened the connection. Heal delivers them, as a
// network does after an outage.
//
// A cut also holds back the end of a connection, so a node does not notice that the other side was
// killed. Without a cut, the proxy of an ended node refuses connections, because brokers treat such
// a peer as dead at once, but wait for a silent one.
type Mesh struct {
	targets map[int32]string // where the nodes listen
	tasks   sync.WaitGroup
	done    chan struct{}

	mu       sync.Mutex // guards the fields below
	links    map[pair]*link
	ways     map[pair]way   // set by Cut and Slow
	isolated map[int32]bool // cuts all directions of a node, independently of Cut
	moved    chan struct{}  // closed and replaced whenever a way changes
	down     map[int32]bool
}

// A pair is a direction from one node to another.
type pair struct{ from, to int32 }

func (p pair) back() pair { return pair{p.to, p.from} }

// A way is the fault state of one direction.
type way struct {
	Cut   bool
	Delay time.Duration
}

// A link is the proxy through which one node dials another.
type link struct {
	pair
	address  string
	listener net.Listener          // nil while the target is down, so that dials are refused
	conns    map[net.Conn]struct{} // both sides of each connection
}

// NewMesh starts a proxy for every ordered pair of nodes. targets maps each node id to the address on which that node listens.
func NewMesh(targets map[int32]string) (*Mesh, error) {
	m := &Mesh{
		targets: targets, done: make(chan struct{}), links: map[pair]*link{}, ways: map[pair]way{},
		isolated: map[int32]bool{}, moved: make(chan struct{}), down: map[int32]bool{},
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for from := range targets {
		for to := range targets {
			if from == to {
				continue
			}
			listener, err := freeport.Listen()
			if err != nil {
				m.closeLocked()
				return nil, err
			}
			l := &link{pair: pair{from, to}, address: listener.Addr().String(), conns: map[net.Conn]struct{}{}}
			m.links[l.pair] = l
			m.serveLocked(l, listener)
		}
	}
	return m, nil
}

// Address returns the proxy address that node from must dial to reach node to.
func (m *Mesh) Address(from, to int32) string { return m.links[pair{from, to}].address }

// Cut holds back all bytes from one node to another until Heal is called.
func (m *Mesh) Cut(from, to int32) error {
	return m.change(pair{from, to}, func(w *way) { w.Cut = true })
}

// Slow delays each byte that one node sends to another by delay. Up to 16 MiB of a connection are in flight.
func (m *Mesh) Slow(from, to int32, delay time.Duration) error {
	return m.change(pair{from, to}, func(w *way) { w.Delay = delay })
}

// Isolate holds back all bytes between a node and the others, in both directions, until Rejoin or Heal is called.
func (m *Mesh) Isolate(node int32) error {
	if m.targets[node] == "" {
		return fmt.Errorf("node %d has no links that can be cut", node)
	}
	return m.set(m.isolated, node, true)
}

// Rejoin undoes Isolate for a node. Cuts made with Cut remain.
func (m *Mesh) Rejoin(node int32) error { return m.set(m.isolated, node, false) }

// Heal removes all cuts, delays and isolations, and delivers the bytes that were held back.
func (m *Mesh) Heal() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.ways)
	clear(m.isolated)
	return m.changedLocked()
}

// Down records that a node's process has exited, so that the proxies to it refuse connections.
func (m *Mesh) Down(node int32) error { return m.set(m.down, node, true) }

// Up records that a node's process is about to listen again, so that the proxies to it accept connections.
func (m *Mesh) Up(node int32) error { return m.set(m.down, node, false) }

// set marks node as isolated or down, or clears the mark, and updates the proxies. of is m.isolated or m.down, and is
// is the new value.
func (m *Mesh) set(of map[int32]bool, node int32, is bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	of[node] = is
	return m.changedLocked()
}

// wayLocked returns whether traffic in direction p is cut and how much it is delayed. It also counts as cut if either
// node is isolated. The caller must hold m.mu.
func (m *Mesh) wayLocked(p pair) way {
	w := m.ways[p]
	w.Cut = w.Cut || m.isolated[p.from] || m.isolated[p.to]
	return w
}

func (m *Mesh) change(p pair, how func(*way)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.links[p] == nil {
		return fmt.Errorf("there is no link from node %d to node %d", p.from, p.to)
	}
	w := m.ways[p]
	how(&w)
	m.ways[p] = w
	return m.changedLocked()
}

// changedLocked wakes all blocked connections and opens or closes each link's listener. A link listens unless its
// target is down; it also listens while it is cut, because a refused connection would not be noticed through a cut. The
// caller must hold m.mu.
func (m *Mesh) changedLocked() error {
	close(m.moved)
	m.moved = make(chan struct{})
	var errs []error
	for _, l := range m.links {
		want := !m.down[l.to] || m.wayLocked(l.pair).Cut || m.wayLocked(l.back()).Cut
		switch {
		case want && l.listener == nil:
			listener, err := net.Listen("tcp", l.address)
			if err != nil {
				errs = append(errs, fmt.Errorf("the link from node %d to node %d: %w", l.from, l.to, err))
				continue
			}
			m.serveLocked(l, listener)
		case !want && l.listener != nil:
			errs = append(errs, l.listener.Close())
			l.listener = nil
		}
	}
	return errors.Join(errs...)
}

// Isolated reports whether Isolate has cut a node off from all others.
func (m *Mesh) Isolated(node int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isolated[node]
}

// Ways returns a sorted description of each direction that is cut or slow, such as "1->2 cut".
func (m *Mesh) Ways() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := []string{}
	for p := range m.links {
		w := m.wayLocked(p)
		if w.Cut {
			all = append(all, fmt.Sprintf("%d->%d cut", p.from, p.to))
		} else if w.Delay > 0 {
			all = append(all, fmt.Sprintf("%d->%d slow by %v", p.from, p.to, w.Delay))
		}
	}
	slices.Sort(all)
	return all
}

// Close closes all listeners and connections and waits for their goroutines.
func (m *Mesh) Close() error {
	m.mu.Lock()
	err := m.closeLocked()
	m.mu.Unlock()
	m.tasks.Wait()
	return err
}

func (m *Mesh) closeLocked() error {
	close(m.done)
	var errs []error
	for _, l := range m.links {
		if l.listener != nil {
			errs = append(errs, l.listener.Close())
			l.listener = nil
		}
		for c := range l.conns {
			_ = c.Close() // both ends are gone
		}
	}
	return errors.Join(errs...)
}
