package fetching

import (
	"hash/maphash"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// HoldTime is how long after a reset a former member receives no records, unless it has joined again. By default, clients
	// notice a reset with their next heartbeat, after 3 or 5 s.
	// A consumer with assign() that has the client id of such a member waits as well.
	HoldTime = 8 * time.Second
	// HeldPoll is the longest wait of a fetch with a held partition. Only the next fetch can release it, and KafkaJS sends no
	// heartbeat in the meantime.
	HeldPoll = 500 * time.Millisecond
	// shortestPoll is the minimum age of a poll that EndPolls ends, so that its client does not spin.
	shortestPoll = 200 * time.Millisecond
	// maxClients limits the client ids whose last change is tracked.
	maxClients = 10_000
	// spareStreams is how many partitions that a connection no longer fetches are still tracked.
	spareStreams = 1000
)

// A Tracker records the fetches that one broker serves. The zero value is ready to use. Its methods may be called concurrently.
type Tracker struct {
	mu          sync.Mutex // guards the fields below
	connections map[int64]*Connection
	closings    map[int64]*closing // by open connection; Forget stores the time there
	changed     map[uint64]Stamp   // by the hash of the client id
	overflowed  Stamp              // when changed was last emptied
	reset       Stamp              // zero if the cluster was never reset

	members      map[uint64]*membership           // those with an open connection, by their key
	disconnected map[uint64]*membership           // those without one that have not left, by their key
	memberships  map[int64]map[uint64]*membership // by connection, and by the hash of the group
	atReset      map[uint64][]*membership         // those at the last reset, by the hash of the client id
	balances     map[uint64]map[Partition]int     // likewise; see Balance

	applications  map[uint64]bool  // the hashes of the groups of Kafka Streams
	applicationOf map[int64]uint64 // such a hash, by open connection
}

var seed = maphash.MakeSeed()

// A Connection tracks the fetches of one connection.
type Connection struct {
	first   Stamp // its first fetch
	closing *closing

	mu        sync.Mutex // guards the fields below
	streams   map[streamKey]*stream
	poll      poll // the latest
	hasStates bool // a stream has had a state
	closed    bool
}

// A closing records how a connection has ended. The entries of a History share it, and outlive the Connection.
type closing struct {
	at           atomic.Int64 // Unix time in nanoseconds
	sessionEnded atomic.Bool
}

// A poll is a fetch that waits for records.
type poll struct {
	client string
	began  Stamp
	timer  *time.Timer // ends the wait
}

type streamKey struct {
	Partition
	group string
}

type stream struct {
	Stream
	held  bool
	state string // see SetState
}

// A Fetch is a Fetch or ShareFetch request that has arrived.
type Fetch struct {
	Client, Group, Member string
	// New reports whether the connection sent its first fetch after the last reset.
	New bool

	connection *Connection
	at, until  Stamp
	holds      bool // the last reset was less than HoldTime ago
}

// Begin starts recording a fetch request that waits at most maxWait, and returns the Fetch to which the caller adds its
// partitions. Only the first request of a connection allocates memory.
func (t *Tracker) Begin(connection int64, client string, maxWait time.Duration) Fetch {
	now := Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.connections[connection]
	if c == nil {
		if t.connections == nil {
			t.connections = map[int64]*Connection{}
		}
		c = &Connection{first: now, closing: t.closingLocked(connection), streams: map[streamKey]*stream{}}
		t.connections[connection] = c
	}
	holds := t.reset != Stamp{} && now.At-t.reset.At < int64(HoldTime)
	return Fetch{Client: client, New: c.first.After(t.reset), connection: c, at: now, until: now.shifted(int64(maxWait)), holds: holds}
}

func (t *Tracker) closingLocked(connection int64) *closing {
	if t.closings == nil {
		t.closings = map[int64]*closing{}
	}
	if t.closings[connection] == nil {
		t.closings[connection] = new(closing)
	}
	return t.closings[connection]
}

// Source returns the client and the times of a request about a group, for a History.
func (t *Tracker) Source(connection int64, client string) Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Source{Conn: connection, Client: client, At: Now(), closing: t.closingLocked(connection)}
}

// Source returns the request's client and times, for a History.
func (f *Fetch) Source(connection int64) Source {
	return Source{Conn: connection, Client: f.Client, At: f.at, closing: f.connection.closing}
}

// SetEndsSession records whether the request ends a fetch session without beginning another. On the zero Fetch, it does nothing.
func (f *Fetch) SetEndsSession(ends bool) {
	if c := f.connection; c != nil {
		c.closing.sessionEnded.Store(ends)
	}
}

// Add records one partition of the request; valid is true if its offset lies in the log. Only the first fetch of a
// partition on a connection allocates memory.
//
// It reports whether the partition is held, so that no records may be served: the offset may stem from a topic that a
// reset has deleted. A held partition does not count as fetched until the caller calls Release, or HoldTime has passed.
func (f *Fetch) Add(p Partition, topicID [16]byte, valid bool) (held bool) {
	c, key := f.connection, streamKey{p, f.Group}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[key]
	if s == nil || s.TopicID != topicID {
		s = &stream{Partition: p, TopicID: topicID, Group: f.Group, held: f.Group == ""}
		c.streams[key] = s
	}
	s.Client, s.Member = f.Client, f.Member
	s.Until = f.until
	s.held = s.held && f.holds
	s.record(f.at, valid && !s.held)
	return s.held
}

func (s *stream) record(at Stamp, valid bool) {
	if !valid {
		s.Last = Stamp{}
		return
	}
	if s.Last = at; s.Began == (Stamp{}) {
		s.Began = at
	}
}

// Release stops withholding a partition that Add has reported as held after a reset, and records the fetch. valid is
// true if its offset lies in the log.
func (f *Fetch) Release(p Partition, valid bool) {
	f.connection.mu.Lock()
	defer f.connection.mu.Unlock()
	s := f.connection.streams[streamKey{p, f.Group}]
	s.held = false
	s.record(f.at, valid)
}

// Leave records that the client is redirected to another broker for a partition, so that it no longer counts as
// fetching here. Otherwise one consumer would count as two. On the zero Fetch, Leave does nothing.
func (f *Fetch) Leave(p Partition) {
	if c := f.connection; c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if s := c.streams[streamKey{p, f.Group}]; s != nil {
			s.Last, s.Until = Stamp{}, f.at
		}
	}
}

// End finishes a request with the given number of partitions. If the connection tracks far more partitions than that,
// it drops those that this request did not fetch, which bounds its memory.
func (f *Fetch) End(partitions int) {
	c := f.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.streams) > 2*partitions+spareStreams {
		maps.DeleteFunc(c.streams, func(_ streamKey, s *stream) bool { return s.Until != f.until })
	}
}

// Poll records that the fetch request waits for records until timer fires, so that EndPolls can end the wait early. The
// caller must not reuse timer. On the zero Fetch, Poll does nothing.
func (f *Fetch) Poll(timer *time.Timer) {
	if c := f.connection; c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.poll = poll{f.Client, f.at, timer}
	}
}

// EndPolls ends the long polls of the given client ids. Consumers then fetch again, which shows which of them are still alive.
func (t *Tracker) EndPolls(clients map[string]bool) {
	now := Now()
	t.mu.Lock()
	connections := maps.Clone(t.connections)
	t.mu.Unlock()
	for _, c := range connections {
		c.mu.Lock()
		if p := c.poll; p.timer != nil && clients[p.client] && now.At-p.began.At >= int64(shortestPoll) {
			p.timer.Reset(0)
			c.poll = poll{}
		}
		c.mu.Unlock()
	}
}

// Forget removes a connection that the client has closed, and returns its partitions for which events have reported a
// reading state.
func (t *Tracker) Forget(connection int64) []Reading {
	t.mu.Lock()
	c := t.connections[connection]
	delete(t.connections, connection)
	if closing := t.closings[connection]; closing != nil {
		closing.at.Store(time.Now().UnixNano())
		delete(t.closings, connection)
	}
	t.forgetMemberships(connection)
	delete(t.applicationOf, connection)
	t.mu.Unlock()
	if c == nil {
		return nil
	}
	return c.close()
}

// NoteChange records that a member with this client id joins, leaves, or gains or loses partitions.
func (t *Tracker) NoteChange(client string) {
	now := Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.changed) >= maxClients {
		t.changed, t.overflowed = nil, now
	}
	if t.changed == nil {
		t.changed = map[uint64]Stamp{}
	}
	t.changed[maphash.String(seed, client)] = now
}

// Streams returns a summary of the fetches of the given client ids, with one Stream for each connection and partition.
func (t *Tracker) Streams(clients map[string]bool) (streams []Stream) {
	t.mu.Lock()
	connections := maps.Clone(t.connections)
	t.mu.Unlock()
	for _, c := range connections {
		c.mu.Lock()
		for _, s := range c.streams {
			if clients[s.Client] {
				streams = append(streams, s.Stream)
			}
		}
		c.mu.Unlock()
	}
	return streams
}

// Changes returns, for each of the given client ids, when a group member with that id last joined, left, or gained or
// lost partitions, or a later time if that was forgotten.
func (t *Tracker) Changes(clients map[string]bool) map[string]Stamp {
	t.mu.Lock()
	defer t.mu.Unlock()
	changes := map[string]Stamp{}
	for client := range clients {
		at, known := t.changed[maphash.String(seed, client)]
		if !known {
			at = t.overflowed
		}
		changes[client] = at
	}
	return changes
}
