package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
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
func (r *Reading) needOf(ctx context.Context, p Place, end int64) (need int64, known bool, err error) {
	ending, err := r.EndingTransactions(ctx) // first: a marker that is missing afterwards was not written before
	if err != nil {
		return 0, false, err
	}
	topic, start, err := r.log(ctx, p)
	if err != nil {
		return 0, false, err
	}
	for before := int64(stretch); ; before *= 8 {
		from := max(end-before, start)
		t := Tally{End: end, onlyLast: true}
		if err := t.read(ctx, r.client, topic, p, from); err != nil {
			return 0, false, err
		}
		for producer := range t.Open {
			if ending[producer] {
				return 0, false, nil
			}
		}
		if len(t.Committed) > 0 || from == start {
			return t.last() + 1, true, nil
		}
	}
}

// AllDeleted reports whether the topics have had records before r.Ends, and none of the committed ones is left.
func (r *Reading) AllDeleted(ctx context.Context) (bool, error) {
	starts, err := r.admin.ListStartOffsets(ctx, r.Topics...)
	if err = cmp.Or(err, starts.Error()); err != nil {
		return false, err
	}
	startOf := func(p Place) int64 { return starts[p.Topic][p.Partition].Offset }
	places := slices.Collect(maps.Keys(r.Ends))
	if !slices.ContainsFunc(places, func(p Place) bool { return startOf(p) > 0 }) {
		return false, nil
	}
	left := func(p Place) int64 { return r.Ends[p] - startOf(p) }
	slices.SortFunc(places, func(a, b Place) int { return cmp.Compare(left(b), left(a)) }) // the others often have only a marker
	for _, p := range places {
		if left(p) <= 0 {
			break
		}
		if need, known, err := r.needOf(ctx, p, r.Ends[p]); err != nil || !known || need > startOf(p) {
			return false, err
		}
	}
	return true, nil
}

// log returns the metadata of p's topic, and p's log start offset.
func (r *Reading) log(ctx context.Context, p Place) (topic kadm.TopicDetail, start int64, err error) {
	topics, err := r.admin.ListTopics(ctx, p.Topic)
	if err != nil {
		return topic, 0, err
	}
	starts, err := r.admin.ListStartOffsets(ctx, p.Topic)
	if err != nil {
		return topic, 0, err
	}
	first, _ := starts.Lookup(p.Topic, p.Partition)
	return topics[p.Topic], first.Offset, first.Err
}

// EndingTransactions returns the set of producer IDs whose transactions are in PrepareCommit or PrepareAbort, and so
// lack markers. It ignores permanent errors, because some brokers do not support or allow the request.
func (r *Reading) EndingTransactions(ctx context.Context) (map[int64]bool, error) {
	listed, err := r.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
	if err != nil && IsTransient(err) {
		return nil, err
	}
	ending := map[int64]bool{}
	for _, t := range listed {
		ending[t.ProducerID] = true
	}
	return ending, nil
}

// A Span is count records of a batch, between the offsets First and Last.
type Span struct{ First, Last, count int64 }

// A Tally collects the committed records of a partition before the offset End.
type Tally struct {
	End       int64
	onlyLast  bool // it keeps only the last span of each list, so that a long log takes no memory
	Committed []Span
	Open      map[int64][]Span // by producer ID, for transactions without a marker

	running bool  // see NewRunningTally; the fields below are only for it
	start   int64 // of the log
	aborted []Span
}

var errEnough = errors.New("all that counts was read")

// read fetches the batches of the partition p, from the offset from on, and notes in t which offsets before t.End hold
// committed records. It reads beyond t.End until all transactions that began before it have a marker, or the log ends.
func (t *Tally) read(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, p Place, from int64) error {
	t.Open = map[int64][]Span{}
	_, err := logread.Batches(ctx, client, topic, p.Partition, from, func(b record.Batch) error {
		if b.BaseOffset() >= t.End && len(t.Open) == 0 {
			return errEnough
		}
		t.Add(b)
		return nil
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// Add notes the next batch of the log. t.Open must not be nil.
func (t *Tally) Add(b record.Batch) {
	if b.IsControl() {
		if control, ok, err := b.Control(); ok && err == nil && control.Commit {
			t.Committed = t.extend(t.Committed, t.Open[b.ProducerID()]...)
		} else if t.running {
			t.aborted = t.extend(t.aborted, t.Open[b.ProducerID()]...)
		}
		delete(t.Open, b.ProducerID())
		return
	}
	held := t.withoutDeleted(spansOf(b))
	switch {
	case len(held) == 0 || b.BaseOffset() >= t.End:
	case b.IsTransactional():
		t.Open[b.ProducerID()] = t.extend(t.Open[b.ProducerID()], held...)
	default:
		t.Committed = t.extend(t.Committed, held...)
	}
}

func (t *Tally) extend(spans []Span, more ...Span) []Span {
	if t.running {
		return t.join(spans, more)
	}
	spans = append(spans, more...)
	if t.onlyLast && len(spans) > 1 {
		return append(spans[:0], slices.MaxFunc(spans, func(a, b Span) int { return cmp.Compare(a.Last, b.Last) }))
	}
	return spans
}

// spansOf returns the runs of consecutive offsets at which b has records. Compaction can leave gaps, but does not
// change the first and the last offset of a batch.
func spansOf(b record.Batch) (spans []Span) {
	whole := Span{b.BaseOffset(), b.LastOffset(), int64(b.Count())}
	if whole.count > whole.Last-whole.First {
		return []Span{whole}
	}
	for r, err := range b.Records(&record.Buffers{MaxBytes: maxUnpacked}) {
		if err != nil {
			return []Span{whole} // which of them are left is not known
		}
		if len(spans) == 0 || spans[len(spans)-1].Last+1 != r.Offset {
			spans = append(spans, Span{First: r.Offset})
		}
		run := &spans[len(spans)-1]
		run.Last = r.Offset
		run.count++
	}
	return spans
}

// last returns the offset of the newest committed record, or -1 if there is none.
func (t *Tally) last() int64 {
	last := int64(-1)
	for _, s := range t.Committed {
		last = max(last, s.Last)
	}
	return last
}

// before returns the number of committed records below offset.
func (t *Tally) before(offset int64) (count int64) {
	for _, s := range t.Committed {
		if offset > s.Last {
			count += s.count
		} else if offset > s.First {
			count += min(offset-s.First, s.count)
		}
	}
	return count
}

// Count returns how many committed records of topic the group has consumed, and how many there are. For a long or
// unreadable log it counts offsets instead, and exact is false.
func (r *Reading) Count(ctx context.Context, topic string) (read, all int64, exact bool) {
	exact = true
	for p, end := range r.Ends {
		if p.Topic != topic {
			continue
		}
		t := Tally{End: end}
		detail, start, err := r.log(ctx, p)
		if err == nil && end-start <= maxCounted {
			err = t.read(ctx, r.client, detail, p, start)
		} else if err == nil {
			err = fmt.Errorf("%d offsets are too many", end-start)
		}
		if err != nil { // the message has offsets instead
			exact = false
			all += end - start
			read += min(max(r.At[p]-start, 0), end-start)
			continue
		}
		deleted := t.before(start) // a log can begin within a batch
		all += max(t.before(end)-deleted, 0)
		read += max(t.before(r.At[p])-deleted, 0)
		for _, done := range r.finished[p] {
			read += max(t.before(done.Last+1)-t.before(max(done.First, r.At[p], start)), 0)
		}
	}
	return read, all, exact
}
