package conformance

import (
	"fmt"
	"time"
)

// The other cases of txn/timeout come from the table in txn_life.go.
var txnTimeoutCases = []Case{{
	ID:          "txn/timeout/1",
	Title:       "a transaction that exceeds transaction_timeout_ms is aborted, and its producer is fenced",
	Requirement: "KIP-98; TransactionCoordinator.abortTimedOutTransactions (Kafka looks every 10 s, and before 2.5 every 60 s)",
	Run: func(t *T) {
		tp := t.newTopic(2)
		var producers []*producer
		started := time.Now()
		for i, tv := range t.protocols() {
			c := initCall{txid: t.name("txid"), timeout: 1000}
			result := t.initProducerID(c)
			t.mustCode("InitProducerId", result.ErrorCode, codeNone)
			p := &producer{t: t, txid: c.txid, id: result.ProducerID, epoch: result.ProducerEpoch, tv: tv, next: map[partition]int32{}}
			p.begin(tp.at(int32(i))).append(tp.at(int32(i)), 1)
			producers = append(producers, p)
		}
		for i, p := range producers {
			log := tp.at(int32(i))
			t.awaitAbort(log, time.Second)
			t.observe("time until it was aborted", time.Since(started).Round(100*time.Millisecond).String())
			t.equal("records shown", len(t.committed(log)), 0)
			name := fmt.Sprintf("protocol %d: ", p.tv)
			t.code(name+"produce after it", p.send(log, 1, 1).ErrorCode, codeInvalidProducerEpoch)
			refusal := t.fencedCode(keyEndTxn)
			if p.tv == 2 {
				refusal = codeInvalidTxnState // with the old epoch, it counts as a retry of an EndTxn that aborted
			}
			t.code(name+"commit after it", p.endFinally(true).ErrorCode, refusal)
			next := t.producerOf(p.txid, p.tv)
			next.transact(log, 1, true)
			t.equal("records shown of the successor", len(t.committed(log)), 1)
		}
	},
}}
