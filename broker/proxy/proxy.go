package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// Config configures a Proxy.
type Config struct {
	Upstream []string // bootstrap brokers, host:port
	Listen   string   // the clients' bootstrap address, host:port; brokers get the following ports, or free ones if the port is 0
	// Nodes, if not empty, lists known brokers, and replaces Upstream and Listen. The addresses that these brokers
	// advertise are ignored.
	Nodes []Node
	// Advertise is the host that is advertised to clients. If empty, it is the address at which they reached the proxy,
	// or the host of Listen if the certificate of TLS is valid only for that.
	Advertise string
	Faults    *fault.Set // nil for none
	Inside    Inside     // if nil, rules that need a broker's internals are rejected
	Stalls    Stalls     // how clients wait after the rules kill, pause and isolate
	Registry  bool       // a BeforeRegistry applies the rules that are for a schema registry
	MaxFrame  int32      // bytes of one request or response; 0 for 128 MiB
	MaxHeld   int64      // bytes of all requests in memory, and of all responses; a larger frame passes alone; 0 for 512 MiB
	Logger    *slog.Logger
	// Observe, if not nil, is called synchronously with every message before it is forwarded. m.Raw is complete, and is
	// valid only during the call.
	Observe func(m Message)

	// Login, if not nil, is the mechanism with which the proxy logs in on its own connections to brokers, which it needs
	// for some faults. Clients log in themselves, and their tokens pass through.
	Login sasl.Mechanism

	// TLS, if not nil, makes the proxy accept only TLS from clients.
	TLS *tls.Config
	// Events, if not nil, receives an event for each client that fails because of TLS, and so never reaches a broker.
	Events *event.Ring

	// Listener and Dial open network connections; nil means plain TCP. If they use TLS, the proxy terminates it on that side.
	Listener func(network, address string) (net.Listener, error)
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	// DialAs, if not nil and if TLS verifies the certificates of clients, returns what replaces Dial
	// for the requests of one client, so that it keeps its principal. client is its certificate, or
	// nil if it has presented none.
	DialAs func(client *x509.Certificate) func(ctx context.Context, network, address string) (net.Conn, error)
}

// A Node is a broker and the address at which the proxy listens for it.
type Node struct {
	ID               int32
	Upstream, Listen string // host:port
}

const (
	maxConns  = 4096
	maxNodes  = 1000
	maxTopics = 200_000
	// dialTime is the timeout for connecting to a broker.
	dialTime = 10 * time.Second
	// acceptPause is how long to wait after a failed accept, such as too many
	// open files, before the next.
	acceptPause = 50 * time.Millisecond
)

// A Proxy serves until it is closed. It is safe for concurrent use.
type Proxy struct {
	config Config
	logger *slog.Logger
	faults *fault.Set

	requests, responses *frameBudget

	ctx         context.Context
	cancel      context.CancelFunc
	wg          sync.WaitGroup
	lastConn    atomic.Int64
	clients     atomic.Int64 // connections so far, also to a broker that was down; see session.identify
	watchers    atomic.Pointer[[]*Watcher]
	control     pagelookup.List // set by Serve
	brokerWaits brokerWaits

	mu     sync.Mutex // guards the fields below
	closed bool
	conns  map[net.Conn]struct{}
	nodes  map[int32]*node
	// listeners holds the bootstrap listener, which is always first, and those for the brokers.
	listeners []net.Listener
	topics    map[[16]byte]string // names by topic ID, from Metadata responses
	slow      map[*reorderWait]struct{}
}

// A node is a broker's address and the proxy's listener for it.
type node struct {
	known    bool // by Config.Nodes
	upstream string
	listener net.Listener
}

// Open starts a proxy that listens for clients and forwards their requests to the configured brokers.
func Open(config Config) (*Proxy, error) {
	if len(config.Upstream) == 0 && len(config.Nodes) == 0 {
		return nil, errors.New("no upstream broker is set")
	}
	if config.Listener == nil {
		config.Listener = freeport.ListenAt
	}
	if config.Dial == nil {
		config.Dial = new(net.Dialer).DialContext
	}
	config.MaxFrame = cmp.Or(config.MaxFrame, 128<<20)
	config.MaxHeld = cmp.Or(config.MaxHeld, memory.Current().Proxy)
	if config.MaxHeld < 0 {
		return nil, fmt.Errorf("the limit of held bytes is %d, but must be positive", config.MaxHeld)
	}
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	config.Faults = cmp.Or(config.Faults, new(fault.Set))
	p := &Proxy{
		config: config, logger: config.Logger, faults: config.Faults,
		requests: newFrameBudget(config.MaxHeld), responses: newFrameBudget(config.MaxHeld),
		conns: map[net.Conn]struct{}{}, nodes: map[int32]*node{}, topics: map[[16]byte]string{}, slow: map[*reorderWait]struct{}{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if err := p.listen(); err != nil {
		return nil, errors.Join(fmt.Errorf("listen for clients: %w", err), p.Close())
	}
	p.wg.Go(p.runImmediateRules)
	return p, nil
}

// listen opens the listeners for Config.Nodes, or else the bootstrap listener, and starts accepting connections on them.
func (p *Proxy) listen() error {
	first := p.config.Nodes
	if len(first) == 0 {
		first = []Node{{ID: -1, Listen: p.config.Listen}}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range first {
		l, err := protocol.Listen(p.config.Listener, n.Listen)
		if err != nil {
			return err
		}
		p.listeners = append(p.listeners, l)
		if n.ID >= 0 {
			p.nodes[n.ID] = &node{known: true, upstream: n.Upstream, listener: l}
			p.config.Upstream = append(p.config.Upstream, n.Upstream)
		}
	}
	for i, n := range first {
		l := p.listeners[i]
		p.wg.Go(func() { p.accept(l, n.ID) })
	}
	return nil
}

// Address returns the bootstrap address for clients.
func (p *Proxy) Address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.listeners[0].Addr().String()
}

// AddressOf returns the address at which the proxy listens for the broker node, or "" if it does not know that broker yet.
func (p *Proxy) AddressOf(node int32) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[node]; n != nil {
		return n.listener.Addr().String()
	}
	return ""
}

// Close closes all listeners and connections, and waits for their goroutines.
func (p *Proxy) Close() error {
	p.mu.Lock()
	p.closed = true
	p.cancel()
	var errs []error
	for _, l := range p.listeners {
		errs = append(errs, l.Close())
	}
	for c := range p.conns {
		_ = c.Close() // its session reports errors
	}
	p.mu.Unlock()
	p.wg.Wait()
	return errors.Join(errs...)
}

// accept serves the connections of l, the listener for the broker id, until it is closed. id is -1 for the bootstrap listener.
func (p *Proxy) accept(l net.Listener, id int32) {
	for {
		c, err := l.Accept()
		switch {
		case err == nil:
			memory.LimitBuffers(c)
			p.wg.Go(func() { p.serve(c, id) })
		case p.ctx.Err() != nil || errors.Is(err, net.ErrClosed):
			return
		default:
			p.logger.Warn("accept failed", "error", err)
			if !sleep.For(p.ctx, acceptPause) {
				return
			}
		}
	}
}

// serve connects to the broker id, or to any if id is -1, and proxies the client connection c until either side closes.
func (p *Proxy) serve(c net.Conn, id int32) {
	p.clients.Add(1)
	defer p.untrackConn(c)
	if err := p.trackConn(c); err != nil {
		p.logger.Warn("connection refused", "peer", c.RemoteAddr().String(), "error", err)
		return
	}
	client := p.secure(c)
	dial, err := p.dialerFor(client)
	if err != nil {
		p.reportHandshake(client, p.lastConn.Add(1), id)
		return
	}
	up, id, err := p.dialWith(p.ctx, dial, id)
	if err != nil {
		level := slog.LevelWarn
		if len(p.config.Nodes) > 0 { // probably a rule has killed the broker
			level = slog.LevelInfo
		}
		p.logger.Log(p.ctx, level, "cannot reach a broker", "peer", c.RemoteAddr().String(), "error", err)
		reset(c)
		return
	}
	s := newSession(p, client, up, id)
	s.dial = dial
	s.socket = c
	p.runSession(s)
	p.reportTLSMistake(s)
}

// Relay applies the fault rules to the rest of a client's connection to the broker node. It forwards the requests of
// client to broker, and closes both when one ends. It leaves the addresses in responses unchanged, so it suits a caller
// that intercepts connections at the broker's own address. It returns at once.
func (p *Proxy) Relay(client, broker net.Conn, node int32) {
	p.clients.Add(1)
	host, _, err := net.SplitHostPort(client.LocalAddr().String())
	if err == nil { // for the faults that open a connection of their own
		_, err = p.listenForBroker(node, host, protocol.PortOf(client.LocalAddr()))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil || p.closed {
		p.logger.Info("connection closed", "peer", client.RemoteAddr().String(), "error", errors.Join(err, client.Close(), broker.Close()))
		return
	}
	p.conns[client] = struct{}{}
	p.wg.Go(func() {
		defer p.untrackConn(client)
		s := newSession(p, client, broker, node)
		s.relayed = true
		if resumed, ok := client.(decision.Resumed); ok {
			s.resume(resumed.Pending())
		}
		p.runSession(s)
	})
}

// runSession runs s until it ends, and closes its connection to the broker.
func (p *Proxy) runSession(s *session) {
	c, up := s.client.Conn, s.upstream.Conn
	defer p.untrackConn(up)
	if p.trackConn(up) != nil {
		return
	}
	defer traffic.Of(p.faults).Clients.Add(c, up)()
	err := s.run()
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && p.ctx.Err() == nil {
		p.logger.Info("connection closed", "peer", c.RemoteAddr().String(), "broker", up.RemoteAddr().String(), "error", err)
	}
}

// trackConn registers c, so that Close closes it. It returns an error if the proxy is closed or has too many connections.
func (p *Proxy) trackConn(c net.Conn) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return net.ErrClosed
	}
	if len(p.conns) >= 2*maxConns {
		return fmt.Errorf("%d connections are open, and the limit is %d", len(p.conns)/2, maxConns)
	}
	p.conns[c] = struct{}{}
	return nil
}

func (p *Proxy) untrackConn(c net.Conn) {
	_ = c.Close() // its session has reported any error
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

// dialBroker connects to the broker id, and returns the connection and the broker's ID. For -1 it uses the first
// upstream address that accepts, and returns -1 if it does not know that broker's ID.
func (p *Proxy) dialBroker(ctx context.Context, id int32) (net.Conn, int32, error) {
	return p.dialWith(ctx, p.config.Dial, id)
}

// A dialFunc has the signature of Config.Dial.
type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialWith is like dialBroker, but connects with dial.
func (p *Proxy) dialWith(ctx context.Context, dial dialFunc, id int32) (net.Conn, int32, error) {
	addresses := p.config.Upstream
	if id >= 0 {
		p.mu.Lock()
		addresses = []string{p.nodes[id].upstream}
		p.mu.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	var errs []error
	for _, address := range addresses {
		c, err := dial(ctx, "tcp", address)
		if err == nil {
			memory.LimitBuffers(c)
			return c, p.nodeAt(id, address), nil
		}
		errs = append(errs, err)
	}
	return nil, id, errors.Join(errs...)
}

// nodeAt returns id if it is not negative. Otherwise it returns the ID of the known broker with this upstream address,
// or id if there is none.
func (p *Proxy) nodeAt(id int32, address string) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for other, n := range p.nodes {
		if id < 0 && n.upstream == address {
			return other
		}
	}
	return id
}

// listenForBroker records that the broker id is at host and port, and returns the port of the proxy's listener for it,
// which it opens if necessary.
func (p *Proxy) listenForBroker(id int32, host string, port int32) (int32, error) {
	upstream := net.JoinHostPort(host, strconv.Itoa(int(port)))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return 0, net.ErrClosed
	}
	n := p.nodes[id]
	if n == nil {
		if len(p.nodes) >= maxNodes {
			return 0, fmt.Errorf("broker %d is too many: the proxy supports %d brokers", id, maxNodes)
		}
		l, err := p.listenLocked()
		if err != nil {
			return 0, fmt.Errorf("listen for broker %d: %w", id, err)
		}
		n = &node{listener: l}
		p.nodes[id], p.listeners = n, append(p.listeners, l)
		p.wg.Go(func() { p.accept(l, id) })
	}
	if !n.known && n.upstream != upstream {
		p.logger.Info("listening for a broker", "node", id, "broker", upstream, "listener", n.listener.Addr().String())
		n.upstream = upstream
	}
	return protocol.PortOf(n.listener.Addr()), nil
}

// listenLocked opens a listener for one more broker, on the port after those already in use. It takes a free port
// instead if the configured port is 0, or if it cannot listen on the next port.
func (p *Proxy) listenLocked() (net.Listener, error) {
	listen := p.config.Listen
	if len(p.config.Nodes) > 0 {
		listen = p.config.Nodes[0].Listen
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return nil, err
	}
	if n, err := strconv.Atoi(port); err == nil && n > 0 {
		address := net.JoinHostPort(host, strconv.Itoa(n+len(p.listeners)))
		l, err := protocol.Listen(p.config.Listener, address)
		if err == nil {
			return l, nil
		}
		p.logger.Warn("cannot listen on the next port; using a free one instead", "listener", address, "error", err)
	}
	return protocol.Listen(p.config.Listener, net.JoinHostPort(host, "0"))
}

// rememberTopic records the name of a topic id.
func (p *Proxy) rememberTopic(id [16]byte, name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.topics) >= maxTopics {
		clear(p.topics) // clients refresh their metadata, which refills it
	}
	p.topics[id] = name
}

// topicName returns the name for a topic ID, or "" if it is unknown.
func (p *Proxy) topicName(id [16]byte) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.topics[id]
}
