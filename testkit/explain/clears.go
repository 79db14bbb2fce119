package explain

import (
	"slices"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// BehindAtClear is the cause of what happens to a consumer whose next record a clear has deleted.
const BehindAtClear Cause = "a clear has deleted the records at the consumer's position"

const waitBeforeClear = "wait for the group before the clear, or " + library.SetEarliest

// wasBehindAtClear reports whether clears have deleted all offsets from the position of the reader of the skip f to the
// log start. If something else has deleted some of them, these are a loss.
func (p *readership) wasBehindAtClear(f readers.Finding) bool {
	position := int64(-1)
	if f.After.LookedUp {
		position = f.After.GroupOffset
	} else if f.Before != nil {
		position = f.Before.End
	}
	return p.history.Partition(p.id()).HasCleared(position, f.After.LogStart)
}

// isLeftToEarlierTest reports whether a clear has deleted b, and no record that is still stored can be its duplicate.
func isLeftToEarlierTest(h *history.History, b *history.Batch) bool {
	p := h.Partition(b.PartitionID())
	isCleared := func(b *history.Batch) bool { return p.ClearedBy(b.LastOffset) != nil }
	if !isCleared(b) {
		return false
	}
	if reason, _ := retryReasonOf(b); reason == "" || b.ProducerID >= 0 { // the broker recognizes the retries of a producer id
		return true
	}
	later := history.After(p.Batches, b.Event)
	next := slices.IndexFunc(later, func(other *history.Batch) bool { return other.Client == b.Client })
	return next < 0 || isCleared(later[next]) || later[next].At-b.At > history.RetryTime
}
