package rig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/iomutex"
)

// A Rig holds the brokers that Open has opened. Any goroutine may use it; the zero value
// is empty.
type Rig struct {
	// Plain leaves the doors of the brokers as they are: no fault can be done to them, and
	// they are as fast as without a rig.
	Plain bool

	outages Outages

	mu      sync.Mutex        // guards the fields below
	members map[int32]*member // by node id
	links   map[link]*gate    // those that were cut or slow once
	holds   []*hold
	closed  bool
}

// A member is one broker, dead or alive, and its doors.
type member struct {
	rig       *Rig
	id        atomic.Int32
	config    broker.Config
	disk      *vfs.Err
	paused    gate          // of all connections
	isolated  gate          // of those with other brokers
	lifecycle iomutex.Mutex // held while the broker is started or stopped

	mu     sync.Mutex     // guards the fields below
	broker *broker.Broker // nil while it is dead
	faults []*[]vfs.Rule  // of the disk
	start  *start         // the newest; nil: there was none
}

// Open opens a broker as broker.Open does, with the rig in its doors.
func (r *Rig) Open(ctx context.Context, config broker.Config) (*broker.Broker, error) {
	m := &member{rig: r, lifecycle: iomutex.New()}
	config = config.WithDefaults()
	m.disk = vfs.NewErr(config.FS)
	if !r.Plain {
		m.enter(&config)
	}
	m.config = config
	m.config.ClientsWait = false // when it starts again, nobody goes first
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

// OpenAll opens brokers together, because none is ready before a majority runs. If it fails,
// Close ends those that did start.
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

// enter puts the member into the doors of its broker.
func (m *member) enter(config *broker.Config) {
	listen, dial := config.Listen, config.Dial
	config.FS = m.disk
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
		in, out := m.gatesTo(address)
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
		return behind(c, in, out), nil
	}
	config.HoldTransaction = m.awaitHolds
}

// forNodes says that nodes reach each other by a listener, not clients.
func forNodes(properties map[string]string, address string) bool {
	for l := range strings.SplitSeq(properties["listeners"], ",") {
		name, at, _ := strings.Cut(strings.TrimSpace(l), "://")
		if at == address {
			return slices.Contains(strings.Split(strings.ReplaceAll(properties["controller.listener.names"], " ", ""), ","), name)
		}
	}
	return false
}

// Brokers are those that run, by their node ids.
func (r *Rig) Brokers() (all []*broker.Broker) {
	for _, m := range r.all() {
		if b := m.alive(); b != nil {
			all = append(all, b)
		}
	}
	return all
}

// Healthy is a broker that runs, if possible one that can reach the others; nil if none runs.
func (r *Rig) Healthy() *broker.Broker {
	var any *broker.Broker
	for _, b := range r.Brokers() {
		if r.State(b.NodeID()) == "" {
			return b
		}
		any = b
	}
	return any
}

// WaitReady waits until each broker that runs knows all topics, and where all others are.
func (r *Rig) WaitReady(ctx context.Context) error { return broker.WaitAllReady(ctx, r.Brokers()...) }

// Broker is the one of a node id; nil while it is dead.
func (r *Rig) Broker(id int32) *broker.Broker {
	m, err := r.find(id)
	if err != nil {
		return nil
	}
	return m.alive()
}

// State is "down", "paused" or "isolated" after such a fault; "" for a broker that nothing
// ails, and for one that is none.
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

// Outages are those of these brokers.
func (r *Rig) Outages() *Outages { return &r.outages }

// Handler is the broker.Handler of a node, through all its lives.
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

// Close ends all faults and closes the brokers that live, together.
func (r *Rig) Close(ctx context.Context) error {
	r.mu.Lock()
	r.closed = true
	members, holds := slices.Collect(maps.Values(r.members)), r.holds
	r.holds = nil
	r.mu.Unlock()
	for _, h := range holds {
		close(h.over)
	}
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

var errClosed = errors.New("the brokers are being closed")

// all lists the members by their ids.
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

// emitState reports what a fault has done to the broker, which cannot report it itself.
func (m *member) emitState(state string) {
	e := event.Of(event.Broker)
	e.State = state
	m.config.Events.Sink(m.id.Load()).Add(&e)
}
