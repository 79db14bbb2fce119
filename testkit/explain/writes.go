package explain

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A write is an appended batch, with what the rule for copies needs to know about it.
type write struct {
	*history.Batch
	replaced          bool           // a newer leader, or a newer topic of this name, has used its offsets again
	firstOnConnection bool           // it is among the first of its connection, and its client had written on another before
	lastOnConnection  bool           // it is among the last of its connection
	until             *history.Event // the last write of its connection
	predecessor       *history.Event // the newest unconfirmed write before the first of its connection; nil if there is none

	retryReason Cause            // why its records may come again; "" if the events show no reason
	evidence    *history.Event   // shows that reason; without one, a nearby failure or nil
	rejected    []*history.Event // see rejectedBeside

	recognized bool          // its retry was acknowledged, and not stored
	records    []fingerprint // nil if they were not read
}

// retryReasons has the cause of a copy that follows each failure of a request.
var retryReasons = map[history.Failure]Cause{
	history.ResponseLost:  AnswerLost,
	history.ClientGaveUp:  GaveUp,
	history.BrokerFailed:  BrokerFailed,
	history.ErrorResponse: ErrorAfterAppend,
	history.Repeated:      DeliveredTwice,
}

// writesOf returns the writes to each topic that satisfies wanted, oldest first. See isLeftToEarlierTest for clears.
func writesOf(h *history.History, wanted func(topic string) bool) map[string][]*write {
	topics := map[string][]*write{}
	for _, b := range h.Batches {
		if wanted(b.Topic) && !isLeftToEarlierTest(h, b) {
			w := &write{Batch: b, rejected: rejectedBeside(b)}
			w.retryReason, w.evidence = retryReasonOf(b)
			topics[b.Topic] = append(topics[b.Topic], w)
		}
	}
	for _, writes := range topics {
		markBeginnings(writes)
		markEnds(writes)
		markPredecessors(writes)
	}
	return topics
}

// rejectedBeside returns the errors for the other batches of b's request, if its client has got the acknowledgment for b in the same
// response. After any fault but an error for those batches, the client may have stopped waiting for that.
func rejectedBeside(b *history.Batch) []*history.Event {
	if !b.Acknowledged || b.Outcome().Failure != history.ErrorResponse || b.Outcome().HeldBy != nil {
		return nil
	}
	if slices.ContainsFunc(b.Request.Faults, func(fault *history.Event) bool { return !fault.Spares(b.Event) }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(b.Request.Events), func(e *history.Event) bool {
		return e.Kind != event.Refused && e.Kind != event.Fault
	})
}

// retryReasonOf returns why the records of b may be stored again, and the evidence.
func retryReasonOf(b *history.Batch) (Cause, *history.Event) {
	switch {
	case b.StoredAgain != nil:
		return Forgotten, b.StoredAgain.Event
	case b.Transaction != nil: // within a transaction, the broker recognizes retries
		return retryReasonOfCommit(b.Transaction)
	}
	return retryReasons[b.Outcome().Failure], b.Outcome().Evidence
}

// retryReasonOfCommit returns why a client may repeat the transaction t although it is committed, and the evidence.
// If the commit was only slow, or its retry succeeded, repeated records are only called equal.
func retryReasonOfCommit(t *history.Transaction) (Cause, *history.Event) {
	if !t.Committed || !t.EndedByClient() {
		return "", nil
	}
	switch end := t.End.Outcome(); {
	case end.Failure == history.NoFailure && end.Evidence.EndsDelay():
		return Delayed, end.Evidence
	case end.Failure == history.NoFailure, end.Failure == history.Repeated:
		return "", nil
	case t.EndRetry != nil: // the program may or may not have waited for the retry
		return Delayed, end.Evidence
	default:
		return CommitRepeated, end.Evidence
	}
}

// isIdempotent reports whether w has a producer id.
func (w *write) isIdempotent() bool { return w.ProducerID >= 0 }

// isUnconfirmed reports whether the client of w had no successful response for it, or for the commit of its transaction.
func (w *write) isUnconfirmed() bool {
	mayBeRetried := w.retryReason != "" && w.retryReason != Forgotten && w.retryReason != DeliveredTwice
	return w.retryReason == CommitRepeated || mayBeRetried && !w.Acknowledged
}

// mayFollowPredecessor reports whether w can be from a producer that has replaced one with an unconfirmed write.
func (w *write) mayFollowPredecessor() bool {
	return w.predecessor != nil && w.At-w.predecessor.At <= history.RetryTime
}

// isRead reports whether all records of w are known.
func (w *write) isRead() bool { return int64(len(w.records)) > w.LastOffset-w.Offset }

// A route is the writes of one connection to one partition.
type route struct {
	history.Connection
	partition int32
}

// markBeginnings sets firstOnConnection in the writes of a topic.
func markBeginnings(writes []*write) {
	type sender struct{ client, principal string } // all by which a broker can recognize a client on another connection
	count, first := map[route]int{}, map[sender]history.Connection{}
	for _, w := range writes {
		r, from := route{w.Connection(), w.Partition}, sender{w.Client, w.Principal}
		if _, seen := first[from]; !seen {
			first[from] = r.Connection
		}
		count[r]++
		w.firstOnConnection = !w.isIdempotent() && count[r] <= history.InFlight && first[from] != r.Connection
	}
}

// markEnds sets lastOnConnection, until and replaced in the writes of a topic.
func markEnds(writes []*write) {
	count, last := map[route]int{}, map[history.Connection]*history.Event{}
	lowest := map[int32]int64{}
	for _, w := range slices.Backward(writes) {
		r := route{w.Connection(), w.Partition}
		count[r]++
		last[r.Connection] = cmp.Or(last[r.Connection], w.Event)
		w.until = last[r.Connection]
		w.lastOnConnection = !w.isIdempotent() && count[r] <= history.InFlight
		later, seen := lowest[w.Partition]
		w.replaced = w.TruncatedBy != nil || seen && later <= w.LastOffset
		if w.TruncatedBy == nil && (!seen || w.Offset < later) { // an isolated leader can append after its successor
			lowest[w.Partition] = w.Offset
		}
	}
}

// markPredecessors sets predecessor in the writes of a topic.
func markPredecessors(writes []*write) {
	var unconfirmed *history.Event
	predecessors := map[history.Connection]*history.Event{}
	for _, w := range writes {
		if _, seen := predecessors[w.Connection()]; !seen {
			predecessors[w.Connection()] = unconfirmed
		}
		if w.predecessor = predecessors[w.Connection()]; w.isUnconfirmed() {
			unconfirmed = w.Event
		}
	}
}
