package explain

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file finds the waits that timestamps do not show. Some libraries, such as KafkaJS, set the timestamp when a request leaves:
// after it was queued behind others, and again for each retry.

// longestBackoff is the longest pause between two retries: KafkaJS's maxRetryTime.
const longestBackoff = int64(30 * time.Second)

// A wait is the earliest time since which the records of a write may have waited.
type wait struct {
	since  int64
	queued bool // only its closeness to the end of another wait suggests it
}

// A queue is a series of requests of which each has left right after the response to the one before. The first has met a stall.
type queue struct {
	since int64
	ends  []int64 // when the first request got a response, and its retry
	last  int64   // when the newest request got one
}

func (q queue) continuesAt(at int64) bool {
	return slices.ContainsFunc(q.ends, func(end int64) bool {
		return end <= at && at-end < longWait && at-max(end, q.last) < shortestTimeout
	})
}

// orSince returns w, or the wait since created if that is longer, or if w is the zero value.
func (w wait) orSince(created int64) wait {
	if w.since == 0 || created <= w.since {
		return wait{since: created}
	}
	return w
}

// hiddenWaits returns the waits of the writes that follow an outage of their leader, or a stalled request of their client.
func (m *matcher) hiddenWaits(writes []*write, settled func(*write) int64, failed map[content][]*history.Event) map[*write]wait {
	waits, queues := m.waitsForOutages(writes), map[string]queue{}
	for _, w := range writes {
		if len(w.records) == 0 {
			continue
		}
		own := timedRecord{write: w, since: w.createdAt(w.records[0]), settled: settled(w)}
		q := queues[w.Client]
		tried := history.During(failed[content{w.Client, w.records[0].digest}], max(q.last, w.At-longestBackoff), w.At)
		if len(tried) > 0 {
			own.since = min(own.since, tried[0].Began())
		}
		if s := m.history.StallDuring(w.Client, w.At-shortestTimeout, w.At); s != nil && s.Evidence.Client == w.Client && !q.continuesAt(w.At) {
			q = queue{since: s.From, ends: []int64{s.Until}, last: q.last} // the stalled request can be for another topic
		}
		_, followsOutage := waits[w]
		switch stall := m.stallOf(own); {
		case stall != nil && own.settled-own.since >= shortestTimeout:
			if stall.Evidence.Client == w.Client { // w can be the retry of a request that is still delayed
				own.since = min(own.since, stall.From)
			}
			queues[w.Client] = queue{own.since, []int64{w.respondedAt(), own.settled}, w.respondedAt()}
		case !followsOutage && q.continuesAt(w.At):
			waits[w], queues[w.Client] = wait{q.since, true}, queue{q.since, q.ends, own.settled}
		}
	}
	return waits
}

// waitsForOutages returns the waits of the writes that can be retries after an outage of their leader. A backoff doubles, so those
// come within twice the time for which their client could not write, but at least longWait and at most longestBackoff after
// the outage. A client that the brokers did not know before the outage has nothing to retry.
func (m *matcher) waitsForOutages(writes []*write) map[*write]wait {
	waits := map[*write]wait{}
	for _, o := range m.history.Outages() {
		stall, deadlines := o.Stall(), map[string]int64{}
		for _, w := range history.During(writes, stall.From, stall.From+history.RetryTime) {
			before := history.Newest(history.Before(m.history.Partition(w.PartitionID()).Batches, o.Event))
			if wasLeader := w.Node == o.Node || before == nil || before.Node == o.Node; !wasLeader || w.isUnconfirmed() {
				continue
			}
			if _, seen := deadlines[w.Client]; !seen {
				end := min(stall.Until, w.respondedAt())
				if deadlines[w.Client] = 0; m.history.KnewClientAt(w.Client, stall.From) {
					deadlines[w.Client] = end + min(max(2*(end-stall.From), longWait), longestBackoff)
				}
			}
			if w.At <= deadlines[w.Client] {
				waits[w] = wait{since: stall.From}
			}
		}
	}
	return waits
}

// failedAttempts returns, for each content, the requests that a library may have retried, oldest first.
func failedAttempts(writes []*write, attempts []*attempt) map[content][]*history.Event {
	failed := map[content][]*history.Event{}
	add := func(e *history.Event, digest uint64) {
		failed[content{e.Client, digest}] = append(failed[content{e.Client, digest}], e)
	}
	for _, a := range attempts {
		for _, digest := range a.Records {
			if a.Result != history.TakenForRetry {
				add(a.Event, digest)
			}
		}
	}
	for _, w := range writes {
		for _, r := range w.records {
			if w.isUnconfirmed() && !w.isIdempotent() {
				add(w.Event, r.digest)
			}
		}
	}
	for _, events := range failed {
		slices.SortStableFunc(events, (*history.Event).Compare)
	}
	return failed
}

// waitSinceAttempts lets equal records wait since the failed attempts that had their content. Both are oldest first.
// A record with a newer timestamp than an attempt accounts for that one only, because each attempt can be of another send.
func waitSinceAttempts(equal []timedRecord, failed []*history.Event) {
	for i := range equal {
		r := &equal[i]
		for len(failed) > 0 && r.created-failed[0].At > longestBackoff {
			failed = failed[1:]
		}
		if len(failed) == 0 {
			return
		}
		switch hasNewTimestamp := failed[0].At < r.created || r.At-r.created < shortestTimeoutInDelay; {
		case hasNewTimestamp && failed[0].Before(r.Event):
			if r.wait = (wait{since: min(r.since, failed[0].Began())}); !r.isUnconfirmed() {
				failed = failed[1:]
			}
		default: // its timestamp shows the wait
			later := slices.IndexFunc(failed, func(e *history.Event) bool { return !e.Before(r.Event) })
			if later < 0 {
				return
			}
			failed = failed[later:]
		}
	}
}
