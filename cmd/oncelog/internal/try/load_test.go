package try

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

func TestLoad(t *testing.T) {
	if got := idleOf("cpu  242244 590234 159075 14781 219 0 5651 7289 0 0\ncpu0 1 2 3 4 5\n"); got != 150*time.Second {
		t.Errorf("the processors were idle for %v, want 150s", got)
	}
	if got := waitedOf("some avg10=97.51 avg60=94.89 avg300=93.09 total=2500000\nfull avg10=0.00\n"); got != 2500*time.Millisecond {
		t.Errorf("processes waited for %v, want 2.5s", got)
	}
	if got := idleOf("") + waitedOf(""); got != 0 {
		t.Errorf("a system that says nothing was idle for %v", got)
	}
	began := time.Now()
	then := load{at: began, idle: time.Hour}
	now := load{at: began.Add(10 * time.Second), idle: time.Hour + 5*time.Second, waited: 6 * time.Second}
	if free := now.freeSince(then, 0); free != 0.5 {
		t.Errorf("%v processors were free, want 0.5", free)
	}
	if !now.busySince(then) || now.busySince(load{at: began, waited: 2 * time.Second}) {
		t.Error("the processors are busy if processes wait most of the time")
	}
}

func TestARunHasLongerOnABusyMachine(t *testing.T) {
	for busy, want := range map[bool]time.Duration{true: 2 * time.Minute, false: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := withLoadTimeout(t.Context(), time.Minute, func() bool { return busy })
			defer cancel()
			<-ctx.Done()
			if took := time.Since(began); took != want || !errors.Is(context.Cause(ctx), errLate) {
				t.Errorf("busy: %t: the run was ended after %v (%v), want %v", busy, took, context.Cause(ctx), want)
			}
		})
	}
}

func TestHowManyRunsFit(t *testing.T) {
	for name, c := range map[string]struct {
		seconds, share, free float64
		want                 int
	}{
		"it mostly waits":                             {2, 0.15, 1.8, 11},
		"the same on a busy machine":                  {4, 0.1, 0, 7},
		"it needs one processor, as a JVM does":       {8.8, 1.03, 0.95, 2},
		"it needs all processors":                     {5, 1.6, 0.4, 1},
		"it needs much, and gets little":              {50, 0.2, 0, 2},
		"it waits, and others are busy":               {27, 0.004, 0, 12},
		"it is slow, but not for lack of a processor": {50, 0.02, 1.9, 12},
	} {
		l := &plan.Learned{Seconds: c.seconds, CPUShare: c.share, FreeProcessors: c.free}
		s := &config.Settings{Timeout: time.Minute, TimeoutIsLeast: true}
		if got := runsThatFit(l, 2, runLimit(s, l), 0); got != c.want {
			t.Errorf("%s: %d runs at once, want %d", name, got, c.want)
		}
	}
}
