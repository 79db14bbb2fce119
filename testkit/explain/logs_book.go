package explain

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// The limits of a book. Beyond the first two, the oldest records no longer count as checked.
const (
	maxRuns    = 8192
	maxDoubled = 1000 // batches
	maxInState = 100  // the losses, and the batches with copies, that a State lists
)

// A book has what the page's audits have found in one partition.
type book struct {
	topicID    string
	epoch      int32 // of the newest leader
	replicated int64 // its high watermark
	appended   int64 // the offset after the newest batch in the events
	due        int64 // the same when the newest State began; the State could not have counted later batches

	closed findings // about the batches whose events have left the window
	open   findings // about the others; each audit replaces them

	doubled  map[int64]*doubled // by the first offset
	from     int64              // the findings about earlier offsets were dropped
	unlisted int64              // the lost records that closed no longer lists
}

type findings struct {
	runs    []run
	lost    []snapshot.Loss
	dropped int64 // the records that were sent with acks=0, and not stored
	unsure  bool  // other records may have been sent in vain
}

// A run is a range of offsets whose records have the same status.
type run struct {
	first, last int64
	epoch       int32
	status
}

type status struct{ checked, acknowledged, unanswered bool }

// A doubled is a batch that has copies, or whose producer id and sequence numbers another batch has used.
type doubled struct {
	snapshot.Doubled
	epoch    int32
	mistaken int
}

func (f *findings) add(r run) {
	if n := len(f.runs) - 1; n >= 0 && f.runs[n].last+1 == r.first && f.runs[n].epoch == r.epoch && f.runs[n].status == r.status {
		f.runs[n].last = r.last
	} else {
		f.runs = append(f.runs, r)
	}
}

// cut drops the findings about the records that the new leader in e does not have. Its log ends at the offset end.
// It applies the rule of history.Batch.TruncatedBy to the batches whose events are gone.
func (b *book) cut(e *event.Event, end int64) {
	b.epoch = e.LeaderEpoch
	b.from = min(b.from, end)
	b.appended = min(b.appended, end)
	b.due = min(b.due, end)
	for i, r := range b.closed.runs {
		if r.last >= end && r.acknowledged {
			first := max(r.first, end)
			b.closed.lost = append(b.closed.lost, snapshot.Loss{
				Offset: first, LastOffset: r.last, LeaderEpoch: r.epoch, Replicated: first < b.replicated, Event: e.N,
			})
		}
		b.closed.runs[i].last = min(r.last, end-1)
	}
	b.closed.runs = slices.DeleteFunc(b.closed.runs, func(r run) bool { return r.last < r.first })
	maps.DeleteFunc(b.doubled, func(_ int64, d *doubled) bool { return d.Last >= end })
}

// clear drops the findings about records that are not stored. As for oncelog why, they belong to the time before a clear.
func (b *book) clear() {
	b.closed, b.unlisted = findings{runs: b.closed.runs}, 0
	for _, d := range b.doubled {
		d.mistaken = 0
	}
}

// isEmpty reports whether the book has no findings about writes.
func (b *book) isEmpty() bool {
	return len(b.closed.runs)+len(b.open.runs)+len(b.closed.lost)+len(b.open.lost) == 0
}

// limit drops the oldest findings beyond the limits.
func (b *book) limit() {
	b.closed.runs = slices.Delete(b.closed.runs, 0, max(len(b.closed.runs)-maxRuns, 0))
	if extra := len(b.doubled) - maxDoubled; extra > 0 {
		b.from = max(b.from, slices.Sorted(maps.Keys(b.doubled))[extra])
		maps.DeleteFunc(b.doubled, func(base int64, _ *doubled) bool { return base < b.from })
	}
	extra := max(len(b.closed.lost)-maxInState, 0)
	b.unlisted += recordsOfLosses(b.closed.lost[:extra])
	b.closed.lost = slices.Delete(b.closed.lost, 0, extra)
}

func recordsOfLosses(all []snapshot.Loss) (records int64) {
	for _, l := range all {
		records += l.LastOffset + 1 - l.Offset
	}
	return records
}

// A report compares the book of a partition with what its log has now.
type report struct {
	*book
	log  *snapshot.Partition
	runs []run

	copies []snapshot.Repeat // of any partition, whose originals are in this one
	saved  []snapshot.Repeat // those of them that were acknowledged
}

// reportTopic sets the findings in the partitions of a topic, and in their batches.
func reportTopic(t *snapshot.Topic, bookOf func(partition int32) *book) {
	reports := map[int32]*report{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		b := bookOf(p.Partition)
		reports[p.Partition] = &report{book: b, log: p, runs: slices.Concat(b.closed.runs, b.open.runs)}
	}
	for _, r := range reports {
		r.countRuns()
		r.countCopies(reports)
	}
	for _, r := range reports {
		r.countOriginals()
		r.finish()
	}
}

// records returns the number of stored records from first to last whose status satisfies is.
func (r *report) records(first, last int64, is func(status) bool) (n int64) {
	for _, one := range r.runs {
		if one.last >= first && one.first <= last && is(one.status) {
			n += r.log.Kept(max(first, one.first, r.from), min(last, one.last))
		}
	}
	return n
}

func isChecked(s status) bool        { return s.checked }
func isAcknowledged(s status) bool   { return s.acknowledged }
func isUnacknowledged(s status) bool { return !s.acknowledged }
func isUnanswered(s status) bool     { return s.unanswered }

// countRuns counts as if there were no copies.
func (r *report) countRuns() {
	p, c := r.log, &r.log.Counts
	p.Doubled, c.Duplicates = nil, 0
	p.Lost = slices.DeleteFunc(slices.Concat(r.closed.lost, r.open.lost), func(l snapshot.Loss) bool {
		return slices.ContainsFunc(p.Batches, func(b snapshot.Batch) bool { return b.Base == l.Offset && b.LeaderEpoch == l.LeaderEpoch })
	})
	c.Lost = r.unlisted + recordsOfLosses(p.Lost)
	p.Lost = p.Lost[max(len(p.Lost)-maxInState, 0):]
	c.Checked = r.records(0, c.End, isChecked)
	c.Acknowledged, c.Unanswered = r.records(0, c.End, isAcknowledged), r.records(0, c.End, isUnanswered)
	for i := range p.Batches {
		b := &p.Batches[i]
		b.Copies, b.Mistaken = nil, 0
		b.Checked = b.Base >= r.from && slices.ContainsFunc(r.runs, func(one run) bool {
			return one.checked && one.epoch == b.LeaderEpoch && one.first <= b.Base && b.Last <= one.last
		})
	}
}

// countCopies counts the copies in the partition whose originals are stored too, and passes them to the reports of those.
func (r *report) countCopies(reports map[int32]*report) {
	p, c := r.log, &r.log.Counts
	var orphans []int64 // the sizes of the copies without an original
	for _, base := range slices.Sorted(maps.Keys(r.doubled)) {
		d := r.doubled[base]
		now := snapshot.Doubled{Base: d.Base, Last: d.Last}
		for _, one := range d.Copies {
			of, before := reports[one.OfPartition], p.Kept(one.Offset, one.Offset+one.Count-1)
			if of != nil {
				one = stillStored(one, p, of.log)
			}
			if one.Count < before {
				orphans = append(orphans, before-one.Count)
			}
			if one.Count > 0 {
				now.Copies = append(now.Copies, one)
				r.countCopy(one, of)
			}
		}
		if now.Copies != nil {
			p.Doubled = append(p.Doubled, now)
		}
		c.Lost += int64(d.mistaken) * (d.Last + 1 - d.Base)
		if i := slices.IndexFunc(p.Batches, func(b snapshot.Batch) bool { return b.Base == base && b.LeaderEpoch == d.epoch }); i >= 0 {
			p.Batches[i].Copies, p.Batches[i].Mistaken = now.Copies, d.mistaken
		}
	}
	p.Doubled = p.Doubled[max(len(p.Doubled)-maxInState, 0):]
	for _, n := range orphans[min(len(orphans), 1):] { // each may repeat the first
		c.Checked = max(c.Checked-n, 0)
	}
}

// countCopy counts one range of copies. of is the report of their originals, or nil if the State omits that partition.
func (r *report) countCopy(one snapshot.Repeat, of *report) {
	c, last := &r.log.Counts, one.Offset+one.Count-1
	acknowledged := r.records(one.Offset, last, isAcknowledged)
	c.Duplicates += one.Count
	c.Acknowledged -= acknowledged
	c.Unanswered -= r.records(one.Offset, last, isUnanswered)
	if of == nil {
		return
	}
	if of.copies = append(of.copies, one); acknowledged > 0 {
		of.saved = append(of.saved, one)
	}
}

// stillStored returns the part of c for which the log p has the copies, and the log of has the originals.
func stillStored(c snapshot.Repeat, p, of *snapshot.Partition) snapshot.Repeat {
	deleted := max(p.LogStartOffset-c.Offset, of.LogStartOffset-c.OfOffset, 0)
	c.Offset, c.OfOffset, c.Count = c.Offset+deleted, c.OfOffset+deleted, c.Count-deleted
	c.Count = min(p.Kept(c.Offset, c.Offset+c.Count-1), of.Kept(c.OfOffset, c.OfOffset+c.Count-1))
	return c
}

// countOriginals counts the records that have copies. One whose copy was acknowledged is acknowledged itself.
func (r *report) countOriginals() {
	c := &r.log.Counts
	c.Repeated, c.Times = 0, 0
	eachOriginal(r.copies, func(first, last int64, copies int) {
		if c.Repeated == 0 {
			c.Times = copies + 1
		} else if c.Times != copies+1 {
			c.Times = 0
		}
		c.Repeated += last + 1 - first
	})
	eachOriginal(r.saved, func(first, last int64, _ int) {
		c.Acknowledged += r.records(first, last, isUnacknowledged)
		c.Unanswered -= r.records(first, last, isUnanswered)
	})
}

// eachOriginal calls do for each range of offsets whose records have the same positive number of copies.
func eachOriginal(copies []snapshot.Repeat, do func(first, last int64, copies int)) {
	type edge struct {
		offset int64
		change int
	}
	var edges []edge
	for _, c := range copies {
		edges = append(edges, edge{c.OfOffset, 1}, edge{c.OfOffset + c.Count, -1})
	}
	slices.SortFunc(edges, func(a, b edge) int { return cmp.Compare(a.offset, b.offset) })
	from, depth := int64(0), 0
	for _, e := range edges {
		if depth > 0 && e.offset > from {
			do(from, e.offset-1, depth)
		}
		from, depth = e.offset, depth+e.change
	}
}

// pending returns the number of acknowledged records after the counted ones. A leader that is cut off has such records until the next
// one is elected. areDistinct is false if some of them may repeat others.
func (r *report) pending() (records int64, areDistinct bool) {
	end := r.log.Counts.End
	areDistinct = true
	for _, one := range r.runs {
		n := min(one.last+1, r.due) - max(one.first, end)
		if n <= 0 || !one.acknowledged {
			continue
		}
		if r.log.LogStartOffset < 0 { // no leader has responded yet, so they may be replicated, or deleted
			return 0, false
		}
		records += n
		areDistinct = areDistinct && one.checked
	}
	for _, d := range r.doubled {
		areDistinct = areDistinct && (d.Last < end || d.Base >= r.due)
	}
	return records, areDistinct
}

// finish sets the numbers that are known only if all stored records were checked.
func (r *report) finish() {
	c := &r.log.Counts
	c.Dropped = r.closed.dropped + r.open.dropped
	pending, areDistinct := r.pending()
	c.Pending = pending
	c.Acknowledged += c.Lost + c.Pending
	c.Sent = c.Stored - c.Duplicates + c.Pending + c.Lost + c.Dropped
	if c.Checked != c.Stored || c.AtMost || !areDistinct {
		c.Acknowledged, c.Sent = -1, -1
	}
	if r.closed.unsure || r.open.unsure {
		c.Sent = -1
	}
}
