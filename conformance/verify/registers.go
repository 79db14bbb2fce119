package verify

import (
	"cmp"
	"maps"
	"slices"
)

// registerBounds limit the search of one register to about a second, plus time proportional to its operations. They
// count work instead of time, so that a history gets the same result on every machine.
var registerBounds = searchBounds{work: 5_000_000, states: 16}

// operations returns the commits and fetches of each committed offset as register operations, sorted by their starts.
// Time is the position in the history. A commit without a response may take effect at any later time, and is included
// only if its offset is ever read. A transactional commit takes effect between the request to end the transaction and
// its response; a client that requires stable offsets gets none in between (KIP-447).
func (x *index) operations() map[groupPartition][]registerOperation {
	all := make(map[groupPartition][]registerOperation)
	clients := make(map[string]int)
	add := func(e *Event, set bool, call, answered int) {
		if _, known := clients[e.Process]; !known {
			clients[e.Process] = len(clients)
		}
		all[e.groupPartition()] = append(all[e.groupPartition()], registerOperation{clients[e.Process], set, e.Offset, call, answered})
	}
	type commit struct {
		groupPartition
		process string
		offset  int64
	}
	pending := make(map[commit]int)
	for i, e := range x.history.each() {
		asked := commit{e.groupPartition(), e.Process, e.Offset}
		switch e.Kind {
		case Commit:
			if at, again := pending[asked]; again {
				add(e, true, at, never)
			}
			pending[asked] = i
		case Committed:
			if at, ok := pending[asked]; ok {
				add(e, true, at, i)
				delete(pending, asked)
			}
		case Position:
			add(e, false, min(e.Since, i), i)
		case Include:
			t := x.txns[e.Txn]
			if t.endAt < 0 || !t.commit || t.confirmed(false) {
				continue
			}
			answered := never
			if t.ended >= 0 {
				answered = t.ended
			}
			add(e, true, t.endAt, answered)
		}
	}
	for asked, at := range pending {
		add(&Event{Process: asked.process, Group: asked.group, Topic: asked.topic, Partition: asked.index, Offset: asked.offset}, true, at, never)
	}
	for p, operations := range all {
		all[p] = withoutIdle(operations)
	}
	return all
}

// withoutIdle removes the commits that got no response and whose offset was never read, since they make no difference.
// It returns the rest sorted by start.
func withoutIdle(operations []registerOperation) []registerOperation {
	read := make(map[int64]bool)
	for _, o := range operations {
		if !o.set {
			read[o.offset] = true
		}
	}
	operations = slices.DeleteFunc(operations, func(o registerOperation) bool { return o.set && o.returned == never && !read[o.offset] })
	slices.SortStableFunc(operations, func(a, b registerOperation) int { return cmp.Compare(a.call, b.call) })
	return operations
}

// registers checks that each committed offset behaves as a linearizable register shared by all clients, and reports
// group-offset-nonlinearizable. If the search is abandoned, it reports NotJudged.
func registers(x *index) {
	all := x.operations()
	for _, p := range slices.SortedFunc(maps.Keys(all), groupPartition.compare) {
		operations := all[p]
		unexplained, known := linearize(operations, registerBounds)
		if known && slices.ContainsFunc(operations, func(o registerOperation) bool { return !o.set && o.offset >= 0 }) {
			x.compared[comparedOffsetOrder]++
		}
		switch {
		case !known:
			x.report(operations[0].call, NotJudged,
				"whether one order explains the %d commits and responses of group %s for %s: too many happened at the same time",
				len(operations), p.group, p.partition)
		case unexplained >= 0:
			answer := operations[unexplained]
			x.report(answer.returned, "group-offset-nonlinearizable",
				"no order of the %d commits and responses explains what group %s was told of %s: offset %d",
				len(operations), p.group, p.partition, answer.offset)
		}
	}
}
