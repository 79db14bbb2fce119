package broker

import (
	"errors"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/event"
)

// A broker emits at most readerEventBurst Reader events in a burst, and then one per readerEventInterval. So consumers
// with thousands of partitions, or that keep reconnecting, do not push other events out of the ring.
const (
	readerEventBurst    = 1000
	readerEventInterval = 100 * time.Millisecond
)

// A readerEventLimit is a token bucket. The zero value is full.
type readerEventLimit struct {
	mu     sync.Mutex // guards fullAt
	fullAt time.Time
}

// take consumes a token and returns true if one more event may be emitted now.
func (l *readerEventLimit) take() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.fullAt.Before(now) {
		l.fullAt = now
	}
	if l.fullAt.Sub(now) >= readerEventBurst*readerEventInterval {
		return false
	}
	l.fullAt = l.fullAt.Add(readerEventInterval)
	return true
}

// emitReaders emits an event for each partition whose read location (leader or follower) has changed for this
// connection. A fetch calls it before it waits, and again after it has read the records, which may fail.
func (r *fetchReply) emitReaders() {
	if !r.b.events.On() || r.tracked == (fetching.Fetch{}) {
		return
	}
	selects := r.mayBeRedirected() && r.b.settings().SelectsByRack()
	if !selects && !r.tracked.HasStates() && !r.atFollower {
		return
	}
	for i := range r.items {
		item := &r.items[i]
		if item.topic == nil {
			continue
		}
		state, replica, reason := r.readerState(item, selects)
		// The end of reading is always emitted if its start was.
		allow := func(old string) bool { return isReading(old) || state != event.Left && r.b.fetches.readerEvents.take() }
		if !r.tracked.SetState(item.name(), state, allow) {
			continue
		}
		e := r.request.Event(event.Reader)
		e.Topic = item.topic.Name
		e.Partition = item.part.key.partition
		e.Offset = item.part.requested.FetchOffset
		e.Leader, e.LeaderEpoch = item.leader.id, item.leader.epoch
		e.Rack = r.rack
		e.Replica = replica
		e.State = state
		e.Reason = reason
		r.b.events.Add(&e)
	}
	r.b.emitLeft(r.conn.ID, r.tracked.Abandoned())
}

// forgetFetcher stops tracking the fetches of a connection that sends no more requests, and emits events for the
// partitions that it was reading.
func (b *core) forgetFetcher(connection int64) {
	b.emitLeft(connection, b.fetches.fetchers.Forget(connection))
}

// emitLeft emits an event for each of the given partitions that a connection has stopped reading.
func (b *core) emitLeft(connection int64, readings []fetching.Reading) {
	for _, one := range readings {
		if isReading(one.State) {
			e := event.Of(event.Reader)
			e.Client, e.Conn = one.Client, connection
			e.Topic, e.Partition = one.Topic, one.Index
			e.State = event.Left
			b.events.Add(&e)
		}
	}
}

func isReading(state string) bool { return state == event.AtFollower || state == event.AtLeader }

// readerState returns where the consumer reads the partition of item, for a diagnostic event: its state (at the leader,
// at a follower, redirected, returned to the leader, or no longer reading), the broker that it reads from or is sent
// to, and why it was returned. A consumer that reads at the leader is reported only if selects is set, which means that
// the leader selects replicas by rack.
func (r *fetchReply) readerState(item *fetchItem, selects bool) (state string, replica int32, reason string) {
	if refusal, refused := errors.AsType[followerRefusal](item.err); refused {
		return event.Returned, item.leader.id, refusal.cause.Error()
	}
	switch {
	case item.redirected:
		return event.Redirected, item.replica, ""
	case r.preferredReplica(item) >= 0:
		return event.Returned, item.leader.id, "it has no working replica of the partition"
	case item.err != nil || !item.atFollower && !selects:
		return event.Left, -1, ""
	case item.atFollower:
		return event.AtFollower, r.b.nodeID(), ""
	}
	return event.AtLeader, r.b.nodeID(), ""
}
