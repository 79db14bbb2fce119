package verify

import (
	"cmp"
	"slices"
)

// restartsBefore returns how often the restart command was started before position i.
func (x *index) restartsBefore(i int) int {
	n, _ := slices.BinarySearch(x.restarts, i)
	return n
}

// crashesBefore is like restartsBefore, but counts only the restarts that made a broker close a connection. Only those
// excuse what Kafka does after a crash.
func (x *index) crashesBefore(i int) int {
	n, _ := slices.BinarySearch(x.crashes, i)
	return n
}

// firstSeen returns the position at which a client first saw the record of the Log or View event at i. For other
// events, and for a record that was seen only at the end, it returns i.
func (x *index) firstSeen(i int) int {
	e := &x.history[i]
	if len(x.restarts) == 0 || e.Kind != Log && e.Kind != View {
		return i
	}
	if x.seen == nil {
		x.seen = map[storedValue]int{}
		for j, seen := range x.history.each(Ack, Read) {
			key := storedValue{seen.place(), seen.Value}
			if _, known := x.seen[key]; !known {
				x.seen[key] = j
			}
		}
	}
	if j, ok := x.seen[storedValue{e.place(), e.Value}]; ok {
		return min(i, j)
	}
	return i
}

// A storedValue is a value at one offset. A broker that loses a record can give its offset to another.
type storedValue struct {
	place
	value string
}

// lastRestart returns the number, from 1, of the last restart before the event at i, or 0 if there is none. A record of
// the final log counts from the time at which it was first seen.
func (x *index) lastRestart(i int) int {
	if len(x.restarts) == 0 {
		return 0
	}
	return x.restartsBefore(x.firstSeen(i))
}

// A sendOrder identifies the records that a broker must store without a gap: those of one producer in one partition,
// within one transaction if the producer has transactions.
type sendOrder struct {
	process, txn string
	partition
}

func (e *Event) sendOrder() sendOrder { return sendOrder{e.Process, e.Txn, e.partition()} }

// newestStored returns, for each sendOrder, the position of the last Send whose record is in the final log.
func (x *index) newestStored() map[sendOrder]int {
	newest := map[sendOrder]int{}
	for i, e := range x.history.each(Send) {
		if len(x.where[e.Value]) > 0 {
			newest[e.sendOrder()] = i
		}
	}
	return newest
}

// unaffectedCrashes returns, for each producer, the number of crashes that were over when it got its first producer id.
func (x *index) unaffectedCrashes() map[string]int {
	unaffected, over := map[string]int{}, 0
	for i, e := range x.history.each(Resumed, Grant) {
		if e.Kind == Resumed {
			over = x.crashesBefore(i)
		} else if _, isKnown := unaffected[e.Process]; !isKnown {
			unaffected[e.Process] = over
		}
	}
	return unaffected
}

// LostTopic is the Name of the anomaly for a topic that the brokers no longer have after a restart.
const LostTopic = "lost-topic"

// lostTopics reports LostTopic for each TopicLost event.
func lostTopics(x *index) {
	for i, e := range x.history.each(TopicLost) {
		x.report(i, LostTopic, "no broker has the topic %s any longer, although records in it were acknowledged", e.Topic)
	}
}

// restartsJudged reports NotJudged if a restart failed, if the clients did not go on after one, or if no restart made a
// broker close a connection.
func restartsJudged(x *index) {
	const what = "whether the broker survives restarts"
	failed := false
	for i, e := range x.history.each(RestartFailed) {
		x.report(i, NotJudged, "%s: %s", what, e.Error)
		failed = true
	}
	lost := slices.ContainsFunc(x.history, func(e Event) bool { return e.Kind == TopicLost }) && !x.tolerated[LostTopic]
	if failed || lost || len(x.restarts) == 0 { // a lost topic decides it
		return
	}
	last := x.restarts[len(x.restarts)-1]
	closed, resumed := x.restartResults()
	if closed == 0 {
		x.report(last, NotJudged, "%s: no run of the restart command made a broker close a connection", what)
	}
	if resumed < len(x.restarts) {
		x.report(last, NotJudged, "%s: the clients went on after only %d of %d restarts", what, resumed, len(x.restarts))
	}
}

// restartResults returns how many restarts made a broker close a connection, and after how many the clients went on.
func (x *index) restartResults() (closed, resumed int) {
	with := map[Kind]map[int]bool{Kill: {}, Resumed: {}}
	for i, e := range x.history.each(Kill, Resumed) {
		if n := x.restartsBefore(i); n > 0 {
			with[e.Kind][n] = true
		}
	}
	return len(with[Kill]), len(with[Resumed])
}

// checksWithoutLogs lists the checks that run on a history with an Unread event. They find what the clients saw while
// they worked. The other checks would take each record for lost.
var checksWithoutLogs = []func(*index){
	contradictions, reads, losses, sequences, producerIDs, isolation, zombies, zombieEpochs, watermarks, positions, owners,
	lostTopics, restartsJudged, unread,
}

// contradictions compares the acknowledgements and reads with each other. It reports lost-write or vanished for a record
// whose offset was given to another, and duplicate for a record that was seen at two offsets.
func contradictions(x *index) {
	at, of := map[place]*Event{}, map[string]*Event{}
	reported := map[storedValue]bool{}
	for i, e := range x.history.each(Ack, Read) {
		other, same := at[e.place()], of[e.Value]
		switch {
		case reported[storedValue{e.place(), e.Value}]:
			continue
		case other != nil && other.Value != e.Value && other.Kind == Ack:
			x.report(i, "lost-write", "%s was acknowledged at %s, which also has %q", other.Value, e.place(), e.Value)
		case other != nil && other.Value != e.Value:
			x.report(i, "vanished", "%s read %q at %s, which also has %q", other.Process, other.Value, e.place(), e.Value)
		case same != nil && e.Value != "" && same.place() != e.place():
			x.report(i, "duplicate", "%s was seen at %s and at %s", e.Value, same.place(), e.place())
		default:
			at[e.place()], of[e.Value] = cmp.Or(other, e), cmp.Or(same, e)
			continue
		}
		reported[storedValue{e.place(), e.Value}] = true
	}
}

// dropFinalObservations makes the index ignore the part of the final logs that was read, and the ends of the logs,
// which may be out of date.
func (x *index) dropFinalObservations() {
	x.log, x.at, x.where, x.view, x.shown, x.ends, x.complete = nil, nil, nil, nil, nil, nil, false
}

// unread reports NotJudged for a history whose final logs are missing.
func unread(x *index) {
	for i := range x.history.each(Unread) {
		x.report(i, NotJudged, "whether records were lost or duplicated: the logs could not be read at the end")
	}
}
