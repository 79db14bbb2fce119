package conformance

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastEpoch is the highest epoch that a producer gets. The coordinator keeps the next one for the markers.
const lastEpoch = math.MaxInt16 - 1

// These cases are destructive because each makes the transaction coordinator store 32,766 changes as fast as it can.
var txnOverflowCases = []Case{{
	ID:          "txn/overflow/1",
	Title:       "EndTxn v5 at epoch 32766 commits and returns a new producer id with epoch 0, as does its retry",
	Requirement: "KIP-890, KAFKA-18660; TransactionCoordinator.endTransaction",
	Needs:       tv2(),
	Destructive: true,
	Run: func(t *T) {
		log, old := t.openAtLastEpoch(2)
		p := old.clone()
		p.endSettled(true, log)
		retry := old.endFinally(true)
		t.code("retry of EndTxn", retry.ErrorCode, codeNone)
		t.equal("the retry gets the same response", retry.ProducerID == p.id && retry.ProducerEpoch == p.epoch, true)
		t.equal("epoch", p.epoch, 0)
		t.checkNewProducerID(log, old, p, 1)
	},
}, {
	ID:          "txn/overflow/2",
	Title:       "InitProducerId aborts a transaction at epoch 32766, fences its producer and returns a new producer id",
	Requirement: "KIP-360, KAFKA-19367; TransactionCoordinator.prepareInitProducerIdTransit",
	Destructive: true,
	Run: func(t *T) {
		protocols := t.protocols()
		log, old := t.openAtLastEpoch(protocols[len(protocols)-1])
		p := t.producerOf(old.txid, old.tv)
		t.stable(log)
		t.checkNewProducerID(log, old, p, 0)
	},
}}

// openAtLastEpoch returns a partition and a producer whose transaction has one record there and the epoch lastEpoch.
// It skips the case if the broker is too slow to reach that epoch, or replaces the producer id earlier.
func (t *T) openAtLastEpoch(tv int) (partition, *producer) {
	log, p := t.oneLog(), t.transactional(tv)
	req := t.initRequest(initCall{})
	req.TransactionalID = &p.txid
	deadline, _ := t.ctx.Deadline() // every case has one
	for p.epoch < lastEpoch {
		if time.Until(deadline) < waitTime {
			t.skipf("needs a longer --timeout: InitProducerId reached epoch %d of %d", p.epoch, lastEpoch)
		}
		code := t.settle("InitProducerId", isTransactionEnding, func() int16 {
			return t.coordinate(transactionCoordinator, p.txid, func(node int32) int16 { return p.bumpEpochs(node, req) })
		})
		t.quietly(func() { t.mustCode("InitProducerId", code, codeNone) })
	}
	p.begin(log).append(log, 1)
	return log, p
}

// bumpEpochs repeats req for a second, or until p has lastEpoch, and returns the first error code. These requests are
// left out of the case's trace.
func (p *producer) bumpEpochs(node int32, req *kmsg.InitProducerIDRequest) int16 {
	t := p.t
	c, err := t.dial(t.ctx, nil, t.cluster.brokers[node])
	t.must("connection to the coordinator", "accepted", err)
	defer c.close()
	for began := time.Now(); p.epoch < lastEpoch && time.Since(began) < time.Second; {
		resp := rpcOn[*kmsg.InitProducerIDResponse](t, c, req)
		switch {
		case resp.ErrorCode != codeNone:
			return resp.ErrorCode
		case resp.ProducerID != p.id:
			t.skipf("needs epoch %d, but the broker replaced the producer id after epoch %d", lastEpoch, p.epoch)
		case resp.ProducerEpoch <= p.epoch:
			t.fatalf("epoch after InitProducerId", fmt.Sprint("above ", p.epoch), "%d", resp.ProducerEpoch)
		}
		p.epoch = resp.ProducerEpoch
	}
	return codeNone
}

// checkNewProducerID checks that p has replaced old, whose transaction committed n records: only p can write to log.
func (t *T) checkNewProducerID(log partition, old, p *producer, n int) {
	t.equal("the id is new", p.id != old.id, true)
	earlier := t.deliversCount("records committed", log, n)
	late := t.settle("late Produce", isVerificationPending, func() int16 { return old.send(log, 1, 1).ErrorCode })
	t.code("late Produce", late, codeInvalidProducerEpoch, codeInvalidPIDMapping)
	t.commitsNext(p, log, earlier)
}
