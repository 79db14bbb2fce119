package explain

import (
	"context"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func TestReadersAreNotCheckedAfterTheDeadline(t *testing.T) {
	h := fetchHistories{topics: map[string]*fetching.TopicHistory{"orders": {}}}
	p := h.topics["orders"].Partition(0)
	for range 2 {
		p.Ranges = append(p.Ranges, fetching.Entry{Client: "app", End: 1})
	}
	ctx, cancel := context.WithCancel(t.Context())
	all, every := history.New(nil), func(*event.Event) bool { return true }
	if _, unknown := h.candidatesWithin(ctx, all, every); len(unknown) > 0 {
		t.Errorf("before the deadline: %q", unknown)
	}
	cancel()
	want := []string{"For some records of orders, it is not known whether they were sent again or skipped: the time limit was reached."}
	if found, unknown := h.candidatesWithin(ctx, all, every); len(found) > 0 || !slices.Equal(unknown, want) {
		t.Errorf("after the deadline: %v, %q", found, unknown)
	}
	gaps, in := map[string][]string{}, h.of("orders", 0, all)
	mismatchesOf(ctx, []*coverage{{readership: in, reader: in.readers[0]}}, nil, every, gaps)
	if unknown := describeGaps(gaps); !slices.Equal(unknown, want) {
		t.Errorf("the transactions after the deadline: %q", unknown)
	}
}

// A countdown is a context that ends after a number of checks.
type countdown struct {
	context.Context
	checks int
}

func (c *countdown) Err() error {
	if c.checks--; c.checks < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestTheTopicWithTheNewestFetchIsCheckedFirst(t *testing.T) {
	h := fetchHistories{topics: map[string]*fetching.TopicHistory{}}
	at := int64(0)
	for _, topic := range []string{"a-old", "z-old", "orders"} {
		h.topics[topic] = &fetching.TopicHistory{}
		p := h.topics[topic].Partition(0)
		for range 2 {
			e := fetching.Entry{Client: "app", End: 1}
			at++
			e.Began.At, e.Last.At = at, at
			p.Ranges = append(p.Ranges, e)
		}
	}
	found, unknown := h.candidatesWithin(&countdown{t.Context(), 1}, history.New(nil), func(*event.Event) bool { return true })
	if len(found) != 1 || found[0].in.topic != "orders" || len(unknown) != 1 {
		t.Errorf("want the repeat in orders, and a sentence about the rest: %v, %q", found, unknown)
	}
}

func TestRangesThatWereNotTrimmedShareOneSentence(t *testing.T) {
	h := fetchHistories{topics: map[string]*fetching.TopicHistory{"orders": {}}}
	for partition := range int32(57) {
		p := h.topics["orders"].Partition(partition)
		p.Ranges = append(p.Ranges, fetching.Entry{Client: "app", End: 1}, fetching.Entry{Client: "app", End: 1})
	}
	candidates, _ := h.candidates(history.New(nil), func(*event.Event) bool { return true })
	found, unknown := explainNewest(t.Context(), candidates, func(*candidate) error { return errTimeLimit }, 100)
	want := []string{"The offsets of orders-0, orders-1, orders-10 and 54 more may hold only markers: the time limit was reached."}
	if len(found) != 57 || !slices.Equal(unknown, want) {
		t.Errorf("%d problems, and %q", len(found), unknown)
	}
}
