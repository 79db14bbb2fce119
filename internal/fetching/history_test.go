package fetching

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Consecutive fetches need no memory, however many records they get, and the time of each stays within its span.
func TestConsecutiveFetchesShareAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, s := NewHistory(1), &Source{Client: "billing"}
		var times []int64
		fetch := func() {
			first := int64(len(times)) * 1000
			times = append(times, time.Now().UnixNano())
			h.Sent(s, first, first+1000)
			time.Sleep(300 * time.Millisecond)
		}
		fetch()
		size := h.bytes
		for range 9999 {
			fetch()
		}
		ranges := h.Topic(s.Topic).Partitions[0].Ranges
		if h.bytes != size || len(ranges) != 1 || ranges[0].End != 10_000_000 || len(ranges[0].Spans) > maxSpans {
			t.Fatalf("%d bytes, before %d: %+v", h.bytes, size, ranges)
		}
		for i, at := range times {
			if span := ranges[0].SentAt(int64(i) * 1000); at < span.From || at > span.To {
				t.Fatalf("fetch %d at %d is not in %+v", i, at, span)
			}
		}
	})
}

func TestOnlyTheLargestTopicOverflows(t *testing.T) {
	h := NewHistory(1)
	quiet, busy := &Source{Topic: [16]byte{1}}, &Source{Topic: [16]byte{2}}
	h.Sent(quiet, 0, 1)
	for range 50_000 {
		h.Sent(busy, 0, 1)
	}
	if h.bytes > h.maxBytes || h.Topic(busy.Topic).Missing == "" || h.Topic(quiet.Topic).Missing != "" {
		t.Errorf("%d bytes; busy %q, quiet %q", h.bytes, h.Topic(busy.Topic).Missing, h.Topic(quiet.Topic).Missing)
	}
	h.Retain(func(id [16]byte) bool { return id == quiet.Topic })
	if h.bytes != h.Size(quiet.Topic) {
		t.Errorf("%d bytes are left of a deleted topic", h.bytes-h.Size(quiet.Topic))
	}
}

func TestSizeBoundsTheJSON(t *testing.T) {
	const most = math.MaxInt64
	name, at := strings.Repeat("\x00", 100), Stamp{most, most}
	e := entry{Entry: Entry{math.MaxInt32, most, name, name, name, at, at, most, most, most, most, most, true, nil, true}}
	for range maxSpans {
		e.Spans = append(e.Spans, Span{most, most, most})
	}
	if encoded, err := json.Marshal(e.Entry); err != nil || len(encoded) > e.size() {
		t.Errorf("%d bytes (%v), want at most %d", len(encoded), err, e.size())
	}
}

// A consumer that rejoins in a loop keeps its connection. Without a lookup for each round, its repeats look like seeks.
func TestEachAssignmentKeepsItsLookup(t *testing.T) {
	h := NewHistory(1)
	for range 4 {
		h.Note(&Source{Conn: 1, Client: "worker", Group: "billing", Member: "m", At: Now()}, Assigned, -1)
		for range 10 {
			h.Note(&Source{Conn: 2, Client: "worker", Group: "billing", At: Now()}, LookedUp, 7)
			h.Note(&Source{Conn: 3, Client: "monitor", Group: "billing", At: Now()}, LookedUp, 7)
		}
	}
	counts := map[string]int{}
	for _, e := range h.Topic([16]byte{}).Partitions[0].Lookups {
		counts[e.Client]++
	}
	if counts["worker"] != 4 || counts["monitor"] != 1 {
		t.Errorf("lookups: %v, want 4 of the worker and 1 of the monitor", counts)
	}
}
