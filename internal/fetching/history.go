package fetching

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/memory"
)

const (
	// entryBytes and spanBytes are upper bounds for the size of an Entry without its names, and of a Span.
	entryBytes, spanBytes = 470, 85
	// escapedBytes is the longest form of one byte in a JSON string.
	escapedBytes = 6
)

// A Kind selects a list of PartitionHistory.
type Kind uint8

// The kinds of entries.
const (
	fetched Kind = iota
	Assigned
	LookedUp
	Committed
)

// A History records which offsets a broker has sent on which connection, and the requests that link clients to groups.
// Its methods may be called concurrently.
type History struct {
	node     int32
	maxBytes int // both in memory and as JSON

	mu     sync.Mutex // guards the fields below
	topics map[[16]byte]*topicEntries
	bytes  int
}

type topicEntries struct {
	all     []*entry // oldest first
	latest  map[entryKey]*entry
	bytes   int
	missing string // see TopicHistory
	since   int64
}

// anyConnection is in the key of an assignment, because a client may look up its offset on another connection.
const anyConnection = -1

type entryKey struct {
	conn      int64
	partition int32
	kind      Kind
	group     string
}

type entry struct {
	Entry
	key         entryKey
	leaderEpoch int32
	closing     *closing // nil for a share group
}

func (e *entry) size() int {
	size := entryBytes + escapedBytes*(len(e.Client)+len(e.Group)+len(e.Member))
	if e.key.kind == fetched {
		size += maxSpans * spanBytes
	}
	return size
}

// A Source identifies the client and the partition of a request.
type Source struct {
	Conn                  int64
	Client, Group, Member string
	Topic                 [16]byte
	Partition             int32
	At                    Stamp // when the request arrived
	LogStart              int64
	LeaderEpoch           int32
	Committed             bool // read_committed

	closing *closing
}

// NewHistory returns the empty history of a broker.
func NewHistory(node int32) *History {
	return &History{node: node, maxBytes: int(memory.Current().FetchHistory), topics: map[[16]byte]*topicEntries{}}
}

// Sent records that a fetch at the offset first is sent the offsets before end. They are equal if it gets no records.
// A fetch that continues the previous one needs no new entry, unless the leader has changed: the client may have
// fetched from another broker meanwhile. Records for a client that has disconnected do not count.
func (h *History) Sent(s *Source, first, end int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.latestLocked(s, fetched)
	if e == nil || e.End != first || e.leaderEpoch != s.LeaderEpoch {
		e = h.addLocked(s, fetched, first)
	}
	e.Last, e.Position = s.At, first
	if isClosed := s.closing != nil && s.closing.at.Load() != 0; end > first && !isClosed {
		e.extend(end, time.Now().UnixNano())
	}
}

// Note records an assignment, or the offset of a lookup or a commit. The first lookup after each assignment gets its own
// entry, because it shows where the consumer resumes. Further lookups and commits need no memory.
func (h *History) Note(s *Source, kind Kind, offset int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.latestLocked(s, kind)
	followsAssignment := kind == LookedUp && e != nil && h.isAssignedSinceLocked(s, e.Last)
	if e == nil || kind == Assigned || followsAssignment {
		e = h.addLocked(s, kind, offset)
	}
	e.Last, e.End = s.At, offset
}

// isAssignedSinceLocked reports whether the partition of s was assigned to its client after since.
func (h *History) isAssignedSinceLocked(s *Source, since Stamp) bool {
	assignment := h.topicLocked(s.Topic).latest[entryKey{anyConnection, s.Partition, Assigned, s.Group}]
	return assignment != nil && assignment.Client == s.Client && assignment.Began.After(since)
}

func (h *History) topicLocked(id [16]byte) *topicEntries {
	t := h.topics[id]
	if t == nil {
		t = &topicEntries{latest: map[entryKey]*entry{}}
		h.topics[id] = t
	}
	return t
}

func (h *History) latestLocked(s *Source, kind Kind) *entry {
	e := h.topicLocked(s.Topic).latest[entryKey{s.Conn, s.Partition, kind, s.Group}]
	if e == nil || e.Client != s.Client || e.Member != s.Member {
		return nil
	}
	return e
}

func (h *History) addLocked(s *Source, kind Kind, offset int64) *entry {
	e := &entry{closing: s.closing, leaderEpoch: s.LeaderEpoch, Entry: Entry{
		Node: h.node, Conn: s.Conn, Client: strings.Clone(s.Client), Group: strings.Clone(s.Group), Member: strings.Clone(s.Member),
		Began: s.At, First: offset, End: offset, LogStart: s.LogStart, Committed: s.Committed,
	}}
	e.key = entryKey{s.Conn, s.Partition, kind, e.Group}
	if kind == Assigned {
		e.key.conn = anyConnection
	}
	t := h.topicLocked(s.Topic)
	if e.size() > h.maxBytes/4 {
		h.overflowLocked(t)
		return e
	}
	for h.bytes+e.size() > h.maxBytes {
		h.evictLocked()
	}
	t.all, t.latest[e.key] = append(t.all, e), e
	t.bytes += e.size()
	h.bytes += e.size()
	return e
}

// evictLocked drops the oldest quarter of the largest topic, so that one busy topic leaves the history of others complete.
func (h *History) evictLocked() {
	var t *topicEntries
	for _, other := range h.topics {
		if t == nil || other.bytes > t.bytes {
			t = other
		}
	}
	n := len(t.all)/4 + 1
	for _, e := range t.all[:n] {
		t.bytes -= e.size()
		h.bytes -= e.size()
	}
	t.all, t.latest = slices.Clone(t.all[n:]), map[entryKey]*entry{} // new ones, because neither shrinks
	for _, e := range t.all {
		t.latest[e.key] = e
	}
	h.overflowLocked(t)
}

func (h *History) overflowLocked(t *topicEntries) {
	t.missing, t.since = fmt.Sprintf("the history of broker %d has overflowed", h.node), time.Now().UnixNano()
}

// MarkIncomplete records that the fetches of a topic before now may be missing, and why.
func (h *History) MarkIncomplete(topic [16]byte, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topicLocked(topic)
	t.missing, t.since = reason, time.Now().UnixNano()
}

// Retain drops the topics that no longer exist.
func (h *History) Retain(exists func(topic [16]byte) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, t := range h.topics {
		if !exists(id) {
			h.bytes -= t.bytes
			delete(h.topics, id)
		}
	}
}

// Size returns an upper bound for the bytes of a topic's entries.
func (h *History) Size(topic [16]byte) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.topicLocked(topic).bytes
}

// Topic returns a copy of a topic's history.
func (h *History) Topic(id [16]byte) TopicHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topicLocked(id)
	history := TopicHistory{Missing: t.missing, Since: t.since}
	for _, e := range t.all {
		p, copied := history.Partition(e.key.partition), e.Entry
		copied.Spans = slices.Clone(e.Spans)
		if e.closing != nil {
			copied.Closed = e.closing.at.Load()
			copied.SessionEnded = e.key.kind == fetched && e.closing.sessionEnded.Load()
		}
		list := [...]*[]Entry{fetched: &p.Ranges, Assigned: &p.Assignments, LookedUp: &p.Lookups, Committed: &p.Commits}[e.key.kind]
		*list = append(*list, copied)
	}
	return history
}
