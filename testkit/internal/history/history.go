// Package history turns the brokers' events into requests, batches, transactions and the changes of groups. It is the only place
// that decides what became of a request, and it is a pure function of the events. It does not know the contents of the logs, and
// it names no causes: package explain does that. Decision 0512 has the reasons.
//
//	requests.go      what became of each request and its response
//	partitions.go    the batches that leaders have appended, and whether they were acknowledged or truncated
//	attempts.go      the batches that were not appended
//	rejections.go    the errors that clients got, and their later successes
//	transactions.go  the contents and the outcome of each transaction; fences.go what ended the epochs of producers
//	expiries.go      whether the expiry of a transactional id would have its event
//	groups.go        the members and commits of groups
//	brokers.go       which brokers were down, and which writes their events cover
//	resets.go        the errors that a reset has caused
//	clears.go        the records that clears have deleted
//	dismissals.go    the members that fault rules have removed
//	deletions.go     when a topic was deleted, and the errors that this has caused
//	parts.go         what has happened since a topic was created again
//	creations.go     the clients that gave up after they had created a topic
//	activity.go      which topics and groups were used since some time
//	aside.go         the events of the strict mode and of the schema registry
//	checkers.go      which events only oncelog conformance and oncelog verify have caused
//	libraries.go     the library of each client
//	period.go        the faults and outages, and how far the events reach back
//	stalls.go        when they can have kept a producer waiting
package history

import (
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// An Event is an event with its place in the history. Where nil stands for "none", it precedes all others.
type Event struct {
	*event.Event
	Request *Request // that caused it; nil if none did

	position int // from 1
}

// Position returns a number that grows with the order of the events. It is 0 for nil.
func (e *Event) Position() int {
	if e == nil {
		return 0
	}
	return e.position
}

// Before reports whether e precedes o.
func (e *Event) Before(o *Event) bool { return e.Position() < o.Position() }

// After reports whether e follows o.
func (e *Event) After(o *Event) bool { return o.Before(e) }

// Compare orders events, oldest first.
func (e *Event) Compare(o *Event) int { return e.Position() - o.Position() }

// Is reports whether e and o stand for the same event, also if one is from a part of the history.
func (e *Event) Is(o *Event) bool { return e.Position() == o.Position() }

// SameRequest reports whether one request has caused e and o.
func (e *Event) SameRequest(o *Event) bool { return e.Request != nil && e.Request == o.Request }

// SameEpoch reports whether e and o have the same producer id and epoch.
func (e *Event) SameEpoch(o *Event) bool {
	return e.ProducerID == o.ProducerID && e.ProducerEpoch == o.ProducerEpoch
}

// Overlaps reports whether e is about any of the offsets from first to last.
func (e *Event) Overlaps(first, last int64) bool { return e.Offset <= last && first <= e.LastOffset }

// A History holds what the events show. All its lists are oldest first. It is not safe for concurrent use.
type History struct {
	Batches       []*Batch
	Attempts      []*Attempt
	Rejections    []*Rejection
	Transactions  []*Transaction
	Fences        []*Fence
	FailedFetches []*Request // the broker has served them, but their clients may not have got the records, or not asked for them
	DeadLetters   []*Event   // the writes to dead-letter topics, and the failures to write there

	events     []Event
	first      *Event // of a part; nil for the whole history. See SinceCreated
	partitions map[PartitionID]*Partition
	elections  map[string][]*Event // by topic
	groups     map[string]*Group
	producers  map[string]*producer // by transactional id
	successes  map[action]*Event    // the newest
	starts     map[string]*Event    // the first InitProducerId, by client id
	brokers    brokers
	stalls     stalls

	deletions      []*Event // the DeleteTopics requests
	missingRetries []*Event
	hits           []*Hit
	outages        []*Outage
	libraries      func() *Libraries // computed on first use
}

// New returns the history of the given events, which are oldest first and must not be changed afterwards.
func New(events []event.Event) *History {
	h := &History{
		events: make([]Event, len(events)), partitions: map[PartitionID]*Partition{},
		elections: map[string][]*Event{}, groups: map[string]*Group{}, producers: map[string]*producer{},
		successes: map[action]*Event{}, starts: map[string]*Event{},
	}
	for i := range events {
		h.events[i] = Event{Event: &events[i], position: i + 1}
	}
	h.libraries = sync.OnceValue(h.findLibraries)
	// Each step uses the results of those before it.
	h.findBrokers()
	h.findRequests()
	h.findPartitions()
	h.findAttempts()
	h.findGroups()
	h.findRejections()
	h.findDeletedTopics()
	h.findRemnants()
	h.findTransactions()
	h.findFences()
	h.findHits()
	h.findOutages()
	h.findStalls()
	return h
}

// all yields the events, oldest first, except those that stand aside.
func (h *History) all(yield func(*Event) bool) {
	for i := range h.events {
		if !h.events[i].Kind.IsAside() && !yield(&h.events[i]) {
			return
		}
	}
}

// At returns the event that has the index i in the argument of New.
func (h *History) At(i int) *Event { return &h.events[i] }

// Numbered returns the event with the number n, or nil.
func (h *History) Numbered(n uint64) *Event {
	for i := range h.events {
		if e := &h.events[i]; e.N == n {
			return e
		}
	}
	return nil
}

// IsEmpty reports whether there are no events.
func (h *History) IsEmpty() bool { return len(h.events) == 0 }

// FirstWrites returns when offset 0 was first written in each topic, in Unix nanoseconds, as far as the events reach back.
func (h *History) FirstWrites() map[string]int64 {
	times := map[string]int64{}
	for id, p := range h.partitions {
		if len(p.Writes) == 0 || p.Writes[0].Offset != 0 {
			continue
		}
		if at, known := times[id.Topic]; !known || p.Writes[0].At < at {
			times[id.Topic] = p.Writes[0].At
		}
	}
	return times
}

type ordered interface{ Position() int }

// Before returns the elements of a list of the history that precede e.
func Before[T ordered](list []T, e *Event) []T {
	return list[:sort.Search(len(list), func(i int) bool { return list[i].Position() >= e.Position() })]
}

// After returns the elements of a list of the history that follow e.
func After[T ordered](list []T, e *Event) []T {
	return list[sort.Search(len(list), func(i int) bool { return list[i].Position() > e.Position() }):]
}

// Timed is implemented by the elements of all lists that have events.
type Timed interface{ time() int64 }

func (e *Event) time() int64 { return e.At }

// During returns the elements of a list of the history from the time from to the time to, both in nanoseconds since 1970.
func During[T Timed](list []T, from, to int64) []T {
	from -= from % int64(time.Microsecond) // the precision of events in JSON
	list = list[sort.Search(len(list), func(i int) bool { return list[i].time() >= from }):]
	return list[:sort.Search(len(list), func(i int) bool { return list[i].time() > to })]
}

// First returns the oldest element of list that satisfies is, or nil.
func First[T any](list []*T, is func(*T) bool) *T {
	if i := slices.IndexFunc(list, is); i >= 0 {
		return list[i]
	}
	return nil
}

// Last returns the newest element of list that satisfies is, or nil.
func Last[T any](list []*T, is func(*T) bool) *T {
	for _, one := range slices.Backward(list) {
		if is(one) {
			return one
		}
	}
	return nil
}

// Newest returns the last element of list, or nil if it is empty.
func Newest[T any](list []*T) *T {
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-1]
}

// entry returns the value of a key, and creates it on first use.
func entry[K comparable, V any](m map[K]*V, key K) *V {
	if m[key] == nil {
		m[key] = new(V)
	}
	return m[key]
}
