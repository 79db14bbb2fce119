package event

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func add(s Sink, kind Kind, topic string) {
	e := Of(kind)
	e.Topic = topic
	s.Add(&e)
}

// read reads at most most events numbered above after, and returns their concatenated topics, or "out of order" if
// their numbers do not increase. missed reports whether the ring has evicted any event above after.
func read(r *Ring, after uint64, most int) (topics string, missed bool) {
	into := make([]Event, most)
	n, dropped := r.Read(after, into)
	for i, e := range into[:n] {
		if i > 0 && e.N <= into[i-1].N {
			return "out of order", dropped > 0
		}
		topics += e.Topic
	}
	return topics, dropped > 0
}

func TestARingKeepsTheNewestOfEachLane(t *testing.T) {
	r := NewRing(3)
	s := r.Sink(2)
	add(s, Fence, "a")
	for topic := range strings.SplitSeq("bcdefg", "") {
		add(s, Append, topic)
	}
	add(s, Marker, "h")
	for after, want := range map[uint64]string{0: "aefgh", 1: "efgh", 4: "efgh", 5: "fgh", 7: "h", 8: "", 99: ""} {
		if got, missed := read(r, after, 10); got != want || missed != (after < 4) {
			t.Errorf("behind %d: %q, missed %v, want %q", after, got, missed, want)
		}
	}
	if got, _ := read(r, 0, 2); got != "ae" {
		t.Errorf("into a buffer of two: %q", got)
	}
	if r.Last() != 8 {
		t.Errorf("last is %d", r.Last())
	}
}

func TestALaneGrowsPastItsBlocks(t *testing.T) {
	r := NewRing(1000)
	for range 2500 {
		add(r.Sink(1), Append, "a")
	}
	into := make([]Event, 2000)
	n, dropped := r.Read(0, into)
	if n != 1000 || dropped != 1500 || into[0].N != 1501 || into[999].N != 2500 {
		t.Errorf("%d events from %d to %d, dropped up to %d", n, into[0].N, into[n-1].N, dropped)
	}
}

func TestARelayedEventKeepsItsNodeAndTime(t *testing.T) {
	here, there := NewRing(0), NewRing(0)
	add(here.Sink(1), Append, "a")
	add(there.Sink(2), Append, "b")
	into := make([]Event, 1)
	there.Read(0, into)
	told := into[0]
	here.Relay(&told)
	if here.Read(1, into); into[0].N != 2 || into[0].Node != 2 || into[0].At != told.At || into[0].Topic != "b" {
		t.Errorf("%+v, want %+v as event 2", into[0], told)
	}
}

func TestAReaderWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRing(0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		woken := make(chan error, 1)
		go func() { woken <- r.Wait(ctx, 0) }()
		synctest.Wait()
		add(r.Sink(1), Leader, "a")
		if err := <-woken; err != nil {
			t.Error(err)
		}
		if err := r.Wait(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("nothing came: %v", err)
		}
	})
}

func TestAnEventIsReadAsItIsWritten(t *testing.T) {
	e := Of(Refused)
	e.N, e.At, e.Node, e.Client, e.Code, e.ProducerID, e.Sequence, e.Took = 7, 1_700_000_000_123_456_000, 1, "a\"\n<b>", 45, 0, 0, 3*time.Millisecond
	b, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"n":7,"at":"2023-11-14T22:13:20.123456Z","kind":"refused","node":1,"client":"a\"\n\u003cb\u003e","code":45,"took_us":3000,"pid":0,"seq":0,"text":`
	if !strings.HasPrefix(string(b), want) {
		t.Errorf("%s, want %s", b, want)
	}
	var again Event
	if err := json.Unmarshal(b, &again); err != nil || again != e {
		t.Errorf("%+v, %v", again, err)
	}
	if err := json.Unmarshal([]byte(`{"kind":"party"}`), &again); err == nil || !strings.Contains(err.Error(), "use one of") {
		t.Errorf("an unknown kind: %v", err)
	}
}

func TestASinkOfNobodyTakesNothing(t *testing.T) {
	var none *Ring
	if s := none.Sink(1); s.On() {
		t.Error("somebody listens")
	} else {
		add(s, Append, "a")
	}
}

func TestLongNamesAreCut(t *testing.T) {
	r := NewRing(1)
	add(r.Sink(1), Append, strings.Repeat("é", maxText))
	if got, _ := read(r, 0, 1); len(got) > maxText+3 || !strings.HasSuffix(got, "é...") {
		t.Errorf("%d bytes: %q", len(got), got[len(got)-8:])
	}
}

func TestAddDoesNotAllocate(t *testing.T) {
	r := NewRing(16)
	s := r.Sink(1)
	for range 20 {
		add(s, Append, "a")
	}
	if n := testing.AllocsPerRun(100, func() { add(s, Append, "orders") }); n != 0 {
		t.Errorf("%v allocations an event", n)
	}
}

func BenchmarkAdd(b *testing.B) {
	s := NewRing(0).Sink(1)
	b.ReportAllocs()
	for b.Loop() {
		e := Of(Append)
		e.Topic, e.Client, e.Offset = "orders", "app", 7
		s.Add(&e)
	}
}
