package explain

import (
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// Losses returns explanations for the lost batches that satisfy wanted, newest first.
func Losses(h *history.History, wanted func(*event.Event) bool) (found []Explanation) {
	for _, b := range slices.Backward(h.Batches) {
		if isLost(b) && wanted(b.Event.Event) {
			found = append(found, explainLoss(h, b))
		}
	}
	return found
}

// isLost reports whether a newer leader does not have b, although its producer was told that it is stored. Without an
// acknowledgment, the broker has promised nothing: the producer retries, or reports an error.
func isLost(b *history.Batch) bool { return b.Acknowledged && b.TruncatedBy != nil }

func explainLoss(h *history.History, b *history.Batch) Explanation {
	elected := history.Last(history.Before(h.Partition(b.PartitionID()).Leaders, b.TruncatedBy), func(e *history.Event) bool {
		return e.Leader >= 0 && e.LeaderEpoch == b.TruncatedBy.LeaderEpoch
	})
	cause := LeaderReplaced
	if elected != nil && elected.Leader == b.Node {
		cause = LogShortened
	} else if b.Replicated {
		cause = UncleanElection
	}
	evidence := []*history.Event{b.Event, elected, b.TruncatedBy}
	if b.Request != nil {
		evidence = append(evidence, b.Request.Response)
	}
	return aboutBatch(Lost, cause, b.Event, evidence...)
}

// lostAt returns the newest lost batch at the offsets from first to last that is older than leaderEpoch, or nil.
func lostAt(p *history.Partition, first, last int64, leaderEpoch int32) *history.Batch {
	return history.Last(p.Batches, func(b *history.Batch) bool {
		return isLost(b) && b.Overlaps(first, last) && b.LeaderEpoch < leaderEpoch
	})
}
