package broker

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// emitBrokerState emits an event for a change of the broker's state, such as "started".
func (b *core) emitBrokerState(state string) {
	e := event.Of(event.Broker)
	e.State = state
	b.events.Add(&e)
}

// emitRequest emits an event for a request that changed state or failed.
func (b *core) emitRequest(r *protocol.Request, o protocol.Outcome, took time.Duration) {
	if o.Code == 0 && (o.Idle || !server.ChangesState(r.Key)) {
		return
	}
	e := r.Event(event.Request)
	e.Code, e.Reason, e.Took = o.Code, o.Reason, took
	e.Topic = o.Topic
	if r.Key == kmsg.Produce.Int16() && r.Conn != nil && r.Conn.Abandoned.Load() {
		e.Action = event.Disconnect
	}
	b.events.Add(&e)
}

// Outcome returns the error of the first partition that failed, or the zero Outcome if none did.
func (r *produceReply) Outcome() protocol.Outcome {
	for i := range r.all {
		if err := r.all[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
	}
	return protocol.Outcome{}
}

// Outcome returns the error of the whole fetch or of its first failed partition. Without one, it reports whether the
// fetch was idle, with no records for a consumer. Reading the records may still fail later.
func (r *fetchReply) Outcome() protocol.Outcome {
	if r.failure != nil {
		return protocol.OutcomeOf(r.failure)
	}
	o := protocol.Outcome{Idle: true}
	for i := range r.items {
		if err := r.items[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
		o.Idle = o.Idle && (r.inspects || !r.items[i].available())
	}
	return o
}

// clientEvent returns an event that describes the client of the request.
func (r *produceReply) clientEvent(ctx context.Context) event.Event {
	e := protocol.RequestFrom(ctx).Event(event.Append)
	e.TransactionalID = protocol.ValueOr(r.req.TransactionID, "")
	if r.req.Acks == 0 {
		e.Action = event.NoResponse
	}
	return e
}

// prepareEvents attaches a diagnostic event that names the client to each batch that will be appended, if the broker
// records events. It emits nothing.
func (r *produceReply) prepareEvents(ctx context.Context) {
	if !r.b.events.On() {
		return
	}
	e := r.clientEvent(ctx)
	for i := range r.all {
		if r.all[i].err == nil {
			r.events = append(r.events, e)
		}
	}
	rest := r.events
	for i := range r.all {
		if r.all[i].err == nil {
			r.all[i].event, rest = &rest[0], rest[1:]
		}
	}
}

// maxDigestedBatches limits the rejected batches of one request that are decompressed for their events.
const maxDigestedBatches = 32

// emitRefused emits an event for each batch that failed, with the cause. The event of a batch that was stored but not
// acknowledged by enough replicas has its offsets.
func (r *produceReply) emitRefused(ctx context.Context) {
	if !r.b.events.On() {
		return
	}
	for i := range r.all {
		p := &r.all[i]
		if p.err == nil {
			continue
		}
		e := p.event
		if e == nil {
			e = new(r.clientEvent(ctx))
		}
		e.Topic, e.Partition = p.name, p.number
		if p.topic != nil {
			e.Topic = p.topic.Name
		}
		if header, err := record.Peek(p.batch); err == nil {
			e.ProducerID, e.ProducerEpoch, e.Sequence, e.LastSequence = header.ProducerID(), header.ProducerEpoch(), header.BaseSequence(), header.LastSequence()
		}
		if order, ok := errors.AsType[*log.OutOfOrder](p.err); ok {
			e.WantSequence = order.Want
		}
		if p.topic != nil && errors.Is(p.err, kerr.InvalidRecord) {
			e.State = "not-compacted"
			if invalid, ok := errors.AsType[*record.Invalid](p.err); ok && invalid.TooLarge {
				e.State = "large-record"
			} else if p.topic.settings.Compacted() {
				e.State = "compacted"
			}
		}
		e.Digests, e.DigestsWithoutHeaders = "", ""
		if e.Offset < 0 && (p.event != nil || errors.Is(p.err, kerr.NotLeaderForPartition)) && i < maxDigestedBatches {
			e.Digests, e.DigestsWithoutHeaders = p.batch.BothDigests()
		}
		if e.Action != event.NoResponse && errors.Is(context.Cause(ctx), protocol.ErrClose) {
			r.b.emitDropped(e, p.err)
		} else {
			r.b.emitRefused(e, p.err)
		}
	}
}

// emitDropped emits e for a batch that failed with err while the broker was stopping, so that its client gets no response.
func (b *core) emitDropped(e *event.Event, err error) {
	e.Kind, e.Action, e.Reason = event.Refused, event.Disconnect, "the broker was stopping"
	e.Code, e.RealCode = kerr.UnknownServerError.Code, protocol.Code(err)
	b.events.Add(e)
}

// emitRefusedTopic emits an event if err prevented the creation of a topic. It skips a missing permission, whose event
// was emitted when it was detected.
func (b *core) emitRefusedTopic(ctx context.Context, topic string, err error) {
	if err == nil || !b.events.On() || errors.As(err, new(*access.Denial)) {
		return
	}
	e := protocol.RequestFrom(ctx).Event(event.Refused)
	e.Topic = topic
	b.emitRefused(&e, err)
}

// emitRefused turns e into a Refused event with the code and reason of err, and emits it.
func (b *core) emitRefused(e *event.Event, err error) {
	o := protocol.OutcomeOf(err)
	e.Kind = event.Refused
	e.Code = o.Code
	e.Reason = o.Reason
	e.RealCode = realCodeOf(err)
	access.DescribeDenial(e, err)
	b.events.Add(e)
}
