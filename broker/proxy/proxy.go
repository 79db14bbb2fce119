package proxy

import (
	"cmp"
	"context"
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
	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/pages"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// Config of a Proxy.
type Config struct {
	Upstream []string // brokers to begin with, host:port
	Listen   string   // where clients begin, host:port; brokers are on the ports that follow. Port 0: free ones
	// Nodes, where not empty, are brokers that are known, in the stead of Upstream and Listen.
	// What they say of where they are is of no account then.
	Nodes []Node
	// Advertise is the host that clients are told; "": where they reached the proxy.
	Advertise string
	Faults    *fault.Set // nil: none
	Inside    Inside     // nil: rules that need the inside of a broker are refused
	Registry  bool       // a BeforeRegistry applies the rules that are for a schema registry
	MaxFrame  int32      // bytes of one request or answer; 0: 128 MiB
	MaxHeld   int64      // bytes of all frames that are held at once; 0: 512 MiB
	Logger    *slog.Logger
	// Observe is told of each message before it is passed on, and misses none; the message
	// waits for it. m.Raw is whole, and is valid during the call. nil: nobody is told.
	Observe func(m Message)

	// Login is how the proxy logs in to brokers on connections of its own, which it needs for
	// some faults. nil: it does not. Clients log in themselves: their tokens pass.
	Login sasl.Mechanism

	// The doors to the network; nil: TCP. With TLS, either ends it.
	Listener func(network, address string) (net.Listener, error)
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
}

// A Node is one broker, and where the proxy stands for it.
type Node struct {
	ID               int32
	Upstream, Listen string // host:port
}

const (
	maxConns  = 4096
	maxNodes  = 1000
	maxTopics = 200_000
	// dialTime bounds how long a client waits for a broker to be reached.
	dialTime = 10 * time.Second
	// acceptPause is how long to wait after a failed accept, such as too many
	// open files, before the next.
	acceptPause = 50 * time.Millisecond
)

// A Proxy serves until it is closed. Any goroutine may use it.
type Proxy struct {
	config Config
	logger *slog.Logger
	faults *fault.Set
	held   *semaphore.Weighted

	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	lastConn atomic.Int64
	watchers atomic.Pointer[[]*Watcher]
	control  pages.List // set by Serve

	mu     sync.Mutex // guards the fields below
	closed bool
	conns  map[net.Conn]struct{}
	nodes  map[int32]*node
	// listeners are where clients begin and where the proxy stands for brokers: the first
	// stays the first.
	listeners []net.Listener
	topics    map[[16]byte]string // names of topic ids, as Metadata told them
	slow      map[*reorderWait]struct{}
}

// A node is one broker, and where the proxy stands for it.
type node struct {
	known    bool // by Config.Nodes
	upstream string
	listener net.Listener
}

// Open begins to listen.
func Open(config Config) (*Proxy, error) {
	if len(config.Upstream) == 0 && len(config.Nodes) == 0 {
		return nil, errors.New("no upstream broker is set")
	}
	if config.Listener == nil {
		config.Listener = net.Listen
	}
	if config.Dial == nil {
		config.Dial = new(net.Dialer).DialContext
	}
	config.MaxFrame = cmp.Or(config.MaxFrame, 128<<20)
	config.MaxHeld = cmp.Or(config.MaxHeld, 512<<20)
	if config.MaxHeld < int64(config.MaxFrame) {
		return nil, fmt.Errorf("the limit of held bytes is %d, but must be at least %d, the limit of one frame", config.MaxHeld, config.MaxFrame)
	}
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	config.Faults = cmp.Or(config.Faults, new(fault.Set))
	p := &Proxy{
		config: config, logger: config.Logger, faults: config.Faults, held: semaphore.NewWeighted(config.MaxHeld),
		conns: map[net.Conn]struct{}{}, nodes: map[int32]*node{}, topics: map[[16]byte]string{}, slow: map[*reorderWait]struct{}{},
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if err := p.listen(); err != nil {
		return nil, errors.Join(fmt.Errorf("listen for clients: %w", err), p.Close())
	}
	p.wg.Go(p.runImmediateRules)
	return p, nil
}

// listen opens the listeners that are known from the beginning, and then serves them.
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

// Address is where clients begin.
func (p *Proxy) Address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.listeners[0].Addr().String()
}

// AddressOf is where the proxy stands for a broker; "" while it does not know that one.
func (p *Proxy) AddressOf(node int32) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[node]; n != nil {
		return n.listener.Addr().String()
	}
	return ""
}

// Close ends all connections and waits for whoever serves them.
func (p *Proxy) Close() error {
	p.mu.Lock()
	p.closed = true
	p.cancel()
	var errs []error
	for _, l := range p.listeners {
		errs = append(errs, l.Close())
	}
	for c := range p.conns {
		_ = c.Close() // its session tells
	}
	p.mu.Unlock()
	p.wg.Wait()
	return errors.Join(errs...)
}

// accept serves the connections of one listener; id is -1 for the first one.
func (p *Proxy) accept(l net.Listener, id int32) {
	for {
		c, err := l.Accept()
		switch {
		case err == nil:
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

// serve carries one client's connection.
func (p *Proxy) serve(c net.Conn, id int32) {
	defer p.untrackConn(c)
	if err := p.trackConn(c); err != nil {
		p.logger.Warn("connection refused", "peer", c.RemoteAddr().String(), "error", err)
		return
	}
	up, id, err := p.dialBroker(p.ctx, id)
	if err != nil {
		level := slog.LevelWarn
		if len(p.config.Nodes) > 0 { // one that was killed by a rule, as likely as not
			level = slog.LevelInfo
		}
		p.logger.Log(p.ctx, level, "cannot reach a broker", "peer", c.RemoteAddr().String(), "error", err)
		if socket, ok := c.(*net.TCPConn); ok {
			_ = socket.SetLinger(0) // a reset: one without a word reads as a broker that wants TLS
		}
		return
	}
	defer p.untrackConn(up)
	if p.trackConn(up) != nil {
		return
	}
	s := newSession(p, c, up, id)
	err = s.run()
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && p.ctx.Err() == nil {
		p.logger.Info("connection closed", "peer", c.RemoteAddr().String(), "broker", up.RemoteAddr().String(), "error", err)
	}
}

// trackConn has Close end a connection.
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
	_ = c.Close() // its session has told
	p.mu.Lock()
	delete(p.conns, c)
	p.mu.Unlock()
}

// dialBroker dials a broker. For -1 it dials the first upstream address that answers, and
// returns that broker's id if it is known.
func (p *Proxy) dialBroker(ctx context.Context, id int32) (net.Conn, int32, error) {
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
		c, err := p.config.Dial(ctx, "tcp", address)
		if err == nil {
			return c, p.nodeAt(id, address), nil
		}
		errs = append(errs, err)
	}
	return nil, id, errors.Join(errs...)
}

// nodeAt finds the broker that is told to be at an address.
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

// listenForBroker opens a listener that stands for a broker, and returns its port.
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

// listenLocked takes the next port after those that are taken, or a free one where
// clients begin at a free one or somebody else has it.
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
		p.logger.Warn("a port is in use; using a free one instead", "listener", address, "error", err)
	}
	return protocol.Listen(p.config.Listener, net.JoinHostPort(host, "0"))
}

// rememberTopic records the name of a topic id.
func (p *Proxy) rememberTopic(id [16]byte, name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.topics) >= maxTopics {
		clear(p.topics) // each client asks for Metadata again and again
	}
	p.topics[id] = name
}

// topicName is the name of a topic id, "" if it is not known.
func (p *Proxy) topicName(id [16]byte) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.topics[id]
}
