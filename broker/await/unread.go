package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// stretch is the number of offsets before the end that are searched first for a committed record.
	stretch = 16
	// maxCounted limits the offsets of a partition whose records are counted one by one.
	maxCounted = 10_000
	// maxUnpacked limits the decompressed size of a batch that compaction has changed.
	maxUnpacked = 4 << 20
)

// needOf returns the offset that a group must reach in p: the one after the last committed record before end. known is
// false while a transaction is being committed or aborted there, because its records may count soon.
func (r *reading) needOf(ctx context.Context, p place, end int64) (need int64, known bool, err error) {
	ending, err := r.endingTransactions(ctx) // first: a marker that is missing afterwards was not written before
	if err != nil {
		return 0, false, err
	}
	topic, start, err := r.log(ctx, p)
	if err != nil {
		return 0, false, err
	}
	for before := int64(stretch); ; before *= 8 {
		from := max(end-before, start)
		t := tally{end: end, onlyLast: true}
		if err := t.read(ctx, r.Cluster, topic, p, from); err != nil {
			return 0, false, err
		}
		for producer := range t.open {
			if ending[producer] {
				return 0, false, nil
			}
		}
		if len(t.committed) > 0 || from == start {
			return t.last() + 1, true, nil
		}
	}
}

// log returns the metadata of p's topic, and p's log start offset.
func (r *reading) log(ctx context.Context, p place) (topic kadm.TopicDetail, start int64, err error) {
	topics, err := r.admin.ListTopics(ctx, p.topic)
	if err != nil {
		return topic, 0, err
	}
	starts, err := r.admin.ListStartOffsets(ctx, p.topic)
	if err != nil {
		return topic, 0, err
	}
	first, _ := starts.Lookup(p.topic, p.partition)
	return topics[p.topic], first.Offset, first.Err
}

// endingTransactions returns the set of producer IDs whose transactions are in PrepareCommit or PrepareAbort, and so
// lack markers. It ignores permanent errors, because some brokers do not support or allow the request.
func (r *reading) endingTransactions(ctx context.Context) (map[int64]bool, error) {
	listed, err := r.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
	if err != nil && isTransient(err) {
		return nil, err
	}
	ending := map[int64]bool{}
	for _, t := range listed {
		ending[t.ProducerID] = true
	}
	return ending, nil
}

// A span is count records of a batch, between the offsets first and last.
type span struct{ first, last, count int64 }

// A tally collects the committed records of a partition before the offset end.
type tally struct {
	end       int64
	onlyLast  bool // it keeps only the last span of each list, so that a long log takes no memory
	committed []span
	open      map[int64][]span // by producer ID, for transactions without a marker
}

var errEnough = errors.New("all that counts was read")

// read fetches the batches of the partition p, from the offset from on, and notes in t which offsets before t.end hold
// committed records. It reads beyond t.end until all transactions that began before it have a marker, or the log ends.
func (t *tally) read(ctx context.Context, c *Cluster, topic kadm.TopicDetail, p place, from int64) error {
	t.open = map[int64][]span{}
	_, err := logread.Batches(ctx, c.Client, topic, p.partition, from, func(b record.Batch) error {
		if b.BaseOffset() >= t.end && len(t.open) == 0 {
			return errEnough
		}
		t.add(b)
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

func (t *tally) add(b record.Batch) {
	if b.IsControl() {
		if control, ok, err := b.Control(); ok && err == nil && control.Commit {
			t.committed = t.extend(t.committed, t.open[b.ProducerID()]...)
		}
		delete(t.open, b.ProducerID())
		return
	}
	held := spansOf(b)
	switch {
	case len(held) == 0 || b.BaseOffset() >= t.end:
	case b.IsTransactional():
		t.open[b.ProducerID()] = t.extend(t.open[b.ProducerID()], held...)
	default:
		t.committed = t.extend(t.committed, held...)
	}
}

func (t *tally) extend(spans []span, more ...span) []span {
	spans = append(spans, more...)
	if t.onlyLast && len(spans) > 1 {
		return append(spans[:0], slices.MaxFunc(spans, func(a, b span) int { return cmp.Compare(a.last, b.last) }))
	}
	return spans
}

// spansOf returns the runs of consecutive offsets at which b has records. Compaction can leave gaps, but does not
// change the first and the last offset of a batch.
func spansOf(b record.Batch) (spans []span) {
	whole := span{b.BaseOffset(), b.LastOffset(), int64(b.Count())}
	if whole.count > whole.last-whole.first {
		return []span{whole}
	}
	for r, err := range b.Records(&record.Buffers{MaxBytes: maxUnpacked}) {
		if err != nil {
			return []span{whole} // which of them are left is not known
		}
		if len(spans) == 0 || spans[len(spans)-1].last+1 != r.Offset {
			spans = append(spans, span{first: r.Offset})
		}
		run := &spans[len(spans)-1]
		run.last = r.Offset
		run.count++
	}
	return spans
}

// last returns the offset of the newest committed record, or -1 if there is none.
func (t *tally) last() int64 {
	last := int64(-1)
	for _, s := range t.committed {
		last = max(last, s.last)
	}
	return last
}

// before returns the number of committed records below offset.
func (t *tally) before(offset int64) (count int64) {
	for _, s := range t.committed {
		if offset > s.last {
			count += s.count
		} else if offset > s.first {
			count += min(offset-s.first, s.count)
		}
	}
	return count
}

// count returns how many committed records of topic the group has consumed, and how many there are. For a long or
// unreadable log it counts offsets instead, and exact is false.
func (r *reading) count(ctx context.Context, topic string) (read, all int64, exact bool) {
	exact = true
	for p, end := range r.ends {
		if p.topic != topic {
			continue
		}
		t := tally{end: end}
		detail, start, err := r.log(ctx, p)
		if err == nil && end-start <= maxCounted {
			err = t.read(ctx, r.Cluster, detail, p, start)
		} else if err == nil {
			err = fmt.Errorf("%d offsets are too many", end-start)
		}
		if err != nil { // the message has offsets instead
			exact = false
			all += end - start
			read += min(max(r.at[p]-start, 0), end-start)
			continue
		}
		deleted := t.before(start) // a log can begin within a batch
		all += max(t.before(end)-deleted, 0)
		read += max(t.before(r.at[p])-deleted, 0)
		for _, done := range r.finished[p] {
			read += max(t.before(done.Last+1)-t.before(max(done.First, r.at[p], start)), 0)
		}
	}
	return read, all, exact
}
