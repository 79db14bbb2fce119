package log

import (
	"fmt"
	"slices"
)

// An EpochStart records the offset at which a leader epoch begins.
type EpochStart struct {
	Epoch       int32
	StartOffset int64
}

// epochs lists the leader epochs in order. The first entry of a term, of any kind, starts
// an epoch. So an epoch without records has an entry too.
type epochs []EpochStart

// assign returns e extended by epoch, starting at offset, if epoch is newer than all epochs in e. Otherwise it returns e unchanged.
func (e epochs) assign(epoch int32, offset int64) epochs {
	if epoch <= e.latest() {
		return e
	}
	return append(e, EpochStart{epoch, offset})
}

// latest returns the newest epoch, or -1 if there is none.
func (e epochs) latest() int32 {
	if len(e) == 0 {
		return -1
	}
	return e[len(e)-1].Epoch
}

// end computes the result of OffsetForLeaderEpoch: the largest known epoch that is at most epoch, and the offset after
// its last record. It returns -1, -1 for a negative or future epoch. Source:
// org.apache.kafka.storage.internals.epoch.LeaderEpochFileCache.endOffsetFor.
//
// No leader has epoch 0, but programs that leave an offset's epoch unset send it. They work on Kafka, where the first records
// of a topic have that epoch, so here it stands for the oldest epoch with records. Any other epoch below the known ones ends at
// the log start: after all replicas have lost their data, that is how a consumer learns of the loss.
func (e epochs) end(epoch int32, logEnd int64) (int32, int64) {
	switch {
	case epoch < 0 || epoch > e.latest():
		return -1, -1
	case epoch == e.latest():
		return epoch, logEnd
	case epoch == 0 && e[0].Epoch > 0:
		return 0, e.endOfFirstRecords(logEnd)
	}
	next, _ := slices.BinarySearchFunc(e, epoch+1, func(s EpochStart, want int32) int { return int(s.Epoch) - int(want) })
	if next == 0 {
		return epoch, e[0].StartOffset
	}
	return e[next-1].Epoch, e[next].StartOffset
}

// endOfFirstRecords returns the offset at which the oldest epoch with records ends. e must not be empty.
func (e epochs) endOfFirstRecords(logEnd int64) int64 {
	for _, s := range e {
		if s.StartOffset > e[0].StartOffset {
			return s.StartOffset
		}
	}
	return logEnd
}

// at returns the leader epoch of the record at offset, or -1 if offset precedes all epochs.
func (e epochs) at(offset int64) int32 {
	for _, s := range slices.Backward(e) {
		if s.StartOffset <= offset {
			return s.Epoch
		}
	}
	return -1
}

// truncate returns a copy of e without the epochs newer than lastEpoch.
func (e epochs) truncate(lastEpoch int32) epochs {
	return slices.DeleteFunc(slices.Clone(e), func(s EpochStart) bool { return s.Epoch > lastEpoch })
}

// trim returns a copy of e without the epochs that end at or below the log start offset start. The epoch that contains
// start then begins there.
func (e epochs) trim(start int64) epochs {
	kept := slices.Clone(e)
	for len(kept) > 1 && kept[1].StartOffset <= start {
		kept = kept[1:]
	}
	if len(kept) > 0 {
		kept[0].StartOffset = max(kept[0].StartOffset, start)
	}
	return kept
}

// encode returns the checkpoint in Kafka's text format: version 0, the count, then one line for each epoch with its
// start offset. Source: LeaderEpochCheckpointFile.
func (e epochs) encode() []byte {
	b := fmt.Appendf(nil, "0\n%d\n", len(e))
	for _, s := range e {
		b = fmt.Appendf(b, "%d %d\n", s.Epoch, s.StartOffset)
	}
	return b
}
