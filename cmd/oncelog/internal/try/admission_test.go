package try

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// admitAll performs runs of the given durations in virtual time, and returns when each began.
func admitAll(t *testing.T, working, waiting int, work time.Duration, durations []time.Duration) (starts []time.Duration) {
	synctest.Test(t, func(*testing.T) {
		a, began := newAdmission(working, 0, waiting, work), time.Now()
		var all sync.WaitGroup
		for _, d := range durations {
			held, done := a.admit(false), make(chan struct{})
			starts = append(starts, time.Since(began))
			time.AfterFunc(d, func() { close(done) })
			all.Go(func() { a.release(held, done) })
		}
		all.Wait()
	})
	return starts
}

func TestARunThatWaitsLetsTheNextOneBegin(t *testing.T) {
	for waiting, want := range map[int][]time.Duration{0: {0, 0, 60, 60, 64, 64}, 1: {0, 0, 5, 9, 13, 17}, 2: {0, 0, 5, 5, 9, 9}} {
		if got := admitAll(t, 2, waiting, 5, []time.Duration{60, 60, 4, 4, 4, 4}); !slices.Equal(got, want) {
			t.Errorf("with %d spare slots, the runs began at %d, want %d", waiting, got, want)
		}
	}
}

func TestConcurrentRunsStayWithinTheirLimits(t *testing.T) {
	const work = 5
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		working, waiting := 1+random.IntN(3), random.IntN(4)
		durations := make([]time.Duration, 25)
		for i := range durations {
			durations[i] = time.Duration(1 + random.IntN(30))
		}
		starts := admitAll(t, working, waiting, work, durations)
		for _, now := range starts {
			running, young := 0, 0
			for i, began := range starts {
				if age := now - began; age >= 0 && age < durations[i] {
					running++
					if age < work {
						young++
					}
				}
			}
			if young > working || running > working+waiting {
				t.Fatalf("seed %d: %d runs, of which %d are new; the limits are %d and %d more", seed, running, young, working, waiting)
			}
		}
	}
}

func TestHowManyWaitingRunsFit(t *testing.T) {
	const gb = 1 << 30
	jvm := plan.Learned{Seconds: 5.2, CPUShare: 0.57, FreeProcessors: 1.4, PeakMemory: gb / 8}
	for name, c := range map[string]struct {
		change func(*session)
		free   int64
		want   int
	}{
		"a JVM":                      {func(*session) {}, 16 * gb, 7},
		"it takes long to start":     {func(s *session) { s.result.Learned.Seconds = 20 }, 16 * gb, 4},
		"the machine is busy":        {func(s *session) { s.result.Learned.FreeProcessors = 0 }, 16 * gb, 5},
		"it hardly works":            {func(s *session) { s.result.Learned.CPUShare = 0.01 }, 16 * gb, 2 * maxWaiting},
		"little memory":              {func(*session) {}, 2 * gb, 4},
		"its memory is not known":    {func(s *session) { s.result.Learned.PeakMemory = 0 }, math.MaxInt64, 0},
		"a large input":              {func(s *session) { s.Input = []*kgo.Record{{Value: make([]byte, maxConcurrentInput/5-1)}} }, 16 * gb, 5},
		"five databases":             {func(s *session) { s.slots = 5 }, 16 * gb, 5},
		"one database for every run": {func(s *session) { s.Settings.Uses = []string{"DB"} }, 16 * gb, 1},
	} {
		s := &session{result: &verdict.Result{Learned: jvm}}
		s.Settings = config.Settings{Inputs: []string{"orders"}, Timeout: time.Minute, TimeoutIsLeast: true}
		c.change(s)
		if got := s.mostRuns(2, c.free); got != c.want {
			t.Errorf("%s: %d runs, want %d", name, got, c.want)
		}
	}
}

func TestWaitingRunsGetTheSlotsThatAreLeft(t *testing.T) {
	var q schedule
	q.add([]plan.Failure{{Act: plan.Nothing}, {Act: "down-long"}, {Act: plan.LongPause}})
	for _, c := range []struct{ concurrency, slots, most, want int }{{3, 0, 9, 6}, {3, 8, 8, 4}, {3, 0, 0, 0}, {1, 0, 9, 0}} {
		if _, waiting := q.spareSlots(c.concurrency, c.slots, c.most); waiting != c.want {
			t.Errorf("%+v: got %d", c, waiting)
		}
	}
}
