package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
)

// AddPartitionsRequest represents AddPartitionsToTxn or AddOffsetsToTxn. For the latter, the participant is the group's
// __consumer_offsets partition.
type AddPartitionsRequest struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Participants    []Participant
	Version         int16 // of the request; from v2 on, both support ProducerFenced
}

// AddPartitions adds the request's partitions to the transaction of a producer, starting one if none is open. It waits
// for a limited time for the markers of the previous transaction.
//
// Errors: InvalidRequest, InvalidProducerIDMapping, ProducerFenced
// (InvalidProducerEpoch below v2), ConcurrentTransactions, and those of finding
// the coordinator.
func (c *Coordinator) AddPartitions(ctx context.Context, r AddPartitionsRequest) error {
	err := fencedErrorFor(2, r.Version, c.add(ctx, r, TV0))
	c.emitRefusal(ctx, r.TransactionalID, ProducerIDAndEpoch{r.ProducerID, r.ProducerEpoch}, "", err)
	return err
}

func (c *Coordinator) add(ctx context.Context, r AddPartitionsRequest, clientVersion int16) error {
	p, err := c.find(r.TransactionalID)
	if err != nil {
		return err
	}
	decide := func(t *Transaction, _ int64, now time.Time) (outcome, error) {
		return decideAdd(t, addRequest{r.ProducerID, r.ProducerEpoch, r.Participants, clientVersion, now})
	}
	return p.retryAfterMarkers(ctx, r.TransactionalID, func(bound context.Context) error {
		_, err := p.update(bound, r.TransactionalID, decide)
		return err
	})
}

// verify checks that each partition of r is in the producer's open transaction, and stores nothing. errs has one result
// per partition; err is a failure of the whole request.
func (c *Coordinator) verify(ctx context.Context, r AddPartitionsRequest) (errs []error, err error) {
	p, err := c.find(r.TransactionalID)
	if err != nil {
		return nil, err
	}
	err = p.retryAfterMarkers(ctx, r.TransactionalID, func(bound context.Context) error {
		var refusal error
		err := p.shard.Answer(bound, func(v *view) {
			errs, refusal = decideVerify(v.get(r.TransactionalID), addRequest{
				producerID: r.ProducerID, producerEpoch: r.ProducerEpoch, participants: r.Participants,
			})
		})
		return cmp.Or(err, refusal)
	})
	return errs, err
}

// retryAfterMarkers calls do, a request that belongs to the next transaction of the transactional id, with a short
// timeout. If do fails because the markers of the previous transaction are still being written, it waits for them and
// retries. It returns the last error, converted to one that a transactional client understands.
func (p *partition) retryAfterMarkers(ctx context.Context, id string, do func(bound context.Context) error) error {
	bound, cancel := p.withMaxWait(ctx)
	defer cancel()
	for {
		err := do(bound)
		var meets *markersInFlight
		if !errors.As(err, &meets) || p.awaitMarkers(bound, id) != nil {
			return wireError(ctx, bound, err)
		}
	}
}

// An AddOrVerifyRequest precedes an append of transactional records, whose partitions must be in the producer's open
// transaction (KIP-890 part 1).
type AddOrVerifyRequest struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Participants    []Participant
	// API is kmsg.Produce or kmsg.TxnOffsetCommit, and Version is the request's version. From Produce 12 and
	// TxnOffsetCommit 5 on, the partitions are added; earlier versions only verify them.
	API     kmsg.Key
	Version int16
}

func (r AddOrVerifyRequest) adds() bool {
	return r.API == kmsg.Produce && r.Version >= 12 || r.API == kmsg.TxnOffsetCommit && r.Version >= 5
}

// knowsAbortable reports whether the request's version supports the error TransactionAbortable.
func (r AddOrVerifyRequest) knowsAbortable() bool {
	return r.API == kmsg.Produce && r.Version >= 11 || r.API == kmsg.TxnOffsetCommit && r.Version >= 4
}

// AddOrVerify ensures that each partition of r is in the producer's open transaction, by adding or verifying it as the
// request's version requires. For each partition, it returns nil or the error with which the append must fail. Kafka's
// AddPartitionsToTxnManager does the same.
//
// The caller must first take replication's Guard for the producer id, and append under it. The transaction may end
// between this call and the append, and the append must not open another one (KAFKA-14884).
//
// Errors, by the version of the client's request: InvalidTxnState or TransactionAbortable; InvalidProducerEpoch, never
// ProducerFenced; InvalidProducerIDMapping. For Produce: NotEnoughReplicas when the coordinator is unreachable, and for
// ConcurrentTransactions below v12. For TxnOffsetCommit: CoordinatorLoadInProgress when it is unreachable.
func (c *Coordinator) AddOrVerify(ctx context.Context, r AddOrVerifyRequest) []error {
	req := AddPartitionsRequest{
		TransactionalID: r.TransactionalID, ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, Participants: r.Participants,
	}
	errs := make([]error, len(r.Participants))
	var err error
	if r.adds() {
		err = c.add(ctx, req, TV2)
	} else if each, failed := c.verify(ctx, req); failed != nil {
		err = failed
	} else {
		errs = each
	}
	for i := range errs {
		errs[i] = r.Translate(cmp.Or(err, errs[i])) // the broker that serves the append reports it
	}
	return errs
}

// Translate converts the coordinator's error into the error for the client's Produce or TxnOffsetCommit response,
// according to the request's version.
//
// Source: AddPartitionsToTxnManager and ReplicaManager of Kafka 4.3.1.
func (r AddOrVerifyRequest) Translate(err error) error {
	produce := r.API == kmsg.Produce
	unreachable := errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) ||
		errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NetworkException)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.ProducerFenced):
		return withCode(err, kerr.InvalidProducerEpoch)
	case errors.Is(err, kerr.TransactionAbortable) && !r.knowsAbortable():
		return withCode(err, kerr.InvalidTxnState)
	case unreachable && produce, errors.Is(err, kerr.ConcurrentTransactions) && produce && !r.adds():
		return withCode(err, kerr.NotEnoughReplicas)
	case unreachable:
		return withCode(err, kerr.CoordinatorLoadInProgress)
	}
	return err
}

// A Translated is an error whose code differs from the coordinator's, because the client does not support the original code.
type Translated struct {
	Code *kerr.Error // the code that the client gets
	Was  *kerr.Error
	seen string // the coordinator's message
}

func (t *Translated) Error() string { return fmt.Sprintf("%s (%s): %v", t.seen, t.Was.Message, t.Code) }
func (t *Translated) Unwrap() error { return t.Code }

func withCode(err error, code *kerr.Error) error {
	return &Translated{Code: code, Was: kerr.TypedErrorForCode(protocol.Code(err)), seen: *protocol.Message(err)}
}
