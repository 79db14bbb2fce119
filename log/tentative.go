package log

import (
	"fmt"

	"github.com/oncelog/oncelog/protocol/record"
)

// TentativeProducers is the log's producer state, plus the batches that one append round of the leader has accepted but
// not yet stored. Kafka's ProducerAppendInfo does the same for one append. It does not modify the log; each round
// creates a new one.
//
// It must be used by a single goroutine, and no other goroutine may append to the log in the meantime.
type TentativeProducers struct {
	log     *Log
	next    int64 // base offset of the next accepted batch
	end     int64 // log end when the round began
	changed map[int64]producer
}

// TentativeProducers returns a tentative producer state at the current log end, in which the leader can check the
// batches of one append before they are stored.
func (l *Log) TentativeProducers() *TentativeProducers {
	end := l.EndOffset()
	return &TentativeProducers{log: l, next: end, end: end}
}

// Check validates a client's batch against the producer state, including the batches accepted but not yet stored, and
// reports in the result whether it is a duplicate. The caller must pass an accepted batch to Install before the next
// Check.
//
// Errors: InvalidProducerEpoch, OutOfOrderSequenceNumber, InvalidTxnState.
func (t *TentativeProducers) Check(b record.Batch, info ProduceInfo) (CheckResult, error) {
	if b.ProducerID() < 0 {
		return CheckResult{}, nil
	}
	p := t.get(b.ProducerID())
	verdict, err := p.check(b, info)
	verdict.Pending = verdict.Duplicate && verdict.BaseOffset >= t.end
	return verdict, err
}

// CheckMarker validates a transaction marker against the producer state, including the batches accepted but not yet
// stored. If needAppend is false, the marker was already written, or the producer has nothing to end here.
//
// Errors: TransactionCoordinatorFenced, InvalidProducerEpoch.
func (t *TentativeProducers) CheckMarker(m Marker) (needAppend bool, err error) {
	p := t.get(m.ProducerID)
	return p.checkMarker(m)
}

// OpenTransaction reports whether a producer has an open transaction, counting the batches accepted but not yet stored,
// and returns the transaction's first offset and the producer's epoch.
func (t *TentativeProducers) OpenTransaction(producerID int64) (firstOffset int64, epoch int16, ok bool) {
	p := t.get(producerID)
	return p.txnFirstOffset, p.epoch, p.txnFirstOffset != noOffset
}

// Install adds an accepted batch or marker to the tentative producer state, and returns the base offset that it will
// get if all accepted batches are stored.
func (t *TentativeProducers) Install(b record.Batch) (baseOffset int64, err error) {
	row, err := batchRow(b)
	if err != nil {
		return 0, fmt.Errorf("install in round: %w", err)
	}
	row.BaseOffset = t.next
	t.next = row.NextOffset()
	if row.ProducerID >= 0 {
		if t.changed == nil {
			t.changed = make(map[int64]producer)
		}
		p := t.get(row.ProducerID)
		p.apply(row)
		t.changed[row.ProducerID] = p
	}
	return row.BaseOffset, nil
}

func (t *TentativeProducers) get(id int64) producer {
	if p, ok := t.changed[id]; ok {
		return p
	}
	t.log.mu.Lock()
	defer t.log.mu.Unlock()
	return t.log.state.producers.get(id)
}

// batchRow builds the row (the Raft entry metadata) of a batch from its header and, for a marker, its control record.
// The caller sets the index, the term and the positions.
//
// Errors: ErrCorrupt for an invalid offset delta, and the error of a control record that cannot be parsed.
func batchRow(b record.Batch) (Row, error) {
	row := Row{
		Kind: KindBatch, Size: int32(b.Size()), BaseOffset: b.BaseOffset(), Count: b.LastOffsetDelta() + 1, CRC: b.CRC(),
		MaxTimestamp: b.MaxTimestamp(), ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(),
		BaseSequence: b.BaseSequence(), Attributes: b.Attributes(), CoordinatorEpoch: -1,
	}
	if row.Count < 1 {
		return Row{}, fmt.Errorf("last offset delta %d: %w", b.LastOffsetDelta(), ErrCorrupt)
	}
	if !row.IsControl() {
		return row, nil
	}
	control, isMarker, err := b.Control()
	if err != nil {
		return Row{}, fmt.Errorf("control batch: %w", err)
	}
	if isMarker {
		row.CoordinatorEpoch, row.Commit = control.CoordinatorEpoch, control.Commit
	}
	return row, nil
}
