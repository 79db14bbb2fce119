package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/transport"
)

// errOtherFounding is the error for a broker whose cluster was founded separately.
var errOtherFounding = errors.New("two clusters were founded with the same cluster.id, and their data cannot be merged. " +
	"Choose one, and take the steps in " + manual.URL + "guides/operating.md#if-the-metadata-is-lost")

const (
	// conflictLogInterval is the minimum time between two log lines about rejecting the same broker.
	conflictLogInterval = time.Minute
	// followFor is how long a broker without a founding rejects other foundings after it has accepted one. It continues to
	// reject them while it is in contact with the broker of the accepted one.
	followFor = 5 * time.Second
)

// An introduction is the information that a broker sends about itself when it connects to another one.
type introduction struct {
	Founding founding `json:"founding"`
	// Claims reports whether the sender's cluster has a controller, and has a broker with the receiver's node id.
	Claims bool `json:"claims,omitempty"`
	// Addresses has those of the present voters, by id, if the founding is committed. A broker that has lost its log needs them
	// to elect a controller, and its configuration may name only voters that were replaced.
	Addresses map[int32]string `json:"addresses,omitempty"`
}

// A foundingGuard prevents connections between brokers of different foundings. It implements transport.Introducer.
type foundingGuard struct {
	member    *Member
	displaced chan struct{}            // closed when another cluster has the better claim to this broker
	committed atomic.Pointer[founding] // this broker's founding, once it is committed

	mu       sync.Mutex // guards the fields below
	conflict error      // the reason for closing displaced
	logged   map[int32]time.Time
	followed followedFounding
}

// A followedFounding is the founding that a broker without one is copying.
type followedFounding struct {
	id    cluster.UUID
	node  int32
	since time.Time
}

func newFoundingGuard(m *Member) *foundingGuard {
	return &foundingGuard{member: m, displaced: make(chan struct{}), logged: map[int32]time.Time{}}
}

// own returns the introduction that this broker sends when it connects to the node to: the identity of its metadata
// history, and whether its cluster has a controller and counts that node as a member. It blocks as awaitMetadata does.
func (g *foundingGuard) own(ctx context.Context, to int32) (introduction, error) {
	m := g.member
	isOpen, err := m.awaitMetadata(ctx)
	if err != nil {
		return introduction{}, err
	}
	if !isOpen {
		return introduction{Founding: founding{Voters: m.founder.voters}}, nil
	}
	f, err := g.ownFounding()
	if err != nil || !f.Committed {
		return introduction{Founding: f}, err
	}
	group := m.metadata.Group()
	_, isMember := m.addressesIn(m.image())[to]
	leadership := group.Leadership()
	claims := isMember && m.Served(leadership) && (!leadership.Ready || !group.Fenced())
	return introduction{Founding: f, Claims: claims, Addresses: m.ofVoters(m.knownNodes())}, nil
}

// ownFounding returns the founding of this broker, whose metadata must be open.
func (g *foundingGuard) ownFounding() (founding, error) {
	if f := g.committed.Load(); f != nil {
		return *f, nil
	}
	m := g.member
	f, err := readFounding(m.metadata.Group(), m.nodeID(), m.image().ClusterID != "")
	if f.Committed {
		g.committed.Store(&f)
	}
	return f, err
}

// Introduce returns the JSON that this broker sends when it connects to the node to: the identity of its metadata
// history, and whether it claims that node as a member. It implements transport.Introducer.
func (g *foundingGuard) Introduce(ctx context.Context, to int32) ([]byte, error) {
	own, err := g.own(ctx, to)
	if err != nil {
		return nil, err
	}
	return json.Marshal(own)
}

// Check validates another broker's introduction and returns an error if the two must not connect, because their
// clusters were created separately and have different metadata histories. If the other cluster has the better claim to
// this broker as its member, this one also stops serving clients. It implements transport.Introducer.
//
// Errors: errOtherFounding; others if the brokers may accept each other later.
func (g *foundingGuard) Check(ctx context.Context, other transport.Introduction) error {
	var theirs introduction
	if err := json.Unmarshal(other.Body, &theirs); err != nil {
		return fmt.Errorf("introduction of the broker at %s: %w", other.Address, err)
	}
	own, err := g.own(ctx, other.Node)
	if err != nil {
		return err
	}
	if own.Founding.conflicts(theirs.Founding) {
		return g.refuse(other, own, theirs)
	}
	if !own.Founding.Committed && theirs.Founding.Committed {
		if err := g.follow(other.Node, theirs.Founding); err != nil {
			return err
		}
	}
	if own.Founding.isUndecided() {
		g.member.founder.hear(other.Node, theirs.Founding) // first, because its wait can end while the addresses are saved
		err = errStarting
	}
	g.learnAddresses(other, own, theirs)
	return err
}

// refuse returns the error for a broker of another founding. If that has the better claim to this broker, it displaces it.
func (g *foundingGuard) refuse(other transport.Introduction, own, theirs introduction) error {
	err := fmt.Errorf("the broker at %s has the founding %v, this broker has %v: %w", other.Address, theirs.Founding, own.Founding,
		errOtherFounding)
	g.logRefusal(other.Node, err)
	if other.Inbound && own.yieldsTo(theirs) {
		g.displace(err)
	}
	return err
}

// learnAddresses connects this broker to another one with a committed founding, and to the voters that this one names. A broker
// with a committed founding of its own adds only the voters in its log; it lacks their addresses if an operator has copied that
// log. It does nothing after a request to an address, because this broker may not be a member yet.
func (g *foundingGuard) learnAddresses(other transport.Introduction, own, theirs introduction) {
	if other.Node < 0 || !theirs.Founding.Committed {
		return
	}
	nodes := map[int32]string{}
	maps.Copy(nodes, theirs.Addresses)
	nodes[other.Node] = other.Address
	if own.Founding.Committed {
		nodes = g.member.ofVoters(nodes)
	}
	g.member.addKnownNodes(nodes)
}

// yieldsTo reports whether the broker that own describes must stop serving clients because a broker of a separately
// created cluster has dialed it and claims it as a member. If both clusters work and claim each other's broker, the
// older one continues. A broker with only its first entry has nothing to lose, so it yields to any committed founding.
func (own introduction) yieldsTo(dialer introduction) bool {
	if own.Founding.LastTerm == firstEntryTerm {
		return dialer.Founding.Committed
	}
	return dialer.Claims && (!own.Claims || dialer.Founding.Time < own.Founding.Time)
}

// isOnlyVoter reports whether this broker is the only voter of the metadata's Raft group.
func (m *Member) isOnlyVoter() bool {
	return slices.Equal(m.metadata.Group().Voters(), []int32{m.nodeID()})
}

// follow records that this broker, whose metadata log has no committed first batch, copies from node the metadata
// history that f identifies. It returns an error while the broker is still copying a different one.
func (g *foundingGuard) follow(node int32, f founding) error {
	g.mu.Lock()
	before := g.followed
	g.mu.Unlock()
	heard := before.id != cluster.UUID{} && g.member.node.Hears(before.node)
	g.mu.Lock()
	defer g.mu.Unlock()
	if now := g.followed; now.id != f.ID && (heard || time.Since(now.since) < followFor) {
		return fmt.Errorf("this broker is copying the metadata of the founding %v, not %v", now.id, f)
	}
	g.followed = followedFounding{f.ID, node, time.Now()}
	return nil
}

func (g *foundingGuard) logRefusal(node int32, err error) {
	g.mu.Lock()
	due := time.Since(g.logged[node]) >= conflictLogInterval
	if due {
		g.logged[node] = time.Now()
	}
	g.mu.Unlock()
	if due {
		g.member.cfg.Logger.Error("refusing a broker of another cluster; it counts as down", "peer", node, "error", err)
	}
}

func (g *foundingGuard) displace(conflict error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.conflict == nil {
		g.conflict = conflict
		close(g.displaced)
	}
}

// checkDisplaced returns the conflict with another cluster that keeps this broker from serving clients, or nil if there
// is none. g may be nil.
func (g *foundingGuard) checkDisplaced() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.conflict
}

// announce waits until the first batch of the metadata log, which identifies the cluster's history, is committed, and
// then introduces the broker to its peers again. Peers that accepted it without a history may have a different one by
// now.
func (g *foundingGuard) announce(ctx context.Context) {
	for {
		changed := g.member.metadata.Changed()
		var retry <-chan time.Time
		if g.member.image().ClusterID != "" {
			err := g.member.node.Mesh().Reintroduce(ctx)
			if err == nil || ctx.Err() != nil {
				return
			}
			g.member.cfg.Logger.Warn("could not tell the other brokers the founding of this one; trying again", "error", err)
			retry = time.After(time.Second)
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}
