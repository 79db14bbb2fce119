package progress

import (
	"cmp"
	"math"
	"slices"
)

// maxSpans limits each list of a running Tally. Beyond it, older spans are joined, and counts that end inside one are upper bounds.
const maxSpans = 1024

// NewRunningTally returns a Tally for a log that begins at start and keeps growing. It also collects the aborted records, and its
// memory does not grow with the log.
func NewRunningTally(start int64) *Tally {
	return &Tally{End: math.MaxInt64, Open: map[int64][]Span{}, running: true, start: start}
}

// A Census has the numbers of records in a range of offsets, by the outcome of their transactions.
type Census struct {
	Committed, Aborted, Open int64 // Committed includes the records without a transaction
	Exact                    bool  // otherwise each number is an upper bound
}

// Between counts the records from the offset from on, and before to.
func (t *Tally) Between(from, to int64) Census {
	c := Census{Exact: true}
	add := func(sum *int64, spans []Span) {
		for _, s := range spans {
			if shared := min(s.Last+1, to) - max(s.First, from); shared > 0 {
				*sum += min(shared, s.count)
				c.Exact = c.Exact && (shared == s.width() || s.isFull())
			}
		}
	}
	add(&c.Committed, t.Committed)
	add(&c.Aborted, t.aborted)
	for _, spans := range t.Open {
		add(&c.Open, spans)
	}
	return c
}

// DeleteBefore forgets the records before start, and reports whether the number of the others is still known.
func (t *Tally) DeleteBefore(start int64) (exact bool) {
	if start <= t.start {
		return true
	}
	exact, t.start = t.Between(start, t.End).Exact, start
	t.Committed, t.aborted = t.withoutDeleted(t.Committed), t.withoutDeleted(t.aborted)
	for producer, spans := range t.Open {
		t.Open[producer] = t.withoutDeleted(spans)
	}
	return exact
}

func (t *Tally) withoutDeleted(spans []Span) []Span {
	spans = slices.DeleteFunc(spans, func(s Span) bool { return s.Last < t.start })
	for i, s := range spans {
		if s.First < t.start && s.isFull() {
			spans[i] = Span{t.start, s.Last, s.Last + 1 - t.start}
		}
	}
	return spans
}

func (s Span) width() int64 { return s.Last + 1 - s.First }

// isFull reports whether each offset of s has one of its records.
func (s Span) isFull() bool { return s.count == s.width() }

func (s Span) with(o Span) Span {
	return Span{min(s.First, o.First), max(s.Last, o.Last), s.count + o.count}
}

// join appends more to spans, within the limit of maxSpans.
func (t *Tally) join(spans, more []Span) []Span {
	for _, s := range more {
		if n := len(spans) - 1; n >= 0 && spans[n].Last+1 == s.First && spans[n].isFull() && s.isFull() {
			spans[n] = spans[n].with(s)
		} else {
			spans = append(spans, s)
		}
	}
	if len(spans) > maxSpans+len(t.Open) {
		return t.coarsen(spans)
	}
	return spans
}

// coarsen joins the older spans to parts of similar size. It joins none across the start of an open transaction, which can become the
// last stable offset.
func (t *Tally) coarsen(spans []Span) []Span {
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	older, newer := spans[:len(spans)-maxSpans/4], spans[len(spans)-maxSpans/4:]
	var total int64
	for _, s := range older {
		total += s.count
	}
	var fences []int64
	for _, open := range t.Open {
		if len(open) > 0 {
			fences = append(fences, open[0].First)
		}
	}
	joined := []Span{older[0]}
	for _, s := range older[1:] {
		last := &joined[len(joined)-1]
		isBetween := func(fence int64) bool { return last.Last < fence && fence <= s.First }
		if last.count+s.count <= total/(maxSpans/8) && !slices.ContainsFunc(fences, isBetween) {
			*last = last.with(s)
		} else {
			joined = append(joined, s)
		}
	}
	return append(joined, newer...)
}
