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
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/broker/internal/membership"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/broker/internal/settings"
	registrystore "github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/broker/share"
	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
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
)

// A core has the parts of one running broker. Other packages use it through a Broker.
//
// Requests run in the goroutines of their connections, and topics.run applies changes of the metadata. The components
// have goroutines of their own, which Close stops.
//
// openCore sets the fields, and they are not assigned again. Each component synchronizes its own state.
type core struct {
	cfg     Config
	plan    settings.Plan
	logger  *slog.Logger
	events  event.Sink
	metrics *metrics
	life    lifecycle
	clock   appliedClock

	// Storage and the cluster.
	dir              string
	lock             io.Closer // of dir
	fileCounter      fileCounter
	fileReservations fileReservations
	internalRefusals refusalLog
	member           *membership.Member
	node             *replication.Node
	metadata         *cluster.Metadata
	caughtUp         bool // at startup, the metadata was as recent as the controller's
	topics           *topics

	// Coordinators.
	txns           *txn.Coordinator
	markerSessions *txn.Sessions
	unverified     unverifiedBatches
	groups         *group.Coordinator
	shares         *share.Leader
	retries        awaitedRetries
	shareStates    *sharestore.Coordinator // uses no resources until there is a share group
	schemas        registrystore.Leader

	// Clients.
	listening     []net.Addr
	endpoints     *server.Endpoints // those of plan.Listen, then those for other nodes, if any
	clientGate    server.Gate
	server        *server.Server // nil until the last step of the start
	table         *protocol.Table
	authorizer    *access.Authorizer // nil if every client may do everything
	decompressing decompressions
	fetches       fetchState
	strict        *strictMode // nil unless oncelog.strict is set
}

// A lifecycle tracks how far a broker has started or stopped, and owns its background tasks.
type lifecycle struct {
	serving   chan struct{}                 // closed once the broker can serve calls of other nodes
	following atomic.Bool                   // new topics are opened as they appear in the metadata
	server    atomic.Pointer[server.Server] // core.server, for calls of other nodes that can arrive before it is set
	cancel    context.CancelFunc            // stops tasks
	tasks     sync.WaitGroup
	closed    chan struct{} // closed by the first Close
	closing   iomutex.Mutex // held during Close

	allowElections func() // lets this broker become the leader of partitions; called once it has registered
}

// openCore implements [Open].
func openCore(ctx context.Context, cfg Config) (*core, error) {
	b := &core{
		cfg:            cfg.WithDefaults(),
		life:           lifecycle{serving: make(chan struct{}), closed: make(chan struct{}), closing: iomutex.New()},
		clock:          appliedClock{mu: iomutex.New()},
		fileCounter:    fileCounter{read: openFiles},
		markerSessions: new(txn.Sessions),
		fetches:        fetchState{sessions: newSessionCache()},
	}
	b.logger = b.cfg.Logger
	b.decompressing = newDecompressions()
	if b.cfg.Providers == nil {
		var err error
		if b.cfg.Properties, b.cfg.Providers, err = ResolveProperties(b.cfg.Properties, b.cfg.FS, nil); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
	}
	s, err := settings.New(b.cfg.Properties, nil, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if b.plan, err = s.Plan(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if err := s.CheckProtection(b.plan, b.cfg.providers()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	b.endpoints = &server.Endpoints{FS: b.cfg.FS, Dial: b.cfg.Dial, Image: b.image, Logger: b.logger}
	if err := b.endpoints.Open(b.plan.Listen, s); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if b.cfg.Events == nil && s.EventsKept > 0 {
		b.cfg.Events = event.NewRing(int(s.EventsKept))
	}
	b.events = b.cfg.Events.Sink(s.NodeID)
	b.authorizer, err = access.New(s, access.Config{
		Image: b.image, Events: b.events, Logger: b.logger,
		Go: func(task func(context.Context)) { b.server.Go(task) }, // the server exists before the first request
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	s.Warn(b.logger, b.cfg.providers())
	b.checkInternal(s)
	if b.events.On() {
		b.fetches.history = fetching.NewHistory(s.NodeID)
	}
	if s.Strict {
		b.startStrictMode()
	}
	b.metrics = newMetrics(b)
	b.topics = newTopics(b, s)
	if b.authorizer.DeniesByDefault() && !b.authorizer.HasSuperUsers() {
		b.logger.Warn("authorizer.class.name is set without super.users: only users whom an ACL already allows it can grant permissions")
	}
	b.member = membership.New(membership.Config{
		Settings: s, Plan: b.plan, Endpoints: b.endpoints, Authorizer: b.authorizer, JoinCall: peerJoin,
		FS: b.cfg.FS, Listen: b.cfg.Listen, Dial: b.cfg.Dial, Logger: b.logger,
	})
	if err := b.start(ctx, s); err != nil {
		return nil, errors.Join(err, b.Close(context.WithoutCancel(ctx)))
	}
	b.warnOfMovedClock()
	b.emitBrokerState("started")
	return b, nil
}

// start starts all layers in order, from storage to listeners. If it fails, the caller must call Close to stop the
// parts that have started.
func (b *core) start(ctx context.Context, s *settings.Broker) error {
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
	b.life.cancel = cancel
	b.clock.ahead = b.ClockAhead() // a broker that has just started has no clock changes to apply
	// The same image decides which replicas are removed and which are opened, so that none is left out of both.
	image := b.image()
	if err := b.removeStalePartitions(ctx, s.LogDirs[0], image); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	release, err := b.reserveFilesAtStart()
	defer release()
	if err != nil {
		return err
	}
	close(b.life.serving)
	b.topics.reconcile(ctx, image)
	b.life.following.Store(true)
	b.life.tasks.Go(func() { b.topics.run(background) })
	b.member.Run(background, &b.life.tasks)
	b.life.tasks.Go(func() { (&controller{b: b}).run(background) })
	b.life.tasks.Go(func() { b.keepSchemas(background) })
	if b.endpoints.AnyUsesTLS() {
		b.life.tasks.Go(func() { b.endpoints.WatchCertificates(background, b.settings) })
	}
	if err := b.listen(ctx, s); err != nil {
		return err
	}
	if b.plan.Joins {
		b.life.tasks.Go(func() { b.disconnectWhenDisplaced(background) })
		b.life.tasks.Go(func() { b.warnOfMissingLeaders(background) })
	}
	return nil
}

// listen opens the client listeners, registers their addresses in the cluster metadata, waits for partition leaders,
// and starts accepting connections.
func (b *core) listen(ctx context.Context, s *settings.Broker) error {
	b.server = server.New(server.Config{
		Table: b.table, Settings: b.settings, Logger: b.logger, Events: b.events,
		Quotas: server.NewQuotas(b.image, b.settings), Gate: &b.clientGate, HasHistory: b.fetches.history != nil,
		Served: b.metrics.request, Silent: b.forgetFetcher, Ended: b.endConnection,
	})
	b.life.server.Store(b.server)
	if b.cfg.ClientsWait {
		b.clientGate.Apply(server.GateRequest{Client: rand.Text()}, nil)
	}
	var opened []net.Listener
	closeAll := func() {
		for _, l := range opened {
			_ = l.Close() // it has accepted no connection
		}
	}
	node := cluster.Broker{ID: s.NodeID, Rack: s.Rack, Address: b.member.Address()}
	for _, l := range b.plan.Listen {
		listener, err := protocol.Listen(b.cfg.Listen, l.Address())
		if err != nil {
			closeAll()
			return fmt.Errorf("listeners: %s: %w", l.Name, err)
		}
		opened = append(opened, listener)
		b.listening = append(b.listening, listener.Addr())
		host, port := b.registeredAddress(l, listener.Addr())
		node.Listeners = append(node.Listeners, cluster.Listener{Name: l.Name, Protocol: s.ProtocolOf(l.Name), Host: host, Port: port})
	}
	if err := b.register(ctx, node); err != nil {
		closeAll()
		return fmt.Errorf("register the broker: %w", err)
	}
	b.life.allowElections()
	if err := cmp.Or(b.awaitLeaders(ctx), b.member.Conflict()); err != nil {
		closeAll()
		return err
	}
	b.keepReserve()
	for i, l := range opened {
		b.server.Serve(l, b.endpoints.At(i))
		b.logger.Info("listening", "listener", b.plan.Listen[i].Name, "address", l.Addr().String())
		b.warnIfOpen(b.plan.Listen[i].Name, b.endpoints.At(i), l.Addr())
	}
	return nil
}

// warnIfOpen logs a warning if a listener for clients, bound to at, lets other machines use the broker without a login.
// An authorizer prevents that only if it denies the anonymous user what no ACL allows.
func (b *core) warnIfOpen(name string, e *server.Endpoint, at net.Addr) {
	if ip := net.ParseIP(hostport.Host(at)); ip == nil || ip.IsLoopback() || e.Identifies() {
		return
	}
	var despite string
	switch {
	case b.authorizer == nil:
	case b.authorizer.IsSuperUser(protocol.Anonymous):
		despite = ", because super.users includes " + protocol.Anonymous
	case !b.authorizer.DeniesByDefault():
		despite = " everything that has no ACL, because allow.everyone.if.no.acl.found is true"
	default:
		return
	}
	b.logger.Warn("the listener is open to the network without authentication: every client that reaches it can read, write and delete"+
		despite+". To require a login, set the protocol of the listener to SASL_SSL (listener.security.protocol.map)",
		"listener", name, "address", at.String())
}

// disconnectWhenDisplaced disconnects all clients once another cluster claims this broker's
// address. Clients of that cluster would get producer ids and offsets from the wrong history.
func (b *core) disconnectWhenDisplaced(ctx context.Context) {
	select {
	case <-b.member.Displaced():
	case <-ctx.Done():
		return
	}
	b.logger.Error("this broker no longer serves clients, because a running cluster with other data has it as a member. "+
		"To join that cluster, stop this broker and start it with an empty data directory", "error", b.member.Conflict())
	if err := b.server.Disconnect(); err != nil {
		b.logger.Error("could not close a listener", "error", err)
	}
}

// register records this broker in the cluster metadata, checks the cluster id, and sets the feature levels of Config.Features.
// Only ctx limits it.
func (b *core) register(ctx context.Context, node cluster.Broker) error {
	if _, err := b.metadata.RegisterBroker(ctx, node); err != nil {
		return err
	}
	if want, is := b.settings().ClusterID, b.ClusterID(); b.plan.Joins && is != want {
		return fmt.Errorf("the directory belongs to cluster.id %q, not %q: set that cluster.id, or use another directory: %w",
			is, want, ErrConfig)
	}
	for name, level := range b.cfg.Features {
		err := b.metadata.SetFeature(ctx, name, level)
		for kerr.IsRetriable(err) && sleep.For(ctx, coordinatorRetry) { // setting a level twice stores it once
			err = b.metadata.SetFeature(ctx, name, level)
		}
		if err != nil {
			return err
		}
	}
	return b.topics.awaitOffset(ctx, b.image().Offset)
}

// Close implements [Broker.Close].
func (b *core) Close(ctx context.Context) error {
	b.life.closing.Lock()
	defer b.life.closing.Unlock()
	if b.isClosing() {
		return nil
	}
	close(b.life.closed)
	var all []error
	if b.server != nil && ctx.Err() == nil { // a done context means that the broker is killed
		b.emitBrokerState("stopped")
	}
	b.handOver(ctx)
	if b.server != nil {
		b.linger(ctx)
		all = append(all, b.server.Stop(ctx, b.stopBackgroundWork))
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
	if b.server != nil {
		b.server.Buffers().Close()
	}
	return errors.Join(all...)
}

// isClosing reports whether Close has been called.
func (b *core) isClosing() bool {
	select {
	case <-b.life.closed:
		return true
	default:
		return false
	}
}

// stopBackgroundWork stops the broker's background tasks and coordinators. Operations that wait for the metadata log or
// a coordinator's log fail, because without a majority they could wait forever. It is safe to call more than once.
func (b *core) stopBackgroundWork() {
	if b.life.cancel != nil {
		b.life.cancel()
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
	b.life.tasks.Wait()
	b.schemas.Resign()
}

// Addr implements [Broker.Addr].
func (b *core) Addr() net.Addr { return b.listening[0] }

// Events implements [Broker.Events].
func (b *core) Events() *event.Ring { return b.cfg.Events }

// NodeID implements [Broker.NodeID].
func (b *core) NodeID() int32 { return b.nodeID() }

// ClusterID implements [Broker.ClusterID].
func (b *core) ClusterID() string { return b.image().ClusterID }

// settings returns the settings that are currently in effect.
func (b *core) settings() *settings.Broker { return b.topics.load().settings }

// image returns this node's latest snapshot of the cluster metadata.
func (b *core) image() *cluster.Image { return b.metadata.Image() }

func (b *core) nodeID() int32 { return b.settings().NodeID }

// permissionsOf returns the permissions of the client whose request is in ctx.
func (b *core) permissionsOf(ctx context.Context) *access.Permissions {
	return b.authorizer.For(ctx)
}

func nodeName(id int32) string { return strconv.Itoa(int(id)) }

// logUnexpected logs err with the message what if it is an unexpected error, whose text the client does not receive. It
// ignores nil and ordinary Kafka errors.
func (b *core) logUnexpected(what string, err error, attributes ...any) {
	var batch *record.Invalid // its text is in the response, even if the code is UNKNOWN_SERVER_ERROR
	if protocol.Unexpected(err) && !errors.As(err, &batch) {
		b.logger.Error(what, append(attributes, "error", err)...)
	}
}
