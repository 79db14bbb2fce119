package verify

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
)

// isolation reports records that a read_committed reader received but must not see, as the anomalies G1a-aborted-read
// (the transaction was not committed) and precommitted-read (its commit had not been requested yet).
func isolation(x *index) {
	for i, e := range x.history.each(View, Poll, Read, Take) {
		sent, ok := x.sent[e.Value]
		if !ok || x.history[sent].Txn == "" || (e.Kind == Read || e.Kind == Take) && !e.Stable {
			continue
		}
		x.compared[comparedIsolation]++
		name := x.history[sent].Txn
		t := x.txns[name]
		switch {
		case t.confirmed(false), t.endAt < 0, !t.commit:
			x.report(i, "G1a-aborted-read", "a consumer received %s at %s, but %s was not committed%s",
				e.Value, e.place(), name, x.lateEnd(t, true))
		case !t.mayCommit(i):
			x.report(i, "precommitted-read", "a consumer received %s at %s before the client requested the commit of %s%s",
				e.Value, e.place(), name, x.lateEnd(t, true))
		}
	}
}

// lateEnd returns a clause for an anomaly's detail if a late copy of an earlier transaction's EndTxn may have committed t
// or, if commit is false, aborted it, and otherwise "". Before KIP-890, both transactions have the same producer id and epoch.
func (x *index) lateEnd(t *transaction, commit bool) string {
	if len(t.sends) == 0 {
		return ""
	}
	began := t.sends[0]
	session := x.history[began].Process
	for _, i := range x.late[session] {
		sent := x.history[i].Since
		if i < began || sent > began {
			continue
		}
		if name, commits := x.lastEnd(session, sent); name != "" && commits == commit {
			how := "abort"
			if commit {
				how = "commit"
			}
			return fmt.Sprintf("; after it had begun, a late duplicate of the request to %s %s arrived (event %d)", how, name, i)
		}
	}
	return ""
}

// lastEnd returns the last transaction whose end the session requested before position i, or "", and reports whether
// its EndTxn was a commit. After a rebalance, a client library aborts although the program has requested a commit.
func (x *index) lastEnd(session string, i int) (name string, commit bool) {
	for j := min(i, len(x.history)) - 1; j >= 0; j-- {
		if e := &x.history[j]; e.Kind == End && e.Process == session && e.Txn != "" {
			return e.Txn, e.Commit && !x.txns[e.Txn].confirmed(false)
		}
	}
	return "", false
}

// transactions checks that each transaction is visible either completely, including its group offsets, or not at all,
// and reports torn-txn.
func transactions(x *index) {
	final := finalPositions(x.history)
	for _, name := range x.names {
		t := x.txns[name]
		seen, at := 0, max(t.endAt, t.ended)
		for _, i := range t.sends {
			if places := x.view[x.history[i].Value]; len(places) > 0 {
				seen++
				at = places[0]
			}
		}
		committed := t.confirmed(true)
		if len(t.sends) > 0 {
			x.compared[comparedTransactions]++
		}
		if (committed || seen > 0) && seen < len(t.sends) {
			acknowledged := "but its commit was not acknowledged"
			if committed {
				acknowledged = "although its commit was acknowledged"
			}
			x.report(at, "torn-txn", "consumers see %d of %d records of %s, %s%s",
				seen, len(t.sends), name, acknowledged, x.lateEnd(t, !committed))
		}
		for _, e := range x.history.only(t.includes) {
			position, known := final[groupPartition{e.Group, e.partition()}]
			if !committed && seen == 0 || !known || x.complete && position.Since <= max(t.endAt, t.ended) {
				continue // unobserved reports a missing or outdated position
			}
			x.compared[comparedTxnOffsets]++
			if position.Offset < e.Offset {
				x.report(at, "torn-txn", "%s is committed; its offset %d of group %s is not, which is at %d of %s",
					name, e.Offset, e.Group, position.Offset, e.partition())
			}
		}
	}
}

// zombies checks that a client's writes and commits have no effect after another client has taken over its
// transactional id, and reports zombie-write and zombie-commit.
func zombies(x *index) {
	woken := make(map[string]int) // by session
	for i, e := range x.history.each() {
		since, zombie := woken[e.Process]
		switch {
		case e.Kind == Zombie:
			woken[e.Process] = i
		case !zombie:
		case e.Kind == Send, e.Kind == End && e.Commit:
			x.compared[comparedZombies]++
		case e.Kind == Ack && x.sent[e.Value] > since:
			x.report(i, "zombie-write", "%s of %s was acknowledged at %s after another client had taken over its transactional id", e.Value, e.Process, e.place())
		case e.Kind == Ended && e.Commit && x.txns[e.Txn].endAt > since:
			x.report(i, "zombie-commit", "the commit of %s by %s was acknowledged after another client had taken over its transactional id", e.Txn, e.Process)
		}
	}
	for _, name := range x.names {
		t := x.txns[name]
		if t.endAt < 0 {
			continue
		}
		since, zombie := woken[x.history[t.endAt].Process]
		if !zombie || t.endAt < since {
			continue
		}
		for _, i := range t.sends {
			if places := x.view[x.history[i].Value]; len(places) > 0 {
				x.report(places[0], "zombie-commit",
					"consumers see %s of %s, but another client had taken over the transactional id before the commit was requested%s",
					x.history[i].Value, name, x.lateEnd(t, true))
			}
		}
	}
}

// zombieEpochs reports zombie-epoch if a client requested a new epoch after another client had taken over its
// transactional id, and got one. Until the takeover, Kafka may accept an outdated epoch: in a retry, or after it has
// aborted the client's transaction (KIP-360, KIP-890).
func zombieEpochs(x *index) {
	fenced := make(map[string]int) // by session
	for i, e := range x.history.each(Zombie, bump) {
		at, zombie := fenced[e.Process]
		if e.Kind == Zombie {
			fenced[e.Process] = i
			continue
		}
		if !zombie || e.Since <= at {
			continue
		}
		x.compared[comparedZombieEpochs]++
		if e.Error == "" {
			x.report(i, "zombie-epoch",
				"InitProducerId of %s with producer id %d epoch %d was accepted after another client had taken over its transactional id",
				e.Process, e.ProducerID, e.Epoch)
		}
	}
}

// doubled reports marker-mismatch for a transaction marker that appears twice in the final log. It checks only
// transactions with their own epoch (KIP-890), whose marker has a higher epoch than their records and must be unique.
//
// After a crash, Kafka's coordinator writes markers again. So a repeated marker that was first seen after a Restart
// event counts only if it contradicts the first.
func doubled(x *index) {
	for _, p := range partitions(x.log) {
		data, ended := make(map[int64]int16), make(map[int64]*Event) // by producer id, since its last marker
		for i, e := range x.history.only(x.log[p]) {
			epoch, any := data[e.ProducerID]
			before := ended[e.ProducerID]
			switch {
			case !e.Transactional && !e.Control:
			case !e.Control:
				data[e.ProducerID] = e.Epoch
				delete(ended, e.ProducerID)
			case any && epoch < e.Epoch:
				x.compared[comparedEpochBumps]++
				ended[e.ProducerID] = e
				delete(data, e.ProducerID)
			case before != nil && !any && before.Epoch == e.Epoch:
				if x.crashesBefore(x.firstSeen(i)) == 0 {
					x.report(i, "marker-mismatch", "the marker of producer id %d epoch %d at %s is there again at %s",
						e.ProducerID, e.Epoch, before.place(), e.place())
				} else if before.Commit != e.Commit {
					x.report(i, "marker-mismatch", "of the markers of producer id %d epoch %d at %s and %s, one commits and one aborts",
						e.ProducerID, e.Epoch, before.place(), e.place())
				}
			default:
				delete(ended, e.ProducerID)
				delete(data, e.ProducerID)
			}
		}
	}
}

// markers computes from the final log's transaction markers which records a read_committed reader must see, and reports
// the anomaly marker-mismatch for each difference from the final read_committed read.
func markers(x *index) {
	if len(x.shown) == 0 && !x.complete || x.markersHidden() {
		return // the view or the markers were not read
	}
	expected := make(map[place]bool)
	for _, p := range partitions(x.log) {
		open := make(map[int64][]place) // by producer id
		for _, e := range x.history.only(x.log[p]) {
			switch {
			case e.Control && e.Commit:
				x.compared[comparedMarkers]++
				for _, committed := range open[e.ProducerID] {
					expected[committed] = true
				}
				delete(open, e.ProducerID)
			case e.Control:
				x.compared[comparedMarkers]++
				delete(open, e.ProducerID)
			case e.Transactional:
				open[e.ProducerID] = append(open[e.ProducerID], e.place())
			default:
				expected[e.place()] = true
			}
		}
	}
	for _, p := range partitions(x.shown) {
		for i, e := range x.history.only(x.shown[p]) {
			if !expected[e.place()] {
				x.report(i, "marker-mismatch", "%s at %s is seen, and its marker does not say so", e.Value, e.place())
			}
			delete(expected, e.place())
		}
	}
	for missing := range expected {
		i := x.at[missing]
		x.report(i, "marker-mismatch", "%s at %s is committed by its marker, and not seen", x.history[i].Value, missing)
	}
}

// hanging checks that every last stable offset reaches its high watermark soon after the last transactional client has
// left, and reports hung-txn. A response counts by the time of its request, so that a slow machine causes no false
// report. Each partition is reported once, however many clients have left.
func hanging(x *index) {
	all, reported := partitions(x.ends), make(map[partition]bool)
	for i, left := range x.history.each(Left) {
		closed := make(map[partition]bool)
		late := make(map[partition]int)
		for j := i + 1; j < len(x.history); j++ {
			e := &x.history[j]
			if e.Kind != Watermark || e.Topic != left.Topic || e.Since <= i || e.HighWatermark < 0 || e.LastStable < 0 {
				continue
			}
			if e.LastStable == e.HighWatermark {
				closed[e.partition()] = true
			} else if !reported[e.partition()] && x.history[e.Since-1].At > left.At+left.Within {
				late[e.partition()] = j
				reported[e.partition()] = true
			}
		}
		x.compared[comparedTimeouts] += len(closed)
		for _, p := range partitions(late) {
			e := &x.history[late[p]]
			x.report(late[p], "hung-txn",
				"%s has last stable offset %d, high watermark %d, %v after the last client left; they must be equal after %v",
				p, e.LastStable, e.HighWatermark, (e.At - left.At).Round(time.Millisecond), left.Within)
		}
		for _, p := range all {
			if p.topic == left.Topic && !closed[p] && !reported[p] {
				reported[p] = true
				x.report(i, "hung-txn", "%s was never seen without an open transaction after the last client left", p)
			}
		}
	}
}

// progress checks that a record is acknowledged soon after the cluster is healed from each fault, and one in each
// partition somewhat later, and reports the anomaly no-progress.
func progress(x *index) {
	for _, r := range recoveries(x.history) {
		x.compared[comparedRecoveries]++
		if e := &x.history[r.at]; r.took > e.Within {
			x.report(r.at, "no-progress",
				"nothing was acknowledged for %v after everything was well again; the limit is %v (acknowledged in the end: %v)",
				r.took.Round(time.Millisecond), e.Within, r.acked)
		}
	}
	piped := make(map[string]bool)
	for _, e := range x.history.each(Pipeline) {
		piped[e.To] = true
	}
	checkEach := func(factor time.Duration, selects func(topic string) bool) {
		for _, r := range recoveriesOfEach(x.history, selects) {
			within := factor * x.history[r.at].Each
			if within <= 0 || r.took <= within {
				continue
			}
			where := r.of.String()
			if r.others > 0 {
				where += " and " + phrase.Count(r.others, "other partition")
			}
			x.report(r.at, "no-progress",
				"nothing was acknowledged in %s for %v after everything was well again; the limit is %v (acknowledged in the end: %v)",
				where, r.took.Round(time.Millisecond), within, r.acked)
		}
	}
	checkEach(1, func(topic string) bool { return !piped[topic] })
	checkEach(2, func(topic string) bool { return piped[topic] }) // its group must first notice that members are gone
}
