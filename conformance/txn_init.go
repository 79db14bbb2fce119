package conformance

import "fmt"

var txnInitCases = []Case{{
	ID:          "txn/init/1",
	Title:       "InitProducerId during an open transaction returns CONCURRENT_TRANSACTIONS, and a later retry returns a higher epoch",
	Requirement: "KIP-98, KIP-890; TransactionCoordinator.handleInitProducerId",
	Run: eachProtocol(func(t *T, tv int) {
		_, p := t.openTransaction(tv, 1)
		first := t.initProducerID(initCall{txid: p.txid})
		t.code("InitProducerId with a transaction open", first.ErrorCode, codeConcurrentTransactions)
		settled := t.initSettled(initCall{txid: p.txid})
		t.mustCode("InitProducerId once it has ended", settled.ErrorCode, codeNone)
		t.record("producer id and epoch", settled.ProducerID != p.id || settled.ProducerEpoch > p.epoch,
			fmt.Sprintf("newer than %d/%d", p.id, p.epoch), fmt.Sprintf("%d/%d", settled.ProducerID, settled.ProducerEpoch))
	}),
}, {
	ID:          "txn/init/2",
	Title:       "InitProducerId aborts the open transaction, and the last stable offset advances",
	Requirement: "KIP-98; TransactionCoordinator.handleInitProducerId",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 2)
		t.equal("last stable offset with the transaction open", t.lastStable(log), 0)
		t.producerOf(p.txid, tv)
		t.equal("end of the log, marker included", t.stable(log), 3)
		t.equal("records committed", len(t.committed(log)), 0)
		markers := t.markers(log)
		t.equal("markers", len(markers), 1)
		if len(markers) == 1 {
			t.equal("the marker commits", markers[0].commit, false)
		}
	}),
}, {
	ID:          "txn/init/3",
	Title:       "InitProducerId during an open transaction raises the epoch by exactly 2, however often it is retried",
	Requirement: "KAFKA-19367; TransactionMetadata.prepareFenceProducerEpoch, prepareIncrementProducerEpoch",
	Level:       Should,
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 1)
		settled := t.initSettled(initCall{txid: p.txid})
		t.mustCode("InitProducerId", settled.ErrorCode, codeNone)
		t.equal("producer id", settled.ProducerID, p.id)
		t.equal(fmt.Sprintf("protocol %d: epochs used up", tv), settled.ProducerEpoch-p.epoch, 2)
		t.equal("epoch of the marker", t.epochOfMarker(log)-p.epoch, 1)
	}),
}}

// epochOfMarker waits until log has no open transaction and returns the producer epoch of its marker. It ends the case
// unless there is exactly one marker.
func (t *T) epochOfMarker(log partition) int16 {
	t.stable(log)
	markers := t.markers(log)
	if len(markers) != 1 {
		t.fatalf("markers", "1", "%d", len(markers))
	}
	return markers[0].ProducerEpoch
}
