package replication

import (
	"github.com/oncelog/oncelog/protocol/event"
)

// Events of a partition are emitted while proposer.mu is held, so they are in the order of the partition's log. The
// lock of the event ring is always acquired last, and is held only while an event is copied.

// events returns the sink for this partition's events.
func (p *Partition) events() event.Sink { return p.node.cfg.Events }

// newEvent returns an event of the given kind with this partition's topic and number and the leader epoch filled in.
func (p *Partition) newEvent(kind event.Kind, leaderEpoch int32) event.Event {
	e := event.Of(kind)
	e.Topic = p.topic
	e.Partition = p.id.Partition
	e.LeaderEpoch = leaderEpoch
	return e
}

// emitAppendEventLocked emits an Append or Duplicate event for a client's batch, or a Marker event for a newly stored marker.
func (o *proposer) emitAppendEventLocked(q *proposal) {
	known := q.outcome == duplicate || q.outcome == duplicateInRound
	switch sink := o.p.events(); {
	case !sink.On():
	case q.event != nil:
		b, e := q.batch(), q.event
		if e.Kind = event.Append; known {
			e.Kind = event.Duplicate
			e.Digests, e.DigestsWithoutHeaders = b.BothDigests()
		}
		e.Topic, e.Partition = o.p.topic, o.p.id.Partition
		e.ProducerID = b.ProducerID()
		e.ProducerEpoch = b.ProducerEpoch()
		e.Sequence = b.BaseSequence()
		e.LastSequence = b.LastSequence()
		e.Offset = q.base
		e.LastOffset = q.last
		e.LeaderEpoch = o.view.Load().leadership.Epoch
		sink.Add(e)
	case q.marker != nil && !known:
		e := o.p.newEvent(event.Marker, o.view.Load().leadership.Epoch)
		e.ProducerID = q.marker.ProducerID
		e.ProducerEpoch = q.marker.Epoch
		e.Offset = q.base
		e.LastOffset = q.last
		e.State = markerResult(q.marker.Commit)
		sink.Add(&e)
	}
}

// markerResult returns "commit" or "abort", for the State field of a marker's event.
func markerResult(commit bool) string {
	if commit {
		return "commit"
	}
	return "abort"
}

// emitViewEventsLocked emits events for the differences between two published states of the partition: on every replica
// a change of leadership, and on the leader the new high watermark and last stable offset.
func (o *proposer) emitViewEventsLocked(before, now view) {
	sink := o.p.events()
	if !sink.On() {
		return
	}
	if before.leadership != now.leadership {
		e := o.p.newEvent(event.Leader, now.leadership.Epoch)
		e.Leader = now.leadership.Leader
		if now.leadership.Stranded {
			e.Reason = "the leader hears no majority of the replicas: it appends nothing and serves what is committed"
		}
		sink.Add(&e)
	}
	if o.lead != nil && before != now {
		o.emitAdvanceEventLocked(now)
	}
}

// emitAdvanceEventLocked emits an event with the high watermark, last stable offset and log end offset, if this replica
// is the leader.
func (o *proposer) emitAdvanceEventLocked(v view) {
	if o.lead != nil && o.p.events().On() {
		o.addAdvanceEventLocked(v, o.lead.group.log.EndOffset())
	}
}

func (o *proposer) addAdvanceEventLocked(v view, logEnd int64) {
	e := o.p.newEvent(event.Advance, v.leadership.Epoch)
	e.HighWatermark = v.highWatermark
	e.LastStableOffset = v.lastStable
	e.LogEndOffset = logEnd
	o.p.events().Add(&e)
}

// emitTruncateEvent emits an event that this replica's log end was lowered from before to end. It does nothing unless
// end is less than before.
func (p *Partition) emitTruncateEvent(end, before int64) {
	if sink := p.events(); sink.On() && end < before {
		e := p.newEvent(event.Truncate, p.Leadership().Epoch)
		e.Offset, e.LastOffset = end, before-1
		sink.Add(&e)
	}
}
