package broker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/auth"
	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/fetching"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/broker/share"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/iomutex"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

const (
	offsetsTopic = "__consumer_offsets"
	txnTopic     = "__transaction_state"
	shareTopic   = "__share_group_state"

	// lockName keeps two processes off one folder.
	lockName = ".lock"
	// decompressBudget bounds what all requests together hold decompressed.
	decompressBudget = 256 << 20
	// decodeBudget bounds what all requests together hold decoded.
	decodeBudget = 256 << 20
)

// A Broker is one running Kafka broker.
//
// Requests run in the goroutines of their connections. topics.run follows the
// metadata. Everything below keeps goroutines of its own, which Close ends. The
// fields do not change after Open.
type Broker struct {
	cfg    Config
	logger *slog.Logger
	events event.Sink
	plan   listenerPlan
	lock   io.Closer

	node     *replication.Node
	metadata *cluster.Metadata
	caughtUp bool // the metadata was as new as the controller's at the start
	topics   *topics
	txns     *txn.Coordinator
	groups   *group.Coordinator
	shares   *share.Leader
	// shareStates is the share coordinator. It needs nothing before the first share group.
	shareStates *sharestore.Coordinator
	schemas     registrystore.Leader

	table         *protocol.Table
	server        *server
	turns         turns
	buffers       *bufferPool
	sessions      *sessionCache
	fetchers      fetching.Tracker
	authorizer    *authorizer // nil: everybody may do everything
	quotas        *quotas
	decompressing *record.Budget
	metrics       *metrics
	listening     []net.Addr
	endpoints     []*endpoint // those of plan.listen, then that of the nodes if there is one
	dir           string
	address       string         // where other nodes reach this one; empty when it is alone
	gate          *nodeGate      // nil: every node may connect
	guard         *foundingGuard // nil: this broker is alone

	pausedReplicas replicaPauses
	readerEvents   readerEventLimit

	meeting   sync.Mutex // guards met, and what the folder remembers of it
	met       map[int32]string
	dismissed atomic.Bool // it was said that this broker was taken off the cluster

	openFiles      func() (open, limit int, err error)
	fileCounter    fileCounter
	markerSessions *txn.Sessions
	serving        chan struct{}      // closed when other nodes may ask
	following      atomic.Bool        // new topics are opened as the metadata brings them
	clockMu        iomutex.Mutex      // held while the broker applies a change of the clock; guards clock
	clock          time.Duration      // how far the clock was ahead when this broker last followed it
	cancel         context.CancelFunc // of the background work
	tasks          sync.WaitGroup
	closed         chan struct{} // closed by the first Close
	once           sync.Once
}

// Open starts a broker and returns once it listens. The context bounds the
// start only.
//
// Errors: of the settings, all of them together; of the folder, when another
// process has it or a newer program wrote it; of the listeners.
func Open(ctx context.Context, cfg Config) (*Broker, error) {
	b := &Broker{cfg: cfg.WithDefaults(), closed: make(chan struct{}), serving: make(chan struct{}), clockMu: iomutex.New(), markerSessions: new(txn.Sessions), buffers: new(bufferPool), sessions: newSessionCache()}
	b.openFiles = b.fileCounter.count
	b.logger = b.cfg.Logger
	b.decompressing = record.NewBudget(decompressBudget)
	if b.cfg.Providers == nil {
		var err error
		if b.cfg.Properties, b.cfg.Providers, err = ResolveProperties(b.cfg.Properties, b.cfg.FS, nil); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
	}
	s, err := newSettings(b.cfg.Properties, nil, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if err := auth.CheckClasses(b.cfg.Properties); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if b.plan, err = s.plan(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	for _, l := range b.plan.listen {
		e, err := b.newEndpoint(l.name, s)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		b.endpoints = append(b.endpoints, e)
	}
	if b.authorizer, err = newAuthorizer(s); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if unknown := unknownNames(b.cfg.Properties); len(unknown) > 0 {
		b.logger.Warn("these settings have no effect", "names", explained(unknown))
	}
	b.warnOfTextPlaceholders(b.cfg.Properties)
	b.warnOfZooKeeper(s)
	b.warnOfSelector(s)
	b.checkInternal(s)
	if b.cfg.Events == nil && s.eventsKept > 0 {
		b.cfg.Events = event.NewRing(int(s.eventsKept))
	}
	b.events = b.cfg.Events.Sink(s.nodeID)
	b.metrics = newMetrics(b)
	b.topics = newTopics(b, s)
	if b.authorizer != nil && len(b.authorizer.superUsers) == 0 {
		b.logger.Warn("authorizer.class.name is set without super.users: only users whom an ACL already allows it can grant permissions")
	}
	b.quotas = &quotas{b: b}
	if err := b.start(ctx, s); err != nil {
		return nil, errors.Join(err, b.Close(context.WithoutCancel(ctx)))
	}
	b.warnOfMovedClock()
	b.emitBrokerState("started")
	return b, nil
}

// WithDefaults fills in the doors to the system that are not set.
func (c Config) WithDefaults() Config {
	c.FS = cmp.Or(c.FS, vfs.OS)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Listen == nil {
		c.Listen = net.Listen
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	return c
}

// start brings up the layers from the disk to the sockets. What it leaves when
// it fails, Close ends.
func (b *Broker) start(ctx context.Context, s *settings) error {
	if err := b.openStorage(ctx, s); err != nil {
		return err
	}
	b.schemas.Logger = b.logger
	b.txns = b.newTxns(s)
	b.shareStates = b.newShareStates(s)
	groups, err := b.newGroups(s)
	if err != nil {
		return err
	}
	b.groups = groups
	b.shares = b.newShareLeader()
	if b.table, err = b.newTable(); err != nil {
		return err
	}
	background, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.clock = b.ClockAhead() // who was not open yet has nothing to catch up on
	if err := b.removeStalePartitions(ctx, s.logDirs[0]); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	close(b.serving)
	b.topics.reconcile(ctx, b.metadata.Image())
	b.following.Store(true)
	b.tasks.Go(func() { b.topics.run(background) })
	if b.plan.joins {
		b.tasks.Go(func() { b.metadata.KeepMembers(background, b.node.Hears) })
		b.tasks.Go(func() { b.guard.announce(background) })
	}
	if b.gate != nil {
		b.tasks.Go(func() { b.gate.run(background) })
	}
	b.tasks.Go(func() { (&controller{b: b}).run(background) })
	b.tasks.Go(func() { b.keepSchemas(background) })
	if slices.ContainsFunc(b.endpoints, func(e *endpoint) bool { return usesTLS(e.protocol) }) {
		b.tasks.Go(func() { b.watchCertificates(background) })
	}
	if err := b.listen(ctx, s); err != nil {
		return err
	}
	if b.guard != nil {
		b.tasks.Go(func() { b.guard.disconnectWhenDisplaced(background) })
	}
	return nil
}

// listen opens the listeners, makes their addresses known and serves.
func (b *Broker) listen(ctx context.Context, s *settings) error {
	b.server = newServer(b.table, b.settings, b.logger, b.buffers)
	b.server.observe = b.metrics.request
	b.server.quotas = b.quotas
	b.server.turns = &b.turns
	if b.cfg.ClientsWait {
		b.turns.follow(turnRequest{Client: rand.Text()}, nil)
	}
	b.server.ended, b.server.silent = b.shares.EndConnection, b.forgetFetcher
	var opened []net.Listener
	closeAll := func() {
		for _, l := range opened {
			_ = l.Close() // nothing was accepted on it
		}
	}
	node := cluster.Broker{ID: s.nodeID, Rack: s.rack, Address: b.address}
	for _, l := range b.plan.listen {
		listener, err := protocol.Listen(b.cfg.Listen, l.address())
		if err != nil {
			closeAll()
			return fmt.Errorf("listeners: %s: %w", l.name, err)
		}
		opened = append(opened, listener)
		b.listening = append(b.listening, listener.Addr())
		host, port := b.registered(l, listener.Addr())
		node.Listeners = append(node.Listeners, cluster.Listener{Name: l.name, Protocol: s.protocolOf(l.name), Host: host, Port: port})
	}
	if err := b.register(ctx, node); err != nil {
		closeAll()
		return fmt.Errorf("register the broker: %w", err)
	}
	if err := cmp.Or(b.awaitLeaders(ctx), b.guard.checkDisplaced()); err != nil {
		closeAll()
		return err
	}
	b.keepReserve()
	for i, l := range opened {
		b.server.serve(l, b.endpoints[i])
		b.logger.Info("listening", "listener", b.plan.listen[i].name, "address", l.Addr().String())
		if ip := net.ParseIP(hostOf(l.Addr())); ip != nil && !ip.IsLoopback() && !b.endpoints[i].identifies() && b.authorizer == nil {
			b.logger.Warn("the listener is open to the network without authentication: every client that reaches it can read, write and delete. To require a login, set the protocol of the listener to SASL_SSL (listener.security.protocol.map)", "listener", b.plan.listen[i].name, "address", l.Addr().String())
		}
	}
	return nil
}

// register makes the broker and its features known to the cluster.
func (b *Broker) register(ctx context.Context, node cluster.Broker) error {
	if _, err := b.metadata.RegisterBroker(ctx, node); err != nil {
		return err
	}
	if want, is := b.settings().clusterID, b.ClusterID(); b.plan.joins && is != want {
		return fmt.Errorf("the folder belongs to cluster.id %q, not %q: set that cluster.id, or name another folder: %w", is, want, ErrConfig)
	}
	for name, level := range b.cfg.Features {
		err := b.metadata.SetFeature(ctx, name, level)
		if name == cluster.ShareVersion && errors.Is(err, kerr.InvalidUpdateVersion) { // in a rolling upgrade, the last broker raises it
			b.logger.Warn("the feature keeps its level", "feature", name, "level", b.image().Feature(name), "error", err)
		} else if err != nil {
			return err
		}
	}
	return b.topics.awaitNewestMetadata(ctx)
}

// Close stops the broker: it accepts no more, ends waiting requests and lets
// those in progress be answered, until ctx ends. It may be called again.
func (b *Broker) Close(ctx context.Context) error {
	var all []error
	b.once.Do(func() {
		close(b.closed)
		if b.server != nil && ctx.Err() == nil { // else it is killed
			b.emitBrokerState("stopped")
		}
		b.handOver(ctx)
		if b.server != nil {
			all = append(all, b.server.stop(ctx, b.stopBackgroundWork))
		}
		b.stopBackgroundWork()
		if b.metadata != nil {
			all = append(all, b.metadata.Close())
		}
		if b.node != nil {
			all = append(all, b.node.Close(ctx))
		}
		if b.lock != nil {
			all = append(all, b.lock.Close())
		}
		b.buffers.close()
	})
	return errors.Join(all...)
}

// stopBackgroundWork ends the broker's own tasks, and fails what waits for the logs of the
// metadata and the coordinators: without a majority that might take for ever. It may be called again.
func (b *Broker) stopBackgroundWork() {
	if b.cancel != nil {
		b.cancel()
	}
	// Only its coordinator's Close ends an append. So each coordinator closes before the tasks that call it are waited for.
	if b.metadata != nil {
		b.metadata.Stop()
	}
	if b.shareStates != nil {
		b.shareStates.Close()
	}
	if b.shares != nil {
		b.shares.Close()
	}
	if b.groups != nil {
		b.groups.Close()
	}
	if b.txns != nil {
		b.txns.Close()
	}
	b.tasks.Wait()
	b.schemas.Resign()
}

// Addr is the address of the first listener, with its real port.
func (b *Broker) Addr() net.Addr { return b.listening[0] }

// Events is the ring that records this broker's events, nil when it records none.
func (b *Broker) Events() *event.Ring { return b.cfg.Events }

// NodeID is the broker's own id (node.id).
func (b *Broker) NodeID() int32 { return b.nodeID() }

// ClusterID is the id of the cluster.
func (b *Broker) ClusterID() string { return b.image().ClusterID }

// settings are those in force now.
func (b *Broker) settings() *settings { return b.topics.load().settings }

// image is the newest metadata.
func (b *Broker) image() *cluster.Image { return b.metadata.Image() }

func (b *Broker) nodeID() int32 { return b.settings().nodeID }

func nodeName(id int32) string { return strconv.Itoa(int(id)) }

// logUnexpected logs an error whose text the client does not get.
func (b *Broker) logUnexpected(what string, err error, attributes ...any) {
	var batch *record.Invalid // its text is in the answer, also where Kafka's code is UNKNOWN_SERVER_ERROR
	if protocol.Unexpected(err) && !errors.As(err, &batch) {
		b.logger.Error(what, append(attributes, "error", err)...)
	}
}
