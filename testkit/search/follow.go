package search

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

// PollTime is the time between two checks for new records.
const PollTime = 250 * time.Millisecond

// A Marker ends a transaction: the open records of the producer before Offset in this partition now have State.
type Marker struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Offset     int64  `json:"offset"`
	ProducerID int64  `json:"producer_id"`
	State      string `json:"state"`
}

// Deleted reports that a topic is gone or, with a partition, that the records before an offset are.
type Deleted struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition,omitempty"`
	Before    *int64 `json:"before,omitempty"`
}

// Outdated reports that a partition which the page could not read is back. Its earlier records are not reported as new:
// only a new page shows them.
type Outdated struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// A tail is a partition that is followed.
type tail struct {
	*partition
	next  int64          // the records before it were reported
	start int64          // the log start offset that was reported
	open  map[int64]bool // producers of which open records were reported
	// firstEnd is the end at which following began, while a transaction from before it may be open. Any page can show
	// its records, so all markers are reported until then. Otherwise it is 0.
	firstEnd int64

	missed bool // the page has left out records because of an error
	down   bool // its offsets could not be listed since then
}

// miss marks a followed partition from which the search's first page of results could read nothing, so that checkReturn
// reports when it is available again.
func (t *tail) miss() {
	t.next = unknownEnd
	t.missed, t.down = true, true
}

// A follower is the state of Run.Follow.
type follower struct {
	*Run
	report         func(Event) error
	tails          []*tail
	unlisted       map[string]bool // the topics whose partitions the page could not list
	failures       warnings        // the errors of this poll
	warned, failed []string        // the warnings and the failures of the last poll, which are not repeated
}

// Follow reports the matching records that were written after the search started, oldest first, until report or ctx
// returns an error. It also reports the end of transactions, deletions, progress and warnings. The caller must call
// Page first.
func (r *Run) Follow(ctx context.Context, report func(Event) error) error {
	f := &follower{Run: r, report: report, warned: r.warnings.list(), unlisted: map[string]bool{}}
	for _, t := range r.topics {
		f.unlisted[t.name] = t.err != nil && !t.missing()
	}
	for _, p := range r.partitions {
		t := &tail{partition: p, next: p.end, start: p.start, open: map[int64]bool{}, missed: p.err != nil && p.next > p.start}
		if p.end == unknownEnd {
			t.miss()
		} else if p.stable < p.end {
			t.firstEnd = p.end
		}
		f.tails = append(f.tails, t)
	}
	for {
		if !sleep.For(ctx, PollTime) {
			return ctx.Err()
		}
		r.warnings, f.failures = warnings{}, warnings{}
		r.retried = retryTime // the next poll is the retry
		clear(r.unreachable)
		if err := cmp.Or(f.poll(ctx), ctx.Err()); err != nil {
			return err
		}
		for _, e := range f.warningEvents() {
			if err := report(e); err != nil {
				return err
			}
		}
	}
}

// warningEvents returns events for the warnings and temporary failures that are new since the last poll for new
// records, and for the failures that have ended. It remembers the current ones for the next poll.
func (f *follower) warningEvents() (events []Event) {
	without := func(texts, others []string) []string {
		return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(others, text) })
	}
	warned, failed := f.warnings.list(), f.failures.list()
	for _, text := range without(warned, f.warned) {
		events = append(events, Event{Warning: text})
	}
	for _, text := range without(failed, f.failed) {
		events = append(events, Event{Warning: text, Temporary: true})
	}
	for _, text := range without(f.failed, failed) {
		events = append(events, Event{Resolved: text})
	}
	f.warned, f.failed = warned, failed
	return events
}

// poll checks the cluster once, and reports the new matching records, markers, and deleted topics and records since the last poll.
func (f *follower) poll(ctx context.Context) error {
	topics, err := f.listTopics(ctx, f.query.Topics)
	if err != nil {
		f.failures.add("metadata", "cannot check for new records: %v", err)
		return nil
	}
	if err := f.updateTopics(topics); err != nil {
		return err
	}
	f.findOffsets(ctx, f.partitions)
	for _, t := range f.tails {
		if err := f.checkReturn(t); err != nil {
			return err
		}
		if err := f.checkStart(t); err != nil {
			return err
		}
	}
	behind := slices.Clone(f.tails)
	for read := false; ; read = true {
		behind = slices.DeleteFunc(behind, func(t *tail) bool { return t.err != nil || t.next >= t.end })
		if read && len(behind) == 0 {
			f.reported = time.Time{} // the last report of a poll is not left out
		}
		if read {
			if err := f.reportProgress(f.report, f.ahead); err != nil {
				return err
			}
		}
		if len(behind) == 0 {
			break
		}
		count, err := f.advance(ctx, behind)
		if err != nil {
			return err
		}
		behind = append(behind[count:], behind[:count]...)
	}
	for _, t := range f.tails {
		if t.err != nil && t.err != errDeleted {
			f.warnOfFailure(&f.failures, t.partition)
		} else if t.stable >= t.firstEnd && t.next >= t.end {
			t.firstEnd = 0
		}
	}
	return nil
}

// ahead returns the number of new offsets that are left to read.
func (f *follower) ahead() (offsets int64) {
	for _, t := range f.tails {
		if t.err == nil {
			offsets += max(t.end-t.next, 0)
		}
	}
	return offsets
}

// updateTopics reports the topics that were deleted, and follows new topics and partitions from their start.
func (f *follower) updateTopics(topics []*topic) error {
	known := groupBy(f.tails, func(t *tail) string { return t.topic.name })
	for _, old := range f.topics {
		now := findTopic(topics, old.name)
		if len(known[old.name]) > 0 && (now == nil || now.missing() || now.err == nil && now.id != known[old.name][0].topic.id) {
			delete(known, old.name)
			if err := f.report(Event{Deleted: &Deleted{Topic: old.name}}); err != nil {
				return err
			}
		}
	}
	f.topics = topics
	f.tails = nil
	f.partitions = nil
	for _, t := range topics {
		tails := known[t.name]
		if t.err != nil && !t.missing() && len(tails) == 0 {
			f.failures.add(t.name, "topic %s was not searched: %v", t.name, t.err)
		}
		for i, p := range f.partitionsOf(t) {
			if i == len(tails) {
				tails = append(tails, &tail{partition: p, open: map[int64]bool{}})
				if f.unlisted[t.name] {
					tails[i].miss()
				}
			}
			tails[i].topic = t
			tails[i].leader, tails[i].epoch = p.leader, p.epoch
		}
		if len(tails) > 0 || t.missing() {
			delete(f.unlisted, t.name)
		}
		for _, one := range tails {
			one.err, one.rank = t.err, len(f.tails)
			f.tails, f.partitions = append(f.tails, one), append(f.partitions, one.partition)
		}
	}
	return nil
}

// checkReturn reports an Outdated event if a partition that the search's page of results could not read is available
// again. If its end was unknown, it is followed from its current end.
func (f *follower) checkReturn(t *tail) error {
	if t.down = t.down || t.err != nil; !t.missed || !t.down || t.err != nil {
		return nil
	}
	t.missed = false
	if t.next == unknownEnd {
		t.next, t.start = t.end, t.partition.start
	}
	if t.stable < t.end {
		t.firstEnd = t.end
	}
	return f.report(Event{Outdated: &Outdated{t.topic.name, t.number}})
}

// checkStart reports a Deleted event if the log start offset has advanced. It warns of records that were deleted before
// they were searched, or lost in a leader change.
func (f *follower) checkStart(t *tail) error {
	start := t.partition.start
	if t.err != nil {
		return nil
	}
	if t.end < t.next {
		f.warnings.add(t.String()+" end", "%v now ends at offset %d; records that were shown after it are lost", t.partition, t.end)
		t.next = t.end
	}
	if start <= t.start {
		return nil
	}
	if t.next < start {
		text := fmt.Sprintf("the records of %v from offset %d to %d were deleted before they were searched", t.partition, t.next, start-1)
		f.warnings.add(t.String()+" start", "%s", text)
	}
	t.start, t.next = start, max(t.next, start)
	return f.report(Event{Deleted: &Deleted{t.topic.name, &t.number, &start}})
}

// advance reads a chunk of new records from each of the first few partitions in behind, and reports the resulting
// events. It returns the number of partitions that it read.
func (f *follower) advance(ctx context.Context, behind []*tail) (count int, err error) {
	events, count, err := f.readNew(ctx, behind)
	for _, e := range events {
		if err == nil {
			err = f.report(e)
		}
	}
	return count, err
}

func (f *follower) readNew(ctx context.Context, behind []*tail) (events []Event, count int, err error) {
	release, err := f.acquire(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer release()
	var fetches []*fetch
	size := 0
	for _, t := range behind {
		one := f.newFetch(t.partition, t.next, t.end)
		if size += one.maxBytes; size > f.Limits.Chunk && len(fetches) > 0 {
			break
		}
		fetches = append(fetches, one)
	}
	f.send(ctx, fetches...)
	var matches []*match
	for free := f.Limits.Pending; count < len(fetches) && free > 0; count++ {
		t := behind[count]
		c := &chunk{run: f.Run, partition: t.partition, from: t.next, to: t.end, forward: true, maxBytes: free}
		t.err = c.read(ctx, fetches[count])
		t.next, free = c.reached, free-c.size
		f.progress.add(c.searched)
		events = append(events, t.markerEvents(c)...)
		newest := int64(math.MinInt64)
		for _, m := range c.matches {
			newest = max(newest, m.record.Timestamp)
			m.order = newest
		}
		matches = append(matches, c.matches...)
	}
	slices.SortStableFunc(matches, func(a, b *match) int { return cmp.Compare(a.order, b.order) })
	for _, m := range matches {
		events = append(events, m.event(true))
	}
	f.progress.Matches += int64(len(matches))
	return events, count, ctx.Err()
}

// markerEvents returns events for the transaction markers in c that end transactions whose records may have been
// reported as open. It also remembers the producers whose transactions are still open after c.
func (t *tail) markerEvents(c *chunk) (events []Event) {
	for _, m := range c.markers {
		if t.open[m.ProducerID] || t.firstEnd > 0 {
			delete(t.open, m.ProducerID)
			events = append(events, Event{Marker: &m})
		}
	}
	for producer := range c.undecided {
		t.open[producer] = true
	}
	return events
}
