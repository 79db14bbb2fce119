package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file finds the records that an application may have sent again after its own timeout. To the library they are new records,
// so idempotence does not remove them, and the broker can only call them equal.
//
// A record waits from its creation until its producer has the response. Its timestamp shows the beginning, or else waits.go estimates it.
// If a stall falls into that time, the equal records of its client id are listed that were created during the wait. So is the first
// one after it, because an application can pause before it sends again.
//
// A program can also send many equal records at once. So in the same batch, or after a short wait, a resend must be younger than
// its original by shortestTimeout.

const (
	shortestTimeout = int64(50 * time.Millisecond) // after which an application is assumed to send again
	// shortestTimeoutInDelay replaces it if a rule has delayed the client, because a test can choose a delay to match any timeout.
	shortestTimeoutInDelay = int64(10 * time.Millisecond)
	longWait               = history.ResponseWindow
	// recoveryTime is how long a client can remain stuck after a fault, as on a connection that hangs: librdkafka's socket.timeout.ms.
	recoveryTime = int64(time.Minute)
)

// The advice for equal records after a stall.
const (
	ifResent = "if the application sent it again after its own timeout, wait for the result of the first send instead: " +
		"idempotence covers only the library's retries. Or, " + ownKeys
	ifResentOrRetried = ifResent + ". If the application sent it only once, " + noID
)

// A timedRecord is a record with the time in which its producer waited for it, in nanoseconds since 1970.
type timedRecord struct {
	*write
	wait
	offset           int64
	created, settled int64
}

// respondedAt returns when the response for w left for its client, as far as the events of its own request show.
func (w *write) respondedAt() int64 {
	at := w.At
	if w.Request != nil && w.Request.Response != nil {
		at = max(at, w.Request.Response.At)
	}
	if e := w.Outcome().Evidence; e.EndsDelay() {
		at = max(at, e.At)
	}
	return at
}

// createdAt returns when the application has sent the record r of w. If its timestamp cannot be that time, it returns when the
// request arrived.
func (w *write) createdAt(r fingerprint) int64 {
	arrived := w.At
	if fault := w.Outcome().HeldBy; fault != nil {
		arrived = min(arrived, fault.Began())
	}
	const milli = int64(time.Millisecond)
	if r.timestamp < (arrived-history.RetryTime)/milli || r.timestamp > w.At/milli {
		return arrived
	}
	return r.timestamp * milli
}

// mayFollowStall reports whether w can contain a record that has waited during a stall, or one that repeats such a record.
func (w *write) mayFollowStall(h *history.History) bool {
	return h.StallDuring(w.Client, w.At-history.RetryTime, w.respondedAt()) != nil
}

// stallOf returns the stall during which c has waited, or nil. Without a fault, a slow or failed request counts as one. A long wait
// can also be due to an earlier stall, from which the client had not recovered.
func (m *matcher) stallOf(c timedRecord) *history.Stall {
	if stall := m.history.StallDuring(c.Client, c.since, c.settled); stall != nil {
		return stall
	}
	if o := c.Outcome(); o.Evidence.EndsDelay() || o.Failure != history.NoFailure && o.Failure != history.Repeated {
		return &history.Stall{Evidence: o.Evidence, From: o.Evidence.Began(), Until: o.Evidence.At}
	}
	if c.settled-c.since >= longWait {
		return m.history.StallDuring(c.Client, c.since-recoveryTime, c.since)
	}
	return nil
}

// faultBehind returns the fault or the outage during which the request of e was slow. If there is none, it returns e.
func (m *matcher) faultBehind(e *history.Event) *history.Event {
	if stall := m.history.StallDuring(e.Client, e.Began(), e.At); stall != nil && e.Kind == event.Request {
		return stall.Evidence
	}
	return e
}

// mayBeResentAs reports whether the application may have sent the equal record r because c had no result during stall.
func (c timedRecord) mayBeResentAs(r timedRecord, stall *history.Stall) bool {
	timeout := shortestTimeout
	if e := stall.Evidence; e.Kind == event.Fault && e.Client == c.Client && e.EndsDelay() {
		timeout = shortestTimeoutInDelay
	}
	switch waited := c.settled - c.since; {
	case waited < timeout, r.created-c.settled > history.RetryTime:
		return false
	case c.write == r.write:
		c.since, timeout = c.created, shortestTimeout
	case waited >= longWait:
		return true
	}
	const precision = int64(time.Millisecond) // of timestamps
	return r.created-c.since >= timeout && stall.From <= r.created+precision
}

func (r timedRecord) place() recordPlace { return recordPlace{r.Partition, r.offset} }

func (r timedRecord) isStoredBefore(o timedRecord) bool {
	return r.Before(o.Event) || r.write == o.write && r.offset < o.offset
}

// followResends notes the records that an application may have sent again, unless they are known as copies already.
func (m *matcher) followResends(writes []*write, attempts []*attempt) {
	listed := map[recordPlace]bool{}
	for _, c := range m.found {
		for n := range c.Count {
			listed[recordPlace{c.Partition, c.Second + n}] = true
		}
	}
	var found []Copy
	for _, equal := range m.equalRecords(writes, attempts) {
		found = append(found, m.resendsAmong(equal, listed)...)
	}
	slices.SortFunc(found, func(a, b Copy) int { return cmp.Or(a.later.Compare(b.later), cmp.Compare(a.Second, b.Second)) })
	for _, c := range found {
		m.note(c)
	}
}

// resendsAmong returns the resends among equal records, which are in the order of their creation. It leaves out those in listed.
func (m *matcher) resendsAmong(equal []timedRecord, listed map[recordPlace]bool) (found []Copy) {
	var original timedRecord // of the current series of resends, the record that was stored first
	var waiting timedRecord  // of the records with a stall, the one that has waited until the latest time
	var stall *history.Stall
	for i, r := range equal {
		switch {
		case listed[r.place()]:
		case original.write == nil || stall == nil || !waiting.mayBeResentAs(r, stall):
			original = r
		case waiting.queued && !r.queued && waiting == original: // it may just as well have been sent after the stall
			original = r
		case r.isStoredBefore(original): // it has overtaken the record that it repeats
			found, original = append(found, resend(r, original, stall)), r
		case equal[i-1].isStoredBefore(r): // so that consecutive records form one range
			found = append(found, resend(equal[i-1], r, stall))
		default:
			found = append(found, resend(original, r, stall))
		}
		if r.created > waiting.settled && !listed[r.place()] {
			stall = nil
		}
		if own := m.stallOf(r); own != nil && (stall == nil || r.settled > waiting.settled) {
			waiting, stall = r, own
		}
	}
	return found
}

func resend(first, second timedRecord, stall *history.Stall) Copy {
	return Copy{
		Topic: first.Topic, FirstPartition: first.Partition, Partition: second.Partition, First: first.offset, Second: second.offset,
		Count: 1, Cause: Delayed, earlier: first.Event, later: second.Event, evidence: stall.Evidence,
	}
}

// equalRecords groups the records that were read by their sender and content, each group in the order of creation.
func (m *matcher) equalRecords(writes []*write, attempts []*attempt) (groups [][]timedRecord) {
	type identity struct {
		content
		principal   string
		partition   int32 // -1 without a key
		transaction *history.Transaction
	}
	retried := map[*history.Event]int64{} // when the broker last recognized a retry of a write
	for _, a := range attempts {
		if a.Result == history.TakenForRetry && a.fate == fateStored {
			retried[a.write] = max(retried[a.write], a.At)
		}
	}
	settled := func(w *write) int64 { return max(w.respondedAt(), retried[w.Event]) }
	failed := failedAttempts(writes, attempts)
	hidden := m.hiddenWaits(writes, settled, failed)
	all := map[identity][]timedRecord{}
	for _, w := range writes {
		if w.Transaction != nil && w.Transaction.Aborted {
			continue
		}
		for _, r := range w.records {
			id := identity{content{w.Client, r.digest}, w.Principal, -1, w.Transaction}
			if r.keyed {
				id.partition = w.Partition
			}
			all[id] = append(all[id], timedRecord{w, hidden[w].orSince(w.createdAt(r)), r.offset, w.createdAt(r), settled(w)})
		}
	}
	for id, equal := range all {
		if len(equal) > 1 {
			slices.SortStableFunc(equal, func(a, b timedRecord) int { return cmp.Compare(a.created, b.created) })
			waitSinceAttempts(equal, failed[id.content])
			groups = append(groups, equal)
		}
	}
	return groups
}
