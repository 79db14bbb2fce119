package explain

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// This file computes the numbers that the web console shows for a whole partition: how many records were sent,
// acknowledged, duplicated and lost. They come from the brokers' events, of which only the newest are kept.
//
// Each time the console takes a State, its picture of the cluster, logsView (logs_view.go) does two things:
//
//  1. It audits the window, which is the list of the events that are still needed. The audit finds out whether each
//     write was acknowledged, was lost, or is a duplicate. The findings go into the partition's book, and outlast the events.
//  2. It makes a report, which compares the book with the records that the log still has, and fills in the State.
//
// A write is a batch that a leader has appended. A copy is a stored record that a retry has written again, and its
// original is the record that was stored first. They can be in different partitions of a topic. A record is checked if
// the audit could determine whether it is a copy.

// The limits of a book. Beyond the first two, the oldest records no longer count as checked.
const (
	maxRuns    = 8192
	maxFlagged = 1000 // batches
	maxInState = 100  // the losses, and the batches with copies, that a State lists
)

// A book holds what the audits have found in one partition.
//
// Invariants:
//
//   - A write is in at most one of provisional and final, so it is never counted twice. Each audit empties provisional,
//     and enters the writes there whose events stay in the window. It enters the others in final, and no later audit
//     sees them.
//   - Findings are kept by offset. Retention and compaction do not remove them, so a report leaves out the records
//     that they have deleted; losses still count. A new leader with a shorter log does remove the runs and flagged
//     batches beyond its end (cut), because it reuses their offsets.
//   - A report does not change the book.
//   - A record whose findings were dropped never passes for a unique one. If its run or its flagged batch is dropped, it
//     no longer counts as checked, and a report gives Sent and Acknowledged only if all stored records are checked.
//   - epoch never falls, and expected <= appended.
type book struct {
	topicID    string
	epoch      int32 // the leader epoch of the newest leader
	replicated int64 // that leader's high watermark
	appended   int64 // the offset after the newest batch in the events
	expected   int64 // appended, as it was when the console began to take the newest State, which cannot include later batches

	final       findings // about the batches whose events have left the window
	provisional findings // about the others

	flagged  map[int64]*flaggedBatch // by first offset
	from     int64                   // flagged batches before this offset were dropped, so the runs do not count there
	unlisted int64                   // the number of lost records that were dropped from final.lost
}

// findings holds what audits have found out about some writes.
type findings struct {
	runs    []run           // the stored records, in the order in which they were entered
	lost    []snapshot.Loss // the acknowledged records that a newer leader does not have
	dropped int64           // the number of records that were sent with acks=0, and not stored
	unsure  bool            // other records may have been sent and not stored, so the number of sent records is unknown
}

// A run is a range of offsets whose records have the same status, and were written in the same leader epoch.
type run struct {
	first, last int64
	epoch       int32
	status
}

// A status describes a stored record. A record that was sent with acks=0 is neither acknowledged nor unanswered.
type status struct {
	checked      bool
	acknowledged bool // its producer got a successful response
	unanswered   bool // its producer is known to have got no response
}

// A flaggedBatch is a stored batch that contains copies, or has false retries: the broker took a different batch for a retry of it.
type flaggedBatch struct {
	snapshot.Doubled       // its offsets, and which of its records are copies
	epoch            int32 // the leader epoch in which it was written
	// falseRetries is the number of batches with other records, but with its producer id and sequence numbers. The broker
	// has acknowledged them without storing them, so they are lost.
	falseRetries int
}

// add enters r. It extends the newest run if r continues that.
func (f *findings) add(r run) {
	if len(f.runs) > 0 {
		newest := &f.runs[len(f.runs)-1]
		if newest.last+1 == r.first && newest.epoch == r.epoch && newest.status == r.status {
			newest.last = r.last
			return
		}
	}
	f.runs = append(f.runs, r)
}

// cut drops the findings about the records that the new leader in e does not have. Its log ends at the offset end.
// The acknowledged ones among them become losses. This is the rule of history.Batch.TruncatedBy, for the batches whose
// events are gone.
func (b *book) cut(e *event.Event, end int64) {
	b.epoch = e.LeaderEpoch
	b.from = min(b.from, end)
	b.appended = min(b.appended, end)
	b.expected = min(b.expected, end)
	for i, r := range b.final.runs {
		if r.last >= end && r.acknowledged {
			first := max(r.first, end)
			b.final.lost = append(b.final.lost, snapshot.Loss{
				Offset: first, LastOffset: r.last, LeaderEpoch: r.epoch, Replicated: first < b.replicated, Event: e.N,
			})
		}
		b.final.runs[i].last = min(r.last, end-1)
	}
	b.final.runs = slices.DeleteFunc(b.final.runs, func(r run) bool { return r.last < r.first })
	maps.DeleteFunc(b.flagged, func(_ int64, d *flaggedBatch) bool { return d.Last >= end })
}

// clear drops the findings about records that are not stored, when a test has cleared the broker. They belong to
// the time before the clear, which the command "oncelog why" also ignores.
func (b *book) clear() {
	b.final = findings{runs: b.final.runs}
	b.unlisted = 0
	for _, d := range b.flagged {
		d.falseRetries = 0
	}
}

// isEmpty reports whether the book has no findings about writes.
func (b *book) isEmpty() bool {
	return len(b.final.runs)+len(b.provisional.runs)+len(b.final.lost)+len(b.provisional.lost) == 0
}

// limit drops the oldest findings beyond the limits.
func (b *book) limit() {
	b.final.runs = slices.Delete(b.final.runs, 0, max(len(b.final.runs)-maxRuns, 0))
	if extra := len(b.flagged) - maxFlagged; extra > 0 {
		b.from = max(b.from, slices.Sorted(maps.Keys(b.flagged))[extra])
		maps.DeleteFunc(b.flagged, func(base int64, _ *flaggedBatch) bool { return base < b.from })
	}
	extra := max(len(b.final.lost)-maxInState, 0)
	b.unlisted += recordsOfLosses(b.final.lost[:extra])
	b.final.lost = slices.Delete(b.final.lost, 0, extra)
}

func recordsOfLosses(all []snapshot.Loss) (records int64) {
	for _, l := range all {
		records += l.LastOffset + 1 - l.Offset
	}
	return records
}

// A report compares the book of a partition with what its log has now. It sets the Counts of log, so that in the end
//
//	Sent = Stored - Duplicates + Pending + Lost + Dropped
//
// Sent and Acknowledged count a record and its copies once, in the partition of the original. They are -1 if unknown.
type report struct {
	*book
	log  *snapshot.Partition
	runs []run // the final and the provisional ones

	copies             []snapshot.Repeat // the stored copies, in any partition, whose originals are stored in this one
	acknowledgedCopies []snapshot.Repeat // those of them that were acknowledged
}

// reportTopic sets the findings in the partitions of a topic, and in their batches. It takes two passes, because a
// partition can count its originals only when all partitions have passed their copies to it.
func reportTopic(t *snapshot.Topic, bookOf func(partition int32) *book) {
	reports := map[int32]*report{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		b := bookOf(p.Partition)
		reports[p.Partition] = &report{book: b, log: p, runs: slices.Concat(b.final.runs, b.provisional.runs)}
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

// countRuns counts the lost, checked, acknowledged and unanswered records, as if there were no copies. A loss does not
// count if the log shows that batch after all.
func (r *report) countRuns() {
	p, c := r.log, &r.log.Counts
	p.Doubled = nil
	c.Duplicates = 0
	p.Lost = slices.DeleteFunc(slices.Concat(r.final.lost, r.provisional.lost), func(l snapshot.Loss) bool {
		return slices.ContainsFunc(p.Batches, func(b snapshot.Batch) bool { return b.Base == l.Offset && b.LeaderEpoch == l.LeaderEpoch })
	})
	c.Lost = r.unlisted + recordsOfLosses(p.Lost)
	p.Lost = p.Lost[max(len(p.Lost)-maxInState, 0):]
	c.Checked = r.records(0, c.End, isChecked)
	c.Acknowledged = r.records(0, c.End, isAcknowledged)
	c.Unanswered = r.records(0, c.End, isUnanswered)
	for i := range p.Batches {
		b := &p.Batches[i]
		b.Copies = nil
		b.Mistaken = 0
		b.Checked = b.Base >= r.from && slices.ContainsFunc(r.runs, func(one run) bool {
			return one.checked && one.epoch == b.LeaderEpoch && one.first <= b.Base && b.Last <= one.last
		})
	}
}

// countCopies counts the copies in the partition whose originals are stored too, and passes them to the reports of those.
// It also counts the records of false retries as lost.
func (r *report) countCopies(reports map[int32]*report) {
	p, c := r.log, &r.log.Counts
	var withoutOriginal []int64 // the sizes of the ranges of stored copies whose originals are deleted
	for _, base := range slices.Sorted(maps.Keys(r.flagged)) {
		d := r.flagged[base]
		now := snapshot.Doubled{Base: d.Base, Last: d.Last}
		for _, one := range d.Copies {
			of := reports[one.OfPartition]
			stored := p.Kept(one.Offset, one.Offset+one.Count-1)
			if of != nil {
				one = stillStored(one, p, of.log)
			}
			if one.Count < stored {
				withoutOriginal = append(withoutOriginal, stored-one.Count)
			}
			if one.Count > 0 {
				now.Copies = append(now.Copies, one)
				r.countCopy(one, of)
			}
		}
		if now.Copies != nil {
			p.Doubled = append(p.Doubled, now)
		}
		c.Lost += int64(d.falseRetries) * (d.Last + 1 - d.Base)
		if i := slices.IndexFunc(p.Batches, func(b snapshot.Batch) bool { return b.Base == base && b.LeaderEpoch == d.epoch }); i >= 0 {
			p.Batches[i].Copies = now.Copies
			p.Batches[i].Mistaken = d.falseRetries
		}
	}
	p.Doubled = p.Doubled[max(len(p.Doubled)-maxInState, 0):]
	// The first such range is no duplicate any more. A later one may repeat the first or not, so it is no longer checked.
	for _, n := range withoutOriginal[min(len(withoutOriginal), 1):] {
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
	of.copies = append(of.copies, one)
	if acknowledged > 0 {
		of.acknowledgedCopies = append(of.acknowledgedCopies, one)
	}
}

// stillStored returns the part of c for which the log p has the copies, and the log of has the originals.
func stillStored(c snapshot.Repeat, p, of *snapshot.Partition) snapshot.Repeat {
	deleted := max(p.LogStartOffset-c.Offset, of.LogStartOffset-c.OfOffset, 0)
	c.Offset += deleted
	c.OfOffset += deleted
	c.Count -= deleted
	c.Count = min(p.Kept(c.Offset, c.Offset+c.Count-1), of.Kept(c.OfOffset, c.OfOffset+c.Count-1))
	return c
}

// countOriginals counts the records that have copies. One whose copy was acknowledged is acknowledged itself.
func (r *report) countOriginals() {
	c := &r.log.Counts
	c.Repeated = 0
	c.Times = 0
	eachOriginal(r.copies, func(first, last int64, copies int) {
		if c.Repeated == 0 {
			c.Times = copies + 1
		} else if c.Times != copies+1 {
			c.Times = 0
		}
		c.Repeated += last + 1 - first
	})
	eachOriginal(r.acknowledgedCopies, func(first, last int64, _ int) {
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
		from = e.offset
		depth += e.change
	}
}

// pending returns the number of acknowledged records at or above Counts.End. A leader that is cut off has such records until the next
// one is elected. areDistinct is false if some of them may repeat others.
func (r *report) pending() (records int64, areDistinct bool) {
	end := r.log.Counts.End
	areDistinct = true
	for _, one := range r.runs {
		n := min(one.last+1, r.expected) - max(one.first, end)
		if n <= 0 || !one.acknowledged {
			continue
		}
		if r.log.LogStartOffset < 0 { // no leader has responded yet, so they may be replicated, or deleted
			return 0, false
		}
		records += n
		areDistinct = areDistinct && one.checked
	}
	for _, d := range r.flagged {
		areDistinct = areDistinct && (d.Last < end || d.Base >= r.expected)
	}
	return records, areDistinct
}

// finish sets the numbers that are known only if all stored records were checked.
func (r *report) finish() {
	c := &r.log.Counts
	c.Dropped = r.final.dropped + r.provisional.dropped
	pending, areDistinct := r.pending()
	c.Pending = pending
	c.Acknowledged += c.Lost + c.Pending
	c.Sent = c.Stored - c.Duplicates + c.Pending + c.Lost + c.Dropped
	if c.Checked != c.Stored || c.AtMost || !areDistinct {
		c.Acknowledged = -1
		c.Sent = -1
	}
	if r.final.unsure || r.provisional.unsure {
		c.Sent = -1
	}
}
