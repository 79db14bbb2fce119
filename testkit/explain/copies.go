package explain

import (
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file has the rule for "this is a copy". A record is a copy of an earlier one if
//
//   - both have the same key, value and headers, and come from the same client, and
//   - the events show that the client had no successful response for one of them, or that its request arrived twice.
//
// An acknowledged record counts only if the client repeats its whole request after an error for another partition, as KafkaJS
// does. The later request must then have the rejected records too.
//
// If a producer with another client id then sends the record on a new connection, the two are only known to be equal.
// So are those that an application sends again after its own timeout; see resends.go.
//
// Each record without a response accounts for one copy at most. Batches, timestamps and partitions can differ: librdkafka builds
// new batches for a retry, KafkaJS and kafka-go set new timestamps, and KafkaJS assigns records without a key to partitions again.

// maxCandidates limits the equal records that are tried as the original of one record.
const maxCandidates = 256

// A Copy is a range of records in one batch that repeats an earlier range of the topic.
type Copy struct {
	Topic                     string
	FirstPartition, Partition int32 // of the original, and of the copy
	First, Second             int64 // their first offsets
	Count                     int64
	Cause                     Cause

	earlier, later, evidence *history.Event // of both writes and of the cause; nil if they are not known
	repeatsTransaction       bool           // the original is in another transaction
}

// An earlierRecord is a record that a later one may repeat.
type earlierRecord struct {
	*write
	fingerprint
	original recordPlace // its own place, unless it is a copy itself
}

type content struct {
	client string
	digest uint64
}

// A matcher applies the rule to the writes of one topic.
type matcher struct {
	history     *history.History
	unconfirmed map[content][]earlierRecord // the records of writes with a reason for a retry
	others      map[content][]earlierRecord
	expected    map[content]bool // the client had a known reason to send such a record again
	attempts    map[content][]*history.Event
	repeating   map[*write][]int64 // the offsets of the records that repeat others, in ascending order
	found       []Copy
}

// findCopies returns the copies among the writes of a topic. Those that are not proven are only known to be equal.
func findCopies(h *history.History, writes []*write, attempts []*attempt) []Copy {
	m := matcher{
		history: h, unconfirmed: map[content][]earlierRecord{}, others: map[content][]earlierRecord{},
		expected: map[content]bool{}, attempts: map[content][]*history.Event{}, repeating: map[*write][]int64{},
	}
	for _, a := range attempts {
		for _, digest := range a.Records {
			key := content{a.Client, digest}
			m.expected[key], m.attempts[key] = true, append(m.attempts[key], a.Event)
		}
	}
	anyHeld := slices.ContainsFunc(writes, func(w *write) bool { return w.Outcome().HeldBy != nil })
	for _, w := range writes {
		var own []earlierRecord
		for _, r := range w.records {
			own = append(own, earlierRecord{w, r, m.match(w, r)})
		}
		for _, c := range own {
			switch key := (content{w.Client, c.digest}); {
			case w.recognized && w.retryReason != Forgotten:
			case w.retryReason != "":
				m.unconfirmed[key] = append(m.unconfirmed[key], c)
				m.expected[key] = true
			case w.lastOnConnection, !w.isIdempotent() && (anyHeld || w.evidence != nil):
				m.others[key] = append(m.others[key], c)
			}
		}
	}
	m.followNewProducers(writes)
	m.followResends(writes, attempts)
	return m.found
}

// followNewProducers looks for the records that their own client has not sent again among the writes of later connections.
// A program that replaces its producer after an error can get another client id, because some libraries number them.
func (m *matcher) followNewProducers(writes []*write) {
	left := map[uint64][]earlierRecord{} // by digest
	all := slices.Concat(slices.Collect(maps.Values(m.unconfirmed))...)
	slices.SortStableFunc(all, func(a, b earlierRecord) int { return a.Compare(b.Event) })
	for _, c := range all {
		if c.isUnconfirmed() {
			left[c.digest] = append(left[c.digest], c)
		}
	}
	for _, w := range writes {
		for _, r := range w.records {
			if _, repeats := slices.BinarySearch(m.repeating[w], r.offset); repeats || len(left[r.digest]) == 0 {
				continue
			}
			list := left[r.digest]
			for len(list) > 0 && w.At-list[0].At > history.RetryTime {
				list = list[1:]
			}
			i := slices.IndexFunc(list[:min(len(list), maxCandidates)], func(c earlierRecord) bool {
				cause, _ := m.judge(c, w, r)
				return cause != "" && c.Client != w.Client && !c.After(w.predecessor)
			})
			if i >= 0 {
				c := list[i]
				m.note(Copy{w.Topic, c.Partition, w.Partition, c.offset, r.offset, 1, NewProducer, c.Event, w.Event, c.evidence, false})
				list = without(list, i)
			}
			left[r.digest] = list
		}
	}
}

// without removes the element i of list, in a time that does not depend on those after it.
func without(list []earlierRecord, i int) []earlierRecord {
	copy(list[1:], list[:i])
	return list[1:]
}

// match notes the record r of w if it repeats an earlier one, and returns the place of its original, or else its own.
func (m *matcher) match(w *write, r fingerprint) recordPlace {
	key, own := content{w.Client, r.digest}, recordPlace{w.Partition, r.offset}
	for _, candidates := range []map[content][]earlierRecord{m.unconfirmed, m.others} {
		list := candidates[key]
		for len(list) > 0 && w.At-list[0].At > history.RetryTime && list[0].retryReason != Forgotten {
			list = list[1:]
			candidates[key] = list
		}
		for i, c := range list[:min(len(list), maxCandidates)] {
			cause, evidence := m.judge(c, w, r)
			if cause == "" {
				continue
			}
			candidates[key], m.repeating[w] = without(list, i), append(m.repeating[w], r.offset)
			m.note(Copy{
				w.Topic, c.original.Partition, w.Partition, c.original.Offset, r.offset, 1, cause,
				c.Event, w.Event, evidence, c.Transaction != nil && c.Transaction != w.Transaction,
			})
			if cause == Reconnected || cause == Delayed {
				return own
			}
			return c.original
		}
	}
	return own
}

// judge returns why the record r of w repeats the equal record c, and the event that shows it. The cause is "" if
// nothing suggests a retry.
func (m *matcher) judge(c earlierRecord, w *write, r fingerprint) (cause Cause, evidence *history.Event) {
	moved, key := c.Connection() != w.Connection(), content{w.Client, r.digest}
	// An equal record of c's own request was rejected in the partition of w, so r is the retry of that one.
	isRetriedBeside := func(attempt *history.Event) bool {
		return attempt.SameRequest(c.Event) && attempt.Partition == w.Partition
	}
	switch {
	case c.Principal != w.Principal && c.retryReason != DeliveredTwice: // the proxy repeats a request with its own login
	case c.Partition != w.Partition && r.keyed, c.SameRequest(w.Event): // a retry is another request, and a key keeps its partition
	case len(c.rejected) > 0 && slices.ContainsFunc(m.attempts[key], isRetriedBeside):
	case c.retryReason != "":
		if c.isRepeatedBy(w) && (len(c.rejected) == 0 || m.repeatsRequest(c.write, w)) {
			return c.retryReason, c.evidence
		}
	case w.isIdempotent():
	case w.wasOvertakenBy(c.Event):
		return GaveUp, w.Outcome().HeldBy
	case moved && slices.ContainsFunc(m.attempts[key], c.wasOvertakenBy): // the first retry has failed
		return GaveUp, c.Outcome().HeldBy
	case m.expected[key] && !c.mayBeAbandoned(): // it is the retry of another request
	case !moved && w.evidence != nil && c.evidence.EndsDelay():
		return Delayed, m.faultBehind(c.evidence)
	case !moved || c.until.After(w.Event): // the first connection went on working
	case c.Partition != w.Partition && c.evidence == nil:
	case c.evidence != nil && c.timestamp == r.timestamp && r.timestamp >= 0: // the failure may have destroyed a response on its way
		return SentAgain, c.evidence
	case c.lastOnConnection && w.firstOnConnection:
		return Reconnected, c.evidence
	}
	return "", nil
}

// isRepeatedBy reports whether the retry reason of w explains equal records in the write later.
func (w *write) isRepeatedBy(later *write) bool {
	moved := w.Connection() != later.Connection()
	switch w.retryReason {
	case Forgotten:
		return w.SameSequence(later.Event)
	case CommitRepeated, Delayed:
		return later.Transaction != nil && later.Transaction != w.Transaction && later.Transaction.Committed
	case DeliveredTwice:
		return moved && w.Correlation == later.Correlation
	case ErrorAfterAppend:
		return later.After(w.evidence)
	}
	return moved
}

// repeatsRequest reports whether the client has sent the rejected batches of w's request again together with later. Some
// clients repeat a whole request after an error for one partition, also the batches that were acknowledged.
func (m *matcher) repeatsRequest(w, later *write) bool {
	accompanies := func(e *history.Event) bool { // the partition can have a new leader, which gets a request of its own
		return e.SameRequest(later.Event) || e.Node != later.Node && e.Client == later.Client && !e.SameRequest(w.Event)
	}
	from, to := later.At-history.ResponseWindow, later.At+history.ResponseWindow
	return slices.ContainsFunc(w.rejected, func(e *history.Event) bool {
		isRejectedAgain := slices.ContainsFunc(history.During(m.history.Rejections, from, to), func(r *history.Rejection) bool {
			// A batch that the broker has not read has no digests, but the reason often has its size.
			isSame := r.PartitionID() == e.PartitionID() && r.Digests == e.Digests && (r.Digests != "" || r.Reason == e.Reason)
			return isSame && accompanies(r.Event)
		})
		stored := history.During(m.history.Partition(e.PartitionID()).Batches, from, to)
		isStored := slices.ContainsFunc(stored, func(b *history.Batch) bool { return accompanies(b.Event) })
		return isRejectedAgain || isStored && e.Err() != nil && e.Err().Retriable
	})
}

// mayBeAbandoned reports whether a fault held w back, and its connection was not used afterwards.
func (w *write) mayBeAbandoned() bool {
	return w.Outcome().HeldBy != nil && w.until.At-w.At <= history.ResponseWindow
}

// wasOvertakenBy reports whether w may be abandoned, and e came on another connection while w was held back.
func (w *write) wasOvertakenBy(e *history.Event) bool {
	if !w.mayBeAbandoned() || e.Connection() == w.Connection() {
		return false
	}
	return e.At > w.Outcome().HeldBy.Began() && e.Before(w.Event)
}

// note adds a copy of one record to the result, as a part of the newest range if it continues that.
func (m *matcher) note(c Copy) {
	if c.evidence != nil && c.evidence.Action == event.Crash { // a dead client retries nothing
		c.Cause = Crashed
	}
	if len(m.found) > 0 {
		last := &m.found[len(m.found)-1]
		continues := last.FirstPartition == c.FirstPartition && last.First+last.Count == c.First && last.Second+last.Count == c.Second
		if continues && last.later == c.later && last.Cause == c.Cause {
			last.Count++
			return
		}
	}
	m.found = append(m.found, c)
}

// proven reports whether the records are known to be copies, and not only equal.
func (c *Copy) proven() bool {
	return !slices.Contains([]Cause{Reconnected, Delayed, NewProducer, Crashed}, c.Cause)
}

// followsFault reports whether a fault rule or an outage has touched the first of the records.
func (c *Copy) followsFault() bool {
	return c.evidence != nil && (c.evidence.Kind == event.Fault || c.evidence.Kind == event.Broker)
}

// originalOf returns the place of the record that the one at p repeats, if c contains p.
func (c *Copy) originalOf(p recordPlace) (recordPlace, bool) {
	n := p.Offset - c.Second
	return recordPlace{c.FirstPartition, c.First + n}, p.Partition == c.Partition && n >= 0 && n < c.Count
}

// copyOf returns the place of the record in c that repeats the one at p, if there is one.
func (c *Copy) copyOf(p recordPlace) (recordPlace, bool) {
	n := p.Offset - c.First
	return recordPlace{c.Partition, c.Second + n}, p.Partition == c.FirstPartition && n >= 0 && n < c.Count
}
