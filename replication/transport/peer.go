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

// A Peer is another node, as this one reaches it.
type Peer struct {
	mesh    *Mesh
	node    int32
	address string
	ctx     context.Context
	cancel  context.CancelFunc
	links   [classes]*link
	beats   heartbeatBatch

	// contact is when the newest request was sent that the peer answered, in ns since the
	// mesh was opened. Its age is computed when it is asked, so a process that was paused
	// finds it old.
	contact atomic.Int64
	resumed atomic.Int64 // when an answer came after a silence of fenceAfter, likewise; 0: never
	alive   atomic.Bool  // as last told by Config.Changed
	earlier atomic.Bool  // as last logged: the peer runs an earlier release

	mu        sync.Mutex     // guards the fields below
	reaches   map[int32]bool // last report: the nodes that the peer is in contact with
	reachesAt time.Time      // when it came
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

// Node is the peer's id.
func (p *Peer) Node() int32 { return p.node }

// LastContact is how long ago the newest request was sent that the peer has
// answered. A peer that never answered was never in contact.
func (p *Peer) LastContact() (age time.Duration, ever bool) {
	at := p.contact.Load()
	return time.Since(p.mesh.began) - time.Duration(at), at >= 0
}

// AnsweredRecently says whether the peer answered a request of this node so lately that it
// cannot have given this node up.
func (p *Peer) AnsweredRecently() bool {
	age, ever := p.LastContact()
	return ever && age < p.mesh.cfg.fenceAfter()
}

// Alive says whether the peer answered lately. Time in which this process itself was
// paused does not count. A peer whose process has ended is not alive: its connection was
// reset, and nothing listens at its address.
func (p *Peer) Alive() bool {
	age, ever := p.LastContact()
	return ever && age-p.mesh.pausedFor(age) < p.mesh.cfg.DeadAfter && !p.links[control].isRefused()
}

// Resumed is when the peer answered after a silence in which others may have given this
// node up; zero is never. Requests that were held up meanwhile are answered one after the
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

// answered notes that a request sent at a time was answered.
func (p *Peer) answered(sent time.Time) {
	at, now := int64(sent.Sub(p.mesh.began)), int64(time.Since(p.mesh.began))
	for {
		have := p.contact.Load()
		if have >= 0 && have < at && time.Duration(now-have) >= p.mesh.cfg.fenceAfter() {
			p.resumed.Store(now) // before contact is fresh again
		}
		if have >= at || p.contact.CompareAndSwap(have, at) {
			return
		}
	}
}

// Reaches says whether the peer itself is in contact with another node, as it last
// reported, and whether that report is recent.
func (p *Peer) Reaches(node int32) (alive, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	alive, known = p.reaches[node]
	return alive, known && time.Since(p.reachesAt) < p.mesh.cfg.DeadAfter
}

// updateReaches records a peer's report, and says whether it changed.
func (p *Peer) updateReaches(views map[int32]bool) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed = !maps.Equal(p.reaches, views)
	p.reaches, p.reachesAt = views, time.Now()
	return changed
}

// redial connects at once to a peer that seems to be back.
func (p *Peer) redial() {
	for _, l := range p.links {
		signal(l.redial)
	}
}

// closeConnections ends both connections; pending requests are answered with err.
func (p *Peer) closeConnections(err error) {
	for _, l := range p.links {
		if c := l.current(); c != nil {
			c.close(err)
		}
	}
}

// A request is one frame that waits for its answer.
type request struct {
	kind kind
	sent time.Time
	done func(answer any, body []byte, err error) // called once; body is lent for the call
}

// A link is one outgoing connection to a peer. It is made again whenever it ends.
type link struct {
	peer   *Peer
	class  class
	redial chan struct{} // one message: dial now

	mu      sync.Mutex    // guards the fields below
	conn    *conn         // nil while there is none
	earlier bool          // it was made by the greeting of an earlier release
	up      chan struct{} // closed while there is one
	refused bool          // the connection ended, and dialling has failed since
	lastID  uint64
	pending map[uint64]*request
}

const (
	minRedial = 20 * time.Millisecond
	maxRedial = time.Second
)

// run keeps the link connected until the peer is no longer one.
func (l *link) run() {
	p := l.peer
	backoff := minRedial
	said := ""
	for p.ctx.Err() == nil {
		began := time.Now()
		err := l.runConnection()
		if p.ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxRedial {
			backoff = minRedial // it stood for a while
		}
		if text := err.Error(); text != said {
			p.mesh.cfg.Logger.Info("connection to a node ended", "peer", p.node, "address", p.address, "class", l.class.String(), "error", text)
			said = text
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

// runConnection dials, does the handshake and reads answers until the connection ends.
func (l *link) runConnection() error {
	p := l.peer
	ctx, cancel := context.WithTimeout(p.ctx, helloTimeout)
	defer cancel()
	raw, r, earlier, err := p.mesh.connect(ctx, p.address, p.node, l.class)
	if err != nil {
		// If the time ran out, nothing came back: how long the peer is silent tells whether it is there.
		if failed := (dialError{}); errors.As(err, &failed) && ctx.Err() == nil {
			l.markRefused()
		}
		return err
	}
	stop := context.AfterFunc(p.ctx, func() { _ = raw.Close() }) // ends a read that hangs
	defer stop()
	c := newConn(raw, r, l.class)
	if err := p.mesh.introduce(ctx, c, p.node, p.address); err != nil {
		c.close(err)
		return err
	}
	l.useConn(c, earlier)
	p.logEarlier(earlier)
	if l.class == control {
		p.pingOnce() // the next would come in its own time, and until then the peer counts as gone
	}
	if l.class == data {
		p.mesh.cfg.Connected(p.node)
	}
	err = l.readAnswers(c)
	c.close(fmt.Errorf("%w: %w", ErrUnreachable, err))
	l.failPending(c)
	return err
}

func (l *link) useConn(c *conn, earlier bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn = c
	l.earlier = earlier
	l.refused = false
	close(l.up)
}

// markRefused records that nothing listens at the peer's address.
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

// failPending answers all requests that are pending on a connection.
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

// readAnswers finishes requests until the connection ends.
func (l *link) readAnswers(c *conn) error {
	for {
		h, b, err := c.read()
		if err != nil {
			return err
		}
		if q := l.takeRequest(h.id); q != nil {
			l.peer.answered(q.sent)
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
	case h.kind != kindAnswer:
		q.done(nil, nil, fmt.Errorf("node %d answered with a frame of kind %d", l.peer.node, h.kind))
	case q.kind == kindCall || q.kind == kindPing || q.kind == kindHeartbeats:
		q.done(nil, body, nil)
	default:
		answer, err := decodeAnswer(q.kind, l.peer.node, body)
		q.done(answer, nil, err)
	}
}

func (l *link) takeRequest(id uint64) *request {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.pending[id]
	delete(l.pending, id)
	return q
}

// send writes a request. done is called once, perhaps before send returns. The
// parts may be used again when it returns.
func (l *link) send(k kind, group Group, parts [][]byte, done func(any, []byte, error)) (cancel func()) {
	q := &request{kind: k, sent: time.Now(), done: done}
	l.mu.Lock()
	c := l.conn
	if c == nil {
		l.mu.Unlock()
		done(nil, nil, ErrUnreachable)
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
