package proxy

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/wire"
)

const (
	// maxWatch is the number of messages that are buffered for a slow watcher.
	maxWatch = 256
	// maxShown limits the bytes of a message that watchers get.
	maxShown = 64 << 10
)

// A Message is a request or a response that passes through the proxy.
type Message struct {
	At     time.Time
	Conn   int64
	Peer   string // the client's address
	Answer bool
	Size   int          // its full size in bytes
	Raw    []byte       // without the length prefix; watchers get the first 64 KiB
	Event  *fault.Event // of the request; its response has the same one
	Hit    *fault.Hit   // the fault that hit it; for a response, only if a fetch has matched by its records
}

// A Watcher receives the messages that match its filter. A slow one misses some.
type Watcher struct {
	c       chan Message
	match   fault.Match
	missed  atomic.Int64
	began   time.Time
	n       int // messages returned so far
	decoder wire.Decoder
}

// maxWatchers limits the number of watchers.
const maxWatchers = 16

// Watch returns a Watcher that receives matching messages from now on, until Unwatch. It returns an error if there are
// too many watchers.
func (p *Proxy) Watch(match fault.Match) (*Watcher, error) {
	w := &Watcher{c: make(chan Message, maxWatch), match: match, began: time.Now()}
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.watching()); n >= maxWatchers {
		return nil, fmt.Errorf("there are already %d monitors, which is the limit: close one of them", n)
	}
	all := append(slices.Clone(p.watching()), w)
	p.watchers.Store(&all)
	return w, nil
}

// Unwatch stops sending messages to w.
func (p *Proxy) Unwatch(w *Watcher) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(p.watching()), func(other *Watcher) bool { return other == w })
	p.watchers.Store(&all)
}

func (p *Proxy) watching() []*Watcher {
	if all := p.watchers.Load(); all != nil {
		return *all
	}
	return nil
}

func (p *Proxy) watched() bool { return p.config.Observe != nil || len(p.watching()) > 0 }

// notifyWatchers passes m to Config.Observe and, without blocking, to each matching watcher. Watchers get a truncated
// copy of m.Raw.
func (p *Proxy) notifyWatchers(m Message) {
	if p.config.Observe != nil {
		p.config.Observe(m)
	}
	p.sendToWatchers(m, func(match *fault.Match) bool { return match.Matches(m.Event) })
}

func (p *Proxy) sendToWatchers(m Message, wanted func(*fault.Match) bool) {
	copied := false
	for _, w := range p.watching() {
		if !wanted(&w.match) {
			continue
		}
		if !copied {
			m.Raw, copied = slices.Clone(m.Raw[:min(len(m.Raw), maxShown)]), true
		}
		select {
		case w.c <- m:
		default:
			w.missed.Add(1)
		}
	}
}

// notifyWatchers passes the response frame of e, which includes its length prefix, to the observer and the watchers, if
// the request was inspected. hit is the fault for the records of a fetch, or nil.
func (s *session) notifyWatchers(e *exchange, frame []byte, hit *fault.Hit) {
	if e.event == nil {
		return
	}
	m := Message{At: time.Now(), Conn: s.id, Peer: s.client.RemoteAddr().String(), Answer: true, Size: len(frame) - 4, Raw: frame[4:]}
	m.Event, m.Hit = e.event, hit
	s.p.notifyWatchers(m)
	if request := s.fetchOf(e); request != nil && hit != nil {
		s.p.notifyOfDelivery(request, m, e.delivery.event)
	}
}

// notifyOfDelivery passes a fetch and its response to the watchers that it matches only by delivery, its partitions with records.
func (p *Proxy) notifyOfDelivery(frame []byte, response Message, delivery *fault.Event) {
	request := response
	request.Answer, request.Size, request.Raw, request.Hit = false, len(frame)-4, frame[4:], nil
	for _, m := range []Message{request, response} {
		p.sendToWatchers(m, func(match *fault.Match) bool { return !match.Matches(m.Event) && match.Matches(delivery) })
	}
}
