package try

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// hangs is the timeout after which a test is considered hung. It is not a performance bound: the machine may be busy.
const hangs = 4 * time.Minute

// settingsOf returns the settings that run the named test program. It skips the test with -short.
func settingsOf(t *testing.T, program string) config.Settings {
	t.Helper()
	if testing.Short() {
		t.Skip("runs programs, which takes long; make test-all runs it")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return config.Settings{
		Program: []string{self, asProgram, program}, Inputs: []string{"orders"}, Partitions: 2, Brokers: 1,
		Quiet: 500 * time.Millisecond, Timeout: hangs / 2, Budget: hangs, BudgetIsLeast: true, Seed: 1,
		RelayPeriod: time.Millisecond, // few programs have a relay
	}
}

// tell logs the result and all its runs.
func tell(t *testing.T, r *verdict.Result) {
	t.Helper()
	report.Write(r, t.Output())
	for _, run := range r.Tried {
		t.Logf("run %d, %.1f s: %s: %s", run.N, run.Seconds, run.What, run.Result())
	}
}

func TestGuarantees(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]verdict.Guarantee{"after": verdict.AtLeastOnce, "before": verdict.AtMostOnce,
		"transaction": verdict.EffectivelyOnce, "async": verdict.None} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 14
			store := verdict.Store{Dir: t.TempDir()}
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
		want   verdict.Guarantee
		cause  string
		shows  plan.Act // a failure that duplicates or loses records
	}{
		"sharer":          {"", verdict.AtLeastOnce, "output-and-acknowledgement-apart", "expire-locks"},
		"hasty sharer":    {"", verdict.None, "acknowledged-early", plan.KillApplied}, // it also processes records whose lock it has lost
		"sharing printer": {"stdout", verdict.AtLeastOnce, "effect-and-acknowledgement-apart", "expire-locks"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 14
			if c.effect != "" {
				s.Effects = []string{c.effect}
			}
			store := verdict.Store{Dir: t.TempDir()}
			r, err := Do(t.Context(), Options{Store: store, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			e := r.Effects[0]
			shown := slices.ContainsFunc(r.Tried, func(run verdict.Run) bool { return run.Failure.Act == c.shows && run.Outcome == verdict.Broken })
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
		change func(*config.Settings)
		want   verdict.Guarantee
	}{
		"producer": {func(s *config.Settings) { s.Inputs = nil }, verdict.EffectivelyOnce},
		"careless": {func(s *config.Settings) { s.Inputs = nil }, verdict.AtLeastOnce},
		"printer":  {func(s *config.Settings) { s.Effects = []string{"stdout"} }, verdict.AtLeastOnce},
		"ledger":   {func(s *config.Settings) { s.Effects, s.OwnFolder = []string{"cat ledger"}, true }, verdict.EffectivelyOnce},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 10
			c.change(&s)
			r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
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

// checkObservation checks that the observation in dir, the directory of run, is judged as the run was.
func checkObservation(t *testing.T, dir string, run *verdict.Run) {
	t.Helper()
	file, err := os.Open(filepath.Join(dir, verdict.ObservationFile))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var e judge.Observation
	packed, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(packed).Decode(&e)
	}
	if err != nil {
		t.Fatal(err)
	}
	if wrong, _ := e.Judge(run.N); !reflect.DeepEqual(wrong, run.Effects) {
		t.Errorf("the stored observation shows %v, but the run showed %v", wrong, run.Effects)
	}
}
