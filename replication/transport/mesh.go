// Package transport carries requests between the nodes of a cluster: those of Raft groups,
// and those of one broker to another.
//
// Each node dials every other one twice. The control connection carries pings, votes,
// heartbeats (many in one frame) and small calls. The data connection carries appends and
// snapshots, so that large requests never delay a vote. An answer comes back on the
// connection of its request. The dialer names the cluster id and its node id, and proves the
// shared secret if there is one, before anything else is decoded.
//
// The package knows groups by number only, and no log.
package transport

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// Group identifies a replica group, and the generation of it that a request is for. After
// an unclean recovery a replica of another generation must not take it.
type Group struct {
	TopicID    [16]byte
	Partition  int32
	Generation uint32
}

// A Config is what Open needs.
type Config struct {
	NodeID    int32
	ClusterID string
	Secret    []byte // shared by all nodes; nil: nodes prove nothing
	// Admit says why a node that knows Secret may not connect here, or ErrUnreachable: not now. If it
	// is nil, all may.
	Admit     func(ctx context.Context, from int32, c net.Conn) error
	Address   string                                                      // where the others reach Listener
	Listener  net.Listener                                                // nil: nobody can dial this node
	Dial      func(ctx context.Context, address string) (net.Conn, error) // nil: TCP
	Receive   func(from int32, group Group, request any) Wait             // handles a Raft request; see Mesh
	Call      func(ctx context.Context, from int32, request []byte) ([]byte, error)
	Changed   func()           // a node was lost or came back, or reports that of another; may be nil
	Connected func(node int32) // a new connection for appends to the node is ready; may be nil
	Logger    *slog.Logger     // nil: silent

	// Second holds further requirements. If it is nil, there are none.
	Second *Second

	// Introducer decides about each connection after the greeting. If it is nil, all are accepted.
	Introducer Introducer

	PingInterval time.Duration // 0: 250 ms
	DeadAfter    time.Duration // 0: 1 s without an answer
	BeatInterval time.Duration // 0: 200 ms; how long heartbeats to one node are collected
}

var (
	// ErrUnreachable says that no connection to the node stands, or that it ended
	// before the answer came.
	ErrUnreachable = errors.New("transport: node is unreachable")
	// ErrRefused says that the other node rejects this one, and why. Trying again does
	// not help: a configuration must be changed, or a process ended.
	ErrRefused = errors.New("transport: refused")
	// ErrNotOpen says that the node does not have the group open, which may change.
	// Receive's Wait gives it on one side, Send on the other.
	ErrNotOpen = errors.New("transport: node does not have the group open")
	// ErrClosed says that this mesh is closed.
	ErrClosed = errors.New("transport: closed")
)

// A Wait waits for the answer to a request. The request's bytes are used for
// another when it returns an answer, and never again when it returns an error.
type Wait func(ctx context.Context) (answer any, err error)

// A Mesh is one node's connections to the others.
//
// Config.Receive is called in the order in which a node sent, by the goroutine that reads
// its connection. It queues the request and must not block. The function that it returns
// runs in a goroutine of its own. Config.Call may take its time; the request's bytes are
// valid until it returns.
type Mesh struct {
	cfg         Config
	began       time.Time
	incarnation incarnation // of this node
	key         []byte      // made of Config.Secret; nil without one
	secondKey   []byte      // made of key and the secret of Config.Second; nil without both
	ctx         context.Context
	cancel      context.CancelFunc
	tasks       sync.WaitGroup

	stalls pauses

	mu           sync.Mutex // guards the fields below
	pinging      bool       // SetPeers started runPings
	peers        map[int32]*Peer
	inbound      map[inboundKey]*conn  // the newest of each
	incarnations map[int32]incarnation // of the nodes in inbound
	handshakes   []*context.CancelFunc // end those that are not finished, the oldest first
	closed       bool
}

// An inboundKey names what a node may have one of.
type inboundKey struct {
	from  int32
	class class
}

// fenceAfter is how old this node's last contact with a peer may be while this node can
// still assume that the peer hears it. The two nodes do not ping at the same moment. The
// peer's last answered ping may be one interval older than this node's, and the peer
// counts from there.
func (c *Config) fenceAfter() time.Duration { return c.DeadAfter - c.PingInterval }

// Open starts to listen. No node is dialled before SetPeers.
func Open(cfg Config) (*Mesh, error) {
	if cfg.Receive == nil || cfg.Call == nil {
		return nil, errors.New("transport: Receive and Call are needed")
	}
	if len(cfg.ClusterID) > maxName || len(cfg.Address) > maxName {
		return nil, fmt.Errorf("transport: cluster id %q or address %q is longer than %d bytes", cfg.ClusterID, cfg.Address, maxName)
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Dial == nil {
		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", address)
		}
	}
	if cfg.Changed == nil {
		cfg.Changed = func() {}
	}
	if cfg.Connected == nil {
		cfg.Connected = func(int32) {}
	}
	cfg.PingInterval = cmp.Or(max(cfg.PingInterval, 0), 250*time.Millisecond)
	cfg.DeadAfter = cmp.Or(max(cfg.DeadAfter, 0), time.Second)
	cfg.BeatInterval = cmp.Or(max(cfg.BeatInterval, 0), 200*time.Millisecond)
	if cfg.PingInterval >= cfg.DeadAfter {
		return nil, fmt.Errorf("transport: a ping every %v and dead after %v: want several pings before a node is dead",
			cfg.PingInterval, cfg.DeadAfter)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &Mesh{
		cfg:          cfg,
		began:        time.Now(),
		ctx:          ctx,
		cancel:       cancel,
		peers:        map[int32]*Peer{},
		inbound:      map[inboundKey]*conn{},
		incarnations: map[int32]incarnation{},
	}
	if _, err := rand.Read(m.incarnation[:]); err != nil {
		cancel()
		return nil, fmt.Errorf("transport: %w", err)
	}
	if err := m.makeKeys(); err != nil {
		cancel()
		return nil, fmt.Errorf("transport: %w", err)
	}
	if cfg.Listener != nil {
		m.tasks.Go(m.accept)
	}
	return m, nil
}

// SetPeers makes the given nodes, by their addresses, the ones to be connected
// to. What was known of a node at another address, or no longer named, is dropped.
func (m *Mesh) SetPeers(addresses map[int32]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	for node, p := range m.peers {
		if addresses[node] != p.address {
			p.cancel()
			delete(m.peers, node)
		}
	}
	for node, address := range addresses {
		if node != m.cfg.NodeID && m.peers[node] == nil {
			m.peers[node] = m.newPeerLocked(node, address)
		}
	}
	if len(m.peers) > 0 && !m.pinging {
		m.pinging = true
		m.tasks.Go(m.runPings)
	}
}

// Peer is what is known of another node, nil when it is not one of the peers.
func (m *Mesh) Peer(node int32) *Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.peers[node]
}

// Peers lists the other nodes in no order.
func (m *Mesh) Peers() []*Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.peers))
}

// NodeID is this node's.
func (m *Mesh) NodeID() int32 { return m.cfg.NodeID }

// Close ends all connections and waits for what they started.
func (m *Mesh) Close() error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil
	}
	m.closed = true
	m.cancel()
	for _, c := range m.inbound {
		c.close(ErrClosed)
	}
	m.mu.Unlock()
	var err error
	if m.cfg.Listener != nil {
		err = m.cfg.Listener.Close()
	}
	m.tasks.Wait()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	return err
}

// makeKeys derives the keys of the proofs from the secrets.
func (m *Mesh) makeKeys() (err error) {
	derive := func(secret []byte) ([]byte, error) {
		if secret == nil {
			return nil, nil
		}
		return pbkdf2.Key(sha256.New, string(secret), []byte(m.cfg.ClusterID), keyIterations, sha256.Size)
	}
	if m.key, err = derive(m.cfg.Secret); err != nil || m.cfg.Second == nil {
		return err
	}
	second, err := derive(m.cfg.Second.Secret)
	m.secondKey = joinKeys(m.key, second)
	return err
}
