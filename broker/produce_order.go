package broker

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/txn"
)

// The invariant of Produce's order (guarantee 6, decision 0201): no batch of an idempotent producer is stored before an earlier one
// of the same epoch and partition that can still be retried.
//
// For a producer that the partition knows, the log's check of sequence numbers ensures that. A partition accepts any sequence number
// from another producer, and could then never store the earlier batch. Three mechanisms prevent that, each in a case of its own:
//
//	mechanism             scope       the case that only it covers
//	server.FailedBatches  connection  The earlier batch got a retriable error outside a verification: it has no transaction,
//	                                  or it met a missing topic, another leader or a wrong checksum.
//	unverifiedBatches     broker      Its verification could not be completed, and the later batch is a repeat or comes on
//	                                  another connection.
//	replication.Guard     partition   Its verification is in progress, or has succeeded, and the later batch comes on another
//	                                  connection. Or it was verified, but was too large and gets sent again in parts.
//
// A batch that FailedBatches holds back gets the error of the earlier one. That error also replaces the log's
// OUT_OF_ORDER_SEQUENCE_NUMBER for a known producer after an outage, which makes some clients raise their epoch, and store records
// twice, or abort their transaction. The other two respond with OUT_OF_ORDER_SEQUENCE_NUMBER, as Kafka does, except that
// unverifiedBatches gives a batch of TV2 the error of the earlier one.
//
// So without a transaction, the invariant holds for an unknown producer only within a connection. docs/concepts/guarantees.md lists
// the cases that remain, under "A batch that overtakes a failed one".

// A behindError is the error of a batch that was rejected only because an earlier one has failed. It has that one's code and cause.
type behindError struct{ server.Failure }

func (e behindError) Error() string {
	return fmt.Sprintf("an earlier batch of this producer (sequence number %d) has failed here: %s: %v", e.Sequence, e.Reason, e.Unwrap())
}

func (e behindError) Unwrap() error { return kerr.ErrorForCode(e.Code) }

// realCodeOf returns the error code of the transaction coordinator that has caused err, if the client gets another one, or else 0.
func realCodeOf(err error) int16 {
	if translated, ok := errors.AsType[*txn.Translated](err); ok {
		return translated.Was.Code
	}
	behind, _ := errors.AsType[behindError](err)
	return behind.RealCode
}

// identity returns the identity of p's batch. ok is false if it has no header, or its producer is not idempotent.
func (p *producePartition) identity() (b server.Batch, ok bool) {
	header, err := record.Peek(p.batch)
	if err != nil || header.ProducerID() < 0 {
		return b, false
	}
	return server.NewBatch(p.name, p.id, p.number, header.ProducerID(), header.ProducerEpoch(), header.BaseSequence()), true
}

// markBehindFailures sets the field behind of each partition whose batch is in flight behind a failed one.
func markBehindFailures(failed *server.FailedBatches, all []producePartition) {
	if failed.IsEmpty() {
		return
	}
	for i := range all {
		if batch, ok := all[i].identity(); ok {
			all[i].behind = failed.Before(batch)
		}
	}
}

// recordFailures notes the outcome of each batch for those that follow it on the connection.
func recordFailures(failed *server.FailedBatches, all []producePartition) {
	for i := range all {
		p := &all[i]
		if p.err == nil && failed.IsEmpty() {
			continue
		}
		batch, isIdempotent := p.identity()
		_, isBehind := errors.AsType[behindError](p.err)
		switch {
		case !isIdempotent:
		case !isBehind && server.IsRetriable(protocol.Code(p.err)):
			failed.Fail(batch, server.NewFailure(batch.Sequence, p.err, realCodeOf(p.err)))
		default:
			failed.Finish(batch, p.err == nil)
		}
	}
}

// checkOrder returns an error if p's batch would overtake a failed one. If that depends on what the log has now, it also returns
// the leader epoch to which the append must be limited, because the log can be truncated before a later one. Otherwise that is 0.
func (p *producePartition) checkOrder(isTV2 bool) (leaderEpoch int32, err error) {
	earlier := p.behind
	if earlier.Code == 0 {
		earlier = p.verified.behind
	}
	if earlier.Code == 0 {
		return 0, nil
	}
	leaderEpoch = max(p.partition.Leadership().Epoch, 1)
	if !knowsProducer(p.partition, p.batch.ProducerID()) {
		return 0, p.rejectBehind(earlier, isTV2)
	}
	return leaderEpoch, nil
}

// rejectBehind returns the error for p's batch, which must not overtake the earlier one. With TV1, the error is final unless the batch
// may have been in flight behind that one, because a client that has given up the earlier batch cannot abort while it retries this one.
func (p *producePartition) rejectBehind(earlier server.Failure, isTV2 bool) error {
	mayBeInFlight := p.behind.Code != 0
	mayBeStoredElsewhere := p.partition.Leadership() != p.verified.leadership // the earlier batch, by another leader
	if mayBeInFlight || mayBeStoredElsewhere || isTV2 {
		return behindError{earlier}
	}
	if p.event != nil {
		p.event.WantSequence = earlier.Sequence
	}
	return fmt.Errorf("producer %d epoch %d: sequence number is %d, but must be %d; that batch could not be verified: %w",
		p.batch.ProducerID(), p.batch.ProducerEpoch(), p.batch.BaseSequence(), earlier.Sequence, kerr.OutOfOrderSequenceNumber)
}

// isOutOfOrderByOutage reports whether p's batch was rejected as out of order while it was in flight behind one that an outage has failed.
func (p *producePartition) isOutOfOrderByOutage() bool {
	return p.behind.IsOutage() && errors.As(p.err, new(*log.OutOfOrder))
}

// knowsProducer reports whether the partition has the state of a producer, from a batch or from a marker.
func knowsProducer(p *replication.Partition, producerID int64) bool {
	_, epoch, _ := p.Log().OpenTransaction(producerID)
	return epoch >= 0
}
