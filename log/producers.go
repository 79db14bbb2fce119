package log

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
)

// This file holds the producer state: what a partition remembers about each idempotent or transactional producer.
//
// Such a producer has an id and an epoch. A higher epoch fences the lower ones, which means that their batches are
// rejected. Within an epoch, the producer numbers its records for each partition from 0, and these sequence numbers
// show whether a batch is the next one or a retry. A transaction is open in a partition from its first batch there
// until its marker, the control batch with which the transaction coordinator commits or aborts it.
//
// Deciding and changing are separate steps:
//
//   - Only the leader calls check and checkMarker, before it appends. They change nothing.
//   - Each replica calls apply for each Raft entry that it stores, in log order, with the entry's Row, which repeats the
//     batch's header. apply rejects nothing. So a follower that becomes the leader already has the state.
//
// The state follows the stored entries, including those that Raft has not committed yet. After a truncation or a
// restart, it is rebuilt from a snapshot file, which is a local copy of the state at one entry, and the rows after it.
// The invariants below do not hold across these two repairs:
//
//   - If no snapshot file is left, the rebuild starts from the batches that retention and compaction have kept
//     (producersOfClean). A producer's window can then have gaps, and its epoch and open transaction can be missing or
//     differ from those on other replicas.
//   - If a power failure leaves the log of a partition's only replica ending below its start, repairStart discards the
//     log with all producers and their open transactions.

// windowSize is the number of batches per producer that are remembered to detect duplicates. A client has at most five
// in flight. Source: KIP-98.
const windowSize = 5

// noEpoch and noOffset are sentinels for an epoch or an offset that a producer does not have yet.
const (
	noEpoch  int16 = -1
	noOffset int64 = -1
)

// ProduceInfo holds the properties of a produce request that are needed to check a batch and are not in the batch itself.
type ProduceInfo struct {
	// Coordinator marks a batch that a coordinator wrote for a client: it has a
	// producer epoch but no sequence.
	Coordinator bool
	// TV2 marks a transactional batch of Produce 12 or newer. These use version 2 of the transaction protocol (KIP-890),
	// in which each transaction has its own epoch.
	TV2 bool
	// Verifying is set while the leader verifies with the coordinator that the partition is in the producer's transaction.
	// LowestSequence is then the lowest first sequence of the batches that wait for that (KAFKA-14884); otherwise it is ignored.
	Verifying      bool
	LowestSequence int32
}

// A CheckResult describes how to handle a batch that passed the check.
type CheckResult struct {
	// Duplicate means that the batch must not be stored. The response carries the offsets of the original, once the
	// original satisfies this request's acks.
	Duplicate  bool
	Pending    bool // the original is accepted, but not stored yet; see TentativeProducers
	BaseOffset int64
	LastOffset int64
	AppendTime int64 // the original's maximum timestamp, in ms
}

// A Marker is a transaction coordinator's request to end a producer's transaction in a partition.
type Marker struct {
	ProducerID       int64
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	TV2              bool // the transaction runs under transaction.version 2
}

// A ProducerState describes a producer for DescribeProducers and the console.
type ProducerState struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32 // -1 if there is none
	LastTimestamp    int64 // in ms; -1 if there is none
	CoordinatorEpoch int32 // -1 before the first marker
	TxnFirstOffset   int64 // -1 if no transaction is open
}

// batchRange holds the sequence numbers and offsets of an accepted batch.
type batchRange struct {
	firstSequence, lastSequence int32
	firstOffset, lastOffset     int64
	timestamp                   int64 // the batch's maximum timestamp, ms
}

// A producer is the state of one producer id on one partition. It is a value, so a copy can be changed tentatively and discarded.
//
// Invariants:
//
//   - epoch is the highest epoch of the batches and markers that were applied, so apply never lowers it. It can fall when
//     a truncation, a power failure or a snapshot from the leader removes these entries, and when the producer expires.
//   - window[:count] holds the newest batches that have sequence numbers, oldest first, and at most five. A higher epoch
//     empties it. A marker of the same epoch does not, because the sequence numbers then continue in the next transaction.
//   - Each batch in the window begins with the sequence number after that of the previous one's last record, and all are
//     of the current epoch, because check has accepted no other. So a retry of one of them is recognized and not stored
//     again, and a retry of an older batch is rejected. As in Kafka, batches with the epoch -1 are an exception, and
//     can have any sequence number: the window can have gaps, and an older batch is stored again.
//   - txnFirstOffset is the offset of the first transactional batch since the last marker. So a producer has at most one
//     open transaction here, and only a marker ends it; a higher epoch alone does not.
//
// A producer that has expired is unknown again, and check accepts any epoch from it. It also accepts any sequence
// number, unless ProduceInfo.TV2 or ProduceInfo.Verifying restricts that. The log does not record an expiry. So a
// replica that still remembers the producer, or that rebuilds its state from earlier rows, applies that batch too. Its
// window can then break the third invariant.
type producer struct {
	id               int64
	epoch            int16 // noEpoch if the producer is unknown
	coordinatorEpoch int32 // of the last marker; -1 if there is none
	txnFirstOffset   int64 // noOffset if no transaction is open
	lastTimestamp    int64 // ms, of the last batch or marker
	count            int   // number of batches in window
	window           [windowSize]batchRange
	lastAppend       time.Time // when it last appended here, by this replica's clock; never compared between replicas
}

func newProducer(id int64) producer {
	return producer{id: id, epoch: noEpoch, coordinatorEpoch: -1, txnFirstOffset: noOffset, lastTimestamp: -1}
}

// lastSequence returns the sequence number of the producer's last record, or -1 if no batch is known.
func (p *producer) lastSequence() int32 {
	if p.count == 0 {
		return -1
	}
	return p.window[p.count-1].lastSequence
}

// A BatchMetadata describes one of a producer's most recent batches, which are used to detect duplicates (BatchMetadata in Kafka).
type BatchMetadata struct {
	Sequence, LastSequence int32
	BaseOffset             int64
}

func (p *producer) batchMetadata() []BatchMetadata {
	list := make([]BatchMetadata, 0, p.count)
	for _, b := range p.window[:p.count] {
		list = append(list, BatchMetadata{b.firstSequence, b.lastSequence, b.firstOffset})
	}
	return list
}

// check validates the epoch, the sequence number and the transactional flag of a client's batch against the producer's
// state, and detects duplicates. It does not modify p.
//
// Errors: InvalidProducerEpoch, OutOfOrderSequenceNumber, InvalidTxnState. Source: KIP-98,
// KIP-890, org.apache.kafka.storage.internals.log.ProducerAppendInfo.
func (p *producer) check(b record.Batch, info ProduceInfo) (CheckResult, error) {
	first, epoch := b.BaseSequence(), b.ProducerEpoch()
	if !info.Coordinator && epoch == p.epoch {
		if seen, ok := p.find(first, b.LastSequence()); ok {
			return CheckResult{Duplicate: true, BaseOffset: seen.firstOffset, LastOffset: seen.lastOffset, AppendTime: seen.timestamp}, nil
		}
	}
	if epoch < p.epoch {
		return CheckResult{}, fmt.Errorf("producer %d: epoch %d is fenced; the current epoch is %d: %w",
			p.id, epoch, p.epoch, kerr.InvalidProducerEpoch)
	}
	if !info.Coordinator {
		if err := p.checkSequence(epoch, first, info); err != nil {
			return CheckResult{}, err
		}
	}
	if p.txnFirstOffset != noOffset && !b.IsTransactional() {
		return CheckResult{}, fmt.Errorf("producer %d must first end its transaction, which is open since offset %d: %w",
			p.id, p.txnFirstOffset, kerr.InvalidTxnState)
	}
	return CheckResult{}, nil
}

// OutOfOrder is the error for a batch whose first sequence number does not follow the producer's last one. It wraps
// OUT_OF_ORDER_SEQUENCE_NUMBER.
type OutOfOrder struct {
	error
	Want int32 // the expected sequence number
}

func (e *OutOfOrder) Unwrap() error { return e.error }

// checkSequence returns an *OutOfOrder error if the producer's next batch in the given epoch may not start at the
// sequence number first.
func (p *producer) checkSequence(epoch int16, first int32, info ProduceInfo) error {
	refuse := func(next int32, why string) error {
		return &OutOfOrder{
			fmt.Errorf("producer %d epoch %d: sequence number is %d, but must be %d%s: %w",
				p.id, epoch, first, next, why, kerr.OutOfOrderSequenceNumber),
			next,
		}
	}
	switch {
	case info.TV2 && p.count == 0 && first != 0:
		return refuse(0, "; the partition has no batch of this producer")
	case info.Verifying && first > info.LowestSequence:
		return refuse(info.LowestSequence, "; that batch is still being verified")
	case p.epoch == noEpoch:
		return nil // unknown producer, perhaps deleted by retention; any sequence is accepted (KIP-360)
	case epoch != p.epoch && first != 0:
		return refuse(0, "; a new epoch starts at 0")
	case epoch != p.epoch:
		return nil
	}
	next := int32(0)
	if p.count > 0 {
		next = record.AddSequence(p.lastSequence(), 1)
	}
	if first != next {
		return refuse(next, "; "+p.describeGap(first, next))
	}
	return nil
}

// describeGap returns text for an error message that explains how a batch's first sequence number differs from the
// expected one, next: records are missing, overlap stored ones, or are too old.
func (p *producer) describeGap(first, next int32) string {
	if p.count == 0 {
		return fmt.Sprintf("missing: %s; the partition has no batch of this epoch", span(next, sequenceDistance(1, first)))
	}
	oldest, newest := p.window[0], p.window[p.count-1]
	stored := fmt.Sprintf("last stored: %s at offset %d", span(newest.firstSequence, newest.lastSequence), newest.firstOffset)
	const far = 1 << 30
	switch {
	case sequenceDistance(next, first) < far:
		return fmt.Sprintf("missing: %s; %s", span(next, sequenceDistance(1, first)), stored)
	case sequenceDistance(oldest.firstSequence, first) < far:
		return fmt.Sprintf("some of its records are already stored in another batch; %s", stored)
	default:
		return fmt.Sprintf("the batch is older than the last five (%s), and was stored before unless the producer skipped it",
			span(oldest.firstSequence, newest.lastSequence))
	}
}

// span formats a range of sequence numbers as "7 to 9", or as "7" if first equals last.
func span(first, last int32) string {
	if first == last {
		return strconv.Itoa(int(first))
	}
	return fmt.Sprintf("%d to %d", first, last)
}

// sequenceDistance returns to - from, modulo 2^31, where sequence numbers wrap around.
func sequenceDistance(from, to int32) int32 { return (to - from) & math.MaxInt32 }

// find returns the one of the producer's five most recent batches that has exactly these first and last sequence
// numbers, and whether there is one.
func (p *producer) find(first, last int32) (batchRange, bool) {
	for _, seen := range p.window[:p.count] {
		if first >= 0 && seen.firstSequence == first && seen.lastSequence == last {
			return seen, true
		}
	}
	return batchRange{}, false
}

// apply updates the producer with the stored batch or marker that r describes, keeping the newest five batches. It
// returns the transaction that a marker ended, or nil.
func (p *producer) apply(r Row) (ended *completedTxn) {
	if r.ProducerEpoch > p.epoch {
		p.epoch, p.count = r.ProducerEpoch, 0
	}
	p.lastTimestamp = r.MaxTimestamp
	if r.IsControl() {
		if p.txnFirstOffset != noOffset {
			ended = &completedTxn{producerID: p.id, firstOffset: p.txnFirstOffset, markerOffset: r.BaseOffset, commit: r.Commit}
		}
		p.txnFirstOffset, p.coordinatorEpoch = noOffset, r.CoordinatorEpoch
		return ended
	}
	if r.BaseSequence >= 0 {
		if p.count == windowSize {
			copy(p.window[:], p.window[1:])
			p.count--
		}
		p.window[p.count] = batchRange{r.BaseSequence, r.LastSequence(), r.BaseOffset, r.NextOffset() - 1, r.MaxTimestamp}
		p.count++
	}
	if r.IsTransactional() && p.txnFirstOffset == noOffset {
		p.txnFirstOffset = r.BaseOffset
	}
	return nil
}

// checkMarker validates the epochs of a transaction marker against the producer's state. needAppend is false if the
// marker was already written.
//
// With transaction version 1 all transactions of a producer have the same epoch, so a marker is a duplicate only if no
// transaction is open. With version 2 each transaction has its own epoch.
//
// Errors: TransactionCoordinatorFenced, InvalidProducerEpoch. Source: KIP-890.
func (p *producer) checkMarker(m Marker) (needAppend bool, err error) {
	if m.CoordinatorEpoch < p.coordinatorEpoch {
		return false, fmt.Errorf("marker for producer %d: coordinator epoch %d is fenced; the current one is %d: %w",
			p.id, m.CoordinatorEpoch, p.coordinatorEpoch, kerr.TransactionCoordinatorFenced)
	}
	open := p.txnFirstOffset != noOffset
	switch {
	case m.Epoch > p.epoch:
		return true, nil
	case m.Epoch < p.epoch:
		return false, fmt.Errorf("marker for producer %d: epoch %d is fenced; the current epoch is %d: %w",
			p.id, m.Epoch, p.epoch, kerr.InvalidProducerEpoch)
	case !open:
		return false, nil
	case m.TV2 && m.Epoch != math.MaxInt16: // the largest epoch cannot be bumped, but its transaction must end (KAFKA-20090)
		return false, fmt.Errorf("marker for producer %d: its epoch must be higher than %d, the epoch of the open transaction: %w",
			p.id, m.Epoch, kerr.InvalidProducerEpoch)
	}
	return true, nil
}

// completedTxn is a transaction whose marker is stored but perhaps not committed.
type completedTxn struct {
	producerID                int64
	firstOffset, markerOffset int64
	commit                    bool
}

// openTxn identifies an open transaction by its first offset and its producer.
type openTxn struct{ firstOffset, producerID int64 }

// producers is the producer state of one partition. It has no lock of its own; Log.mu guards it.
//
// Invariants:
//
//   - open has exactly one element for each producer in byID that has an open transaction, and is sorted by first
//     offset. Such a producer never expires.
//   - completed is sorted by marker offset. It has each ended transaction whose marker is not known to be below the high
//     watermark, the offset up to which Raft has committed the log, and it may have older ones. A new leader can still
//     remove such a marker, so the transaction must stay hidden like an open one.
//   - Together, these lists thus have each transaction whose outcome is not final. The last stable offset, up to which
//     read_committed consumers read, is the lowest first offset among those, and at most the high watermark.
//     Log.LastStableOffset raises it to the log start if it is lower.
//   - Replicas with the same entries have the same open transactions. They can differ in which producers have expired,
//     since each uses its own clock, and in the older elements of completed.
type producers struct {
	byID      map[int64]producer
	open      []openTxn
	completed []completedTxn
}

func newProducers() *producers { return &producers{byID: make(map[int64]producer)} }

// get returns a copy of a producer's state, or the initial state if the producer is unknown.
func (s *producers) get(id int64) producer {
	if p, ok := s.byID[id]; ok {
		return p
	}
	return newProducer(id)
}

// apply updates the producer state with the stored entry that r describes; entries must be applied in log order. If it
// is a marker that aborts a transaction, apply returns that transaction and true.
func (s *producers) apply(r Row, now time.Time) (AbortedTxn, bool) {
	if r.Kind != KindBatch || r.ProducerID < 0 {
		return AbortedTxn{}, false
	}
	p := s.get(r.ProducerID)
	wasOpen := p.txnFirstOffset
	ended := p.apply(r)
	p.lastAppend = now
	s.byID[r.ProducerID] = p
	if wasOpen == noOffset && p.txnFirstOffset != noOffset {
		s.open = append(s.open, openTxn{p.txnFirstOffset, p.id})
	}
	if ended == nil {
		return AbortedTxn{}, false
	}
	s.open = slices.DeleteFunc(s.open, func(o openTxn) bool { return o.producerID == ended.producerID })
	s.completed = append(s.completed, *ended)
	if ended.commit {
		return AbortedTxn{}, false
	}
	stable := r.NextOffset()
	if len(s.open) > 0 {
		stable = s.open[0].firstOffset
	}
	return AbortedTxn{ended.producerID, ended.firstOffset, ended.markerOffset, stable}, true
}

// keepCompleted is the number of completed transactions below the high watermark that accumulate before they are dropped together.
const keepCompleted = 1024

// lastStableOffset returns the first offset of the oldest transaction that is open, or whose marker is at or above the
// high watermark hw. The result is at most hw. It periodically drops transactions whose marker is below hw, which is
// safe because committed entries are never truncated.
func (s *producers) lastStableOffset(hw int64) int64 {
	done, _ := slices.BinarySearchFunc(s.completed, hw, func(c completedTxn, hw int64) int { return cmp.Compare(c.markerOffset, hw) })
	if done >= keepCompleted {
		s.completed = slices.Delete(s.completed, 0, done)
		done = 0
	}
	stable := hw
	for _, c := range s.completed[done:] {
		stable = min(stable, c.firstOffset)
	}
	if n := len(s.open); n > 0 {
		stable = min(stable, s.open[0].firstOffset)
	}
	return stable
}

// expire removes the producers whose last append was before the given time, and returns their number. Producers with an
// open transaction never expire.
func (s *producers) expire(before time.Time) (dropped int) {
	for id, p := range s.byID {
		if p.txnFirstOffset == noOffset && p.lastAppend.Before(before) {
			delete(s.byID, id)
			dropped++
		}
	}
	return dropped
}

// passTime moves every producer's time of last append back by d, as if that much time had passed.
func (s *producers) passTime(d time.Duration) {
	if d == 0 {
		return
	}
	for id, p := range s.byID {
		p.lastAppend = p.lastAppend.Add(-d)
		s.byID[id] = p
	}
}

// describe returns the state of all producers, sorted by id.
func (s *producers) describe() []ProducerState {
	list := make([]ProducerState, 0, len(s.byID))
	for _, p := range s.byID {
		list = append(list, ProducerState{p.id, p.epoch, p.lastSequence(), p.lastTimestamp, p.coordinatorEpoch, p.txnFirstOffset})
	}
	slices.SortFunc(list, func(a, b ProducerState) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return list
}
