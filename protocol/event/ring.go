package event

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/apiname"
)

// maxText limits the stored length of a string, because names come from clients.
const maxText = 512

// DefaultSize is the number of events that a ring keeps in each lane by default.
const DefaultSize = 1 << 14

// A Ring keeps the newest events. It is safe for concurrent use.
//
// Events that occur for every batch have their own lane, so that a busy producer does not evict the event that started
// a transaction. So do those that stand aside; see Kind.IsAside.
type Ring struct {
	mu    sync.Mutex // guards the fields below
	last  uint64     // the newest event's number
	rare  lane
	often lane
	aside [len(asideStates)]lane
	moved chan struct{} // closed by the next event; nil if no reader is waiting
}

// A lane is a circular buffer that is first filled from the front. It grows in blocks, so that an idle ring is small
// and growing never copies events. Ring.mu guards it.
type lane struct {
	blocks  []*block
	kept    int
	size    int
	next    int    // index of the next slot to overwrite, once the lane is full
	dropped uint64 // the newest number that was overwritten
}

// A block holds about 24 kB.
type block [40]Event

// NewRing returns a ring that keeps the newest size events of the kinds that occur for every batch, and as many of the
// other kinds. If size is not positive, it uses DefaultSize. Memory is allocated as events arrive, about 600 bytes for
// each.
func NewRing(size int) *Ring {
	if size <= 0 {
		size = DefaultSize
	}
	r := &Ring{rare: lane{size: size}, often: lane{size: size}}
	for i := range r.aside {
		r.aside[i].size = min(size, asideSize)
	}
	return r
}

// A Sink accepts the events of one node. The zero value discards them.
type Sink struct {
	ring *Ring
	node int32
}

// Sink returns the Sink through which the given node adds events to r. If r is nil, the Sink discards them.
func (r *Ring) Sink(node int32) Sink { return Sink{r, node} }

// On reports whether the sink records events. If not, the caller can skip building an expensive event.
func (s Sink) On() bool { return s.ring != nil }

// Add stores a copy of e in the ring, with the next sequence number, the current time and the sink's node. It truncates
// overlong strings in e.
func (s Sink) Add(e *Event) {
	if s.ring == nil {
		return
	}
	e.Reason = apiname.InErrorText(e.Reason)
	for _, text := range []*string{
		&e.Client, &e.Topic, &e.Group, &e.TransactionalID, &e.Principal, &e.Resource, &e.Member, &e.Replaces, &e.Outcome, &e.Reason,
		&e.Rack, &e.ClientReason, &e.Software, &e.Assignor,
	} {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8(strings.Clone((*text)[:maxText]), "") + "..."
		}
	}
	s.ring.keep(e, time.Now().UnixNano(), s.node)
}

// Relay stores a copy of an event from another ring. The copy keeps its time and node, and gets a new sequence number.
func (r *Ring) Relay(e *Event) { r.keep(e, e.At, e.Node) }

func (r *Ring) keep(e *Event, at int64, node int32) {
	r.mu.Lock()
	r.last++
	kept := r.laneOf(e).slot()
	*kept = *e
	kept.N, kept.At, kept.Node = r.last, at, node
	moved := r.moved
	r.moved = nil
	r.mu.Unlock()
	if moved != nil {
		close(moved)
	}
}

// slot returns the place for the next event in the circular buffer l. If l is full, it evicts the oldest event.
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

// at returns the i-th oldest event in the circular buffer l, counting from 0.
func (l *lane) at(i int) *Event {
	i = (l.next + i) % l.size
	return &l.blocks[i/len(block{})][i%len(block{})]
}

// after returns the index of the first event numbered above n, which is the count of stored events numbered up to n.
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

// Read copies the oldest events numbered above after into the buffer, in order, and returns their count. dropped is the
// highest number above after that has been evicted, or 0 if there is none: a slow or new reader has missed events up to
// that number.
func (r *Ring) Read(after uint64, into []Event) (n int, dropped uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if newest := max(r.rare.dropped, r.often.dropped); newest > after {
		dropped = newest
	}
	cursors := make([]cursor, 0, 2+len(r.aside))
	cursors = r.often.appendCursor(r.rare.appendCursor(cursors, after), after)
	for i := range r.aside {
		cursors = r.aside[i].appendCursor(cursors, after)
	}
	for ; n < len(into) && len(cursors) > 0; n++ {
		oldest := 0
		for i := 1; i < len(cursors); i++ {
			if cursors[i].event().N < cursors[oldest].event().N {
				oldest = i
			}
		}
		c := &cursors[oldest]
		into[n] = *c.event()
		if c.index++; c.index == c.lane.kept {
			cursors = slices.Delete(cursors, oldest, oldest+1)
		}
	}
	return n, dropped
}

// A cursor is the position of an event in a lane.
type cursor struct {
	lane  *lane
	index int
}

func (c cursor) event() *Event { return c.lane.at(c.index) }

// appendCursor appends to cursors the position of the first event of l that is numbered above n, if there is one.
func (l *lane) appendCursor(cursors []cursor, n uint64) []cursor {
	if index := l.after(n); index < l.kept {
		return append(cursors, cursor{l, index})
	}
	return cursors
}

// Last returns the number of the newest event, or 0 if there is none yet.
func (r *Ring) Last() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Wait blocks until the ring has an event numbered above after, or ctx is done. A reader that processes events in bulk
// should pause before it calls Wait again, so that not every event causes a wake-up.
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

// count returns the number of events in the ring.
func (r *Ring) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	count := r.rare.kept + r.often.kept
	for i := range r.aside {
		count += r.aside[i].kept
	}
	return count
}

// All yields the events that the ring has at the call, in the order of their numbers. It needs little memory, so each
// event is valid only until the next one. Events that are evicted meanwhile are left out.
func (r *Ring) All(yield func(*Event) bool) {
	buffer := make([]Event, 128)
	for after, last := uint64(0), r.Last(); after < last; after = buffer[len(buffer)-1].N {
		n, _ := r.Read(after, buffer)
		for i := range n {
			if !yield(&buffer[i]) {
				return
			}
		}
		if n < len(buffer) {
			return
		}
	}
}

// Kept returns all events in the ring, sorted by time, because events of other processes arrive late. It returns nil
// for a nil ring.
func (r *Ring) Kept() (all []Event) {
	if r == nil {
		return nil
	}
	buffer := make([]Event, 1024)
	if count := r.count(); count > 0 {
		// Growing step by step would allocate five times the size of the ring. More events may arrive meanwhile.
		all = make([]Event, 0, count+min(count, len(buffer)))
	}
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
