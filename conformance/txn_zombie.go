package conformance

// The other cases of txn/zombie come from the table in txn_life.go.
var txnZombieCases = []Case{{
	ID:          "txn/zombie/1",
	Title:       "while InitProducerId aborts a transaction, the fenced producer's EndTxn cannot commit it",
	Requirement: "KIP-98; TransactionCoordinator.endTransaction in PrepareAbort",
	Run: eachProtocol(func(t *T, tv int) {
		log, zombie := t.openTransaction(tv, 2)
		t.races()
		t.initProducerID(initCall{txid: zombie.txid})
		refusals := []int16{t.fencedCode(keyEndTxn)}
		if tv == 2 {
			refusals = []int16{codeConcurrentTransactions, codeInvalidTxnState} // during the abort, and after it
		}
		t.code("zombie EndTxn commit", zombie.endAt(zombie.endVersion(), true).ErrorCode, refusals...)
		t.producerOf(zombie.txid, tv)
		t.stable(log)
		t.equal("records committed", len(t.committed(log)), 0)
	}),
}, {
	ID:          "txn/zombie/2",
	Title:       "while InitProducerId aborts a transaction, the fenced producer's Produce is rejected or aborted with it",
	Requirement: "KIP-98, KIP-890; ProducerAppendInfo.checkProducerEpoch",
	Run: eachProtocol(func(t *T, tv int) {
		log, zombie := t.openTransaction(tv, 2)
		t.races()
		t.initProducerID(initCall{txid: zombie.txid})
		t.observe("zombie produce", codeName(zombie.send(log, 2, 1).ErrorCode))
		successor := t.producerOf(zombie.txid, tv)
		t.stable(log)
		t.equal("records committed", len(t.committed(log)), 0)
		successor.transact(log, 1, true)
		t.equal("records committed by the successor", len(t.committed(log)), 1)
	}),
}, {
	ID:          "txn/zombie/3",
	Title:       "after InitProducerId has fenced a producer, its Produce gets INVALID_PRODUCER_EPOCH and its EndTxn PRODUCER_FENCED",
	Requirement: "KIP-588; ProducerAppendInfo.checkProducerEpoch, TransactionCoordinator.endTransaction",
	Run: eachProtocol(func(t *T, tv int) {
		log, zombie := t.openTransaction(tv, 2)
		t.producerOf(zombie.txid, tv)
		end := t.stable(log)
		t.code("zombie produce", zombie.send(log, 2, 1).ErrorCode, codeInvalidProducerEpoch)
		t.code("zombie EndTxn commit", zombie.endFinally(true).ErrorCode, t.fencedCode(keyEndTxn))
		t.code("zombie EndTxn abort", zombie.endFinally(false).ErrorCode, t.fencedCode(keyEndTxn))
		t.equal("end of the log after both", t.stable(log), end)
	}),
}}
