package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/txn"
)

// A txnBatch is a transactional batch that is about to be appended.
type txnBatch struct {
	transactionalID string
	producerID      int64
	producerEpoch   int16
	firstSequence   int32
	topic           *topic
	partition       int32
	version         int16 // the version of the Produce request

	verification // set by verifyTxns
}

// A verification is what the append of a transactional batch needs of verifyTxns.
type verification struct {
	guard      *replication.Guard     // nil if none is needed
	leadership replication.Leadership // of the partition, when the verification began
	behind     server.Failure         // an earlier batch of the transaction whose verification could not be completed, if any
}

// wasSkipped reports whether nothing was verified, because this broker did not lead the partition.
func (v verification) wasSkipped() bool { return !v.leadership.Ready }

// verifyTxns verifies with the coordinator that the partition of each batch is in its producer's open transaction
// (KIP-890), and returns one error per batch. A transaction that is already open in a partition's log needs no
// verification, and neither does a batch for a partition that this broker does not lead, because its append will fail. Each
// batch's guard is acquired before the coordinator is called.
//
// Errors: those of txn.Coordinator.AddOrVerify, translated for the request's version; INVALID_PRODUCER_ID_MAPPING for
// all batches if they are from more than one producer.
func (b *core) verifyTxns(ctx context.Context, batches []txnBatch) []error {
	errs := make([]error, len(batches))
	for i := range batches {
		if batches[i].producerID != batches[0].producerID || batches[i].producerEpoch != batches[0].producerEpoch {
			err := kafkaerr.New(kerr.InvalidProducerIDMapping, "Transactional records contained more than one producer ID")
			return slices.Repeat([]error{err}, len(batches))
		}
	}
	for i := range batches {
		batches[i].noteLeadership(ctx)
	}
	if !b.settings().TxnVerification && batches[0].version < 12 {
		for i := range batches {
			batches[i].takeGuard()
		}
		return errs
	}
	var ask []int
	request := txn.AddOrVerifyRequest{API: kmsg.Produce}
	for i := range batches {
		one := &batches[i]
		_, epoch, open := one.log().Log().OpenTransaction(one.producerID)
		if one.wasSkipped() || open && epoch == one.producerEpoch {
			continue
		}
		if open && epoch > one.producerEpoch { // no guard for a fenced epoch: it would block the newer one
			errs[i] = fmt.Errorf("producer %d: epoch is %d, but the current epoch is %d: %w", one.producerID, one.producerEpoch, epoch, kerr.InvalidProducerEpoch)
			continue
		}
		one.takeGuard()
		request.TransactionalID, request.Version = one.transactionalID, one.version
		request.ProducerID, request.ProducerEpoch = one.producerID, one.producerEpoch
		request.Participants = append(request.Participants, txn.Participant{TopicID: one.topic.ID, Topic: one.topic.Name, Partition: one.partition})
		ask = append(ask, i)
	}
	if len(ask) == 0 {
		return errs
	}
	for i, err := range b.addOrVerify(ctx, request) {
		one := &batches[ask[i]]
		errs[ask[i]], one.behind = err, b.unverified.record(one, err, b.settings().TxnMaxTimeout)
		if err != nil {
			one.log().Withdraw(one.producerID, one.guard, one.producerEpoch, one.firstSequence)
		}
	}
	return errs
}

func (t *txnBatch) log() *replication.Partition { return t.topic.partitions[t.partition] }

// noteLeadership stores the partition's leadership in t.leadership. Only a leader has a current log and issues guards, so it
// first waits briefly for a leader, as is needed after a start.
func (t *txnBatch) noteLeadership(ctx context.Context) {
	awaitLeader(ctx, t.log(), awaitLeaderTime)
	t.leadership = t.log().Leadership()
}

// takeGuard acquires the partition's verification guard for the batch and stores it in t.guard.
func (t *txnBatch) takeGuard() {
	t.guard = t.log().GuardFrom(t.producerID, t.producerEpoch, t.firstSequence)
}

// verifyOffsets verifies with the transaction coordinator that a partition of __consumer_offsets is in the open
// transaction of a TxnOffsetCommit, and returns the guard under which it did. guard returns the producer's current
// guard. While the coordinator waits for the markers of the previous transaction, the marker for this partition
// invalidates the guard; the verification is then repeated with a new one.
func (b *core) verifyOffsets(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, partition int32, guard func(int64) shard.Guard) (shard.Guard, error) {
	held := guard(req.ProducerID)
	for attempt := 0; ; attempt++ {
		errs := b.addOrVerify(ctx, txn.AddOrVerifyRequest{
			TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
			Participants: []txn.Participant{b.offsetsParticipant(partition)}, API: kmsg.TxnOffsetCommit, Version: req.Version,
		})
		standing := guard(req.ProducerID)
		if errs[0] != nil || standing == held || attempt == maxVerifyAttempts {
			return held, errs[0]
		}
		held = standing
	}
}
