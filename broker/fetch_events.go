package broker

import (
	"errors"
	"sync"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// A broker reports at most readerEventBurst events of the kind Reader at once, and then one per readerEventInterval. So consumers
// with thousands of partitions, or ever new connections, do not push other events out of the ring.
const (
	readerEventBurst    = 1000
	readerEventInterval = 100 * time.Millisecond
)

// A readerEventLimit is a token bucket. The zero value is full.
type readerEventLimit struct {
	mu     sync.Mutex // guards fullAt
	fullAt time.Time
}

// take reports whether one more event may be reported now.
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

// emitReaders reports from which broker the consumer reads each partition, where that has changed for its connection.
func (r *fetchReply) emitReaders() {
	if !r.b.events.On() || r.conn == nil {
		return
	}
	selects := r.mayBeRedirected() && r.b.settings().selectsByRack()
	for i := range r.items {
		item := &r.items[i]
		if !item.atFollower && !selects || item.topic == nil {
			continue
		}
		state, replica, reason := r.readerState(item)
		if !r.tracked.SetState(item.name(), state, r.b.readerEvents.take) {
			continue
		}
		e := r.request.Event(event.Reader)
		e.Topic = item.topic.Name
		e.Partition = item.part.key.partition
		e.Offset = item.part.asked.FetchOffset
		e.Leader, e.LeaderEpoch = item.leader.id, item.leader.epoch
		e.Rack = r.rack
		e.Replica = replica
		e.State = state
		e.Reason = reason
		r.b.events.Add(&e)
	}
}

// readerState returns the fields of a Reader event. The state is empty if the fetch says nothing about where the consumer reads.
func (r *fetchReply) readerState(item *fetchItem) (state string, replica int32, reason string) {
	if refusal, refused := errors.AsType[followerRefusal](item.err); refused {
		return event.Returned, item.leader.id, refusal.cause.Error()
	}
	switch {
	case item.redirected:
		return event.Redirected, item.replica, ""
	case r.preferredReplica(item) >= 0:
		return event.Returned, item.leader.id, "it has no working replica of the partition"
	case item.err != nil:
		return "", -1, ""
	case item.atFollower:
		return event.AtFollower, r.b.nodeID(), ""
	}
	return event.AtLeader, r.b.nodeID(), ""
}
