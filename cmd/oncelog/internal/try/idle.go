package try

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// offsets tracks the offsets that the program's groups have committed, according to the brokers' responses. They
// distinguish a working program from an idle one: many programs commit the same offsets again after each empty poll,
// some of them in a transaction.
type offsets struct {
	committed map[groupPartition]int64
	open      map[string]*openTransaction // by transactional.id
	// initialized contains the instances whose last InitProducerID for a transactional.id has succeeded.
	initialized map[int]bool
}

type groupPartition struct {
	group string
	story.TopicPartition
}

// An openTransaction tracks a transaction that has not ended.
type openTransaction struct {
	program int           // the instance that sent its last request
	changes bool          // it writes records, or moves an offset
	opening []*story.Line // requests that only matter if it changes something
	commits []*story.Line // TxnOffsetCommit
}

func newOffsets() offsets {
	return offsets{committed: map[groupPartition]int64{}, open: map[string]*openTransaction{}, initialized: map[int]bool{}}
}

// noteRequest records the request l, and reports whether it is a commit or a transactional request that changes
// nothing. A request that a fault hits is never idle, because the program has to react to it.
func (o *offsets) noteRequest(l *story.Line) (idle bool) {
	switch l.API {
	case "OffsetCommit":
		idle = !o.moves(l)
	case "InitProducerID":
		idle = l.Txid != "" && o.noteInit(l)
	case "Produce", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn":
		idle = l.Txid != "" && o.sentInTransaction(l)
	}
	return idle && l.Act == ""
}

// noteInit records an InitProducerID, which aborts the open transaction of its id. It reports whether the request only
// prepares a further transaction of a running instance, as Flink does at each checkpoint.
func (o *offsets) noteInit(l *story.Line) (idle bool) {
	idle = o.betweenTransactions(l.Program)
	o.open[l.Txid] = &openTransaction{opening: []*story.Line{l}}
	return idle
}

// preparesTransaction reports whether request is the lookup of a coordinator that precedes an idle InitProducerID.
func (o *offsets) preparesTransaction(program int, request kmsg.Request) bool {
	const transactionCoordinator = 1
	lookup, ok := request.(*kmsg.FindCoordinatorRequest)
	return ok && lookup.CoordinatorType == transactionCoordinator && o.betweenTransactions(program)
}

// betweenTransactions reports whether the instance has a transactional producer, and no open transaction with changes.
func (o *offsets) betweenTransactions(program int) bool {
	for _, in := range o.open {
		if in.changes && in.program == program {
			return false
		}
	}
	return o.initialized[program]
}

// sentInTransaction records a request of a transaction, and reports whether the transaction has so far written no
// record and moved no offset. Once it has, its earlier requests stop counting as empty polls.
func (o *offsets) sentInTransaction(l *story.Line) (idle bool) {
	in := o.open[l.Txid]
	if in == nil {
		in = new(openTransaction)
		o.open[l.Txid] = in
	}
	in.program = l.Program
	switch l.API {
	case "Produce", "AddPartitionsToTxn":
		in.changes = true
	case "AddOffsetsToTxn":
		in.opening = append(in.opening, l)
	case "TxnOffsetCommit":
		in.changes = in.changes || o.moves(l)
		in.opening = append(in.opening, l)
		in.commits = append(in.commits, l)
	}
	if !in.changes {
		return true
	}
	for _, earlier := range in.opening {
		earlier.EmptyPoll = false
	}
	return false
}

// moves reports whether the commit l has an offset that differs from the one that its group last committed.
func (o *offsets) moves(l *story.Line) bool {
	for _, p := range l.Parts {
		at, known := o.committed[groupPartition{l.Group, story.At(p.Topic, p.Partition)}]
		if !known || at != p.Offset {
			return true
		}
	}
	return false
}

// noteResponse updates the committed offsets after a successful OffsetCommit or EndTxn. It ignores a request that a
// fault has hit: the program may not know its outcome and resend it, and that retry must not count as idle.
func (o *offsets) noteResponse(l *story.Line) {
	if l.API == "InitProducerID" && l.Txid != "" {
		o.initialized[l.Program] = l.Act == "" && l.OK()
	}
	if l.Act != "" || !l.OK() {
		return
	}
	switch l.API {
	case "OffsetCommit":
		o.store(l)
	case "EndTxn":
		ended := o.open[l.Txid]
		delete(o.open, l.Txid)
		if ended == nil || l.Abort {
			return
		}
		for _, commit := range ended.commits {
			o.store(commit)
		}
	}
}

func (o *offsets) store(commit *story.Line) {
	for _, p := range commit.Parts {
		o.committed[groupPartition{commit.Group, story.At(p.Topic, p.Partition)}] = p.Offset
	}
}

// furthest returns the highest offset that a group has committed for a partition.
func (o *offsets) furthest(at story.TopicPartition) (offset int64) {
	for of, committed := range o.committed {
		if of.TopicPartition == at {
			offset = max(offset, committed)
		}
	}
	return offset
}
