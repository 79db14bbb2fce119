package console_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

func emit(to event.Sink, kind event.Kind, topic string) {
	e := event.Of(kind)
	e.Topic = topic
	to.Add(&e)
}

// A throttledReader is an http.ResponseWriter that simulates a client reading at a limited speed.
type throttledReader struct {
	header    http.Header
	perSecond int

	mu      sync.Mutex
	largest int
	gaps    int
	writes  int
	newest  string
	text    bytes.Buffer // only kept for a fast reader
}

func (r *throttledReader) Header() http.Header { return r.header }
func (r *throttledReader) WriteHeader(int)     {}
func (r *throttledReader) Flush()              {}

var id = regexp.MustCompile(`(?m)^id: (\d+)$`)

func (r *throttledReader) Write(b []byte) (int, error) {
	if r.perSecond > 0 {
		time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(r.perSecond))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes++
	r.largest = max(r.largest, len(b))
	r.gaps += bytes.Count(b, []byte("event: gap\n"))
	if ids := id.FindAllSubmatch(b, -1); len(ids) > 0 {
		r.newest = string(ids[len(ids)-1][1])
	}
	if r.perSecond == 0 {
		r.text.Write(b)
	}
	return len(b), nil
}

// follow serves GET path from page in the background to a simulated client that reads perSecond bytes a second, or
// without a limit if it is 0. The request runs until the test ends or stop is called.
func follow(t *testing.T, page http.Handler, path string, perSecond int) (r *throttledReader, stop func()) {
	r = &throttledReader{header: http.Header{}, perSecond: perSecond}
	ctx, cancel := context.WithCancel(t.Context())
	request := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	request.Host = "localhost"
	done := make(chan struct{})
	go func() {
		defer close(done)
		page.ServeHTTP(r, request)
	}()
	return r, func() { cancel(); <-done }
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// When three clients of /api/events read only a tenth of 10,000 events a second, the server holds less than 1 MiB for
// them, notifies them of the gap, and lets them catch up.
func TestSlowReadersFindAGapAndTakeNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(1 << 12)
		page := console.New(console.Config{Events: ring})
		defer page.Close()
		sink := ring.Sink(1)
		flood := func(seconds int) {
			for range seconds * 100 {
				for range 100 {
					emit(sink, event.Append, "orders")
				}
				time.Sleep(10 * time.Millisecond)
			}
		}
		flood(1) // the ring is full
		before := heap()
		var readers []*throttledReader
		for range 3 {
			r, stop := follow(t, page, "/api/events?after=9999", 100_000)
			defer stop()
			readers = append(readers, r)
		}
		flood(30)
		if grown := heap() - before; grown > 1<<20 {
			t.Errorf("three slow readers hold %d bytes", grown)
		}
		time.Sleep(time.Minute)
		for _, r := range readers {
			r.mu.Lock()
			if r.gaps == 0 || r.newest != fmt.Sprint(ring.Last()) || r.largest > 64<<10 {
				t.Errorf("%d gaps, up to event %s of %d, %d bytes at a time", r.gaps, r.newest, ring.Last(), r.largest)
			}
			r.mu.Unlock()
		}
	})
}

func TestEventsWakeAReaderTenTimesASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(0)
		page := console.New(console.Config{Events: ring})
		defer page.Close()
		r, stop := follow(t, page, "/api/events", 0)
		for range 1000 {
			emit(ring.Sink(1), event.Append, "orders")
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Second)
		stop()
		if r.writes > 12 || r.newest != "1000" || r.gaps != 0 {
			t.Errorf("%d writes up to event %s with %d gaps, want about 10 up to 1000", r.writes, r.newest, r.gaps)
		}
	})
}

func TestEventsAreFilteredAndResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(0)
		page := console.New(console.Config{Events: ring})
		defer page.Close()
		for _, topic := range []string{"a", "b", "a"} {
			emit(ring.Sink(1), event.Append, topic)
			emit(ring.Sink(2), event.Marker, topic)
		}
		for path, want := range map[string]string{
			"":                           "1 2 3 4 5 6",
			"?topic=a":                   "1 2 5 6",
			"?topic=a&kind=marker,fence": "2 6",
			"?after=4":                   "5 6",
			"?after=1&node=1":            "3 5",
			"?after=99":                  "1 2 3 4 5 6", // an id from an earlier run of the broker
			"?pid=7":                     "",
		} {
			r, stop := follow(t, page, "/api/events"+path, 0)
			time.Sleep(time.Second)
			stop()
			var got []string
			for _, found := range id.FindAllStringSubmatch(r.text.String(), -1) {
				got = append(got, found[1])
			}
			if strings.Join(got, " ") != want || strings.Contains(r.text.String(), "event: restart") != (path == "?after=99") {
				t.Errorf("%q: events %v, want %s in\n%s", path, got, want, &r.text)
			}
		}
		if w := get(page, "/api/events?follow=false&topic=b"); strings.Count(w.Body.String(), `"topic":"b"`) != 2 || !strings.HasPrefix(w.Body.String(), `[{"n":3,`) {
			t.Errorf("a list of two: %s", w.Body)
		}
		if w := get(page, "/api/events?kind=nothing&pid=x"); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "must be a number") {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}
