package membership

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/transport"
)

// errStarting refuses the connection of another node, which then dials again.
var errStarting = fmt.Errorf("this broker is starting: %w", transport.ErrUnreachable)

// A Config configures a Member.
type Config struct {
	Settings   *settings.Broker // as at the start
	Plan       settings.Plan
	Endpoints  *server.Endpoints  // OpenMesh adds those between brokers
	Authorizer *access.Authorizer // nil without ACLs
	JoinCall   byte               // the first byte of the calls that the receiving broker passes to AcceptJoin

	FS     vfs.FS
	Listen func(network, address string) (net.Listener, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Logger *slog.Logger
}

// A Member is one broker's membership in its cluster.
//
// A starting broker calls CheckDir, OpenMesh, AttachNode, FirstVoters, AttachMetadata, AwaitMajority and Run, in this
// order. The other methods are safe for concurrent use.
type Member struct {
	cfg Config

	dir     string
	stored  format         // the format file, as it was at the start
	address string         // where other nodes reach this one; empty for a single broker
	gate    *nodeGate      // nil if every node may connect
	guard   *foundingGuard // nil for a single broker
	node    *replication.Node

	founder  *founder      // nil unless this broker may found a cluster
	examined chan struct{} // closed when founder is set
	metadata *cluster.Metadata
	opened   chan struct{} // closed when metadata is set

	dismissed atomic.Bool // this broker's removal from the cluster has been logged

	mu      iomutex.Mutex    // guards the fields below, and the format file
	known   map[int32]string // the addresses of the nodes that this one connects to
	isSaved bool             // known has been written to the format file
}

// New returns a member that has opened nothing yet.
func New(cfg Config) *Member {
	return &Member{cfg: cfg, examined: make(chan struct{}), opened: make(chan struct{}), mu: iomutex.New()}
}

// CheckDir rejects a data directory that belongs to a newer release, or to another node or cluster. isNew is true if dir has no
// owner yet. The caller must call mark, which records the owner, before it writes any record to dir.
//
// Errors: ErrNewerFormat.
func (m *Member) CheckDir(dir string) (isNew bool, mark func() error, err error) {
	m.dir = dir
	_, err = m.cfg.FS.Stat(filepath.Join(dir, formatName))
	isNew = errors.Is(err, fs.ErrNotExist)
	m.stored, mark, err = checkFormat(m.cfg.FS, dir, m.wantedFormat())
	return isNew, mark, err
}

// OpenMesh opens the controller listener and returns the transport configuration for connections to other nodes. It
// returns nil for a single broker that cannot be joined. serve handles the calls of other brokers.
func (m *Member) OpenMesh(serve func(ctx context.Context, from int32, body []byte) ([]byte, error)) (*transport.Config, error) {
	s := m.cfg.Settings
	if !m.cfg.Plan.Joins {
		return nil, nil
	}
	gate, err := m.newNodeGate(s, m.stored)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", settings.ErrInvalid, err)
	}
	listener, err := protocol.Listen(m.cfg.Listen, m.cfg.Plan.Controller.Address())
	if err != nil {
		return nil, fmt.Errorf("listeners: %s: %w", m.cfg.Plan.Controller.Name, err)
	}
	e := gate.endpoint
	m.cfg.Endpoints.Add(e)
	m.address = m.nodeAddress(s.NodeID, e, listener.Addr())
	gate.warnIfOpen(listener.Addr())
	config := &transport.Config{
		ClusterID: s.ClusterID, Secret: gate.login.secret, Second: gate.secondConfig(), Address: m.address, Call: serve,
		Listener: nodeListener{listener, e, m.cfg.Authorizer != nil || gate.second != nil},
		Dial:     func(ctx context.Context, address string) (net.Conn, error) { return m.dialNode(ctx, e, address) },
	}
	m.guard = newFoundingGuard(m)
	config.Introducer = m.guard
	if gate.needsPermission || gate.closed {
		config.Admit = gate.admit
	}
	if gate.needsPermission || gate.second != nil {
		m.gate = gate
	}
	return config, nil
}

// AttachNode connects node, which was opened with the result of OpenMesh, to the stored and the configured nodes. It does not
// save the configured ones, because a wrong list must leave no memory of a cluster.
func (m *Member) AttachNode(node *replication.Node) {
	m.node = node
	if !m.cfg.Plan.Joins {
		return
	}
	m.known = map[int32]string{}
	maps.Copy(m.known, m.stored.Nodes)
	maps.Copy(m.known, m.cfg.Plan.VoterAddresses())
	node.SetPeers(m.known)
}

// AttachMetadata provides the open metadata. Until then, the connections of other nodes wait, or a founder refuses them.
func (m *Member) AttachMetadata(metadata *cluster.Metadata) {
	m.metadata = metadata
	close(m.opened)
	if m.founder != nil {
		m.node.Mesh().Redial()
	}
}

// awaitMetadata blocks until the metadata is open. It returns false at once if this broker is a founder that has not decided,
// because that decision needs the other nodes.
//
// Errors: errStarting if ctx is done first.
func (m *Member) awaitMetadata(ctx context.Context) (isOpen bool, err error) {
	select {
	case <-m.examined:
	case <-ctx.Done():
		return false, errStarting
	}
	if m.founder != nil && m.founder.current() == undecided {
		return false, nil
	}
	select {
	case <-m.opened:
		return true, nil
	case <-ctx.Done():
		return false, errStarting
	}
}

// Run starts the member's goroutines in tasks. They end when ctx is done.
func (m *Member) Run(ctx context.Context, tasks *sync.WaitGroup) {
	if m.cfg.Plan.Joins {
		tasks.Go(func() { m.metadata.KeepMembers(ctx, m.node.Hears) })
		tasks.Go(func() { m.guard.announce(ctx) })
	}
	if m.gate != nil {
		tasks.Go(func() { m.gate.run(ctx) })
	}
}

// Address returns the address at which other nodes reach this one. It is empty for a single broker.
func (m *Member) Address() string { return m.address }

// Conflict returns the conflict with another cluster that keeps this broker from serving clients, or nil if there is none.
func (m *Member) Conflict() error { return m.guard.checkDisplaced() }

// Displaced returns a channel that is closed once Conflict returns an error. It is nil for a single broker.
func (m *Member) Displaced() <-chan struct{} {
	if m.guard == nil {
		return nil
	}
	return m.guard.displaced
}

func (m *Member) nodeID() int32 { return m.cfg.Settings.NodeID }

func (m *Member) image() *cluster.Image { return m.metadata.Image() }
