package verify

import (
	"cmp"
	"fmt"
)

// A groupPartition is the key of one committed offset.
type groupPartition struct {
	group string
	partition
}

func (e *Event) groupPartition() groupPartition { return groupPartition{e.Group, e.partition()} }

func (p groupPartition) compare(other groupPartition) int {
	return cmp.Or(cmp.Compare(p.group, other.group), p.partition.compare(other.partition))
}

// finalPositions returns, for each group and partition, the last Position event of h.
func finalPositions(h History) map[groupPartition]*Event {
	final := make(map[groupPartition]*Event)
	for _, e := range h.each(Position) {
		final[e.groupPartition()] = e
	}
	return final
}

// A commitAttempt is one request of a group to commit an offset, directly or in a transaction.
type commitAttempt struct {
	at  int
	txn *transaction // nil for a direct commit
}

// positions checks that each committed group offset that was fetched had been sent in a commit, lies within the log,
// and does not go back unless a later commit says so. It reports the anomalies group-offset-phantom,
// group-offset-beyond-end and group-offset-regress.
func positions(x *index) {
	requested := make(map[groupPartition]map[int64][]commitAttempt)
	known := make(map[groupPartition]runningMax)
	for i, e := range x.history.each() {
		p := e.groupPartition()
		switch e.Kind {
		case Commit, Include:
			if requested[p] == nil {
				requested[p] = make(map[int64][]commitAttempt)
			}
			requested[p][e.Offset] = append(requested[p][e.Offset], commitAttempt{i, x.txns[e.Txn]})
		case Committed:
			known[p] = known[p].with(i, e.Offset)
		case Ended:
			if e.Commit {
				for _, included := range x.history.only(x.txns[e.Txn].includes) {
					of := included.groupPartition()
					known[of] = known[of].with(i, included.Offset)
				}
			}
		case Position:
			x.position(i, requested[p], known[p])
			known[p] = known[p].with(i, e.Offset)
		}
	}
}

// position checks the fetched committed offset in the Position event at i, and reports it if it was never committed,
// has regressed or is beyond the log end. requested holds the commit attempts by offset, and known the highest
// confirmed offsets.
func (x *index) position(i int, requested map[int64][]commitAttempt, known runningMax) {
	e := &x.history[i]
	highest, since := known.before(e.Since)
	if highest >= 0 {
		x.compared[comparedOffsets]++
	}
	possible, later := e.Offset == -1, false // -1 means that no offset is committed
	for _, a := range requested[e.Offset] {
		if a.txn == nil || a.txn.mayCommit(i) && !a.txn.confirmed(false) {
			possible, later = true, later || a.at > since
		}
	}
	what := fmt.Sprintf("group %s is at %d of %s", e.Group, e.Offset, e.partition())
	if !possible {
		x.report(i, "group-offset-phantom", "%s, which nobody committed", what)
	}
	if e.Offset < highest && !later {
		x.report(i, "group-offset-regress", "%s after %d, and nobody asked for it", what, highest)
	}
	if end := x.ends[e.partition()]; end != nil && e.Offset > end.HighWatermark {
		x.report(i, "group-offset-beyond-end", "%s, whose high watermark is %d", what, end.HighWatermark)
	}
}
