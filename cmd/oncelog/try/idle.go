package try

// offsets are what the groups of the programs have committed, as far as the brokers' answers say.
// They tell a program that works from one that waits: many commit the same offsets again after
// each empty poll, some of them in a transaction.
type offsets struct {
	committed map[groupPartition]int64
	open      map[string]*openTransaction // by transactional.id
}

type groupPartition struct {
	group string
	topicPartition
}

// An openTransaction has not ended.
type openTransaction struct {
	changes bool    // it writes records, or moves an offset
	opening []*Line // requests that only matter if it changes something
	commits []*Line // TxnOffsetCommit
}

func newOffsets() offsets {
	return offsets{committed: map[groupPartition]int64{}, open: map[string]*openTransaction{}}
}

// sent notes a request, and says whether it changes nothing for any record. A request that is hit
// by a fault counts as a change, as the program has to do something about it.
func (o *offsets) sent(l *Line) (idle bool) {
	switch l.API {
	case "OffsetCommit":
		idle = !o.moves(l)
	case "InitProducerID": // it aborts what the program before has left open
		delete(o.open, l.Txid)
	case "Produce", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn":
		idle = l.Txid != "" && o.sentInTransaction(l)
	}
	return idle && l.Act == ""
}

// sentInTransaction is sent for a request of a transaction.
func (o *offsets) sentInTransaction(l *Line) (idle bool) {
	in := o.open[l.Txid]
	if in == nil {
		in = new(openTransaction)
		o.open[l.Txid] = in
	}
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
		earlier.emptyPoll = false
	}
	return false
}

// moves says that a commit has an offset that its group has not committed yet.
func (o *offsets) moves(l *Line) bool {
	for _, p := range l.Parts {
		at, known := o.committed[groupPartition{l.Group, topicPartition{p.Topic, p.Partition}}]
		if !known || at != p.Offset {
			return true
		}
	}
	return false
}

// answered notes what a request has changed. Where a fault has hit it, the program may not know,
// and sends it again: that is no idle request.
func (o *offsets) answered(l *Line) {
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

func (o *offsets) store(commit *Line) {
	for _, p := range commit.Parts {
		o.committed[groupPartition{commit.Group, topicPartition{p.Topic, p.Partition}}] = p.Offset
	}
}

// furthest returns the highest offset that a group has committed for a partition.
func (o *offsets) furthest(at topicPartition) (offset int64) {
	for of, committed := range o.committed {
		if of.topicPartition == at {
			offset = max(offset, committed)
		}
	}
	return offset
}
