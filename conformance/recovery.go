package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var recoveryCases = []Case{{
	ID:          "recovery/epoch/1",
	Title:       "if the response to EndTxn v5 was lost, InitProducerId with the previous epoch returns an epoch that can commit",
	Requirement: "KIP-360, KIP-890; TransactionMetadata.prepareAbortOrCommit, prepareIncrementProducerEpoch",
	Level:       Should, // a producer that is fenced instead loses nothing
	Needs:       append(tv2(), api(keyInitProducerID, 3)),
	Run: func(t *T) {
		log, old := t.openTransaction(2, 1)
		old.clone().endSettled(false, log)
		t.deliversCount("records committed after the abort", log, 0)
		t.commitsNext(t.producerWith(old.resumeCall(), 2), log, nil)
	},
}, {
	ID:          "recovery/abort/1",
	Title:       "an admin's WriteTxnMarkers aborts an open transaction, but returns INVALID_PRODUCER_EPOCH for an old epoch",
	Requirement: "KIP-664; ProducerAppendInfo.appendEndTxnMarker, AbortTransactionHandler",
	Level:       Should, // only tools such as kafka-transactions.sh send it
	Needs:       append(tv1(), api(keyWriteTxnMarkers, 1)),
	Run: func(t *T) {
		log, old := t.oneLog(), t.transactional(1)
		p := t.producerOf(old.txid, 1)
		p.begin(log).append(log, 1)
		stale := p.clone()
		stale.epoch--
		t.code("WriteTxnMarkers with the old epoch", stale.abortAsAdmin(log), codeInvalidProducerEpoch)
		t.equal("last stable offset after it", t.lastStable(log), 0)
		t.requireCode("WriteTxnMarkers", p.abortAsAdmin(log), codeNone)
		t.stable(log)
		t.deliversCount("records committed", log, 0)
		t.producerOf(p.txid, 1) // ends the transaction at its coordinator too
	},
}}

// abortAsAdmin sends the leader of log an abort marker for p, with coordinator epoch 0, and returns the error code.
// It skips the case if the broker does not allow that.
func (p *producer) abortAsAdmin(log partition) int16 {
	t := p.t
	req := newest(t, kmsg.NewPtrWriteTxnMarkersRequest(), 1)
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: log.topic.name, Partitions: []int32{log.index}}},
	}}
	marker := single(t, rpc[*kmsg.WriteTxnMarkersResponse](t, log.leader(), req).Markers)
	topic := single(t, marker.Topics)
	part := single(t, topic.Partitions)
	if part.ErrorCode == codeClusterAuthorization {
		t.skipf("needs the permission to send WriteTxnMarkers")
	}
	t.equal("producer id and topic of the response", fmt.Sprint(marker.ProducerID, " ", topic.Topic), fmt.Sprint(p.id, " ", log.topic.name))
	return part.ErrorCode
}
