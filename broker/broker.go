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

	// lockName is the lock file that prevents two processes from using one data directory.
	lockName = ".lock"
	// decompressBudget limits the total memory that all requests use for decompressed batches.
	decompressBudget = 256 << 20
	// decodeBudget limits the total memory of all decoded requests.
	decodeBudget = 256 << 20
)

// A Broker is one running Kafka broker.
//
// Requests run in the goroutines of their connections, and topics.run applies changes of the metadata. The components
// have goroutines of their own, which Close stops.
//
// Open sets the fields, and most of them are not assigned again. The exceptions are met and clock, which their mutexes
// guard, and the atomic flags. Fields that hold a component by value (schemas, clientGate, fetchers, pausedReplicas,
// readerEvents and fileCounter) also change, and synchronize their own state.
type Broker struct {
	cfg    Config
	logger *slog.Logger
	events event.Sink
	plan   listenerPlan
	lock   io.Closer

	node     *replication.Node
	metadata *cluster.Metadata
	caughtUp bool // at startup, the metadata was as recent as the controller's
	topics   *topics
	txns     *txn.Coordinator
	groups   *group.Coordinator
	shares   *share.Leader
	// shareStates is the share coordinator. It uses no resources until there is a share group.
	shareStates *sharestore.Coordinator
	schemas     registrystore.Leader

	table         *protocol.Table
	server        *server
	clientGate    clientGate
	buffers       *bufferPool
	sessions      *sessionCache
	fetchers      fetching.Tracker
	history       *fetching.History // nil if events are off
	authorizer    *authorizer       // nil if every client may do everything
	quotas        *quotas
	decompressing *record.Budget
	metrics       *metrics
	listening     []net.Addr
	endpoints     []*endpoint // those of plan.listen, then the one for other nodes, if any
	dir           string
	address       string         // where other nodes reach this one; empty for a single broker
	gate          *nodeGate      // nil if every node may connect
	guard         *foundingGuard // nil for a single broker

	pausedReplicas replicaPauses
	readerEvents   readerEventLimit

	metMu     sync.Mutex // guards met and its copy in the data directory
	met       map[int32]string
	dismissed atomic.Bool // this broker's removal from the cluster has been logged

	openFiles      func() (open, limit int, err error)
	fileCounter    fileCounter
	markerSessions *txn.Sessions
	serving        chan struct{}      // closed once the broker can serve calls of other nodes
	following      atomic.Bool        // new topics are opened as they appear in the metadata
	clockMu        iomutex.Mutex      // held while the broker applies a change of the clock; guards clock
	clock          time.Duration      // how far ahead the clock was when this broker last applied it
	cancel         context.CancelFunc // stops the background tasks
	tasks          sync.WaitGroup
	closed         chan struct{} // closed by the first Close
	once           sync.Once
}

// Open starts a broker and returns once it is listening. ctx limits only the startup.
//
// Errors: ErrConfig for invalid settings, which are reported together; a data directory that another process has locked
// or that a newer release wrote; a listener that cannot be opened.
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
		b.logger.Warn("these settings have no effect", "names", withSuggestions(unknown))
	}
	b.warnOfTextPlaceholders(b.cfg.Properties)
	b.warnOfZooKeeper(s)
	b.warnOfSelector(s)
	b.checkInternal(s)
	if b.cfg.Events == nil && s.eventsKept > 0 {
		b.cfg.Events = event.NewRing(int(s.eventsKept))
	}
	b.events = b.cfg.Events.Sink(s.nodeID)
	if b.events.On() {
		b.history = fetching.NewHistory(s.nodeID)
	}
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

// WithDefaults returns a copy of c with defaults for FS, Logger, Listen and Dial where they are nil.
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

// start starts all layers in order, from storage to listeners. If it fails, the caller must call Close to stop the
// parts that have started.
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
	b.clock = b.ClockAhead() // a broker that has just started has no clock changes to apply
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

// listen opens the client listeners, registers their addresses in the cluster metadata, waits for partition leaders,
// and starts accepting connections.
func (b *Broker) listen(ctx context.Context, s *settings) error {
	b.server = newServer(b.table, b.settings, b.logger, b.buffers)
	b.server.observe = b.metrics.request
	b.server.quotas = b.quotas
	b.server.hasHistory = b.history != nil
	b.server.clientGate = &b.clientGate
	if b.cfg.ClientsWait {
		b.clientGate.apply(gateRequest{Client: rand.Text()}, nil)
	}
	b.server.ended, b.server.silent = b.shares.EndConnection, b.forgetFetcher
	var opened []net.Listener
	closeAll := func() {
		for _, l := range opened {
			_ = l.Close() // it has accepted no connection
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
		host, port := b.registeredAddress(l, listener.Addr())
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

// register records this broker in the cluster metadata, checks the cluster id, and sets the feature levels of Config.Features.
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

// Close stops the broker. It stops accepting connections, ends waiting requests, and lets requests in progress finish
// until ctx is done. Further calls do nothing.
func (b *Broker) Close(ctx context.Context) error {
	var all []error
	b.once.Do(func() {
		close(b.closed)
		if b.server != nil && ctx.Err() == nil { // a done context means that the broker is killed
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

// stopBackgroundWork stops the broker's background tasks and coordinators. Operations that wait for the metadata log or
// a coordinator's log fail, because without a majority they could wait forever. It is safe to call more than once.
func (b *Broker) stopBackgroundWork() {
	if b.cancel != nil {
		b.cancel()
	}
	// Only a coordinator's Close interrupts its appends, so close the coordinators before waiting for the tasks that call them.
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

// Addr returns the address of the first listener, with the port that it is actually bound to.
func (b *Broker) Addr() net.Addr { return b.listening[0] }

// Events returns the ring buffer that records this broker's events, or nil if it records none.
func (b *Broker) Events() *event.Ring { return b.cfg.Events }

// NodeID returns the broker's id (node.id).
func (b *Broker) NodeID() int32 { return b.nodeID() }

// ClusterID returns the id of the cluster.
func (b *Broker) ClusterID() string { return b.image().ClusterID }

// settings returns the settings that are currently in effect.
func (b *Broker) settings() *settings { return b.topics.load().settings }

// image returns this node's latest snapshot of the cluster metadata.
func (b *Broker) image() *cluster.Image { return b.metadata.Image() }

func (b *Broker) nodeID() int32 { return b.settings().nodeID }

func nodeName(id int32) string { return strconv.Itoa(int(id)) }

// logUnexpected logs err with the message what if it is an unexpected error, whose text the client does not receive. It
// ignores nil and ordinary Kafka errors.
func (b *Broker) logUnexpected(what string, err error, attributes ...any) {
	var batch *record.Invalid // its text is in the response, even if the code is UNKNOWN_SERVER_ERROR
	if protocol.Unexpected(err) && !errors.As(err, &batch) {
		b.logger.Error(what, append(attributes, "error", err)...)
	}
}
