package try

import (
	"os"
	"slices"
	"testing"
	"time"
)

// hangs is the timeout after which a test is considered hung. It is not a performance bound: the machine may be busy.
const hangs = 4 * time.Minute

// settingsOf returns the settings that run the named test program. It skips the test with -short.
func settingsOf(t *testing.T, program string) Settings {
	t.Helper()
	if testing.Short() {
		t.Skip("runs programs, which takes long; make test-all runs it")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return Settings{
		Program: []string{self, asProgram, program}, Inputs: []string{"orders"}, Partitions: 2, Brokers: 1,
		Quiet: 500 * time.Millisecond, Timeout: hangs / 2, Budget: hangs, Seed: 1,
	}
}

// tell logs the result and all its runs.
func tell(t *testing.T, r *Result) {
	t.Helper()
	r.Write(t.Output())
	for _, run := range r.Tried {
		t.Logf("run %d, %.1f s: %s: %s", run.N, run.Seconds, run.What, run.Result())
	}
}

func TestGuarantees(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]Guarantee{"after": AtLeastOnce, "before": AtMostOnce, "transaction": EffectivelyOnce, "async": None} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 14
			store := Store{t.TempDir()}
			r, err := Do(t.Context(), Options{Store: store, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			if got := r.Effects[0].Guarantee; got != want {
				t.Errorf("%s, want %s", got, want)
				tell(t, r)
			}
			for _, n := range []int{r.Effects[0].LostRun, r.Effects[0].DoubledRun} {
				shows(t, r, n, store)
			}
		})
	}
}

// For programs that read with a share group, Do reports the expected delivery guarantee and cause, expiring record
// locks or a kill breaks a run, and the HTML pages of the broken runs show what went wrong.
func TestShareGroups(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		effect string // "" for the topic receipts
		want   Guarantee
		cause  string
		shows  Act // a failure that duplicates or loses records
	}{
		"sharer":          {"", AtLeastOnce, "output-and-acknowledgement-apart", "expire-locks"},
		"hasty sharer":    {"", None, "acknowledged-early", KillApplied}, // it also processes records whose lock it has lost
		"sharing printer": {"stdout", AtLeastOnce, "effect-and-acknowledgement-apart", "expire-locks"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 14
			if c.effect != "" {
				s.Effects = []string{c.effect}
			}
			store := Store{t.TempDir()}
			r, err := Do(t.Context(), Options{Store: store, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			e := r.Effects[0]
			shown := slices.ContainsFunc(r.Tried, func(run Run) bool { return run.Failure.Act == c.shows && run.Outcome == Broken })
			if e.Guarantee != c.want || e.Cause != c.cause || !shown {
				t.Errorf("%s because of %q, by %s: %t; want %s because of %q", e.Guarantee, e.Cause, c.shows, shown, c.want, c.cause)
				tell(t, r)
			}
			for _, n := range []int{e.LostRun, e.DoubledRun} {
				shows(t, r, n, store)
			}
		})
	}
}

// Do finds the expected delivery guarantee for programs that only produce, and for those whose results go to stdout or
// a file instead of a topic.
func TestOtherEffects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Settings)
		want   Guarantee
	}{
		"producer": {func(s *Settings) { s.Inputs = nil }, EffectivelyOnce},
		"careless": {func(s *Settings) { s.Inputs = nil }, AtLeastOnce},
		"printer":  {func(s *Settings) { s.Effects = []string{"stdout"} }, AtLeastOnce},
		"ledger":   {func(s *Settings) { s.Effects, s.OwnFolder = []string{"cat ledger"}, true }, EffectivelyOnce},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 10
			c.change(&s)
			r, err := Do(t.Context(), Options{Store: Store{t.TempDir()}, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			if got := r.Effects[0].Guarantee; got != c.want {
				t.Errorf("%s, want %s", got, c.want)
				tell(t, r)
			}
		})
	}
}
