// Package transport carries requests between the nodes of a cluster: those of Raft groups,
// and those of one broker to another.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// Each node dials every other one twice. The control connection carries pings, votes, heartbeats (many in one frame)
// and small calls. The data connection carries appends and snapshots, so that large requests never delay a vote. A
// response comes back on the connection of its request. The dialer names the cluster id and its node id, and proves the
// shared secret if there is one, before anything else is decoded.
//
// The package identifies groups only by id, and has no access to their logs.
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
	"sync/atomic"
	"time"
)

// Group identifies a replica group, and the generation of it to which a request is addressed. After an unclean
// recovery, a replica of another generation must reject the request.
type Group struct {
	TopicID    [16]byte
	Partition  int32
	Generation uint32
}

// A Config holds the parameters of Open.
type Config struct {
	NodeID    int32
	ClusterID string
	Secret    []byte // shared by all nodes; if nil, nodes do not authenticate
	// Admit returns an error if a node that knows Secret may not connect, or ErrUnreachable if it should retry later. If
	// Admit is nil, all such nodes may connect.
	Admit     func(ctx context.Context, from int32, c net.Conn) error
	Address   string                                                      // where other nodes reach Listener
	Listener  net.Listener                                                // if nil, this node accepts no connections
	Dial      func(ctx context.Context, address string) (net.Conn, error) // if nil, TCP is used
	Receive   func(from int32, group Group, request any) Wait             // handles a Raft request; see Mesh
	Call      func(ctx context.Context, from int32, request []byte) ([]byte, error)
	Changed   func()           // called when a node is lost or comes back, or reports that of another; may be nil
	Connected func(node int32) // called when a new connection for appends to the node is ready; may be nil
	Logger    *slog.Logger     // if nil, nothing is logged

	// Second holds further requirements. If it is nil, there are none.
	Second *Second

	// Introducer accepts or rejects each connection after the greeting. If it is nil, all are accepted.
	Introducer Introducer

	PingInterval time.Duration // default 250 ms
	DeadAfter    time.Duration // time without a response after which a peer is dead; default 1 s
	BeatInterval time.Duration // how long heartbeats to one node are collected; default 200 ms
}

var (
	// ErrUnreachable is returned if there is no connection to the node, or the connection ended before the response arrived.
	ErrUnreachable = errors.New("transport: node is unreachable")
	// ErrNotSent is the case of ErrUnreachable in which there is no connection, so the node cannot have got the request.
	ErrNotSent = fmt.Errorf("%w", ErrUnreachable)
	// ErrRefused is returned, with the reason, if the other node rejects this one. Retrying does not help until a
	// configuration is changed or a process is stopped.
	ErrRefused = errors.New("transport: refused")
	// ErrNotOpen means that the node does not have the group open, which may change. If the Wait from Config.Receive
	// returns it, the sender's Send reports it.
	ErrNotOpen = errors.New("transport: node does not have the group open")
	// ErrClosed is returned after the mesh was closed.
	ErrClosed = errors.New("transport: closed")
)

// A Wait blocks until the response to a request is ready. If it returns a response, the request's buffer is reused; if
// it returns an error, the buffer is never reused.
type Wait func(ctx context.Context) (response any, err error)

// A Mesh is one node's connections to the others.
//
// Config.Receive is called in the order in which a node sent its requests, by the goroutine that reads its connection.
// It must queue the request without blocking. The function that it returns runs in its own goroutine. Config.Call may
// block; the request's bytes are valid until it returns.
type Mesh struct {
	cfg         Config
	began       time.Time
	incarnation incarnation // of this node
	key         []byte      // derived from Config.Secret; nil without one
	secondKey   []byte      // derived from key and the secret of Config.Second; nil if there is neither
	ctx         context.Context
	cancel      context.CancelFunc
	tasks       sync.WaitGroup

	stalls   pauses
	stopping atomic.Bool // AnnounceStop was called

	mu           sync.Mutex // guards the fields below
	pinging      bool       // SetPeers started runPings
	peers        map[int32]*Peer
	inbound      map[inboundKey]*conn  // the newest connection for each node and class
	incarnations map[int32]incarnation // of the nodes in inbound
	handshakes   []*context.CancelFunc // cancel the unfinished handshakes, oldest first
	closed       bool
}

// An inboundKey identifies an inbound connection. A node has at most one of each class.
type inboundKey struct {
	from  int32
	class class
}

// fenceAfter returns the maximum age of this node's last contact with a peer at which it can still assume that the peer
// considers it alive. That is DeadAfter minus one PingInterval: the two nodes do not ping at the same moment, so the
// peer's last successful ping, from which it counts, may be one interval older than this node's.
func (c *Config) fenceAfter() time.Duration { return c.DeadAfter - c.PingInterval }

// Open creates a Mesh and starts to accept connections on cfg.Listener. No node is dialed until SetPeers is called.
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
		return nil, fmt.Errorf("transport: a ping every %v and dead after %v: a node must miss several pings before it is dead",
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

// SetPeers sets the nodes to stay connected to, with their addresses, and starts to dial the new ones. A peer that is
// no longer listed, or whose address changed, is disconnected and its state is dropped.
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

// Peer returns the peer with the given node id, or nil if there is none.
func (m *Mesh) Peer(node int32) *Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.peers[node]
}

// Peers returns all peers, in no particular order.
func (m *Mesh) Peers() []*Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.peers))
}

// Redial makes all links that are disconnected dial again immediately, skipping their backoff.
func (m *Mesh) Redial() {
	for _, p := range m.Peers() {
		p.redial()
	}
}

// NodeID returns the id of this node.
func (m *Mesh) NodeID() int32 { return m.cfg.NodeID }

// Close closes the listener and all connections, and waits for the mesh's goroutines to exit.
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

// makeKeys derives the HMAC keys of the handshake from the configured secrets with PBKDF2, and stores them in m.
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
