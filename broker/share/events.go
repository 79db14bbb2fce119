package share

import (
	"fmt"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
)

// emitAcquired emits an event for each range of records that the member of f has acquired.
func (p *Partition) emitAcquired(f *Fetch, got []delivery.Batch) {
	if f.Cause == nil {
		return
	}
	for _, b := range got {
		e := p.eventOf(f.Cause, b, f.Member)
		e.Action, e.LockMillis = event.Fetch, int32(f.Settings.LockDuration.Milliseconds())
		p.leader.cfg.Events.Add(&e)
	}
}

// emitRenewed emits an event for each range in acks whose lock the member has renewed.
func (p *Partition) emitRenewed(cause *event.Event, member string, acks []delivery.Ack, s *Settings) {
	for i := range acks {
		acks[i].Each(func(first, last int64, typ int8) {
			if typ != delivery.Renew {
				return
			}
			e := p.eventOf(cause, delivery.Batch{First: first, Last: last, State: delivery.Acquired}, member)
			e.Action, e.LockMillis = event.Renew, int32(s.LockDuration.Milliseconds())
			p.leader.cfg.Events.Add(&e)
		})
	}
}

// eventsOf returns the events to emit once the pending changes are stored, or nil if events are disabled.
func (p *Partition) eventsOf(all []pending) (events []event.Event) {
	if !p.leader.cfg.Events.On() {
		return nil
	}
	for i := range all {
		for _, c := range all[i].changes {
			if c.Action == delivery.DeadLetter {
				continue // reported when the dead letters were written
			}
			e := p.eventOf(all[i].cause, c.Batch, c.Member)
			e.Action = string(c.Action)
			events = append(events, e)
		}
	}
	return events
}

// eventOf returns a delivery event for the records in b, based on cause. If cause is nil, it looks up the member's
// client id in the leader, and the caller must not hold p.mu.
func (p *Partition) eventOf(cause *event.Event, b delivery.Batch, member string) event.Event {
	e := event.Of(event.Delivery)
	if cause != nil {
		e = *cause
	} else {
		e.Client = p.leader.clientOf(p.key.Group, member)
	}
	e.Group, e.Member = p.key.Group, member
	e.Topic, e.Partition = p.log.Topic(), p.key.Partition
	e.Offset, e.LastOffset = b.First, b.Last
	e.State, e.Deliveries = b.State.String(), b.Deliveries
	return e
}

// emitStart emits an event with the start offset that was chosen for a share group that is new to the partition. reset
// is the group's share.auto.offset.reset.
func (p *Partition) emitStart(offset int64, reset string) {
	e := StartEvent(p.key.Group, p.log.Topic(), p.key.Partition, offset)
	e.Reason += fmt.Sprintf(" (share.auto.offset.reset=%s)", reset)
	p.leader.cfg.Events.Add(&e)
}

// StartEvent returns the event that reports the offset at which a group starts consuming a partition.
func StartEvent(group, topic string, partition int32, offset int64) event.Event {
	e := event.Of(event.Group)
	e.Group, e.Offset = group, offset
	e.Topic, e.Partition = topic, partition
	e.Reason = fmt.Sprintf("it begins at offset %d of %s", offset, e.Place())
	return e
}
