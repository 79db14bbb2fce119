package txn

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// An eventEmitter emits the events of one coordinator term: the changes to its transactional ids, and the clients that
// requested them. It tracks the client that holds each id, so that a fence event can name the fenced client. It is not
// called while there is no event sink.
type eventEmitter struct {
	sink  event.Sink
	epoch int32 // leader epoch of the term

	mu      sync.Mutex // guards the fields below
	holders map[string]holder
}

// A holder is the client that was given the current epoch of a transactional id. The zero value is a client unknown to this term.
type holder struct {
	unowned bool // no client has the epoch; it was created only to fence earlier ones
	client  string
	conn    int64
}

func newEventEmitter(sink event.Sink, epoch int32) *eventEmitter {
	return &eventEmitter{sink: sink, epoch: epoch, holders: map[string]holder{}}
}

// clientEvent returns a new event of the given kind, with the client's details if ctx belongs to a request.
func clientEvent(ctx context.Context, kind event.Kind) event.Event {
	if r := protocol.RequestFrom(ctx); r.Conn != nil {
		return r.Event(kind)
	}
	return event.Of(kind)
}

// emitMove emits the events for the state change out of a transactional id, whose record was committed at offset,
// including a fence event if it fences a client. before is the previous state, or nil.
func (t *eventEmitter) emitMove(ctx context.Context, id string, before *Transaction, out outcome, offset int64) {
	e := clientEvent(ctx, event.Transaction)
	e.TransactionalID = id
	e.LeaderEpoch = t.epoch
	e.Offset = offset
	e.State = Dead.String()
	e.Reason = string(out.reason)
	now := out.next
	if now == nil {
		now = before
	} else {
		e.State = now.State.String()
	}
	e.ProducerID, e.ProducerEpoch = now.ProducerID, now.ProducerEpoch
	if before != nil {
		e.From = before.State.String()
	}
	emitted := false
	for _, p := range now.Participants {
		if e.State == Ongoing.String() && !before.hasOne(p) {
			e.Topic, e.Partition = p.Topic, p.Partition
			t.sink.Add(&e)
			e.From, emitted = e.State, true
		}
	}
	if !emitted {
		t.sink.Add(&e)
	}
	t.recordHolder(&e, before, out)
}

// recordHolder records which client holds a transactional id after the state change that the event moved describes, and
// emits a fence event if the change fenced the previous holder.
func (t *eventEmitter) recordHolder(moved *event.Event, before *Transaction, out outcome) {
	now := holder{client: moved.Client, conn: moved.Conn, unowned: out.reason.fences() && out.err != nil || moved.Conn < 0}
	t.mu.Lock()
	last := t.holders[moved.TransactionalID]
	switch {
	case out.next == nil:
		delete(t.holders, moved.TransactionalID)
	case moved.Conn >= 0 || out.reason.fences():
		t.holders[moved.TransactionalID] = now
	}
	t.mu.Unlock()
	if !out.reason.fences() || last.unowned || before == nil {
		return
	}
	e := *moved
	e.Kind = event.Fence
	e.From = ""
	e.State = ""
	e.Reason = fmt.Sprintf("%v can no longer write with epoch %d: %s", last, before.ProducerEpoch, out.reason)
	t.sink.Add(&e)
}

func (h holder) String() string {
	if h == (holder{}) {
		return "the previous producer"
	}
	return fmt.Sprintf("%s (connection %d)", h.client, h.conn)
}

// emitResumed emits an event for each unfinished transaction that a new leader of the coordinator takes over.
func (t *eventEmitter) emitResumed(open []preparedTxn) {
	for _, one := range open {
		e := event.Of(event.Transaction)
		e.TransactionalID = one.id
		e.LeaderEpoch = t.epoch
		e.ProducerID = one.prepared.ProducerID
		e.ProducerEpoch = one.prepared.ProducerEpoch
		e.State = one.prepared.State.String()
		e.From, e.Reason = e.State, "a new coordinator continues with it"
		t.sink.Add(&e)
	}
}

// emitMarker emits an event that the marker m of a transactional id was written or, if err is not nil, is still outstanding.
func (t *eventEmitter) emitMarker(id string, m Marker, err error) {
	e := event.Of(event.Marker)
	e.TransactionalID = id
	e.LeaderEpoch = t.epoch
	e.ProducerID = m.ProducerID
	e.ProducerEpoch = m.ProducerEpoch
	e.Topic = m.Topic
	e.Partition = m.Partition
	e.State = "abort"
	if m.Commit {
		e.State = "commit"
	}
	if e.Reason = "written"; err != nil {
		e.Reason, e.Code = "outstanding: "+err.Error(), protocol.Code(err)
	}
	t.sink.Add(&e)
}

// emitRefusal emits an event that a client's request was rejected, unless err is nil, or the broker stops and sends no response.
// end is "commit" or "abort" for EndTxn, and otherwise empty.
func (c *Coordinator) emitRefusal(ctx context.Context, id string, p ProducerIDAndEpoch, end string, err error) {
	if err == nil || !c.cfg.Events.On() || errors.Is(context.Cause(ctx), protocol.ErrClose) {
		return
	}
	e := clientEvent(ctx, event.Refused)
	e.TransactionalID, e.State = id, end
	e.ProducerID = p.ID
	e.ProducerEpoch = p.Epoch
	e.Code, e.Reason = protocol.Code(err), *protocol.Message(err)
	if translated, ok := errors.AsType[*Translated](err); ok && translated.Was == kerr.MessageTooLarge {
		e.RealCode = translated.Was.Code
	}
	c.cfg.Events.Add(&e)
}
