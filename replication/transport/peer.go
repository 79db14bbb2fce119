package transport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// A Peer is another node, with this node's outgoing connections to it.
type Peer struct {
	mesh    *Mesh
	node    int32
	address string
	ctx     context.Context
	cancel  context.CancelFunc
	links   [classes]*link
	beats   heartbeatBatch

	// contact is the send time of the newest request to which the peer responded, in ns since the mesh was opened. Its age
	// is computed on demand, so a process that was paused finds it old.
	contact atomic.Int64
	resumed atomic.Int64 // when a response arrived after a silence of fenceAfter, in the same unit; 0 if never
	alive   atomic.Bool  // as last reported through Config.Changed

	mu        sync.Mutex     // guards the fields below
	reaches   map[int32]bool // the nodes that the peer is in contact with, as it last reported
	reachesAt time.Time      // when that report arrived
}

func (m *Mesh) newPeerLocked(node int32, address string) *Peer {
	ctx, cancel := context.WithCancel(m.ctx)
	p := &Peer{mesh: m, node: node, address: address, ctx: ctx, cancel: cancel}
	p.contact.Store(-1)
	p.beats.peer = p
	p.beats.first = make(chan struct{}, 1)
	p.beats.urgent = make(chan struct{}, 1)
	for class := range classes {
		l := &link{peer: p, class: class, pending: map[uint64]*request{}, redial: make(chan struct{}, 1), up: make(chan struct{})}
		p.links[class] = l
		m.tasks.Go(l.run)
	}
	m.tasks.Go(p.beats.run)
	return p
}

// Node returns the peer's node id.
func (p *Peer) Node() int32 { return p.node }

// LastContact returns the time since this node sent the newest request to which the peer has responded. If the peer has
// never responded, ever is false and age is the time since the mesh was opened.
func (p *Peer) LastContact() (age time.Duration, ever bool) {
	at := p.contact.Load()
	return time.Since(p.mesh.began) - time.Duration(at), at >= 0
}

// AnsweredRecently reports whether the peer responded to a request of this node so recently that it cannot yet consider
// this node dead.
func (p *Peer) AnsweredRecently() bool {
	age, ever := p.LastContact()
	return ever && age < p.mesh.cfg.fenceAfter()
}

// Alive reports whether the peer has responded within DeadAfter, not counting time in which this process was paused. It
// is false immediately for a peer whose process has exited, once its connection was reset and nothing listens at its
// address.
func (p *Peer) Alive() bool {
	age, ever := p.LastContact()
	return ever && age-p.mesh.pausedFor(age) < p.mesh.cfg.DeadAfter && !p.links[control].isRefused()
}

// Resumed returns when the peer last responded after a silence in which other nodes may have considered this node dead,
// or the zero time if that never happened. Requests that were delayed in the meantime get their responses one after the
// other, so AnsweredRecently alone shows no gap. To use both, call AnsweredRecently first.
func (p *Peer) Resumed() time.Time {
	if at := p.resumed.Load(); at > 0 {
		return p.mesh.began.Add(time.Duration(at))
	}
	return time.Time{}
}

// Up returns a channel that is closed while requests can be sent to the peer.
func (p *Peer) Up() <-chan struct{} {
	l := p.links[data]
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.up
}

// recordResponse updates the peer's last contact after it responded to a request that was sent at the given time. If
// that ends a long silence, it also sets the time for Resumed.
func (p *Peer) recordResponse(sent time.Time) {
	at, now := int64(sent.Sub(p.mesh.began)), int64(time.Since(p.mesh.began))
	for {
		have := p.contact.Load()
		if have >= 0 && have < at && time.Duration(now-have) >= p.mesh.cfg.fenceAfter() {
			p.resumed.Store(now) // must be set before contact is fresh again
		}
		if have >= at || p.contact.CompareAndSwap(have, at) {
			return
		}
	}
}

// Reaches reports whether the peer is in contact with another node, according to its last ping. known is false if there
// is no recent report about that node.
func (p *Peer) Reaches(node int32) (alive, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	alive, known = p.reaches[node]
	return alive, known && time.Since(p.reachesAt) < p.mesh.cfg.DeadAfter
}

// updateReaches stores the peer's report of which nodes it is in contact with, and reports whether that differs from
// the previous one.
func (p *Peer) updateReaches(views map[int32]bool) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed = !maps.Equal(p.reaches, views)
	p.reaches, p.reachesAt = views, time.Now()
	return changed
}

// redial makes the peer's disconnected links dial again immediately, skipping their backoff.
func (p *Peer) redial() {
	for _, l := range p.links {
		signal(l.redial)
	}
}

// closeConnections closes both outgoing connections to the peer. Their pending requests fail with err.
func (p *Peer) closeConnections(err error) {
	for _, l := range p.links {
		if c := l.current(); c != nil {
			c.close(err)
		}
	}
}

// A request is a frame that was sent and awaits its response.
type request struct {
	kind kind
	sent time.Time
	done func(response any, body []byte, err error) // called once; body is valid only during the call
}

// A link is one outgoing connection to a peer. It is redialed whenever it closes.
type link struct {
	peer   *Peer
	class  class
	redial chan struct{} // signaled to dial immediately

	mu      sync.Mutex    // guards the fields below
	conn    *conn         // nil while disconnected
	up      chan struct{} // closed while connected
	refused bool          // the connection ended, and dialing has failed since
	lastID  uint64
	pending map[uint64]*request
}

const (
	minRedial = 20 * time.Millisecond
	maxRedial = time.Second
)

// run keeps the link connected, redialing with backoff, until the peer is removed or the mesh closes.
func (l *link) run() {
	p := l.peer
	backoff := minRedial
	lastLogged := ""
	for p.ctx.Err() == nil {
		began := time.Now()
		err := l.runConnection()
		if p.ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxRedial {
			backoff = minRedial // the connection lasted for a while
		}
		if text := err.Error(); text != lastLogged {
			p.mesh.cfg.Logger.Info("connection to a node ended", "peer", p.node, "address", p.address, "class", l.class.String(), "error", text)
			lastLogged = text
		}
		select {
		case <-time.After(backoff/2 + rand.N(backoff)):
			backoff = min(2*backoff, maxRedial)
		case <-l.redial:
			backoff = minRedial
		case <-p.ctx.Done():
		}
	}
}

// runConnection dials the peer, performs the handshake and the introduction, and reads responses until the connection
// ends. It then fails the pending requests, and returns the error that ended it.
func (l *link) runConnection() error {
	p := l.peer
	ctx, cancel := context.WithTimeout(p.ctx, helloTimeout)
	defer cancel()
	raw, r, err := p.mesh.connect(ctx, p.address, p.node, l.class)
	if err != nil {
		// After a timeout, nothing came back; the length of the peer's silence then decides whether it is alive.
		if failed := (dialError{}); errors.As(err, &failed) && ctx.Err() == nil {
			l.markRefused()
		}
		return err
	}
	stop := context.AfterFunc(p.ctx, func() { _ = raw.Close() }) // interrupts a read that hangs
	defer stop()
	c := newConn(raw, r, l.class)
	if err := p.mesh.introduce(ctx, c, p.node, p.address); err != nil {
		c.close(err)
		return err
	}
	l.useConn(c)
	if l.class == control {
		p.pingOnce() // otherwise the peer would count as dead until the next regular ping
	}
	if l.class == data {
		p.mesh.cfg.Connected(p.node)
	}
	err = l.readResponses(c)
	c.close(fmt.Errorf("%w: %w", ErrUnreachable, err))
	l.failPending(c)
	return err
}

func (l *link) useConn(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn = c
	l.refused = false
	close(l.up)
}

// markRefused records that nothing listens at the peer's address, and updates the peer's liveness.
func (l *link) markRefused() {
	l.mu.Lock()
	l.refused = true
	l.mu.Unlock()
	l.peer.updateAlive()
}

func (l *link) isRefused() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused
}

func (l *link) current() *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conn
}

// failPending marks the link as disconnected, and fails all pending requests with the error that closed c.
func (l *link) failPending(c *conn) {
	l.mu.Lock()
	waiting := l.pending
	l.conn = nil
	l.pending = map[uint64]*request{}
	l.up = make(chan struct{})
	l.mu.Unlock()
	for _, q := range waiting {
		q.done(nil, nil, c.err)
	}
}

// readResponses reads frames from c and completes the matching pending requests, until a read fails.
func (l *link) readResponses(c *conn) error {
	for {
		h, b, err := c.read()
		if err != nil {
			return err
		}
		if q := l.takeRequest(h.id); q != nil {
			l.peer.recordResponse(q.sent)
			l.finishRequest(q, h, *b.bytes)
		}
		b.release()
	}
}

func (l *link) finishRequest(q *request, h header, body []byte) {
	switch {
	case h.kind == kindRefusal:
		q.done(nil, nil, fmt.Errorf("node %d: %s", l.peer.node, body))
	case h.kind == kindNotOpen:
		q.done(nil, nil, fmt.Errorf("node %d: %w", l.peer.node, ErrNotOpen))
	case h.kind != kindResponse:
		q.done(nil, nil, fmt.Errorf("node %d responded with a frame of kind %d", l.peer.node, h.kind))
	case q.kind == kindCall || q.kind == kindPing || q.kind == kindHeartbeats:
		q.done(nil, body, nil)
	default:
		response, err := decodeResponse(q.kind, l.peer.node, body)
		q.done(response, nil, err)
	}
}

func (l *link) takeRequest(id uint64) *request {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.pending[id]
	delete(l.pending, id)
	return q
}

// send writes a request frame, and calls done once with its response or an error, possibly before send returns. The
// parts may be reused when it returns. The returned function abandons the request, so that done is not called for a
// later response.
func (l *link) send(k kind, group Group, parts [][]byte, done func(any, []byte, error)) (cancel func()) {
	q := &request{kind: k, sent: time.Now(), done: done}
	l.mu.Lock()
	c := l.conn
	if c == nil {
		l.mu.Unlock()
		done(nil, nil, ErrNotSent)
		return func() {}
	}
	l.lastID++
	id := l.lastID
	l.pending[id] = q
	l.mu.Unlock()
	if err := c.write(header{kind: k, id: id, group: group}, parts...); err != nil && l.takeRequest(id) != nil {
		done(nil, nil, err)
	}
	return func() { l.takeRequest(id) }
}
