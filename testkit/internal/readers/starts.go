package readers

import (
	"slices"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// describeStarts notes in each range what its owner did before it, whatever evidence has shown that owner.
func (a *attribution) describeStarts() {
	newest := map[*owner]*Range{}
	for _, r := range a.ranges {
		if r.owner == nil {
			continue
		}
		previous := newest[r.owner]
		r.Reassigned = previous != nil && r.owner.isReassignedBetween(previous, r)
		r.GroupOffset, r.lookup, r.LookedUp = r.owner.lookupBetween(previous, r)
		if previous != nil && previous.End == r.First && !r.LookedUp {
			r.origin = previous.Origin()
		}
		newest[r.owner] = lastFetched(previous, r)
	}
}

// lastFetched returns the range with the newer fetch. previous may be nil.
func lastFetched(previous, r *Range) *Range {
	if previous == nil || r.Last.After(previous.Last) {
		return r
	}
	return previous
}

// isReassignedBetween reports whether o was assigned the partition again after previous had ended, and before r began.
func (o *owner) isReassignedBetween(previous, r *Range) bool {
	return slices.ContainsFunc(o.assignments, func(e fetching.Entry) bool {
		return r.Began.After(e.Began) && e.Began.After(previous.Last)
	})
}

// lookupBetween returns the newest committed offset that o's client looked up before r, and after previous began, which may be nil.
// lookup.Began is the time of that request.
func (o *owner) lookupBetween(previous, r *Range) (offset int64, lookup fetching.Entry, known bool) {
	newest := o.Began
	if previous != nil {
		newest = previous.Began
	}
	for _, e := range o.lookups {
		at, result := e.Last, e.End
		if at.After(r.Began) {
			at, result = e.Began, e.First
		}
		if !newest.After(at) && r.Began.After(at) {
			newest = at
			offset, known = result, true
		}
	}
	return offset, fetching.Entry{Began: newest}, known
}

// splitAtReturn ends r where its consumer lost the partition, if it got it back and began at just the offset where it had stopped.
// The broker has then seen consecutive fetches, although another member has read in between, or the consumer has found no committed
// offset, and has begun at the end of the log.
func (a *attribution) splitAtReturn(r *Range) {
	for _, assignment := range r.owner.returns() {
		if r.Began.After(assignment.Began) || !r.Last.After(assignment.Began) {
			continue
		}
		lookup := history.First(r.owner.lookups, func(e *fetching.Entry) bool { return e.Began.After(assignment.Began) })
		if lookup == nil || !r.Last.After(lookup.Began) {
			continue
		}
		loss := &assignment
		if next := r.owner.successor; next != nil && assignment.Began.After(next.Began) {
			loss = &next.Entry
		}
		offset, isSplit := lookup.First, loss != &assignment && r.resumesAfter(lookup)
		if foundNoOffset := offset < 0 && lookup.Began.At-assignment.Began.At < NoticeTime; foundNoOffset {
			offset = a.endBefore(r, lookup.Began.At)
			isSplit = offset > r.First
		}
		if isSplit {
			rest := r.splitAt(offset, loss, lookup)
			i, _ := slices.BinarySearchFunc(a.ranges, rest, byBeginning)
			a.ranges = slices.Insert(a.ranges, i, rest)
			return
		}
	}
}

// returns lists the assignments with which the consumer of o may have begun anew, oldest first: those that confirm its first one,
// and the next with its member id or, if it had to join again, on its connection.
func (o *owner) returns() []fetching.Entry {
	next := o.nextTerm()
	for later := o.successor; next == nil && later != nil; later = later.successor {
		if later.Node == o.Node && later.Conn == o.Conn {
			next = later
		}
	}
	if next == nil {
		return o.assignments
	}
	return append(slices.Clip(o.assignments), next.Entry)
}

// endBefore returns the offset that r had reached at the given time. Within a span, only the writes can show it.
func (a *attribution) endBefore(r *Range, at int64) int64 {
	end := r.End
	for _, s := range slices.Backward(r.Spans) {
		if s.To <= at {
			break
		}
		if w := history.Newest(history.During(a.writes, 0, at)); w != nil && s.From <= at {
			return min(end, max(s.First, w.LastOffset+1))
		}
		end = s.First
	}
	return end
}

// resumesAfter reports whether r was sent the offset that a lookup has returned only after that lookup.
func (r *Range) resumesAfter(lookup *fetching.Entry) bool {
	return r.Last.After(lookup.Began) && r.Contains(lookup.First) && r.SentAt(lookup.First).To >= lookup.Began.At
}

// splitAt ends r at an offset, just before the assignment loss. It returns the rest, which begins just after lookup.
func (r *Range) splitAt(offset int64, loss, lookup *fetching.Entry) *Range {
	rest := &Range{Entry: r.Entry}
	rest.Group, rest.Member = "", ""
	rest.First, rest.Began = offset, lookup.Began
	rest.Began.Sequence++
	r.End, r.Position, r.Last = offset, offset, loss.Began
	if r.Last.Sequence--; r.Began.After(r.Last) {
		r.Last = r.Began
	}
	rest.Spans = slices.Clone(r.Spans)
	for i := range rest.Spans {
		rest.Spans[i].From = max(rest.Spans[i].From, rest.Began.At)
	}
	return rest
}

func byBeginning(x, y *Range) int { return x.Began.Compare(y.Began) }
