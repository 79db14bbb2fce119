package store

import (
	"cmp"
	"slices"

	"github.com/oncelog/oncelog/broker/share/delivery"
)

// apply merges the update u into s. It may modify s.Batches in place.
//
// Updates may arrive out of order and more than once. All orders lead to the same state: the larger start offset wins,
// then the larger count of complete records for the same start, and for each record the later state.
func apply(s *delivery.Snapshot, u *delivery.Update) {
	s.LeaderEpoch = max(s.LeaderEpoch, u.LeaderEpoch)
	switch {
	case u.Start > s.Start:
		s.Start, s.Complete = u.Start, u.Complete
	case u.Start == s.Start, u.Start < 0:
		s.Complete = max(s.Complete, u.Complete)
	}
	for _, b := range u.Batches {
		s.Batches = put(s.Batches, b)
	}
	s.Batches = dropBefore(s.Batches, s.Start)
}

// put merges b into all, keeping the later state for each offset, and returns the result. The batches are sorted and do
// not overlap, before and after; adjacent batches with the same state are joined.
func put(all []delivery.Batch, b delivery.Batch) []delivery.Batch {
	first, _ := slices.BinarySearchFunc(all, b.First-1, func(old delivery.Batch, offset int64) int { return cmp.Compare(old.Last, offset) })
	end := first
	for end < len(all) && all[end].First <= b.Last+1 {
		end++
	}
	if first == end {
		return slices.Insert(all, first, b)
	}
	now := make(parts, 0, 2*(end-first)+1)
	next := b.First // the first offset of b that is not in now
	for _, old := range all[first:end] {
		now.add(b, next, old.First-1)
		if isLater(old, b) {
			now.add(old, old.First, old.Last)
		} else {
			now.add(old, old.First, b.First-1)
			now.add(b, max(next, old.First), old.Last)
			now.add(old, b.Last+1, old.Last)
		}
		next = max(next, old.Last+1)
	}
	now.add(b, next, b.Last)
	return slices.Replace(all, first, end, now...)
}

// isLater reports whether a is a later state of a record than b: the delivery count only increases, and no state
// follows a final one. Source: PersisterStateBatchCombiner.compareBatchDeliveryInfo.
func isLater(a, b delivery.Batch) bool {
	return cmp.Or(cmp.Compare(a.Deliveries, b.Deliveries), cmp.Compare(a.State, b.State)) > 0
}

func haveSameState(a, b delivery.Batch) bool {
	return a.State == b.State && a.Deliveries == b.Deliveries
}

// parts is a sorted list of batches.
type parts []delivery.Batch

// add appends the part of b from offset first to last, if there is any. It extends the last batch instead if that is
// adjacent and has the same state.
func (p *parts) add(b delivery.Batch, first, last int64) {
	b.First, b.Last = max(b.First, first), min(b.Last, last)
	n := len(*p)
	switch {
	case b.First > b.Last:
	case n > 0 && (*p)[n-1].Last+1 == b.First && haveSameState((*p)[n-1], b):
		(*p)[n-1].Last = b.Last
	default:
		*p = append(*p, b)
	}
}

// dropBefore removes the offsets before start from the sorted batches, and returns the rest.
func dropBefore(all []delivery.Batch, start int64) []delivery.Batch {
	for len(all) > 0 && all[0].Last < start {
		all = all[1:]
	}
	if len(all) > 0 {
		all[0].First = max(all[0].First, start)
	}
	return all
}
