package conformance

import "fmt"

// The other cases of txn/epoch come from the table in txn_life.go.
var txnEpochCases = []Case{{
	ID:          "txn/epoch/1",
	Title:       "with transaction.version=2, a delayed Produce or EndTxn of the previous transaction is fenced",
	Requirement: "KIP-890; the epoch of every transaction is its own",
	Needs:       tv2(),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(2)
		old := p.clone()
		p.transact(log, 1, true)
		p.append(log, 1)
		late := t.dialNode(log.leader())
		again := t.produce(log, call{txid: old.txid, on: late}, old.batch(0, 1))
		t.code("late copy of the produce", again.ErrorCode, codeInvalidProducerEpoch)
		next := t.produce(log, call{txid: old.txid, on: late}, old.batch(1, 1))
		t.code("late produce with the next sequence", next.ErrorCode, codeInvalidProducerEpoch)
		for _, commit := range []bool{true, false} {
			t.code("late copy of the EndTxn", old.endAt(5, commit).ErrorCode, codeProducerFenced)
		}
		t.equal("last stable offset, the second still open", t.lastStable(log), 2)
		p.append(log, 1)
		p.endSettled(true, log)
		t.equal("records shown", len(t.committed(log)), 3)
		t.equal("markers", len(t.markers(log)), 2)
	},
}, {
	ID:          "txn/epoch/2",
	Title:       "InitProducerId with the current producer id and epoch bumps the epoch; a retry returns the same epoch",
	Requirement: "KIP-360; TransactionMetadata.prepareIncrementProducerEpoch",
	Needs:       []Need{api(keyInitProducerID, 3)},
	Run: func(t *T) {
		p := t.transactional(1)
		c := initCall{txid: p.txid, resume: true, id: p.id, epoch: p.epoch}
		for _, what := range []string{"with the current epoch", "once more, its answer lost"} {
			result := t.initProducerID(c)
			t.code("InitProducerId "+what, result.ErrorCode, codeNone)
			t.equal("producer id and epoch", fmt.Sprint(result.ProducerID, result.ProducerEpoch), fmt.Sprint(p.id, p.epoch+1))
		}
		c.epoch = p.epoch + 1
		t.code("InitProducerId with the bumped epoch", t.initProducerID(c).ErrorCode, codeNone)
		c.epoch = p.epoch
		t.code("InitProducerId two epochs back", t.initProducerID(c).ErrorCode, t.fencedCode(keyInitProducerID))
	},
}, {
	ID:          "txn/epoch/3",
	Title:       "InitProducerId without a transactional id gives every producer an id of its own",
	Requirement: "KIP-98; ProducerIdManager",
	Run: func(t *T) {
		seen := map[int64]bool{}
		for range 20 {
			result := t.initProducerID(initCall{})
			t.mustCode("InitProducerId", result.ErrorCode, codeNone)
			t.equal("epoch", result.ProducerEpoch, 0)
			if seen[result.ProducerID] {
				t.fatalf("producer id", "never given before", "%d given twice", result.ProducerID)
			}
			seen[result.ProducerID] = true
		}
	},
}, {
	ID:          "txn/epoch/4",
	Title:       "a delayed duplicate of EndTxn v4 commits the next transaction (the flaw that KIP-890 fixes)",
	Requirement: "KIP-890, motivation; transactions of one session share their epoch",
	Level:       Observed,
	Needs:       tv1(),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(1)
		p.transact(log, 1, true)
		p.begin(log).append(log, 1)
		late := p.clone()
		t.code("late copy of the first EndTxn", late.endAt(4, true).ErrorCode, codeNone)
		t.stable(log)
		t.equal("records shown of a transaction its producer has not ended", len(t.committed(log)), 2)
		t.code("the producer's own abort comes too late", p.endFinally(false).ErrorCode, codeInvalidTxnState)
	},
}, {
	ID:          "txn/epoch/5",
	Title:       "with transaction.version=2, a delayed TxnOffsetCommit of the previous transaction returns INVALID_PRODUCER_EPOCH",
	Requirement: "KIP-890; the epoch of every transaction is its own",
	Needs:       txnOffsets(2),
	Run: func(t *T) {
		log, group, p := t.oneLog(), t.newGroup(), t.transactional(2)
		old := p.clone()
		p.addOffset(group, log, 5, nil)
		p.end(true)
		t.equal("committed offset", t.settledOffset(group, log), 5)
		t.code("late copy, between two transactions", old.commitOffset(5, group, log, 1, nil), codeInvalidProducerEpoch)
		p.addOffset(group, log, 9, nil)
		t.code("late copy, inside of the next", old.commitOffset(5, group, log, 2, nil), codeInvalidProducerEpoch)
		p.end(true)
		t.equal("committed offset", t.settledOffset(group, log), 9)
	},
}}
