package history

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// A Transaction holds the contents and the outcome of one transaction.
type Transaction struct {
	ID                 string
	Begin              *Event
	End                *Event // the coordinator's decision; nil if there is none
	Completion         *Event // its markers are written; nil if they are not
	Committed, Aborted bool
	EndRetry           *Event // the successful response to its client's retry of an EndTxn that failed; nil if there is none

	Outputs    []PartitionID // known for longer than its batches
	Batches    []*Batch
	Offsets    []*Commit
	Rejections []*Rejection // the broker's, for its id, before the next transaction began

	Advances bool  // it has moved a group's offset forward
	Distance int64 // by how much in all partitions; counted from 0 if the earlier offset is not known

	Previous *Transaction // of its id; nil if none is known

	last *Event // the newest of Begin, End and its contents
}

// EndedByClient reports whether an EndTxn request has ended t, and not a timeout or a newer producer.
func (t *Transaction) EndedByClient() bool { return t.End != nil && t.End.API == kmsg.EndTxn.Int16() }

// A producer holds what happened to one transactional id.
type producer struct {
	transactions []*Transaction
	transitions  []*Event
	fences       []*Fence
	newestOffset *Event           // that it has sent in a transaction
	ids          map[int64]*Event // the newest event with each producer id
}

// SendsOffsets reports whether any transaction of a transactional id contains offsets.
func (h *History) SendsOffsets(id string) bool {
	newest := entry(h.producers, id).newestOffset
	return newest != nil && !newest.Before(h.first)
}

// TransactionalID returns the transactional id of a producer id, or "" if no event has it.
func (h *History) TransactionalID(producerID int64) (id string) {
	var newest *Event
	for name, p := range h.producers {
		if e := p.ids[producerID]; e.After(newest) {
			newest, id = e, name
		}
	}
	return id
}

func (h *History) findTransactions() {
	unconfirmed := map[string]*Transaction{} // by client id: its EndTxn has failed, and the next transaction has no contents yet
	for e := range h.all {
		if t := unconfirmed[e.Client]; t != nil && isSuccessfulEnd(e) {
			t.EndRetry = e
		}
		if e.TransactionalID == "" {
			continue
		}
		t := h.transactionFor(e)
		if t == nil {
			continue
		}
		h.addToTransaction(t, e)
		if e == t.End && e.Outcome().Failure != NoFailure {
			unconfirmed[e.Client] = t
		} else if isContent(e) && unconfirmed[e.Client] == t.Previous {
			delete(unconfirmed, e.Client)
		}
	}
	h.markAdvances()
	for _, r := range h.Rejections {
		r.Aborted = h.abortedFor(r)
	}
}

func isSuccessfulEnd(e *Event) bool {
	isEnd := e.Kind == event.Request && e.API == kmsg.EndTxn.Int16()
	return isEnd && e.Code == 0 && e.Outcome().Failure == NoFailure
}

func isContent(e *Event) bool {
	return e.Kind == event.Commit || e.Kind == event.Append && e.API == kmsg.Produce.Int16()
}

// transactionFor returns the current transaction of e's transactional id, which e may begin. It is nil before the first.
func (h *History) transactionFor(e *Event) *Transaction {
	p := entry(h.producers, e.TransactionalID)
	if p.ids == nil {
		p.ids = map[int64]*Event{}
	}
	p.ids[e.ProducerID] = e
	if timeout := e.timeout(); timeout != nil { // the event of a late commit can follow the end of its transaction
		if t := Last(p.transactions, func(t *Transaction) bool { return t.Begin.Before(timeout) }); t != nil && t.Begin.SameEpoch(e) {
			return t
		}
	}
	t, begins := Newest(p.transactions), false
	switch {
	case e.State == txn.Ongoing.String():
		begins = t == nil || t.End != nil || e.From != e.State
	case isContent(e): // without the events of its coordinator, a transaction shows only in its contents
		begins = t == nil || t.Completion != nil
	}
	if begins {
		t = &Transaction{ID: e.TransactionalID, Begin: e, Previous: t}
		p.transactions, h.Transactions = append(p.transactions, t), append(h.Transactions, t)
	}
	return t
}

func (h *History) addToTransaction(t *Transaction, e *Event) {
	switch e.Kind {
	case event.Append:
		if b := find(h.Batches, e); b != nil {
			b.Transaction, t.Batches = t, append(t.Batches, b)
		}
	case event.Commit:
		c := find(h.Partition(e.PartitionID()).Commits, e)
		c.Transaction, t.Offsets = t, append(t.Offsets, c)
		h.producers[t.ID].newestOffset = e
	case event.Refused:
		t.Rejections = append(t.Rejections, find(h.Rejections, e))
	case event.Transaction:
		t.addTransition(e)
	}
	if e == t.Begin || e == t.End || isContent(e) {
		t.last = e
	}
}

func (t *Transaction) addTransition(e *Event) {
	if e.Topic != "" && e.Topic != "__consumer_offsets" {
		t.Outputs = append(t.Outputs, e.PartitionID())
	}
	state, _ := txn.ParseState(e.State) // an unknown state ends no transaction
	if t.Completion == nil && (state == txn.CompleteCommit || state == txn.CompleteAbort) {
		t.Completion = e
	}
	if t.End != nil {
		return
	}
	switch state {
	case txn.PrepareCommit, txn.CompleteCommit:
		t.End, t.Committed = e, true
	case txn.PrepareAbort, txn.CompleteAbort:
		t.End, t.Aborted = e, true
	}
}

// markAdvances sets Advances and Distance in all transactions.
func (h *History) markAdvances() {
	for _, g := range h.groups {
		for id, commits := range g.Commits {
			recreated := h.Partition(id).recreated // the offsets of a deleted topic are no position in its successor
			markAdvancesOf(Before(commits, recreated))
			markAdvancesOf(from(commits, recreated))
		}
	}
}

// markAdvancesOf is markAdvances for the commits of one group in one log.
func markAdvancesOf(commits []*Commit) {
	position := int64(-1)
	for _, c := range commits {
		if t := c.Transaction; t != nil && c.Offset > position {
			t.Advances = true
			t.Distance += c.Offset - max(position, 0)
		}
		if c.TookEffect() {
			position = c.Offset
		}
	}
}

// abortedFor returns the value of r.Aborted.
func (h *History) abortedFor(r *Rejection) *Transaction {
	if r.TransactionalID == "" || r.Err() == kerr.ConcurrentTransactions {
		return nil
	}
	t := Last(h.producers[r.TransactionalID].transactions, func(t *Transaction) bool {
		return t.Begin.Before(r.Event) && t.Begin.SameEpoch(r.Event)
	})
	if t == nil || !t.Aborted {
		return nil
	}
	if fenced := !t.EndedByClient() && t.End.Before(r.Event); fenced {
		return t
	}
	if r.API == kmsg.EndTxn.Int16() && r.Before(t.End) {
		return t
	}
	return nil
}
