package broker

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// minSessionEvictionIdle is how long a fetch session must be unused before a new one may
// take its place (min.incremental.fetch.session.eviction.ms).
const minSessionEvictionIdle = 2 * time.Minute

// Sessions also remember partitions that do not exist, so their memory needs limits. A client that gets no session
// lists all its partitions in each Fetch.
const (
	sessionPartitionBytes = 256 // plus the length of the topic's name
	maxSessionBytes       = 8 << 20
)

// A fetchKey identifies a partition within a session: by topic name up to v12, by topic id from v13 on.
type fetchKey struct {
	name      string
	id        cluster.UUID
	partition int32
}

// A fetchPartition is one partition of a fetch: the client's request for it and, in a session, the offsets in the last response.
type fetchPartition struct {
	key       fetchKey
	topicName string // the name that the key's topic id had when it was last resolved
	requested kmsg.FetchRequestTopicPartition

	reported                     bool
	highWatermark, reportedStart int64
}

// A fetchSession remembers the partitions of a consumer, so that requests and responses need to list only what has
// changed (KIP-227).
//
// The cache's mutex guards it. While a request uses it, busy is set and that request owns parts.
type fetchSession struct {
	id    int32
	epoch int32 // the epoch that the next request must have
	byID  bool  // v13+: partitions are identified by topic id
	used  time.Time
	busy  bool
	bytes int               // the estimated memory of parts
	parts []*fetchPartition // in the order in which they are served
	index map[fetchKey]*fetchPartition
}

// A sessionCache holds a bounded number of fetch sessions.
type sessionCache struct {
	mu       sync.Mutex // guards the fields below
	sessions map[int32]*fetchSession
	bytes    int // estimated memory of all sessions
	maxBytes int
}

func newSessionCache() *sessionCache {
	return &sessionCache{sessions: map[int32]*fetchSession{}, maxBytes: int(memory.Current().FetchSessions)}
}

// A fetchPlan lists the partitions that one Fetch serves.
type fetchPlan struct {
	session *fetchSession // nil without a session
	// id is the session id in the response; 0 means no session.
	id int32
	// incremental is set if the response lists only partitions that have changed.
	incremental bool
	parts       []*fetchPartition
}

// useSession returns the partitions that req fetches, and creates, updates or removes its fetch session. slots is the
// maximum number of sessions. The caller must call returnSession after encoding the response.
//
// Errors: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
// FETCH_SESSION_TOPIC_ID_ERROR. Source: KIP-227, FetchManager.
func (c *sessionCache) useSession(req *kmsg.FetchRequest, slots int32) (fetchPlan, error) {
	byID := req.Version >= 13
	if req.Version < 7 || req.SessionEpoch == -1 || req.SessionEpoch == 0 {
		if req.SessionID != 0 {
			c.removeSession(req.SessionID)
		}
		s := &fetchSession{byID: byID, index: map[fetchKey]*fetchPartition{}}
		s.addPartitions(req)
		if req.Version >= 7 && req.SessionEpoch == 0 && len(s.parts) > 0 && c.addSession(s, int(slots)) {
			return fetchPlan{session: s, id: s.id, parts: s.parts}, nil
		}
		return fetchPlan{parts: s.parts}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sessions[req.SessionID]
	switch {
	case s == nil:
		return fetchPlan{}, kerr.FetchSessionIDNotFound
	case s.epoch != req.SessionEpoch || s.busy:
		return fetchPlan{}, kerr.InvalidFetchSessionEpoch
	case s.byID != byID:
		return fetchPlan{}, kerr.FetchSessionTopicIDError
	}
	s.epoch = nextEpoch(s.epoch)
	s.used, s.busy = time.Now(), true
	c.bytes -= s.bytes
	s.removePartitions(req)
	s.addPartitions(req)
	c.bytes += s.bytes
	if s.bytes > maxSessionBytes || c.bytes > c.maxBytes {
		c.removeLocked(s.id)
		return fetchPlan{}, kerr.FetchSessionIDNotFound
	}
	if len(s.parts) == 0 { // nothing is left to remember
		c.removeLocked(s.id)
		return fetchPlan{}, nil
	}
	return fetchPlan{session: s, id: s.id, incremental: true, parts: s.parts}, nil
}

// nextEpoch returns the session epoch after epoch. It wraps from the largest int32 to 1.
func nextEpoch(epoch int32) int32 {
	if epoch == 1<<31-1 {
		return 1
	}
	return epoch + 1
}

// addPartitions adds the partitions of req to the session in request order, and updates those that it already has.
func (s *fetchSession) addPartitions(req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for _, requested := range t.Partitions {
			key := fetchKey{t.Topic, t.TopicID, requested.Partition}
			requested.UnknownTags = kmsg.Tags{} // they would keep the request's frame alive
			if known := s.index[key]; known != nil {
				known.requested = requested
				continue
			}
			part := &fetchPartition{key: key, requested: requested}
			s.index[key] = part
			s.parts = append(s.parts, part)
			s.bytes += sessionPartitionBytes + len(key.name)
		}
	}
}

// removePartitions removes the partitions in req.ForgottenTopics from the session.
func (s *fetchSession) removePartitions(req *kmsg.FetchRequest) {
	gone := false
	for i := range req.ForgottenTopics {
		t := &req.ForgottenTopics[i]
		for _, partition := range t.Partitions {
			delete(s.index, fetchKey{t.Topic, t.TopicID, partition})
			gone = true
		}
	}
	if !gone {
		return
	}
	kept := make([]*fetchPartition, 0, len(s.index))
	for _, part := range s.parts {
		if s.index[part.key] == part {
			kept = append(kept, part)
		} else {
			s.bytes -= sessionPartitionBytes + len(part.key.name)
		}
	}
	s.parts = kept
}

// addSession assigns an id to s and stores it, evicting idle sessions if necessary. It returns false if s is too large,
// or if all slots or all memory are in use.
func (c *sessionCache) addSession(s *fetchSession, slots int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.bytes > min(maxSessionBytes, c.maxBytes) {
		return false
	}
	for len(c.sessions) >= slots || c.bytes+s.bytes > c.maxBytes {
		if !c.evictLocked() {
			return false
		}
	}
	for s.id == 0 || c.sessions[s.id] != nil {
		s.id = rand.Int32N(1<<31-1) + 1
	}
	s.epoch = 1
	s.used, s.busy = time.Now(), true
	c.sessions[s.id] = s
	c.bytes += s.bytes
	return true
}

// evictLocked removes the least recently used session if it has been idle for minSessionEvictionIdle, and reports
// whether it did. The caller must hold c.mu.
func (c *sessionCache) evictLocked() bool {
	var oldest *fetchSession
	for _, s := range c.sessions {
		if !s.busy && (oldest == nil || s.used.Before(oldest.used)) {
			oldest = s
		}
	}
	if oldest == nil || time.Since(oldest.used) < minSessionEvictionIdle {
		return false
	}
	c.removeLocked(oldest.id)
	return true
}

func (c *sessionCache) removeSession(id int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(id)
}

func (c *sessionCache) removeLocked(id int32) {
	if s := c.sessions[id]; s != nil {
		c.bytes -= s.bytes
		delete(c.sessions, id)
	}
}

// returnSession makes the session of f available to the next request. Partitions that delivered records move to the end
// of its list, so that the next response starts with the others. sent reports whether f.parts[i] delivered records.
func (c *sessionCache) returnSession(f fetchPlan, sent func(i int) bool) {
	if f.session == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := f.session
	s.used, s.busy = time.Now(), false
	var last []*fetchPartition
	for i, part := range f.parts {
		if sent(i) {
			last = append(last, part)
		}
	}
	if len(last) == 0 || len(last) == len(f.parts) {
		return
	}
	first := make([]*fetchPartition, 0, len(f.parts))
	for i, part := range f.parts {
		if !sent(i) {
			first = append(first, part)
		}
	}
	s.parts = append(first, last...)
}

// count returns the number of sessions.
func (c *sessionCache) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sessions)
}
