package idle

import (
	"cmp"
	"math"
	"slices"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// A Partition holds the history of the fetches of a partition.
type Partition struct {
	*fetching.PartitionHistory
	Readers    []*readers.Reader
	Complete   bool  // the history lacks no entry
	Known      int64 // the offset from which on it lacks no fetch
	Start, End int64 // of the log
}

// reader returns the reader that is a group, which may have read nothing.
func (p *Partition) reader(group string) *readers.Reader {
	if i := slices.IndexFunc(p.Readers, func(r *readers.Reader) bool { return r.Group == group }); i >= 0 {
		return p.Readers[i]
	}
	return new(readers.Reader)
}

// IsFetchedBy reports whether a connection on which a group has fetched p is open: that of a member or, if asMember is false, that
// of a consumer with assign().
func (p *Partition) IsFetchedBy(group string, asMember bool) bool {
	isOpen := func(r *readers.Range) bool { return !r.Share && r.Closed == 0 && (r.Member != "") == asMember }
	return slices.ContainsFunc(p.reader(group).Ranges, isOpen)
}

// HadMember reports whether a group has had a member in p during the test: one that was assigned p since the test began, or that
// was still connected after its first record. hasMembers is whether the group has any now, even without a connection.
func (p *Partition) HadMember(group string, hasMembers bool, past *Past) bool {
	connected, own := int64(0), past.Of(group) // until when
	for _, a := range p.Assignments {
		if a.Group != group {
			continue
		}
		if a.Began.At > past.Began.At || a.Began.At == past.Began.At && own.Changed != 0 {
			return true
		}
		connected = max(connected, cmp.Or(a.Closed, math.MaxInt64))
	}
	for _, r := range p.reader(group).Ranges {
		if r.End > max(r.First, p.Start) && r.SentAt(r.End-1).To >= past.FirstRecord {
			return true
		}
		if !r.Share && connected != 0 { // a client can close the connection of its assignment early
			connected = max(connected, cmp.Or(r.Closed, math.MaxInt64))
		}
	}
	if !hasMembers { // a client can keep its connections after it has left
		connected = min(connected, own.Removed)
	}
	return connected > past.FirstRecord
}

// WasSent reports whether a group is known to have been sent an offset.
func (p *Partition) WasSent(group string, offset int64) bool {
	return len(readers.Containing(p.reader(group).Ranges, offset)) > 0
}

// HasBegunAnew reports whether a consumer of a group was assigned p, or has sought, after the given time.
func (p *Partition) HasBegunAnew(group string, after int64) bool {
	r := p.reader(group)
	return slices.ContainsFunc(p.Assignments, func(a fetching.Entry) bool { return a.Group == group && a.Began.At > after }) ||
		slices.ContainsFunc(slices.Concat(r.Ranges, r.Possible), func(r *readers.Range) bool { return r.Origin().Began.At > after })
}

// ReadsAborted reports whether a group has last fetched p with read_uncommitted. If the history does not show which fetches are its
// own, that must hold for all that may be. A share group counts too, because its fetches show no isolation level.
func (p *Partition) ReadsAborted(group string) bool {
	r := p.reader(group)
	if len(r.Ranges) > 0 {
		return !r.Ranges[len(r.Ranges)-1].Committed
	}
	return len(r.Possible) > 0 && !slices.ContainsFunc(r.Possible, func(one *readers.Range) bool { return one.Committed })
}

// Owes reports whether a group for which ReadsAborted holds must commit the aborted record at an offset. A share group must only if
// it was sent the record.
func (p *Partition) Owes(group string, offset int64) bool {
	return !p.reader(group).IsShare() || p.WasSent(group, offset)
}

// HeldFrom returns the first offset from committed on, and before end, that a group was sent since it was last assigned p.
// It returns -1 if there is none.
func (p *Partition) HeldFrom(group string, committed, end int64) int64 {
	for _, r := range p.reader(group).Ranges {
		offset := max(committed, r.First)
		isLater := func(a fetching.Entry) bool { return a.Group == group && a.Began.After(r.Last) }
		if !r.Share && offset < min(r.End, end) && !slices.ContainsFunc(p.Assignments, isLater) {
			return offset
		}
	}
	return -1
}

// A Gap holds the offsets from First up to End, which a group has passed.
type Gap struct {
	First, End int64
	// After is the range that has begun behind them. It is nil if the group has only committed past them.
	After *readers.Range
	// WasSent is true if an earlier consumer was sent them, and has not committed them.
	WasSent bool
	// IsShared is true if only one of After.Candidates has passed them, and the history does not show which.
	IsShared bool
}

// Gaps returns the offsets that a group has passed without being sent them, or without committing them, sorted. committed is
// its offset. They can include markers and aborted records. It returns only what the history shows.
func (p *Partition) Gaps(group string, committed int64) (gaps []Gap) {
	r := p.reader(group)
	all := slices.Concat(r.Ranges, r.Possible)
	if len(all) == 0 {
		return nil
	}
	if r.IsShare() { // it is sent all that follows its start
		if first := r.Ranges[0]; first.Member == "" && first.First > max(p.Start, p.Known) {
			return []Gap{{First: max(p.Start, p.Known), End: first.First, After: first}}
		}
		return nil
	}
	position := r.Position()
	if position < 0 { // other groups have its client id, and any of these ranges may be its own
		position = slices.MinFunc(all, func(a, b *readers.Range) int { return cmp.Compare(a.End, b.End) }).End
	}
	from := max(p.Start, p.Known, p.setByHand(group))
	covered, passed := from, min(max(position, committed), p.End)
	slices.SortStableFunc(all, func(a, b *readers.Range) int { return cmp.Compare(a.First, b.First) })
	for _, next := range all {
		if end := min(next.First, passed); covered < end {
			gaps = append(gaps, Gap{First: covered, End: end, After: next})
		}
		covered = max(covered, next.End)
	}
	if covered < passed {
		gaps = append(gaps, Gap{First: covered, End: passed})
	}
	if late := p.lateStart(r, from); late != nil && len(gaps) == 0 && p.Complete {
		gaps = append(gaps, Gap{First: from, End: late.First, After: late, IsShared: true})
	}
	for _, f := range r.Passed() {
		if f.End > from && max(f.First, from) < p.End {
			gaps = append(gaps, Gap{First: max(f.First, from), End: f.End, After: f.After, WasSent: true})
		}
	}
	slices.SortFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.First, b.First) })
	return gaps
}

// lateStart returns a range that may be r's, and has begun behind the offset from, if that offset was sent to fewer consumers
// than there are groups with r's client id. Otherwise it returns nil.
func (p *Partition) lateStart(r *readers.Reader, from int64) *readers.Range {
	sent := len(readers.Containing(r.Possible, from))
	for _, late := range r.Possible {
		isContinued := func(before *readers.Range) bool {
			return before != late && before.Closed != 0 && before.First <= late.First && late.First <= before.End
		}
		hasOffset := func(group string) bool {
			return p.setByHand(group) > from || p.WasSent(group, from)
		}
		if late.First > from && sent < len(late.Candidates) && !slices.ContainsFunc(r.Possible, isContinued) &&
			!slices.ContainsFunc(late.Candidates, hasOffset) {
			return late
		}
	}
	return nil
}

// setByHand returns the highest offset that a fixture or an administrator has given a group, or 0.
func (p *Partition) setByHand(group string) (offset int64) {
	for _, c := range p.Commits {
		leadsThere := func(r fetching.Entry) bool {
			return r.Client == c.Client && r.First <= c.End && c.End <= r.End && c.Last.After(r.Began)
		}
		if c.Group == group && c.Member == "" && !slices.ContainsFunc(p.Ranges, leadsThere) {
			offset = max(offset, c.End)
		}
	}
	return offset
}
