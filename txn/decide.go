package txn

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// errNeedProducerID means that the decision needs an unused producer id. The caller must repeat it with one.
var errNeedProducerID = errors.New("a new producer id is needed")

// An outcome is the result of a decision. The client gets it once next is committed, or immediately if next is nil.
type outcome struct {
	next          *Transaction // the state to store; nil if nothing changes
	producerID    int64
	producerEpoch int16
	err           error      // returned to the client although next was stored, so that it retries
	reason        moveReason // of next
}

// A moveReason is the reason for a change of state, as events show it.
type moveReason string

const (
	whyFirst    moveReason = "its first producer began"
	whyAnew     moveReason = "another client took over the id"
	whyBump     moveReason = "its producer asked for a new epoch"
	whyRepeated moveReason = "its producer asked again: the response was lost"
	whyAdded    moveReason = "its producer writes there"
	whyCommit   moveReason = "its producer committed"
	whyAbort    moveReason = "its producer aborted"
	whyTimeout  moveReason = "the transaction was open for longer than its timeout"
	whyMarkers  moveReason = "every marker is written"
	whyExpired  moveReason = "unused for transactional.id.expiration.ms"
)

// fences reports whether a state change for this reason fences the current producer without its having requested that:
// another instance started, or the transaction timed out.
func (w moveReason) fences() bool { return w == whyAnew || w == whyTimeout }

// transitionTo returns a copy of t in the state to, with PrevProducerID and LastUpdate updated. It returns an error if
// the transition is not allowed.
//
// Source: TransactionMetadata.prepareTransitionTo of Kafka 4.3.1.
func (t *Transaction) transitionTo(to State, now time.Time) (*Transaction, error) {
	if !isValidTransition(to, t.State) {
		return nil, fmt.Errorf("illegal move from %v to %v: %w", t.State, to, kerr.UnknownServerError)
	}
	n := *t
	n.State = to
	n.PrevProducerID = t.ProducerID
	n.LastUpdate = now.UnixMilli()
	return &n, nil
}

// An initRequest is InitProducerId for a transactional id.
type initRequest struct {
	timeout time.Duration
	// expectedID and expectedEpoch are the client's current values (KIP-360), or NoProducerID and NoProducerEpoch.
	expectedID    int64
	expectedEpoch int16
	// newID is an unused producer id, NoProducerID if there is none yet.
	newID         int64
	serverVersion int16 // the finalized transaction.version
	now           time.Time
}

func (r initRequest) expects() bool { return r.expectedID != NoProducerID }

func (r initRequest) moveReason() moveReason {
	if r.expects() {
		return whyBump
	}
	return whyAnew
}

// decideInit returns the outcome of InitProducerId: the next state, and the producer id and epoch for the client. t is
// nil for an unknown transactional id. An open transaction is first fenced and aborted, and the client must retry. A
// client that sends an epoch other than the current one is a zombie, and changes nothing. Kafka 4.3.1 is less strict,
// and aborts the transaction for it.
//
// Errors: ConcurrentTransactions, ProducerFenced, errNeedProducerID.
// Source: KIP-98, KIP-360; prepareInitProducerIdTransit of Kafka 4.3.1.
func decideInit(t *Transaction, r initRequest) (outcome, error) {
	if t == nil {
		if r.newID == NoProducerID {
			return outcome{}, errNeedProducerID
		}
		t = &Transaction{
			State: Empty, ProducerID: r.newID, ProducerEpoch: NoProducerEpoch, LastProducerEpoch: NoProducerEpoch,
			PrevProducerID: NoProducerID, NextProducerID: NoProducerID, StartTime: noTime,
		}
	}
	if t.State.isPrepared() {
		return outcome{}, errMarkersInFlight(t) // before checking the id, which may be about to rotate
	}
	if err := checkExpected(t, r); err != nil {
		return outcome{}, err
	}
	switch {
	case t.State == Ongoing && r.expects() && r.expectedEpoch != t.ProducerEpoch:
		return outcome{}, errFenced(t, r.expectedEpoch)
	case t.State == Ongoing:
		fenced, err := decideFence(t, fenceRequest{newID: r.newID, serverVersion: r.serverVersion, now: r.now})
		if err != nil {
			return outcome{}, err
		}
		fenced.err = fmt.Errorf("the open transaction is being aborted: %w", kerr.ConcurrentTransactions)
		fenced.reason = r.moveReason()
		return fenced, nil
	default:
		return reinitialize(t, r)
	}
}

// checkExpected returns ProducerFenced if the InitProducerId request r names a producer id other than the current one
// of t, unless it is retrying the request that rotated the id.
func checkExpected(t *Transaction, r initRequest) error {
	switch {
	case !r.expects(), t.ProducerEpoch == NoProducerEpoch, r.expectedID == t.ProducerID:
		return nil
	case r.expectedID == t.PrevProducerID && r.expectedEpoch >= LastEpoch:
		return nil
	}
	return fmt.Errorf("the producer id is %d, but the transactional id has %d: %w", r.expectedID, t.ProducerID, kerr.ProducerFenced)
}

// reinitialize returns the outcome of InitProducerId when no transaction is open: t moves to Empty with the next epoch,
// or with a new producer id if the epochs are exhausted. A retry of the last bump gets the same epoch again, and any
// other stale epoch is fenced.
func reinitialize(t *Transaction, r initRequest) (outcome, error) {
	n, err := t.transitionTo(Empty, r.now)
	if err != nil {
		return outcome{}, err
	}
	why := r.moveReason()
	switch {
	case t.isEpochExhausted() && (!r.expects() || r.expectedEpoch == t.ProducerEpoch):
		if r.newID == NoProducerID {
			return outcome{}, errNeedProducerID
		}
		n.ProducerID = r.newID
		n.ProducerEpoch = 0
		n.LastProducerEpoch = NoProducerEpoch
		if r.expects() {
			n.LastProducerEpoch = t.ProducerEpoch
		}
	case t.ProducerEpoch == NoProducerEpoch:
		n.ProducerEpoch, n.LastProducerEpoch = 0, NoProducerEpoch
		why = whyFirst
	case !r.expects():
		n.ProducerEpoch, n.LastProducerEpoch = t.ProducerEpoch+1, NoProducerEpoch
	case r.expectedEpoch == t.ProducerEpoch && !t.isEpochExhausted():
		n.ProducerEpoch, n.LastProducerEpoch = t.ProducerEpoch+1, t.ProducerEpoch
	case r.expectedEpoch == t.LastProducerEpoch:
		// The response to the same request was lost. Keep the previous producer id, so that the request can be retried again.
		n.PrevProducerID = t.PrevProducerID
		why = whyRepeated
	default:
		return outcome{}, errFenced(t, r.expectedEpoch)
	}
	n.Timeout = r.timeout
	n.Participants = nil
	n.StartTime = noTime
	return outcome{next: n, producerID: n.ProducerID, producerEpoch: n.ProducerEpoch, reason: why}, nil
}

// An addRequest adds participants to the transaction of a producer.
type addRequest struct {
	producerID    int64
	producerEpoch int16
	participants  []Participant
	clientVersion int16
	now           time.Time
}

// decideAdd returns the outcome that adds the partitions of r to a transaction, starting one if necessary. It serves
// AddPartitionsToTxn, AddOffsetsToTxn and the implicit adds of KIP-890.
//
// Errors: InvalidProducerIDMapping, ProducerFenced, ConcurrentTransactions.
// Source: KIP-98; handleAddPartitionsToTransaction of Kafka 4.3.1.
func decideAdd(t *Transaction, r addRequest) (outcome, error) {
	if t != nil && t.State.isPrepared() {
		// Checked before the producer id: the next transaction may use the id that takes over when this one completes (KAFKA-18660).
		return outcome{}, errMarkersInFlight(t)
	}
	if err := checkProducer(t, r.producerID, r.producerEpoch); err != nil {
		return outcome{}, err
	}
	if t.State == Ongoing && t.has(r.participants) {
		return outcome{}, nil
	}
	n, err := t.transitionTo(Ongoing, r.now)
	if err != nil {
		return outcome{}, err
	}
	n.Participants, n.ClientVersion = t.union(r.participants), r.clientVersion
	if t.State != Ongoing {
		n.StartTime = n.LastUpdate
	}
	return outcome{next: n, reason: whyAdded}, nil
}

// decideVerify returns, for each partition of r, nil if it is in the producer's open transaction and
// TransactionAbortable otherwise. It changes nothing.
//
// Errors, for the whole request: InvalidProducerIDMapping, ProducerFenced, ConcurrentTransactions. Source: KIP-890 part
// 1; handleVerifyPartitionsInTransaction of Kafka 4.3.1.
func decideVerify(t *Transaction, r addRequest) ([]error, error) {
	if err := checkProducer(t, r.producerID, r.producerEpoch); err != nil {
		return nil, err
	}
	if t.State.isPrepared() {
		return nil, errMarkersInFlight(t)
	}
	errs := make([]error, len(r.participants))
	for i, p := range r.participants {
		if t.State != Ongoing || !t.hasOne(p) {
			errs[i] = fmt.Errorf("partition %v is not in the transaction (state %v): %w", p, t.State, kerr.TransactionAbortable)
		}
	}
	return errs, nil
}

// checkProducer returns InvalidProducerIDMapping unless t exists and has the given producer id, and ProducerFenced
// unless it has the given epoch.
func checkProducer(t *Transaction, producerID int64, epoch int16) error {
	if err := checkMapping(t, producerID); err != nil {
		return err
	}
	if t.ProducerEpoch != epoch {
		return errFenced(t, epoch)
	}
	return nil
}

func checkMapping(t *Transaction, producerID int64) error {
	switch {
	case t == nil:
		return fmt.Errorf("unknown transactional id: %w", kerr.InvalidProducerIDMapping)
	case t.ProducerID != producerID:
		return fmt.Errorf("the producer id is %d, but the transactional id has %d: %w", producerID, t.ProducerID, kerr.InvalidProducerIDMapping)
	}
	return nil
}

func errFenced(t *Transaction, epoch int16) error {
	return fmt.Errorf("the producer epoch is %d, but the transactional id has %d: %w", epoch, t.ProducerEpoch, kerr.ProducerFenced)
}

// markersInFlight is the transient error for a request that arrives while the markers of the previous transaction are
// being written.
type markersInFlight struct{ state State }

func (e *markersInFlight) Error() string {
	return fmt.Sprintf("the markers of the previous transaction are still being written (%v): %v", e.state, kerr.ConcurrentTransactions)
}

func (e *markersInFlight) Unwrap() error { return kerr.ConcurrentTransactions }

func errMarkersInFlight(t *Transaction) error { return &markersInFlight{t.State} }

// A fenceRequest aborts an open transaction without a request from its producer.
type fenceRequest struct {
	newID         int64 // as in initRequest
	serverVersion int16
	now           time.Time
}

// decideFence returns the outcome that aborts an open transaction and bumps the epoch once, which fences its producer.
// It is used on a timeout, and when another producer starts. The intermediate state PrepareEpochFence is never stored:
// the bump takes effect when the abort is committed, so a failed append cannot cause a second bump (KAFKA-9666,
// KAFKA-19367).
//
// Errors: errNeedProducerID at the last epoch, so that the id rotates when the
// abort completes (KAFKA-20090). Source: KIP-98, KIP-588, KIP-890.
func decideFence(t *Transaction, r fenceRequest) (outcome, error) {
	fence, err := t.transitionTo(PrepareEpochFence, r.now)
	if err != nil {
		return outcome{}, err
	}
	if r.serverVersion >= TV2 {
		return prepareBumped(t, PrepareAbort, r.newID, r.now)
	}
	n, err := fence.transitionTo(PrepareAbort, r.now)
	if err != nil {
		return outcome{}, err
	}
	if t.ProducerEpoch < math.MaxInt16 {
		n.ProducerEpoch++
	}
	n.LastProducerEpoch = NoProducerEpoch
	n.NextProducerID = NoProducerID
	n.ClientVersion = TV0
	return outcome{next: n, producerID: n.ProducerID, producerEpoch: n.ProducerEpoch}, nil
}

// decideComplete returns the outcome that moves a prepared transaction, whose markers are all committed, to
// CompleteCommit or CompleteAbort. If the epochs are exhausted under KIP-890, the new producer id takes over.
func decideComplete(t *Transaction, now time.Time) (outcome, error) {
	to := CompleteAbort
	if t.State == PrepareCommit {
		to = CompleteCommit
	}
	n, err := t.transitionTo(to, now)
	if err != nil {
		return outcome{}, err
	}
	if t.ClientVersion >= TV2 && t.NextProducerID != NoProducerID {
		n.ProducerID, n.ProducerEpoch = t.NextProducerID, 0
	}
	n.NextProducerID, n.Participants = NoProducerID, nil
	return outcome{next: n, reason: whyMarkers}, nil
}

// isExpired reports whether a transactional id may be removed: it has no unfinished transaction and has been idle for
// at least expiration (transactional.id.expiration.ms). Its state then becomes Dead, which is stored as a tombstone.
func (t *Transaction) isExpired(idle, expiration time.Duration) bool {
	return isValidTransition(Dead, t.State) && idle >= expiration
}
