package diagnosis

import (
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// commitsIn returns the group's commits in p that the events show, oldest first.
func (f *facts) commitsIn(p progress.Place) []*history.Commit {
	return f.history.Group(f.name).Commits[history.PartitionID(p)]
}

// advanceAfterEvents returns when the group has committed a new offset in p after the events were read, or 0. commits is from the
// history of fetches, which is read later. Its newest seeks would otherwise seem to have no commit.
func (f *facts) advanceAfterEvents(p progress.Place, commits []fetching.Entry) (at int64) {
	if f.history.IsEmpty() {
		return 0
	}
	known := history.Last(f.commitsIn(p), (*history.Commit).TookEffect)
	isNew := func(c fetching.Entry) bool {
		if known == nil {
			return f.history.CoversChangesSince(time.Unix(0, c.Began.At)) // or else its event may be gone
		}
		return c.Last.At > known.At && c.End != known.Offset // a timer also commits an offset that has not changed
	}
	for _, c := range commits {
		if c.Group == f.name && isNew(c) {
			at = max(at, c.Last.At)
		}
	}
	return at
}

// consumerLookups returns the group's lookups after which their client has fetched, or has yet to fetch what it was assigned. The others
// are those of tools, such as an earlier diagnosis, and can come long after the consumer has begun anew.
func (f *facts) consumerLookups(entries *fetching.PartitionHistory) (lookups []fetching.Entry) {
	readsUntil := map[string]int64{} // by client id
	for _, r := range entries.Ranges {
		readsUntil[r.Client] = max(readsUntil[r.Client], r.Last.At)
	}
	for _, a := range entries.Assignments {
		if a.Group == f.name && a.Began.At > readsUntil[a.Client] {
			readsUntil[a.Client] = math.MaxInt64
		}
	}
	for _, e := range entries.Lookups {
		if e.Group != f.name || e.Began.At > readsUntil[e.Client] {
			continue
		}
		if e.Last.At > readsUntil[e.Client] {
			e.Last, e.End = e.Began, e.First
		}
		lookups = append(lookups, e)
	}
	return lookups
}

// offsetLostBy returns when a consumer first found no offset in p although the group had committed one, as after the offsets have expired
// or the group was deleted. Of several such times, it returns the newest, and 0 if there is none. Today's offset does not show what the
// group has done with earlier deliveries.
func (f *facts) offsetLostBy(p progress.Place, lookups, plainCommits []fetching.Entry) (lost int64) {
	misses := f.timesOf(lookups, func(offset int64) bool { return offset < 0 })
	commits := f.timesOf(plainCommits, func(offset int64) bool { return offset >= 0 })
	for _, c := range f.commitsIn(p) { // only the events have those of transactions
		if c.Transaction != nil && c.TookEffect() {
			commits = append(commits, c.Transaction.End.At)
		}
	}
	for _, at := range commits {
		if i, _ := slices.BinarySearch(misses, at+1); i < len(misses) {
			lost = max(lost, misses[i])
		}
	}
	return lost
}

// timesOf returns the sorted times of the group's lookups or commits whose offset satisfies is. An entry has only the first and the
// last of its requests.
func (f *facts) timesOf(entries []fetching.Entry, is func(offset int64) bool) (times []int64) {
	for _, e := range entries {
		if e.Group == f.name && is(e.First) {
			times = append(times, e.Began.At)
		}
		if e.Group == f.name && is(e.End) {
			times = append(times, e.Last.At)
		}
	}
	slices.Sort(times)
	return times
}

// uncommittedSends returns the ranges that were sent an offset of p since the group last committed past it. That commit can have been
// deleted or undone, although no lookup shows it.
func (f *facts) uncommittedSends(p progress.Place, ranges []*readers.Range, offset int64) []*readers.Range {
	last := history.Last(f.commitsIn(p), func(c *history.Commit) bool { return c.TookEffect() && c.Offset > offset })
	isCommitted := func(r *readers.Range) bool { return last != nil && r.SentAt(offset).From <= last.At }
	return slices.DeleteFunc(readers.Containing(ranges, offset), isCommitted)
}

// usedSince returns the ranges that have a fetch from the given time on.
func usedSince(ranges []*readers.Range, from int64) []*readers.Range {
	if from == 0 {
		return ranges
	}
	return slices.DeleteFunc(slices.Clone(ranges), func(r *readers.Range) bool { return r.Last.At < from })
}
