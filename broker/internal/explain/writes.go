package explain

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/history"
)

// A write is an appended batch, with what the rule for copies needs to know about it.
type write struct {
	*history.Batch
	replaced          bool           // a newer leader, or a newer topic of this name, has used its offsets again
	firstOnConnection bool           // it is among the first of its connection, and its client had written on another before
	lastOnConnection  bool           // it is among the last of its connection
	until             *history.Event // the last write of its connection

	retryReason Cause          // why its records may come again; "" if the events show no reason
	evidence    *history.Event // shows that reason; without one, a nearby failure or nil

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

// writesOf returns the writes to each topic that satisfies wanted, oldest first.
func writesOf(h *history.History, wanted func(topic string) bool) map[string][]*write {
	topics := map[string][]*write{}
	for _, b := range h.Batches {
		if wanted(b.Topic) {
			w := &write{Batch: b}
			w.retryReason, w.evidence = retryReasonOf(b)
			topics[b.Topic] = append(topics[b.Topic], w)
		}
	}
	for _, writes := range topics {
		markBeginnings(writes)
		markEnds(writes)
	}
	return topics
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
func retryReasonOfCommit(t *history.Transaction) (Cause, *history.Event) {
	if !t.Committed || !t.EndedByClient() {
		return "", nil
	}
	switch end := t.End.Outcome(); {
	case end.Failure == history.NoFailure && end.Evidence.EndsDelay():
		return Delayed, end.Evidence
	case end.Failure == history.NoFailure, end.Failure == history.Repeated:
		return "", nil
	case t.EndRetried: // the program may or may not have waited for the retry
		return Delayed, end.Evidence
	default:
		return CommitRepeated, end.Evidence
	}
}

// isIdempotent reports whether w has a producer id.
func (w *write) isIdempotent() bool { return w.ProducerID >= 0 }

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
