package share

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/share/delivery"
)

type sessionKey struct{ group, member string }

// A Session tracks the partitions that a member fetches from this broker, so that a request lists only the changes.
// When it ends, the member's records are released.
//
// The leader's mutex guards it. While a request uses it, busy is set, and that request owns Partitions and responses.
type Session struct {
	key    sessionKey
	client string        // the client id of the member, for events
	conn   int64         // the session ends when this connection closes
	epoch  int32         // the epoch that the next request must have
	busy   chan struct{} // closed when the current request returns the session; nil if it is not in use
	stop   func()        // cancels that request's wait for records; nil if it does not wait

	Partitions []SessionPartition // in the round-robin order set by Turns
	responses  int64              // number of responses started

	index map[partitionKey]int // the positions in Partitions; empty until find needs them
}

type partitionKey struct {
	topic     [16]byte
	partition int32
}

// A SessionPartition is a partition that a member fetches in a session.
type SessionPartition struct {
	Topic     [16]byte
	Partition int32
	// Answer is true if the next response must include the partition even without records: it is new, or had an error last time.
	Answer       bool
	lastResponse int64 // the number of the last response with records from it; 0 if none
}

// The special epochs that open and close a session.
const (
	firstEpoch = 0
	finalEpoch = -1
)

// IsFinal reports whether a request with the given share session epoch ends the session.
func IsFinal(epoch int32) bool { return epoch == finalEpoch }

// A Caller identifies the client and connection that sent a request.
type Caller struct {
	Client string // its client id
	Conn   int64
}

// UseSession starts or continues the session of a member and reserves it for one request. Call ReturnSession after the
// response, and CloseSession after the response to a final request. stop cancels the request's wait for records. It is
// nil if the request is not a ShareFetch; such a request cannot start a session.
//
// If an earlier request on another connection is still waiting for records, that wait is canceled first.
//
// Errors: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH, SHARE_SESSION_LIMIT_REACHED. Source:
// SharePartitionManager.newContext, acknowledgeSessionUpdate.
func (l *Leader) UseSession(ctx context.Context, group, member string, epoch int32, from Caller, stop func()) (*Session, error) {
	for {
		s, busy, err := l.takeSession(sessionKey{group, member}, epoch, from, stop)
		if busy == nil {
			return s, err
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// takeSession is the non-blocking part of UseSession. If another request is using the session, it cancels that
// request's wait and returns only busy, which is closed when the session is returned.
func (l *Leader) takeSession(key sessionKey, epoch int32, from Caller, stop func()) (s *Session, busy <-chan struct{}, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s = l.sessions[key]
	switch {
	case epoch == firstEpoch && stop == nil:
		return nil, nil, fmt.Errorf("only a fetch can begin a share session: %w", kerr.InvalidShareSessionEpoch)
	case epoch != firstEpoch && s == nil:
		return nil, nil, kerr.ShareSessionNotFound
	case epoch != firstEpoch && epoch != finalEpoch && epoch != s.epoch:
		return nil, nil, fmt.Errorf("the epoch of the share session is %d, not %d: %w", s.epoch, epoch, kerr.InvalidShareSessionEpoch)
	case s != nil && s.busy != nil:
		if s.stop != nil {
			s.stop()
		}
		return nil, s.busy, nil
	case epoch == firstEpoch:
		if s, err = l.beginSessionLocked(key, from); err != nil {
			return nil, nil, err
		}
	case epoch != finalEpoch:
		s.epoch = nextEpoch(s.epoch)
	}
	s.busy, s.stop = make(chan struct{}), stop
	return s, nil, nil
}

// beginSessionLocked creates a session that replaces the member's previous one, if any. The member keeps its acquired records.
func (l *Leader) beginSessionLocked(key sessionKey, from Caller) (*Session, error) {
	if l.sessions[key] == nil {
		if limit := l.cfg.MaxSessions(); len(l.sessions) >= limit {
			return nil, fmt.Errorf("group.share.max.share.sessions is %d: %w", limit, kerr.ShareSessionLimitReached)
		}
		l.members[key.group]++
	}
	s := &Session{key: key, client: from.Client, conn: from.Conn, epoch: nextEpoch(firstEpoch)}
	l.sessions[key], l.conns[from.Conn] = s, key.group
	return s, nil
}

// nextEpoch returns the session epoch after epoch, wrapping from math.MaxInt32 to 1.
func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// ReturnSession makes a session available to the next request.
func (l *Leader) ReturnSession(s *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(s.busy)
	s.busy, s.stop = nil, nil
}

// Add adds a partition to the share session, unless it is already there. The next response must include a new partition.
func (s *Session) Add(topic [16]byte, partition int32) {
	if s.find(topic, partition) < 0 {
		s.index[partitionKey{topic, partition}] = len(s.Partitions)
		s.Partitions = append(s.Partitions, SessionPartition{Topic: topic, Partition: partition, Answer: true})
	}
}

// Remove removes a partition from the share session, if it is there.
func (s *Session) Remove(topic [16]byte, partition int32) {
	i := s.find(topic, partition)
	if i < 0 {
		return
	}
	last := s.Partitions[len(s.Partitions)-1]
	s.Partitions[i], s.index[partitionKey{last.Topic, last.Partition}] = last, i
	s.Partitions = s.Partitions[:len(s.Partitions)-1]
	delete(s.index, partitionKey{topic, partition})
}

// Turns starts a new response and returns the session's partitions in round-robin order: those that have gone longest
// without delivering records come first. No partition starves, however few records the member requests.
func (s *Session) Turns() []SessionPartition {
	s.responses++
	clear(s.index)
	slices.SortStableFunc(s.Partitions, func(a, b SessionPartition) int { return cmp.Compare(a.lastResponse, b.lastResponse) })
	return s.Partitions
}

// Gave records that the current response contains records from p, which moves p to the end of the next round-robin order.
func (s *Session) Gave(p *SessionPartition) { p.lastResponse = s.responses }

// find returns the position of a partition in Partitions, or -1.
func (s *Session) find(topic [16]byte, partition int32) int {
	if s.index == nil {
		s.index = map[partitionKey]int{}
	}
	if len(s.index) == 0 {
		for i, p := range s.Partitions {
			s.index[partitionKey{p.Topic, p.Partition}] = i
		}
	}
	if i, ok := s.index[partitionKey{topic, partition}]; ok {
		return i
	}
	return -1
}

// CloseSession ends the session of a member and releases its records. It does nothing if there is no such session.
func (l *Leader) CloseSession(group, member string) {
	l.closeSessions(func(s *Session) bool { return s.key == sessionKey{group, member} }, delivery.Left)
}

// EndConnection ends the share sessions that were started on a connection and releases their records. If their group
// has no other members here, its idle partitions close and forget a start offset that was never used.
func (l *Leader) EndConnection(conn int64) {
	l.mu.Lock()
	group, reads := l.conns[conn]
	delete(l.conns, conn)
	l.mu.Unlock()
	if !reads {
		return
	}
	l.closeSessions(func(s *Session) bool { return s.conn == conn }, delivery.Disconnected)
	for _, p := range l.allPartitions() {
		if p.key.Group == group {
			l.closeIdle(p, true)
		}
	}
}

// closeSessions ends the sessions that satisfy is, releases their records with the reason by, and closes the partitions
// that become idle. A partition may close only after all members have released their records; otherwise their delivery
// counts would be lost.
func (l *Leader) closeSessions(is func(*Session) bool, by delivery.Action) {
	for _, ended := range l.removeSessions(is) {
		var read []*Partition
		for _, p := range l.allPartitions() {
			if p.key.Group == ended.key.group {
				p.release(ended, by)
				read = append(read, p)
			}
		}
		l.removeMember(ended.key.group)
		for _, p := range read {
			l.closeIdle(p, false)
		}
	}
}

func (l *Leader) removeMember(group string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.members[group]--; l.members[group] == 0 {
		delete(l.members, group)
	}
}

func (l *Leader) removeSessions(is func(*Session) bool) (removed []*Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, s := range l.sessions {
		if !is(s) {
			continue
		}
		delete(l.sessions, key)
		removed = append(removed, s)
	}
	return removed
}

// clientOf returns the client id of a member, or "" if it has no session on this broker.
func (l *Leader) clientOf(group, member string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sessions[sessionKey{group, member}]; s != nil {
		return s.client
	}
	return ""
}

// closeIdle closes a partition if no member of its group has a session here and everything is written. No session can
// start meanwhile; otherwise its member could hold records whose locks the next Partition does not know about.
//
// If the group has not used its start offset, the partition waits until the last member has also closed its connection,
// which the caller signals with gone. The start is then forgotten. Source:
// ShareSessionCache.checkAndNotifyListenersOnGroupEmpty.
func (l *Leader) closeIdle(p *Partition, gone bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = l.members[p.key.Group] == 0
	p.gone = p.idle && (p.gone || gone)
	if !p.idle || p.saving || p.writing {
		return
	}
	if p.state != nil && p.state.IsUnused() {
		p.unused, p.state = p.state, nil
	}
	switch unused := p.unused; {
	case unused == nil || l.isStoppingLocked():
		p.closeLocked(errIdle)
		if l.partitions[p.key] == p {
			delete(l.partitions, p.key)
		}
	case p.gone:
		p.unused, p.saving = nil, true
		l.tasks.Go(func() { p.forgetStart(unused) })
	}
}

// isStoppingLocked reports whether the broker is shutting down. Members that leave for this reason will return, so the
// group keeps its start offset.
func (l *Leader) isStoppingLocked() bool {
	select {
	case <-l.cfg.Stopping:
		return true
	default:
		return l.closed
	}
}
