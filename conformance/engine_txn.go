package conformance

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// transactionTimeout is the timeout of the transactions cases open, in ms.
const transactionTimeout = 30000

// abortDelay returns how long after its timeout a transaction may still be open. Kafka looks for such transactions every
// 10 s, but before 2.5, which added InitProducerId v3, only once a minute.
func (c *cluster) abortDelay() time.Duration {
	if c.apis[keyInitProducerID].max < 3 {
		return 65 * time.Second
	}
	return waitTime
}

// awaitAbort waits until the broker has aborted the only open transaction of p, which has this timeout. It sends no
// request for the transactional id, because that might cause the abort.
func (t *T) awaitAbort(p partition, timeout time.Duration) {
	t.stableWithin(max(timeout+t.cluster.abortDelay(), t.patience), p)
}

// isTransactionEnding reports whether code asks for a retry: CONCURRENT_TRANSACTIONS, which means that the previous
// transaction's markers are still being written, or a code for a coordinator that is loading, unavailable or has moved.
func isTransactionEnding(code int16) bool {
	return code == codeConcurrentTransactions || isCoordinatorMoving(code)
}

// isVerificationPending reports whether a transactional write must be retried because the previous transaction is still
// ending. Below Produce v12, Kafka returns NOT_ENOUGH_REPLICAS for that.
func isVerificationPending(code int16) bool {
	return code == codeNotEnoughReplicas || isTransactionEnding(code)
}

// An initCall holds the options of an InitProducerId request. The zero value requests a new producer id.
type initCall struct {
	version *int16
	txid    string
	timeout int32 // in ms; 0 means transactionTimeout
	resume  bool  // send id and epoch (KIP-360)
	id      int64
	epoch   int16
}

// initRequest builds an InitProducerId without a transactional id.
func (t *T) initRequest(c initCall) *kmsg.InitProducerIDRequest {
	req := newest(t, kmsg.NewPtrInitProducerIDRequest(), versionOr(c.version, 5))
	req.TransactionTimeoutMillis = cmp.Or(c.timeout, transactionTimeout)
	if c.resume {
		req.Version = max(req.Version, t.cluster.newest(req, 3)) // the first version with these fields
		req.ProducerID, req.ProducerEpoch = c.id, c.epoch
	}
	return req
}

// initProducerID sends InitProducerId, to the transaction coordinator if c has a transactional id, and returns the
// response. It retries only while the coordinator is loading, unavailable or has moved.
func (t *T) initProducerID(c initCall) *kmsg.InitProducerIDResponse {
	req := t.initRequest(c)
	var resp *kmsg.InitProducerIDResponse
	once := func(node int32) int16 {
		if resp = rpc[*kmsg.InitProducerIDResponse](t, node, req); resp.ErrorCode == codeNone {
			t.producerIDs.add(resp.ProducerID)
		}
		return resp.ErrorCode
	}
	if c.txid == "" {
		t.settle("InitProducerId", isCoordinatorMoving, func() int16 { return once(t.any()) })
		return resp
	}
	req.TransactionalID = &c.txid
	t.coordinate(transactionCoordinator, c.txid, once)
	return resp
}

// initSettled sends InitProducerId, retries while the previous transaction is ending, and returns the final response.
func (t *T) initSettled(c initCall) *kmsg.InitProducerIDResponse {
	var resp *kmsg.InitProducerIDResponse
	t.settle("InitProducerId "+c.txid, isTransactionEnding, func() int16 {
		resp = t.initProducerID(c)
		return resp.ErrorCode
	})
	return resp
}

// transactional initializes a producer with a new transactional id that uses version tv (1 or 2) of the transaction protocol.
func (t *T) transactional(tv int) *producer {
	defer t.fixture()()
	return t.producerOf(t.name("txid"), tv)
}

// producerOf sends InitProducerId for txid, which fences any earlier producer with that id, and returns a producer that
// uses version tv of the transaction protocol.
func (t *T) producerOf(txid string, tv int) *producer {
	return t.producerWith(initCall{txid: txid}, tv)
}

// resumeCall returns the InitProducerId with which the producer requests its next epoch (KIP-360).
func (p *producer) resumeCall() initCall {
	return initCall{txid: p.txid, resume: true, id: p.id, epoch: p.epoch}
}

// producerWith is like producerOf, with the options of InitProducerId.
func (t *T) producerWith(c initCall, tv int) *producer {
	defer t.step()()
	result := t.initSettled(c)
	t.mustCode("InitProducerId "+c.txid, result.ErrorCode, codeNone)
	return &producer{t: t, txid: c.txid, id: result.ProducerID, epoch: result.ProducerEpoch, tv: tv, next: map[partition]int32{}}
}

// addPartitions sends AddPartitionsToTxn at the given version (0-3) and returns the error code of the first partition.
func (p *producer) addPartitions(version int16, parts ...partition) int16 {
	req := newest(p.t, kmsg.NewPtrAddPartitionsToTxnRequest(), min(version, 3))
	req.TransactionalID = p.txid
	req.ProducerID = p.id
	req.ProducerEpoch = p.epoch
	for _, part := range parts {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != part.topic.name {
			req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: part.topic.name})
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, part.index)
	}
	return p.t.coordinate(transactionCoordinator, p.txid, func(node int32) int16 {
		resp := rpc[*kmsg.AddPartitionsToTxnResponse](p.t, node, req)
		if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
			p.t.fatalf("AddPartitionsToTxn", "the partitions answered", "none")
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	})
}

// begin starts a transaction on the given partitions and returns p. With transaction protocol 1 it sends
// AddPartitionsToTxn; with protocol 2 it does nothing, because the first Produce adds a partition.
func (p *producer) begin(parts ...partition) *producer {
	defer p.t.step()()
	if p.tv != 1 {
		return p
	}
	code := p.t.settle("AddPartitionsToTxn", isTransactionEnding, func() int16 { return p.addPartitions(3, parts...) })
	p.t.mustCode("AddPartitionsToTxn", code, codeNone)
	return p
}

// addOffsets sends AddOffsetsToTxn for group at the given version and returns the error code.
func (p *producer) addOffsets(version int16, group string) int16 {
	req := newest(p.t, kmsg.NewPtrAddOffsetsToTxnRequest(), version)
	req.TransactionalID = p.txid
	req.ProducerID = p.id
	req.ProducerEpoch = p.epoch
	req.Group = group
	return p.t.coordinate(transactionCoordinator, p.txid, func(node int32) int16 {
		return rpc[*kmsg.AddOffsetsToTxnResponse](p.t, node, req).ErrorCode
	})
}

// endAt sends EndTxn at the given version, to commit or abort, and returns the response. It does not update the producer.
func (p *producer) endAt(version int16, commit bool) *kmsg.EndTxnResponse {
	req := newest(p.t, kmsg.NewPtrEndTxnRequest(), version)
	req.TransactionalID = p.txid
	req.ProducerID = p.id
	req.ProducerEpoch = p.epoch
	req.Commit = commit
	var resp *kmsg.EndTxnResponse
	p.t.coordinate(transactionCoordinator, p.txid, func(node int32) int16 {
		resp = rpc[*kmsg.EndTxnResponse](p.t, node, req)
		return resp.ErrorCode
	})
	return resp
}

// endFinally sends EndTxn, retries while the previous transaction is ending, and returns the final response.
func (p *producer) endFinally(commit bool) (result *kmsg.EndTxnResponse) {
	p.t.settle("EndTxn", isTransactionEnding, func() int16 {
		result = p.endAt(p.endVersion(), commit)
		return result.ErrorCode
	})
	return result
}

// endVersion returns the EndTxn version for the producer's transaction protocol: 4 for protocol 1, otherwise 5.
func (p *producer) endVersion() int16 {
	if p.tv == 1 {
		return 4
	}
	return 5
}

// end commits or aborts the transaction, and ends the case if that fails. With protocol 2 the producer adopts the id
// and epoch from the response and restarts its sequences.
func (p *producer) end(commit bool) {
	defer p.t.step()()
	resp := p.endFinally(commit)
	p.t.mustCode(fmt.Sprintf("EndTxn commit=%t", commit), resp.ErrorCode, codeNone)
	p.advance(resp)
}

// advance prepares p for its next transaction, after a successful EndTxn.
func (p *producer) advance(resp *kmsg.EndTxnResponse) {
	if p.tv == 2 {
		p.id, p.epoch = resp.ProducerID, resp.ProducerEpoch
		clear(p.next)
	}
}

// endSettled commits or aborts the transaction, and waits until its markers are written to the given partitions.
func (p *producer) endSettled(commit bool, parts ...partition) {
	p.end(commit)
	for _, part := range parts {
		if commit {
			p.t.awaitCommit(part)
		} else {
			p.t.stable(part)
		}
	}
}

// transact produces n records to log in a new transaction, commits or aborts it, and waits for its marker.
func (p *producer) transact(log partition, n int, commit bool) {
	p.begin(log).append(log, n)
	p.endSettled(commit, log)
}

// openTransaction creates a partition and a producer with transaction protocol tv, produces n records, and returns both
// with the transaction still open.
func (t *T) openTransaction(tv, n int) (partition, *producer) {
	defer t.fixture()()
	log := t.oneLog()
	p := t.transactional(tv).begin(log)
	p.append(log, n)
	return log, p
}

// clone returns a copy of the producer with its current id, epoch and sequences, which a case can later use as a zombie.
func (p *producer) clone() *producer {
	old := *p
	old.next = maps.Clone(p.next)
	return &old
}
