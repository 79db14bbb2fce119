package search

import (
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"math"
	"slices"
	"time"
)

// progressTime is the time between two reports of progress.
const progressTime = 200 * time.Millisecond

// order returns an upper bound for the timestamp by which the partition's next matching record is merged with those of
// other partitions.
func (p *partition) order() int64 {
	if n := len(p.pending); n > 0 {
		return p.pending[n-1].order
	}
	return p.oldest
}

// unread returns how many offsets are left to read, or 0 if that is not known.
func (p *partition) unread() int64 {
	if p.next == unknownEnd || p.end == unknownEnd {
		return 0
	}
	return max(p.next-p.start, 0)
}

// A queue is a heap of the partitions that may have more matches, with the newest on top.
type queue []*partition

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(p any)   { *q = append(*q, p.(*partition)) }

func (q queue) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q[j].order(), q[i].order()), cmp.Compare(q[i].rank, q[j].rank)) < 0
}

func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

func (q *queue) add(p *partition) {
	if len(p.pending) > 0 || p.err == nil && p.unread() > 0 {
		heap.Push(q, p)
	}
}

// Page searches for one page of results, and passes the matching records, newest first, and the progress to report. It
// ends at the query's limit, at the start of the logs, or with an error of report or ctx. The returned summary is valid
// in all cases.
func (r *Run) Page(ctx context.Context, report func(Event) error) (End, error) {
	defer r.stopAhead()
	offsets := r.unread()
	var q queue
	for rank, p := range r.partitions {
		p.rank, p.span = rank, int64(max(min(r.query.Limit, 2*r.query.Limit/len(r.partitions)), 4))
		q.add(p)
	}
	var err error
	for len(q) > 0 && r.wanted() > 0 && err == nil {
		if len(q[0].pending) == 0 {
			if err = r.step(ctx, &q); err == nil {
				err = r.reportProgress(report, r.unread)
			}
			continue
		}
		p := heap.Pop(&q).(*partition)
		last := len(p.pending) - 1
		m := p.pending[last]
		p.pending = slices.Delete(p.pending, last, last+1)
		if last == 0 {
			p.pending = nil
		}
		r.pending -= m.size
		r.progress.Matches++
		q.add(p)
		err = cmp.Or(report(m.event(false)), ctx.Err())
	}
	end := r.end(len(q) > 0, err)
	end.Offsets = offsets
	if end.Matches == 0 && r.query.Text != "" {
		end.ReadAs = describeQuery(r.query.Text)
	}
	return end, err
}

// wanted returns how many more matches the page may have, or math.MaxInt if there is no limit.
func (r *Run) wanted() int {
	if r.query.Limit == 0 {
		return math.MaxInt
	}
	return r.query.Limit - int(r.progress.Matches)
}

func (r *Run) unread() (offsets int64) {
	for _, p := range r.partitions {
		offsets += p.unread()
	}
	return offsets
}

func (r *Run) reportProgress(report func(Event) error, unread func() int64) error {
	if time.Since(r.reported) < progressTime {
		return nil
	}
	r.reported = time.Now()
	progress := r.progress
	progress.Total = progress.Records + unread()
	return report(Event{Progress: &progress})
}

// acquire blocks until it gets a slot of the semaphore r.Slots, if there is one, and returns the function that releases it.
func (r *Run) acquire(ctx context.Context) (release func(), err error) {
	if r.Slots == nil {
		return func() {}, ctx.Err()
	}
	select {
	case r.Slots <- struct{}{}:
		return func() { <-r.Slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// step searches the next older chunk of offsets of the partition on top of q, and puts the partition back with its
// matches. Partitions that follow it share its Fetch request and are searched too if their chunks are small.
func (r *Run) step(ctx context.Context, q *queue) error {
	release, err := r.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	share := r.Limits.Pending / len(*q)
	fetches := r.fetchNext(ctx, q)
	r.startAhead(ctx, *q, fetches[0])
	for i, f := range fetches {
		p := f.partition
		// A partition whose matches are reported soon may take more than its share, while there is free space.
		c := &chunk{
			run: r, partition: p, from: f.offset, to: p.next, maxCount: r.wanted(), keepOne: i == 0 && p.exact,
			maxBytes: max(share, min(p.allowance, (r.Limits.Pending-r.pending)/2)),
		}
		err := c.read(ctx, f)
		f.response = nil
		if err == nil && !c.abandoned {
			err = c.decide(ctx)
		}
		if p.err = nil; err == nil {
			r.take(c)
		} else if ctx.Err() == nil {
			p.err = err
		}
		q.add(p)
	}
	return ctx.Err()
}

// fetchNext removes the top partition from q, along with the following ones whose next chunks of offsets fit into the
// same request size. It fetches those chunks, or uses the read-ahead, and returns the fetches with their results.
func (r *Run) fetchNext(ctx context.Context, q *queue) (fetches []*fetch) {
	if f := r.takeAhead((*q)[0]); f != nil {
		heap.Pop(q)
		return []*fetch{f}
	}
	for size := 0; len(*q) > 0 && len((*q)[0].pending) == 0; heap.Pop(q) {
		p := (*q)[0]
		f := r.newFetch(p, max(p.next-p.span, p.start), p.next)
		size += f.maxBytes
		if len(fetches) > 0 && (size > r.Limits.Chunk || r.ahead != nil && r.ahead.fetch.partition == p) {
			break
		}
		fetches = append(fetches, f)
	}
	r.send(ctx, fetches...)
	return fetches
}

// take accepts a chunk of offsets that was searched: its matches become the partition's pending matches, and the
// partition's position moves back past it. It also chooses the size of the next chunk. If c was abandoned as too large,
// it only reduces that size.
func (r *Run) take(c *chunk) {
	p := c.partition
	fitting := max(int64(float64(r.Limits.Chunk)/p.perOffset), 1)
	if c.abandoned {
		p.span = max(min((c.to-c.from)/2, fitting), 1)
		return
	}
	var before tally // the records that must be read again
	p.next, p.exact = c.from, c.dropped != nil
	if c.dropped != nil {
		p.next = c.dropped.offset + 1
		c.oldest = c.dropped.order
		before = c.dropped.upTo
	}
	for _, m := range slices.Backward(c.matches) {
		p.oldest = min(p.oldest, m.order)
		m.order, m.upTo = p.oldest, m.upTo.minus(before)
	}
	p.oldest = min(p.oldest, c.oldest)
	p.pending, p.allowance = c.matches, max(4*c.size, c.maxBytes)
	r.pending += c.size
	r.progress.add(c.searched.minus(before))
	switch read := min(c.to-p.next, math.MaxInt64/8); {
	case c.dropped != nil:
		p.span = max(min(2*read, fitting), 1)
	case c.stored == 0: // a gap
		p.span = max(4*read, 1)
	default:
		p.span = min(4*read, fitting)
	}
}

// end rewinds the partitions to their unreported matches, so that the next page finds them, and returns the summary of
// the page. more is true if records are left, and err is the error that stopped the page.
func (r *Run) end(more bool, err error) End {
	failed := false
	for _, p := range r.partitions {
		if n := len(p.pending); n > 0 {
			p.next = p.pending[n-1].offset + 1
			r.progress.add(tally{}.minus(p.pending[n-1].upTo))
		}
		p.pending, p.outcomes = nil, nil
		if p.err != nil && (p.next > p.start || p.end == unknownEnd && p.next > 0) {
			failed = true
			r.warnOfFailure(&r.warnings, p)
		}
	}
	r.pending = 0
	end := End{Progress: r.progress, Topics: len(r.topics), Newer: r.newer, Warnings: r.warnings.list()}
	end.Total = end.Records + r.unread()
	switch {
	case err != nil:
		end.Why = "the search was stopped"
	case more:
		end.Why, end.Next = fmt.Sprintf("limit reached: older records were not searched after %d results", r.query.Limit), r.cursor()
	case r.older != "":
		end.Why, end.Next = "older records were not searched", r.older
	case failed || r.omitted:
		end.Why = "some records could not be searched"
	case r.skipped:
		end.Why = "records that were written much later were not read; some may have an earlier timestamp"
	default:
		end.Complete = true
	}
	return end
}

// warnOfFailure adds one warning to w for p's error, which also counts the later partitions of p's topic that have the same error.
func (r *Run) warnOfFailure(w *warnings, p *partition) {
	cause := p.topic.name + p.err.Error()
	if slices.Contains(w.causes, cause) || w.more {
		return
	}
	others := 0
	for _, other := range r.partitions[p.rank+1:] {
		if other.topic != p.topic {
			break
		}
		if other.err != nil && other.err.Error() == p.err.Error() {
			others++
		}
	}
	which := p.String()
	if others > 0 {
		which = fmt.Sprintf("%v and %d more of the topic's partitions", p, others)
	}
	w.add(cause, "cannot read %s: %v", which, p.err)
}
