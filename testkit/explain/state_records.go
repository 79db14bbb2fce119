package explain

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// fromRecords reconstructs the events that a coordinator would have emitted for the __transaction_state records of an
// id, inferring the reasons where it can. The events have no client names, because the records lack them.
func fromRecords(id string, records []Record) []event.Event {
	var all []event.Event
	var last *txn.Transaction
	fenced := false // no producer holds the current epoch
	for i, r := range records {
		e := event.Of(event.Transaction)
		e.TransactionalID, e.Offset, e.At, e.State = id, r.Offset, r.At.UnixNano(), txn.Dead.String()
		if last != nil {
			e.From, e.ProducerID, e.ProducerEpoch = last.State.String(), last.ProducerID, last.ProducerEpoch
		}
		if r.Transaction == nil {
			e.Reason = "unused for transactional.id.expiration.ms"
			all, last, fenced = append(all, e), nil, false
			continue
		}
		now := r.Transaction
		e.At = time.UnixMilli(now.LastUpdate).UnixNano()
		e.State, e.ProducerID, e.ProducerEpoch = now.State.String(), now.ProducerID, now.ProducerEpoch
		fences := reasonOf(&e, last, now, following(records[i+1:]))
		all = appendTransition(all, e, last, now)
		if fences && !fenced {
			e.Kind, e.Topic, e.Partition = event.Fence, "", -1
			e.Reason = "the producer with the previous epoch can no longer write"
			all = append(all, e)
		}
		last = now
		fenced = fences && now.State == txn.PrepareAbort || fenced && now.State != txn.Empty
	}
	return all
}

// following returns the first transaction state in behind, the later __transaction_state records of an id, that is not
// CompleteAbort. It returns nil if there is none or the id was deleted.
func following(behind []Record) *txn.Transaction {
	for _, r := range behind {
		if t := r.Transaction; t == nil || t.State != txn.CompleteAbort {
			return t
		}
	}
	return nil
}

// appendTransition appends the state transition event e to all: once for each partition that joined the transaction
// between last and now, or just once if none did.
func appendTransition(all []event.Event, e event.Event, last, now *txn.Transaction) []event.Event {
	before := map[txn.Participant]bool{}
	if last != nil {
		for _, p := range last.Participants {
			before[p] = true
		}
	}
	joined := false
	for _, p := range now.Participants {
		if now.State == txn.Ongoing && !before[p] {
			e.Topic, e.Partition = p.Topic, p.Partition
			all, joined = append(all, e), true
			e.From = e.State
		}
	}
	if joined {
		return all
	}
	return append(all, e)
}

// reasonOf infers the request and the reason for the transition from last to now, and sets them in e. It reports
// whether the transition fences the previous producer. later is the state that followed a completed abort.
func reasonOf(e *event.Event, last, now, later *txn.Transaction) (fences bool) {
	setReason := func(key kmsg.Key, reason string) { e.API, e.Reason = key.Int16(), reason }
	switch now.State {
	case txn.Empty:
		switch {
		case last == nil:
			setReason(kmsg.InitProducerID, "its first producer began, or older records are compacted away")
		case now.LastProducerEpoch != txn.NoProducerEpoch:
			setReason(kmsg.InitProducerID, "its producer asked for a new epoch")
		default:
			setReason(kmsg.InitProducerID, "another client took over the id, or its producer asked for a new epoch")
			return true
		}
	case txn.Ongoing:
		setReason(kmsg.AddPartitionsToTxn, "its producer writes there")
		if now.ClientVersion >= txn.TV2 {
			setReason(kmsg.Produce, "its producer writes there")
		}
	case txn.PrepareCommit:
		setReason(kmsg.EndTxn, "its producer committed")
	case txn.PrepareAbort:
		return reasonOfAbort(e, last, now, later)
	case txn.CompleteCommit, txn.CompleteAbort:
		e.Reason = "every marker is written"
	}
	return false
}

// reasonOfAbort infers from the timeout, the epoch and the later state whether an abort came from the producer, a
// timeout or a new instance. It sets the API and reason in e, and reports whether the producer was fenced.
func reasonOfAbort(e *event.Event, last, now, later *txn.Transaction) (fences bool) {
	open := time.Duration(now.LastUpdate-now.StartTime) * time.Millisecond
	bumped := last != nil && last.ProducerEpoch != now.ProducerEpoch
	switch {
	case last != nil && last.State == txn.Ongoing && open >= now.Timeout && bumped:
		e.Reason = "the transaction was open for longer than its timeout"
		return true
	case bumped && later != nil && later.State == txn.Empty:
		e.API, e.Reason = kmsg.InitProducerID.Int16(), "another client took over the id, or its producer aborted before one did"
		return true
	case bumped && later == nil:
		e.API, e.Reason = kmsg.EndTxn.Int16(), "its producer aborted, or another client is taking over the id"
		return false
	}
	e.API, e.Reason = kmsg.EndTxn.Int16(), "its producer aborted"
	return false
}
