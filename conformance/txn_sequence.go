package conformance

var txnSequenceCases = []Case{{
	ID:          "txn/sequence/1",
	Title:       "with transaction.version=2, a producer's first batch in a partition must have sequence 0",
	Requirement: "KIP-890; ProducerAppendInfo.checkSequence with a verification that supports epoch bumps",
	Needs:       tv2(),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(2)
		t.code("first batch at sequence 3", p.send(log, 3, 1).ErrorCode, codeOutOfOrderSequence)
		t.code("first batch at sequence 0", p.send(log, 0, 1).ErrorCode, codeNone)
		p.endSettled(true, log)
		t.equal("records shown", len(t.committed(log)), 1)
	},
}, {
	ID:          "txn/sequence/2",
	Title:       "with EndTxn v4 or older, sequence numbers and deduplication continue across transactions",
	Requirement: "KIP-98; a marker of the same epoch leaves the sequence",
	Needs:       tv1(),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(1)
		p.transact(log, 2, true)
		p.begin(log)
		t.code("sequence 2 in the second transaction", p.send(log, 2, 1).ErrorCode, codeNone)
		t.accepted("retry of the first transaction's batch", p.send(log, 0, 2), 0)
		p.endSettled(true, log)
		t.equal("records shown", len(t.committed(log)), 3)
	},
}, {
	ID:          "txn/sequence/3",
	Title:       "a Produce retry inside a transaction returns its original base_offset",
	Requirement: "KIP-98; ProducerStateEntry.findDuplicateBatch",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.oneLog(), t.transactional(tv)
		t.fill(log, 1)
		p.begin(log)
		p.append(log, 3)
		p.append(log, 2)
		t.accepted("retry of the first batch", p.send(log, 0, 3), 1)
		p.endSettled(true, log)
		t.equal("records shown", len(t.committed(log)), 6)
	}),
}, {
	ID:          "txn/sequence/4",
	Title:       "up to Produce v11, if a transaction's first batch gets OUT_OF_ORDER_SEQUENCE_NUMBER, so does any higher sequence",
	Requirement: "KIP-890 part 1; VerificationStateEntry.maybeUpdateLowestSequence",
	Level:       Observed,
	Needs:       tv1(),
	Run: func(t *T) {
		log, p := t.oneLog(), t.transactional(1)
		p.transact(log, 2, true)
		p.begin(log)
		t.code("sequence 0 when 2 is next", p.send(log, 0, 1).ErrorCode, codeOutOfOrderSequence)
		t.code("sequence 2 after it", p.send(log, 2, 1).ErrorCode, codeOutOfOrderSequence)
		t.equal("records shown", len(t.committed(log)), 2)
		p.end(false)
	},
}, {
	ID:          "txn/sequence/5",
	Title:       "Produce returns INVALID_TXN_STATE for a non-transactional batch of a producer with an open transaction",
	Requirement: "KIP-98; ProducerAppendInfo.appendDataBatch",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 1)
		plain := p.batch(1, 1)
		plain.transactional = false
		t.code("a batch without the transactional bit", t.produce(log, call{}, plain).ErrorCode, codeInvalidTxnState)
		p.append(log, 1)
		p.endSettled(true, log)
		t.equal("records shown", len(t.committed(log)), 2)
	}),
}}
