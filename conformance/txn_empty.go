package conformance

var txnEmptyCases = []Case{{
	ID:          "txn/empty/1",
	Title:       "EndTxn v5 commit of an empty transaction returns INVALID_TXN_STATE",
	Requirement: "KIP-890; TransactionCoordinator.endTransaction",
	Needs:       tv2(),
	Run: func(t *T) {
		p := t.transactional(2)
		t.code("commit before any transaction", p.endAt(5, true).ErrorCode, codeInvalidTxnState)
		log := t.oneLog()
		p.transact(log, 1, true)
		t.code("commit of an empty second transaction", p.endFinally(true).ErrorCode, codeInvalidTxnState)
	},
}, {
	ID:          "txn/empty/2",
	Title:       "EndTxn v5 abort of an empty transaction succeeds and bumps the epoch",
	Requirement: "KIP-890; TransactionCoordinator.endTransaction",
	Needs:       tv2(),
	Run: func(t *T) {
		p := t.transactional(2)
		for _, when := range []string{"before any transaction", "a second time", "after a commit"} {
			result := p.endFinally(false)
			t.mustCode("abort "+when, result.ErrorCode, codeNone)
			t.equal("producer id", result.ProducerID, p.id)
			t.equal("epoch", result.ProducerEpoch, p.epoch+1)
			p.epoch = result.ProducerEpoch
			if when == "a second time" {
				log := t.oneLog()
				p.transact(log, 1, true)
			}
		}
	},
}}
