package rig

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Rig holds the brokers that Open has opened. It is safe for concurrent use, and the zero value is empty.
type Rig struct {
	// Plain leaves the brokers' file system and network unwrapped: no fault can be injected there, and they are as fast as
	// without a rig.
	Plain bool

	outages Outages
	holds   inject.Holds
	ports   freeport.Reservation // of OpenMemory

	mu      sync.Mutex        // guards the fields below
	members map[int32]*member // by node id
	links   map[link]*gate    // links that have been cut or slowed
	closed  bool
}

// A member is one broker, running or not, with its faulty disk and its gates.
type member struct {
	rig       *Rig
	id        atomic.Int32
	config    broker.Config
	disk      *vfs.Err      // injects the errors of the disk
	slowDisk  *vfs.Err      // wraps disk and injects the delays, because a vfs.Err applies only one rule
	paused    gate          // of all connections
	isolated  gate          // of those with other brokers
	lifecycle iomutex.Mutex // held while the broker is started or stopped

	properties map[string]string // replace those of config at a start; guarded by lifecycle

	mu     sync.Mutex     // guards the fields below
	broker *broker.Broker // nil while it is not running
	faults []*diskFault
	delay  time.Duration // that slowDisk has now
	start  *start        // the newest; nil if there was none

	suspensions int // the faults of the disk have no effect while it is above 0
}

// Open starts a broker with config, adds it to the brokers that r controls, and returns it. Unless r.Plain is set, it
// wraps the broker's disk and network for fault injection.
func (r *Rig) Open(ctx context.Context, config broker.Config) (*broker.Broker, error) {
	m := &member{rig: r, lifecycle: iomutex.New()}
	config = config.WithDefaults()
	m.disk = vfs.NewErr(config.FS)
	m.slowDisk = vfs.NewErr(m.disk)
	if !r.Plain {
		m.installHooks(&config)
	}
	m.config = config
	m.properties = config.Properties
	m.config.ClientsWait = false // after a restart, it serves clients immediately
	b, err := broker.Open(ctx, config)
	if err != nil {
		return nil, err
	}
	m.id.Store(b.NodeID())
	m.set(b)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		r.members = map[int32]*member{}
	}
	r.members[b.NodeID()] = m
	return b, nil
}

// OpenAll opens brokers concurrently, because none is ready before a majority runs. If it fails, Close stops those that did start.
func (r *Rig) OpenAll(ctx context.Context, configs ...broker.Config) error {
	starting, ctx := errgroup.WithContext(ctx)
	for _, config := range configs {
		starting.Go(func() error {
			_, err := r.Open(ctx, config)
			return err
		})
	}
	return starting.Wait()
}

// installHooks replaces FS, Listen, Dial and HoldTransaction in config with versions through which faults are injected
// into this broker.
func (m *member) installHooks(config *broker.Config) {
	listen, dial, hold := config.Listen, config.Dial, config.HoldTransaction
	config.FS = m.slowDisk
	config.Listen = func(network, address string) (net.Listener, error) {
		l, err := listen(network, address)
		if err != nil {
			return nil, err
		}
		gates := []*gate{&m.paused}
		if forNodes(config.Properties, address) {
			gates = append(gates, &m.isolated)
		}
		return gatedListener{l, gates}, nil
	}
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) { // other nodes only
		in, out := []*gate{&m.paused, &m.isolated}, []*gate{&m.paused, &m.isolated}
		linkIn, linkOut := m.linksWith(address)
		if linkIn != nil {
			in, out = append(in, linkIn), append(out, linkOut)
		}
		err := pass(slices.Concat(in, out), func(opens <-chan struct{}) error { // a handshake needs both ways
			select {
			case <-opens:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		if err != nil {
			return nil, err
		}
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if linkIn != nil {
			c = newSlowConn(c, linkIn, linkOut, out)
		}
		return behind(c, in, out), nil
	}
	config.HoldTransaction = func(ctx context.Context, txid, topic string, partition int32) {
		if hold != nil {
			hold(ctx, txid, topic, partition)
		}
		m.rig.holds.Await(ctx, m.id.Load(), txid, topic, partition)
	}
}

// forNodes reports whether the listener at address is a controller listener, which other brokers use instead of clients.
func forNodes(properties map[string]string, address string) bool {
	for l := range strings.SplitSeq(properties["listeners"], ",") {
		name, at, _ := strings.Cut(strings.TrimSpace(l), "://")
		if at == address {
			return slices.Contains(strings.Split(strings.ReplaceAll(properties["controller.listener.names"], " ", ""), ","), name)
		}
	}
	return false
}

// Brokers returns the running brokers, sorted by node ID.
func (r *Rig) Brokers() (all []*broker.Broker) {
	for _, m := range r.all() {
		if b := m.alive(); b != nil {
			all = append(all, b)
		}
	}
	return all
}

// ByHealth returns the running brokers in the order in which to ask them: first those without a
// fault, then those with a disk fault, which can keep their metadata out of date, and last those
// that are paused or isolated.
func (r *Rig) ByHealth() []*broker.Broker {
	var healthy, reachable, unreachable []*broker.Broker
	for _, m := range r.all() {
		switch b := m.alive(); {
		case b == nil:
		case m.paused.isShut() || m.isolated.isShut():
			unreachable = append(unreachable, b)
		case m.hasDiskFault():
			reachable = append(reachable, b)
		default:
			healthy = append(healthy, b)
		}
	}
	return slices.Concat(healthy, reachable, unreachable)
}

// Healthy returns the first broker of ByHealth, or nil if none runs.
func (r *Rig) Healthy() *broker.Broker {
	if running := r.ByHealth(); len(running) > 0 {
		return running[0]
	}
	return nil
}

// WaitReady waits until each broker that runs knows all topics, and where all others are.
func (r *Rig) WaitReady(ctx context.Context) error { return broker.WaitAllReady(ctx, r.Brokers()...) }

// Broker returns the broker with this node ID, or nil if it is not running or does not exist.
func (r *Rig) Broker(id int32) *broker.Broker {
	m, err := r.find(id)
	if err != nil {
		return nil
	}
	return m.alive()
}

// State returns "down", "paused" or "isolated" after such a fault, or "" if the broker is healthy or does not exist.
func (r *Rig) State(id int32) string {
	m, err := r.find(id)
	switch {
	case err != nil:
		return ""
	case m.alive() == nil:
		return "down"
	case m.paused.isShut():
		return "paused"
	case m.isolated.isShut():
		return "isolated"
	}
	return ""
}

// Outages returns the tracker of which of r's brokers are killed, paused or isolated by fault rules and commands.
func (r *Rig) Outages() *Outages { return &r.outages }

// Handler returns an HTTP handler that delegates to the current broker.Handler of the node id, across restarts. It
// responds with 503 while the broker is down.
func (r *Rig) Handler(id int32) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		b := r.Broker(id)
		if b == nil {
			http.Error(w, fmt.Sprintf("broker %d is not running", id), http.StatusServiceUnavailable)
			return
		}
		b.Handler().ServeHTTP(w, request)
	})
}

// Close ends all faults and closes the running brokers concurrently.
func (r *Rig) Close(ctx context.Context) error {
	defer r.ports.Release()
	r.mu.Lock()
	r.closed = true
	members := slices.Collect(maps.Values(r.members))
	r.mu.Unlock()
	r.holds.Close()
	for _, g := range r.allLinks() {
		g.open()
		g.slow(0)
	}
	var closing errgroup.Group
	for _, m := range members {
		closing.Go(func() error { return m.close(ctx) })
	}
	return closing.Wait()
}

// all returns the records of all brokers, whether they run or not, sorted by node ID.
func (r *Rig) all() []*member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.members), func(a, b *member) int { return int(a.id.Load() - b.id.Load()) })
}

func (m *member) alive() *broker.Broker {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.broker
}

func (m *member) set(b *broker.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.broker = b
}

// emitState emits a Broker event with the state that a fault has caused, because the broker cannot report that itself.
func (m *member) emitState(state string) {
	e := event.Of(event.Broker)
	e.State = state
	m.config.Events.Sink(m.id.Load()).Add(&e)
}
