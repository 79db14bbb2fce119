package event

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxText bounds what is kept of a string: names come from clients.
const maxText = 512

// DefaultSize is how many events of each lane a ring keeps unless told otherwise.
const DefaultSize = 1 << 14

// A Ring keeps the newest events. Any goroutine may use it.
//
// Those that come with each batch have a lane of their own, so that a busy
// producer does not push out how a transaction began.
type Ring struct {
	mu    sync.Mutex // guards the fields below
	last  uint64     // the newest event's number
	rare  lane
	often lane
	moved chan struct{} // closed by the next event; nil: nobody waits
}

// A lane is a circular buffer, filled from the front at first. It grows by blocks,
// so that an idle ring is small and nobody waits for its events to be moved. Ring.mu guards it.
type lane struct {
	blocks  []*block
	kept    int
	size    int
	next    int    // where the next one goes, once it is full
	dropped uint64 // the newest number that was overwritten
}

// A block holds 16 KiB or so.
type block [43]Event

// NewRing keeps the newest size events of each lane; 0: DefaultSize. An event takes
// about 380 bytes, once it happened.
func NewRing(size int) *Ring {
	if size <= 0 {
		size = DefaultSize
	}
	return &Ring{rare: lane{size: size}, often: lane{size: size}}
}

// A Sink takes the events of one node. The zero value takes none.
type Sink struct {
	ring *Ring
	node int32
}

// Sink is where a node tells its events. Of a nil ring it takes none.
func (r *Ring) Sink(node int32) Sink { return Sink{r, node} }

// On says that somebody listens: an event that costs something to make need not be
// made otherwise.
func (s Sink) On() bool { return s.ring != nil }

// Add numbers and dates an event, names its node and keeps a copy.
func (s Sink) Add(e *Event) {
	if s.ring == nil {
		return
	}
	for _, text := range []*string{&e.Client, &e.Topic, &e.Group, &e.TransactionalID, &e.Principal, &e.Resource, &e.Member, &e.Replaces, &e.Outcome, &e.Reason, &e.Rack} {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8(strings.Clone((*text)[:maxText]), "") + "..."
		}
	}
	s.ring.keep(e, time.Now().UnixNano(), s.node)
}

// Relay keeps a copy of an event that another ring has told. It is numbered again.
func (r *Ring) Relay(e *Event) { r.keep(e, e.At, e.Node) }

func (r *Ring) keep(e *Event, at int64, node int32) {
	r.mu.Lock()
	r.last++
	l := &r.rare
	if e.Kind.frequent() {
		l = &r.often
	}
	kept := l.slot()
	*kept = *e
	kept.N, kept.At, kept.Node = r.last, at, node
	moved := r.moved
	r.moved = nil
	r.mu.Unlock()
	if moved != nil {
		close(moved)
	}
}

// slot is where the next event is kept.
func (l *lane) slot() *Event {
	if l.kept < l.size {
		if l.kept == len(l.blocks)*len(block{}) {
			l.blocks = append(l.blocks, new(block))
		}
		l.kept++
		return l.at(l.kept - 1)
	}
	kept := l.at(0)
	l.dropped = kept.N
	l.next = (l.next + 1) % l.size
	return kept
}

// at is the i-th oldest event that is kept.
func (l *lane) at(i int) *Event {
	i = (l.next + i) % l.size
	return &l.blocks[i/len(block{})][i%len(block{})]
}

// after is how many of the kept events are numbered up to n.
func (l *lane) after(n uint64) int {
	low, high := 0, l.kept
	for low < high {
		if middle := (low + high) / 2; l.at(middle).N <= n {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Read copies the oldest events behind number after into the buffer, in order.
// dropped is the newest number behind it that is kept no more, 0 when there is none: a
// reader that is slow, or new, does not know all up to there.
func (r *Ring) Read(after uint64, into []Event) (n int, dropped uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rare, often := r.rare.after(after), r.often.after(after)
	if newest := max(r.rare.dropped, r.often.dropped); newest > after {
		dropped = newest
	}
	for n < len(into) {
		var next *Event
		if rare < r.rare.kept {
			next = r.rare.at(rare)
		}
		if often < r.often.kept && (next == nil || r.often.at(often).N < next.N) {
			next = r.often.at(often)
			often++
		} else if next != nil {
			rare++
		} else {
			break
		}
		into[n] = *next
		n++
	}
	return n, dropped
}

// Last is the newest event's number, 0 before the first.
func (r *Ring) Last() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Wait returns once there are events behind number after. A reader that takes many
// at a time rests before it asks again, so that each event wakes nobody.
func (r *Ring) Wait(ctx context.Context, after uint64) error {
	for {
		r.mu.Lock()
		if r.last > after {
			r.mu.Unlock()
			return nil
		}
		if r.moved == nil {
			r.moved = make(chan struct{})
		}
		moved := r.moved
		r.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Kept are all events that the ring has now, in the order of time: those of other processes come to
// it late. A ring that is nil has none.
func (r *Ring) Kept() (all []Event) {
	if r == nil {
		return nil
	}
	buffer := make([]Event, 1024)
	for after := uint64(0); ; after = buffer[len(buffer)-1].N {
		n, _ := r.Read(after, buffer)
		all = append(all, buffer[:n]...)
		if n < len(buffer) {
			break
		}
	}
	slices.SortStableFunc(all, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	return all
}
