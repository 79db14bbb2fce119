package demo

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// playVirtually runs a demo in virtual time, with the given pause at each explanation, and requires that it ends as expected.
func playVirtually(t *testing.T, name string, pause time.Duration) (result Result, steps []Step) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stuck := time.AfterFunc(runTime, cancel)
		defer stuck.Stop()
		options := Options{Network: memnet.New(), Steps: func(s Step) { steps = append(steps, s) }}
		options.Pace = func(ctx context.Context) error {
			stuck.Reset(pause + runTime)
			sleep.For(ctx, pause)
			return ctx.Err()
		}
		var err error
		if result, err = Run(ctx, name, options); err != nil || len(result.Failed) > 0 {
			for _, s := range steps {
				t.Log(s.Time.Format("04:05.000"), s.Who, s.What)
			}
			t.Fatalf("%v; unmet expectations: %q", err, result.Failed)
		}
	})
	return result, steps
}

// A pause of 70 s outlasts the default timeouts of locks, sessions, requests and transactions.
func TestEveryDemoSurvivesPauses(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	for _, d := range All() {
		t.Run(d.Name, func(t *testing.T) {
			result, steps := playVirtually(t, d.Name, 70*time.Second)
			for i := range steps {
				checkStep(t, &steps[i])
			}
			if len(result.Scenes) != len(d.Scenes) {
				t.Errorf("%d scenes were played, want %d", len(result.Scenes), len(d.Scenes))
			}
		})
	}
}

// A scene that needs an open transaction ends it in time, but shows its result only when the user is back.
func TestAPauseMayOutlastEveryTransaction(t *testing.T) {
	const pause = explainingTime + time.Minute
	for _, name := range []string{"isolation", "zombie"} {
		_, steps := playVirtually(t, name, pause)
		var explained time.Time
		for _, s := range steps {
			if (s.Kind == Explains || s.Kind == Counts) && s.Time.Sub(explained) < pause {
				t.Errorf("%s: %q did not wait for the user", name, s.What)
			}
			if s.Kind == Explains {
				explained = s.Time
			}
		}
	}
}
