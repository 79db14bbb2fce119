package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

type partitionID struct {
	topic     string
	partition int32
}

func partitionOf(e *event.Event) partitionID { return partitionID{e.Topic, e.Partition} }

// An input is a partition that a group reads.
type input struct {
	group string
	partitionID
}

// A transaction holds the indexes of the events of one transaction.
type transaction struct {
	id                 string
	began, ended       int // ended is the coordinator's decision, or -1
	committed, aborted bool
	complete           bool          // its markers are written
	outputs            []partitionID // known for longer than its writes
	writes, offsets    []int
	rejected           []int // the requests of its id that were rejected before the next transaction began
	advances           bool  // it has moved a group's offset forward
	distance           int64 // by how much in all partitions; counted from 0 if the earlier offset is not known
	previous           *transaction
}

// A ledger holds the transactions and the commits of offsets that the events show, oldest first.
type ledger struct {
	transactions []*transaction
	of           map[int]*transaction // by the index of a write or a commit
	commits      map[input][]int
	sendsOffsets map[string]bool // by transactional id
	replaced     map[int]bool    // the writes that a newer leader does not have
}

func newLedger(all []event.Event) *ledger {
	l := &ledger{of: map[int]*transaction{}, commits: map[input][]int{}, sendsOffsets: map[string]bool{}, replaced: map[int]bool{}}
	newest := map[string]*transaction{}
	for i := range all {
		e := &all[i]
		if e.Kind == event.Commit {
			in := input{e.Group, partitionOf(e)}
			l.commits[in] = append(l.commits[in], i)
		}
		if e.TransactionalID == "" {
			continue
		}
		t := newest[e.TransactionalID]
		// Without the events of its coordinator, a transaction shows only in its contents, and its outcome is not known.
		isContent := e.Kind == event.Commit || e.Kind == event.Append && e.API == kmsg.Produce.Int16()
		if e.State == txn.Ongoing.String() && (t == nil || t.ended >= 0 || e.From != e.State) || isContent && (t == nil || t.complete) {
			t = &transaction{id: e.TransactionalID, began: i, ended: -1, previous: t}
			newest[t.id], l.transactions = t, append(l.transactions, t)
		}
		if t != nil {
			t.add(e, i)
		}
		if isContent {
			l.of[i], l.sendsOffsets[t.id] = t, l.sendsOffsets[t.id] || e.Kind == event.Commit
		}
	}
	for _, log := range partitionLogs(all) {
		for _, at := range log.appends {
			if log.cutOf(all, at) >= 0 {
				l.replaced[at] = true
			}
		}
	}
	l.markAdvances(all)
	return l
}

// markAdvances sets advances and distance in all transactions.
func (l *ledger) markAdvances(all []event.Event) {
	for _, commits := range l.commits {
		position := int64(-1)
		for _, i := range commits {
			if t := l.of[i]; t != nil && all[i].Offset > position {
				t.advances = true
				t.distance += all[i].Offset - max(position, 0)
			}
			if l.tookEffect(i) {
				position = all[i].Offset
			}
		}
	}
}

// add adds the event e with the index i to t.
func (t *transaction) add(e *event.Event, i int) {
	switch e.Kind {
	case event.Append:
		t.writes = append(t.writes, i)
	case event.Commit:
		t.offsets = append(t.offsets, i)
	case event.Refused:
		t.rejected = append(t.rejected, i)
	case event.Transaction:
		if e.Topic != "" && e.Topic != "__consumer_offsets" {
			t.outputs = append(t.outputs, partitionOf(e))
		}
		commits, aborts := e.State == txn.CompleteCommit.String(), e.State == txn.CompleteAbort.String()
		t.complete = t.complete || commits || aborts
		commits, aborts = commits || e.State == txn.PrepareCommit.String(), aborts || e.State == txn.PrepareAbort.String()
		if t.ended < 0 && (commits || aborts) {
			t.ended, t.committed, t.aborted = i, commits, aborts
		}
	}
}

// results returns the highest number of records that t has written to one topic.
func (t *transaction) results(all []event.Event) (most int64) {
	counts := map[string]int64{}
	for _, i := range t.writes {
		if e := &all[i]; e.API == kmsg.Produce.Int16() {
			counts[e.Topic] += e.LastOffset - e.Offset + 1
			most = max(most, counts[e.Topic])
		}
	}
	return most
}

// hasExtraResults reports whether t has committed more results than its offsets cover, unless most other transactions with
// the input in have too: a program may write several results for one record.
func (l *ledger) hasExtraResults(all []event.Event, in input, t *transaction) bool {
	if t == nil || !t.committed || t.results(all) <= t.distance {
		return false
	}
	others, alike := 0, 0
	for _, i := range l.commits[in] {
		if o := l.of[i]; o != nil && o != t && o.committed && len(o.writes) > 0 {
			others++
			if o.results(all) > o.distance {
				alike++
			}
		}
	}
	return 2*alike <= others
}

// tookEffect reports whether the write or commit with the given index belongs to no transaction, or to a committed one.
func (l *ledger) tookEffect(at int) bool { return l.of[at] == nil || l.of[at].committed }

// workOn returns the ended transactions whose input may come from in: those of the transactional ids that send its offsets.
// A producer that never sends offsets counts if it writes to other topics, and has the client id of a consumer: that of a commit,
// or one of fetchers. A client id with which another producer sends offsets is shared by several programs, and shows nothing.
func (l *ledger) workOn(all []event.Event, in input, fetchers ...string) (found []*transaction) {
	ids, clients := map[string]bool{}, map[string]bool{}
	for _, client := range fetchers {
		clients[client] = in.group != ""
	}
	for _, i := range l.commits[in] {
		ids[all[i].TransactionalID], clients[all[i].Client] = true, true
	}
	for _, t := range l.transactions {
		if len(t.offsets) > 0 {
			delete(clients, all[t.offsets[0]].Client)
		}
	}
	for _, t := range l.transactions {
		feeds := slices.ContainsFunc(t.outputs, func(o partitionID) bool { return o.topic == in.topic })
		if t.ended >= 0 && (ids[t.id] || !feeds && !l.sendsOffsets[t.id] && clients[all[t.began].Client]) {
			found = append(found, t)
		}
	}
	return found
}

// nameOf returns the id of a transaction from workOn, with the evidence for its connection with the group if that is weak.
func (l *ledger) nameOf(t *transaction) string {
	if l.sendsOffsets[t.id] {
		return t.id
	}
	return t.id + " (which has the consumer's client id)"
}
