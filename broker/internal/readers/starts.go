package readers

import (
	"slices"

	"github.com/oncelog/oncelog/broker/logread"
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
	return slices.ContainsFunc(o.assignments, func(e logread.FetchEntry) bool {
		return r.Began.After(e.Began) && e.Began.After(previous.Last)
	})
}

// lookupBetween returns the newest committed offset that o's client looked up before r, and after previous began, which may be nil.
// lookup.Began is the time of that request.
func (o *owner) lookupBetween(previous, r *Range) (offset int64, lookup logread.FetchEntry, known bool) {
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
	return offset, logread.FetchEntry{Began: newest}, known
}

// splitAtReturn ends r where its member lost the partition, if it got it back and resumed at just that offset. The broker has then
// seen consecutive fetches, although another member has read in between.
func (a *attribution) splitAtReturn(r *Range) {
	next := r.owner.nextTerm()
	if next == nil || r.Began.After(next.Began) {
		return
	}
	lookup := next.firstLookup()
	if lookup == nil || !r.resumesAfter(lookup) {
		return
	}
	rest := r.splitAt(lookup)
	i, _ := slices.BinarySearchFunc(a.ranges, rest, byBeginning)
	a.ranges = slices.Insert(a.ranges, i, rest)
}

// resumesAfter reports whether r was sent the offset that a lookup has returned only after that lookup.
func (r *Range) resumesAfter(lookup *logread.FetchEntry) bool {
	return r.Last.After(lookup.Began) && r.Contains(lookup.First) && r.SentAt(lookup.First).To >= lookup.Began.At
}

// splitAt ends r at the offset that a lookup has returned, and returns the rest, which begins just after that lookup.
func (r *Range) splitAt(lookup *logread.FetchEntry) *Range {
	rest := &Range{FetchEntry: r.FetchEntry}
	rest.Group, rest.Member = "", ""
	rest.First, rest.Began = lookup.First, lookup.Began
	rest.Began.Sequence++
	r.End, r.Position = rest.First, rest.First
	if r.Last = r.owner.successor.Began; r.Began.After(r.Last) {
		r.Last = r.Began
	}
	rest.Spans = slices.Clone(r.Spans)
	for i := range rest.Spans {
		rest.Spans[i].From = max(rest.Spans[i].From, rest.Began.At)
	}
	return rest
}

func byBeginning(x, y *Range) int { return x.Began.Compare(y.Began) }
