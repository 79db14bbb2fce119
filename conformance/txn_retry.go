package conformance

// The other cases of txn/retry come from the table in txn_life.go.
var txnRetryCases = []Case{{
	ID:          "txn/retry/1",
	Title:       "a retry of EndTxn v5 with the previous epoch gets the same response, or INVALID_TXN_STATE if it swaps commit and abort",
	Requirement: "KIP-890; TransactionCoordinator.endTransaction, isRetry",
	Needs:       tv2(),
	Run: func(t *T) {
		for _, commit := range []bool{true, false} {
			log, p := t.oneLog(), t.transactional(2)
			p.append(log, 1)
			old := p.clone()
			p.endSettled(commit, log)
			t.equal("epoch after the first answer", p.epoch, old.epoch+1)
			for range 2 {
				again := old.endFinally(commit)
				t.code("the same once more", again.ErrorCode, codeNone)
				t.equal("its producer id", again.ProducerID, old.id)
				t.equal("its epoch", again.ProducerEpoch, old.epoch+1)
			}
			t.code("the opposite with the old epoch", old.endFinally(!commit).ErrorCode, codeInvalidTxnState)
			t.equal("markers", len(t.markers(log)), 1)
		}
	},
}}
