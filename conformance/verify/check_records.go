package verify

import (
	"cmp"
	"strings"
)

// writes compares sent and acknowledged records with the final log, and reports the anomalies lost-write,
// inconsistent-offsets (not at the acknowledged offset), duplicate and phantom (never sent to that partition).
func writes(x *index) {
	for i, e := range x.history.each() {
		switch e.Kind {
		case Ack:
			x.compared[comparedWrites]++
			places := x.where[e.Value]
			if len(places) == 0 {
				x.report(i, "lost-write", "%s was acknowledged at %s and is nowhere", e.Value, e.place())
			} else if p := x.history[places[0]].place(); p != e.place() {
				x.report(i, "inconsistent-offsets", "%s was acknowledged at %s and is at %s", e.Value, e.place(), p)
			}
		case Log:
			if e.Control {
				continue
			}
			sent, ok := x.sent[e.Value]
			if !ok || x.history[sent].partition() != e.partition() {
				x.report(i, "phantom", "%q is at %s, where nobody sent it", e.Value, e.place())
			}
			if places := x.where[e.Value]; places[0] != i {
				first := x.history[places[0]].place()
				x.report(i, "duplicate", "%s is at %s and at %s", e.Value, first, e.place())
			}
		}
	}
}

// order reports the anomaly nonmonotonic-send for records of one producer session that appear in a partition in a
// different order than they were sent.
func order(x *index) {
	for _, p := range partitions(x.log) {
		newest := make(map[string]int) // by session: position of the newest Send
		for i, e := range x.history.only(x.log[p]) {
			sent, ok := x.sent[e.Value]
			if !ok || e.Control || x.where[e.Value][0] != i {
				continue
			}
			session := x.history[sent].Process
			before, ok := newest[session]
			if ok {
				x.compared[comparedOrder]++
			}
			if ok && sent < before {
				x.report(i, "nonmonotonic-send", "%s was sent before %s and is behind it at %s",
					e.Value, x.history[before].Value, e.place())
			}
			newest[session] = max(newest[session], sent)
		}
	}
}

// gaps checks that the final log has a record at every offset below the high watermark, and reports offset-gap.
func gaps(x *index) {
	for _, p := range partitions(x.ends) {
		if len(x.log) == 0 || x.markersHidden() {
			return // the log was not read, or not completely
		}
		x.compared[comparedLogEnds]++
		end := x.ends[p]
		next := end.Start
		last := len(x.history) - 1
		for i, e := range x.history.only(x.log[p]) {
			if e.Offset > next {
				x.report(i, "offset-gap", "%s has nothing at %d to %d", p, next, e.Offset-1)
			}
			next, last = e.Offset+1, i
		}
		if next < end.HighWatermark {
			x.report(last, "offset-gap", "%s ends at %d, its high watermark is %d", p, next, end.HighWatermark)
		}
	}
}

// reads compares the records that tailing readers received with the final log. It reports the anomalies vanished (no
// longer in the log), nonmonotonic-poll (an offset did not increase), poll-skip (skipped) and unseen (never reached).
func reads(x *index) {
	type reader struct {
		name   string
		wanted *recordSet
		seen   received
		newest map[partition]int64
	}
	stored, committed := x.recordSetOf(x.log), x.recordSetOf(x.shown)
	byName := make(map[string]*reader)
	var readers []*reader
	for i, e := range x.history.each(Read) {
		r := byName[e.Process]
		if r == nil {
			r = &reader{name: e.Process, wanted: stored, seen: received{}, newest: map[partition]int64{}}
			if e.Stable {
				r.wanted = committed
			}
			byName[e.Process] = r
			readers = append(readers, r)
		}
		r.seen.add(e.place())
		if e.Stable {
			x.compared[comparedCommittedReads]++
		} else {
			x.compared[comparedUncommittedReads]++
		}
		at, ok := x.at[e.place()]
		if final := x.history[max(at, 0)]; !x.unread && (!ok || final.Value != e.Value || final.Control != e.Control) {
			x.report(i, "vanished", "%s read %q at %s, which is not there any more", e.Process, e.Value, e.place())
		}
		p := e.partition()
		if before, ok := r.newest[p]; ok && e.Offset <= before {
			x.report(i, "nonmonotonic-poll", "%s read %s after offset %d", e.Process, e.place(), before)
		}
		r.newest[p] = max(r.newest[p], e.Offset)
	}
	for _, r := range readers {
		for _, missing := range r.wanted.missing(r.seen, r.newest) {
			name, first := "unseen", &x.history[missing.first]
			if missing.skipped {
				name = "poll-skip"
			}
			x.report(missing.first, name, "%s never read %q at %s%s", r.name, first.Value, first.place(), missing)
		}
	}
}

// losses reports the anomaly "vanished" for each data loss that a client detected itself, because the log was truncated
// below its position (KIP-320).
func losses(x *index) {
	for i, e := range x.history.each(Loss) {
		x.report(i, "vanished", "%s noticed at %s: %s", e.Process, e.place(), e.Error)
	}
}

// sequences reports sequence-broken for each send that failed with OUT_OF_ORDER_SEQUENCE_NUMBER or UNKNOWN_PRODUCER_ID.
// A producer that sends in order must never get these errors: a retry is a duplicate, and no batch in between is
// missing.
//
// After a crash, Kafka recognizes only a retry of the newest batch. So if the producer has lived through a restart,
// OUT_OF_ORDER_SEQUENCE_NUMBER counts only if the record is missing, and a later one of that producer is stored.
func sequences(x *index) {
	var newest map[sendOrder]int
	var unaffected map[string]int
	if len(x.restarts) > 0 {
		newest, unaffected = x.newestStored(), x.unaffectedCrashes()
	}
	for i, e := range x.history.each(Fail) {
		if !e.isSequenceError() {
			continue
		}
		if hasMetCrash := x.crashesBefore(i) > unaffected[e.Process]; !hasMetCrash || strings.Contains(e.Error, "UNKNOWN_PRODUCER_ID") {
			x.report(i, "sequence-broken", "%s of %s: %s", e.Value, e.Process, e.Error)
			continue
		}
		sent, ok := x.sent[e.Value]
		if later := newest[x.history[sent].sendOrder()]; ok && len(x.where[e.Value]) == 0 && later > sent {
			x.report(i, "sequence-broken", "%s of %s is missing from %s, but the later %s is stored: %s",
				e.Value, e.Process, e.partition(), x.history[later].Value, e.Error)
		}
	}
}

// isSequenceError reports whether the error of a Fail event says that the broker rejected the producer's sequence number.
func (e *Event) isSequenceError() bool {
	return strings.Contains(e.Error, "OUT_OF_ORDER_SEQUENCE_NUMBER") || strings.Contains(e.Error, "UNKNOWN_PRODUCER_ID")
}

// producerIDs reports the anomaly pid-reuse if two client sessions had the same producer id and epoch, and
// epoch-regress if a producer's epoch went back.
func producerIDs(x *index) {
	type identity struct {
		id    int64
		epoch int16
	}
	owner := make(map[identity]string)
	owns := func(i int, session string) {
		e := &x.history[i]
		x.compared[comparedProducerIDs]++
		who := identity{e.ProducerID, e.Epoch}
		if other, taken := owner[who]; taken && other != session {
			x.report(i, "pid-reuse", "producer id %d epoch %d belongs to %s and to %s", e.ProducerID, e.Epoch, other, session)
		}
		owner[who] = session
	}
	granted := make(map[int64]runningMax)
	for i, e := range x.history.each(Grant) {
		// Responses to concurrent requests may arrive in any order.
		if before, _ := granted[e.ProducerID].before(cmp.Or(e.Since, i)); int64(e.Epoch) < before {
			x.report(i, "epoch-regress", "%s was given producer id %d epoch %d after epoch %d", e.Process, e.ProducerID, e.Epoch, before)
			continue
		}
		granted[e.ProducerID] = granted[e.ProducerID].with(i, int64(e.Epoch))
		owns(i, e.Process)
	}
	for _, p := range partitions(x.log) {
		newest := make(map[int64]int16)
		for i, e := range x.history.only(x.log[p]) {
			if e.ProducerID < 0 {
				continue
			}
			if e.Epoch < newest[e.ProducerID] {
				x.report(i, "epoch-regress", "%s is of producer id %d epoch %d, behind epoch %d", e.place(), e.ProducerID, e.Epoch, newest[e.ProducerID])
			}
			newest[e.ProducerID] = max(newest[e.ProducerID], e.Epoch)
			if sent, ok := x.sent[e.Value]; ok && !e.Control {
				owns(i, x.history[sent].Process)
			}
		}
	}
}
