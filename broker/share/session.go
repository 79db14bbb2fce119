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

// A Session remembers the partitions that a member reads from this broker, so that a request names only what changed. When it
// ends, the member's records go to others.
//
// The leader's mutex guards it. While a request uses it, busy is set, and Partitions and answers belong to that request.
type Session struct {
	key    sessionKey
	client string        // the client id of the member, for events
	conn   int64         // the connection that it ends with
	epoch  int32         // that the next request must have
	busy   chan struct{} // closed when the request that uses the session returns it; nil: none does
	stop   func()        // ends that request's wait for records; nil: it waits for none

	Partitions []SessionPartition // in the order in which Turns has put them
	answers    int64              // how many were begun

	index map[partitionKey]int // the positions in Partitions; empty until find needs them
}

type partitionKey struct {
	topic     [16]byte
	partition int32
}

// A SessionPartition is one that a member reads.
type SessionPartition struct {
	Topic     [16]byte
	Partition int32
	// Answer says that the next answer names the partition in any case: it is new, or had an error the last time.
	Answer bool
	gave   int64 // the last answer that had records of it; 0: none
}

// The epochs that are not those of a request in between.
const (
	firstEpoch = 0
	finalEpoch = -1
)

// IsFinal says that a request with this epoch ends the session.
func IsFinal(epoch int32) bool { return epoch == finalEpoch }

// A Caller is who sends a request of a session.
type Caller struct {
	Client string // its client id
	Conn   int64
}

// UseSession begins or continues the session of a member. Call ReturnSession after the answer, and CloseSession after that of a
// final request. stop ends the request's wait for records. It is nil if the request is no ShareFetch: then it cannot begin a session.
//
// If an earlier request still waits for records, on another connection, that wait ends first.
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

// takeSession is UseSession, unless another request uses the session: busy is closed when that has returned it.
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

// beginSessionLocked begins a session in the place of the member's last one. What the member has from that, it keeps.
func (l *Leader) beginSessionLocked(key sessionKey, from Caller) (*Session, error) {
	if l.sessions[key] == nil {
		if most := l.cfg.MaxSessions(); len(l.sessions) >= most {
			return nil, fmt.Errorf("group.share.max.share.sessions is %d: %w", most, kerr.ShareSessionLimitReached)
		}
		l.members[key.group]++
	}
	s := &Session{key: key, client: from.Client, conn: from.Conn, epoch: nextEpoch(firstEpoch)}
	l.sessions[key], l.conns[from.Conn] = s, key.group
	return s, nil
}

// nextEpoch counts up from 1 and wraps to 1.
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

// Add adds a partition, unless the session has it.
func (s *Session) Add(topic [16]byte, partition int32) {
	if s.find(topic, partition) < 0 {
		s.index[partitionKey{topic, partition}] = len(s.Partitions)
		s.Partitions = append(s.Partitions, SessionPartition{Topic: topic, Partition: partition, Answer: true})
	}
}

// Remove removes a partition.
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

// Turns puts the partitions into the order in which the next answer takes records from them: first come those that gave none for the
// longest time. So none is left out for long, however few records the member takes.
func (s *Session) Turns() []SessionPartition {
	s.answers++
	clear(s.index)
	slices.SortStableFunc(s.Partitions, func(a, b SessionPartition) int { return cmp.Compare(a.gave, b.gave) })
	return s.Partitions
}

// Gave notes that this answer has records of a partition.
func (s *Session) Gave(p *SessionPartition) { p.gave = s.answers }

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

// CloseSession ends the session of a member, and gives its records to others. It is no error if there is none.
func (l *Leader) CloseSession(group, member string) {
	l.closeSessions(func(s *Session) bool { return s.key == sessionKey{group, member} }, delivery.Left)
}

// EndConnection ends the sessions that began on a connection. If their group has no other members, it has left for good: see closeIdle.
func (l *Leader) EndConnection(conn int64) {
	l.mu.Lock()
	group, reads := l.conns[conn]
	delete(l.conns, conn)
	l.mu.Unlock()
	if !reads {
		return
	}
	l.closeSessions(func(s *Session) bool { return s.conn == conn }, delivery.Disconnected)
	for _, p := range l.known() {
		if p.key.Group == group {
			l.closeIdle(p, true)
		}
	}
}

// closeSessions ends sessions. A partition may only close when all their members have given their records back: else it would
// forget how often these were delivered.
func (l *Leader) closeSessions(is func(*Session) bool, by delivery.Action) {
	for _, ended := range l.removeSessions(is) {
		var read []*Partition
		for _, p := range l.known() {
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

// clientOf is the client id of a member that has a session here, "" for others.
func (l *Leader) clientOf(group, member string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sessions[sessionKey{group, member}]; s != nil {
		return s.client
	}
	return ""
}

// closeIdle closes a partition if no member of its group has a session here, and everything is written. A session cannot begin
// meanwhile: else its member could have records that the next Partition does not know to be locked.
//
// If the group has not used its start, the partition waits until the last member has closed the connection, too. Then the start is
// forgotten. Source: ShareSessionCache.checkAndNotifyListenersOnGroupEmpty.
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

// isStoppingLocked says that members leave because the broker stops. They come back, and then the group goes on where it began.
func (l *Leader) isStoppingLocked() bool {
	select {
	case <-l.cfg.Stopping:
		return true
	default:
		return l.closed
	}
}
