package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var txnDescribeCases = []Case{{
	ID:          "txn/describe/1",
	Title:       "DescribeTransactions and ListTransactions return the current state of a transaction",
	Requirement: "KIP-664; TransactionCoordinator.handleDescribeTransactions",
	Needs:       []Need{api(keyDescribeTransactions, 0), api(keyListTransactions, 0)},
	Run: func(t *T) {
		t.code("an id nobody knows", t.describeTransaction(t.name("ghost")).ErrorCode, codeTransactionalIDNotFound)
		for _, tv := range t.protocols() {
			tp, p := t.newTopic(2), t.transactional(tv)
			t.equal("state before", t.describeTransaction(p.txid).State, "Empty")
			p.begin(tp.at(0), tp.at(1))
			p.append(tp.at(0), 1)
			p.append(tp.at(1), 1)
			open := t.describeTransaction(p.txid)
			t.equal("state while open", open.State, "Ongoing")
			t.equal("producer id and epoch", fmt.Sprint(open.ProducerID, open.ProducerEpoch), fmt.Sprint(p.id, p.epoch))
			t.equal("timeout", open.TimeoutMillis, transactionTimeout)
			t.record("start", open.StartTimestamp > 0, "a time", fmt.Sprint(open.StartTimestamp))
			if t.equal("topics", len(open.Topics), 1) {
				t.equal("partitions", fmt.Sprint(open.Topics[0].Topic == tp.name, len(open.Topics[0].Partitions)), "true 2")
			}
			t.equal("state in the list", t.listedTransaction(p.id), p.txid+" Ongoing")
			p.end(false)
			t.untilEqual("state after", "CompleteAbort", func() any { return t.describeTransaction(p.txid).State })
		}
	},
}, {
	ID:          "txn/describe/2",
	Title:       "DescribeProducers returns producer_epoch, last_sequence and current_txn_start_offset",
	Requirement: "KIP-664; ProducerStateManager.activeProducers",
	Needs:       []Need{api(keyDescribeProducers, 0)},
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.oneLog(), t.transactional(tv)
		t.fill(log, 2)
		p.begin(log)
		p.append(log, 3)
		seen := func() string {
			s := t.activeProducer(log, p.id)
			return fmt.Sprintf("epoch %d sequence %d from %d", s.ProducerEpoch, s.LastSequence, s.CurrentTxnStartOffset)
		}
		t.equal("while open", seen(), fmt.Sprintf("epoch %d sequence 2 from 2", p.epoch))
		p.endSettled(true, log)
		t.equal("offset of an open transaction after the end", t.activeProducer(log, p.id).CurrentTxnStartOffset, -1)
		t.equal("epoch after the end", t.activeProducer(log, p.id).ProducerEpoch, p.epoch)
	}),
}}

// describeTransaction returns the state of a transactional id from its coordinator, using DescribeTransactions.
func (t *T) describeTransaction(txid string) (state kmsg.DescribeTransactionsResponseTransactionState) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{txid}
	t.coordinate(transactionCoordinator, txid, func(node int32) int16 {
		resp := rpc[*kmsg.DescribeTransactionsResponse](t, node, req)
		state = single(t, resp.TransactionStates)
		return state.ErrorCode
	})
	return state
}

// listedTransaction sends ListTransactions, filtered by a producer id, to every broker. It returns the transactional id
// and the state, separated by a space, or "" if none is listed.
func (t *T) listedTransaction(id int64) string {
	var seen string
	for _, node := range t.cluster.nodes() {
		req := kmsg.NewPtrListTransactionsRequest()
		req.ProducerIDFilters, req.DurationFilterMillis = []int64{id}, -1
		resp := rpc[*kmsg.ListTransactionsResponse](t, node, req)
		t.mustCode("ListTransactions", resp.ErrorCode, codeNone)
		for _, s := range resp.TransactionStates {
			seen += s.TransactionalID + " " + s.TransactionState
		}
	}
	return seen
}

// activeProducer returns the state of a producer id on the leader of p, from DescribeProducers. It ends the case if the
// id is not listed.
func (t *T) activeProducer(p partition, id int64) (seen kmsg.DescribeProducersResponseTopicPartitionActiveProducer) {
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}}
	resp := rpc[*kmsg.DescribeProducersResponse](t, p.leader(), req)
	topic := single(t, resp.Topics)
	part := single(t, topic.Partitions)
	t.mustCode("DescribeProducers", part.ErrorCode, codeNone)
	for _, s := range part.ActiveProducers {
		if s.ProducerID == id {
			return s
		}
	}
	t.fatalf("DescribeProducers", fmt.Sprintf("producer id %d", id), "%d others", len(part.ActiveProducers))
	return seen
}
