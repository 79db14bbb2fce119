package try

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/protocol/event"
)

// openEarlier copies the stored results of an oncelog try from release 2a4c054 to a temporary store, and returns both.
// That release recorded the events of a program only as sentences.
func openEarlier(t *testing.T) (verdict.Store, *verdict.Result) { return openRelease(t, "2a4c054") }

func openRelease(t *testing.T, release string) (verdict.Store, *verdict.Result) {
	t.Helper()
	store := verdict.Store{Dir: t.TempDir()}
	if err := os.CopyFS(store.Dir, os.DirFS("testdata/"+release)); err != nil {
		t.Fatal(err)
	}
	all, err := store.List()
	if err != nil || len(all) != 1 {
		t.Fatalf("there are %d tries: %v", len(all), err)
	}
	return store, all[0]
}

func TestStoriesOfEarlierReleases(t *testing.T) {
	store, r := openEarlier(t)
	for n, want := range map[int][]story.Change{
		3:  {story.Started, story.Killed, story.Started},
		13: {story.Started, story.Interrupted, story.Exited, story.Started},
		21: {story.Started, story.Paused, story.Started, story.Resumed, story.Exited},
	} {
		lines, err := store.Story(r.Try, n)
		if err != nil {
			t.Fatal(err)
		}
		var got []story.Change
		for _, l := range lines {
			if l.API == "" {
				got = append(got, l.Change)
			}
			if l.Act == "" != (l.Fault == "") {
				t.Errorf("run %d: the act of the fault %q is %q", n, l.Fault, l.Act)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("run %d: what happened to the program is %q, want %q", n, got, want)
		}
	}
}

func TestRunsOfEarlierReleasesAreShown(t *testing.T) {
	store, r := openEarlier(t)
	shows(t, r, 13, store)
	shows(t, r, 21, store)
	s := readPage(t, filepath.Join(store.RunFolder(r.Try, 21), report.PageFile))
	if s.Finding.Starts != 2 || !slices.ContainsFunc(s.Events, func(e event.Event) bool { return e.Client == "kgo #2" }) {
		t.Errorf("the %d starts are not told apart", s.Finding.Starts)
	}
	held := slices.IndexFunc(s.Events, func(e event.Event) bool { return e.Kind == event.Fault })
	// both instances have sent such a request
	if said := s.Why[fmt.Sprintf("request:%d", s.Events[held].N)]; !strings.Contains(said.Text, "UNKNOWN_MEMBER_ID") {
		t.Errorf("the request that was held is explained as %q", said.Text)
	}
	var said strings.Builder
	if err := report.HTML(r, &said, func(n int) ([]story.Line, error) { return store.Story(r.Try, n) }); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"The program is killed (SIGKILL)", "The program is asked to end (SIGTERM)", "Writes order-1 to receipts; the request is delayed",
	} {
		if !strings.Contains(said.String(), want) {
			t.Errorf("the report does not say %q", want)
		}
	}
}

func TestARunOfAnEarlierReleaseIsRepeated(t *testing.T) {
	t.Parallel()
	store, r := openEarlier(t)
	r.Settings.Program = settingsOf(t, "after").Program
	run, err := Again(t.Context(), Options{Store: store}, r, 13)
	if err != nil || run.Outcome != verdict.Broken {
		t.Errorf("%s: %s, %v; want it to double a record again", run.What, run.Result(), err)
	}
}

func TestAStoredRunWithARepeatedRequestIsRepeated(t *testing.T) {
	t.Parallel()
	store, r := openEarlier(t)
	r.Settings.Program = settingsOf(t, "after").Program
	r.Tried[2] = verdict.Run{N: 3, Outcome: verdict.Kept}
	r.Tried[2].Failure = plan.Failure{Act: "repeat", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	run, err := Again(t.Context(), Options{Store: store}, r, 3)
	if err != nil || run.Outcome != verdict.Kept || !strings.Contains(run.What, "reached the broker twice") {
		t.Errorf("%s: %s, %v", run.What, run.Result(), err)
	}
}

// The stored results of an oncelog try from release 4ee7413, which kept only the number of each record's results and
// not their values, can still be shown, checked against --expect and repeated.
func TestATryWithoutValuesIsShownAndRepeated(t *testing.T) {
	t.Parallel()
	store, r := openRelease(t, "4ee7413")
	n := r.Effects[0].DoubledRun
	says(t, r, "stdout  AT LEAST ONCE SO FAR", "in stdout twice")
	shows(t, r, n, store)
	if r.Fails(verdict.AtLeastOnce) != "" || r.Fails(verdict.EffectivelyOnce) == "" {
		t.Errorf("--expect at-least-once: %q; effectively-once: %q", r.Fails(verdict.AtLeastOnce), r.Fails(verdict.EffectivelyOnce))
	}
	r.Settings.Program = settingsOf(t, "printer").Program
	run, err := Again(t.Context(), Options{Store: store}, r, n)
	if err != nil || !repeats(&run, &r.Tried[n-1]) {
		t.Errorf("%s: %s, %v; want it to double a record again", run.What, run.Result(), err)
	}
}

// The same holds for a try with --calls from release a9fa025, which stored neither the program's pace nor its groups.
func TestATryWithCallsIsShownAndRepeated(t *testing.T) {
	t.Parallel()
	store, r := openRelease(t, "a9fa025")
	n := r.Effects[0].DoubledRun
	says(t, r, "PAY  AT LEAST ONCE SO FAR", "reached PAY twice")
	shows(t, r, n, store)
	if r.Fails(verdict.AtLeastOnce) != "" || r.Fails(verdict.EffectivelyOnce) == "" {
		t.Errorf("--expect at-least-once: %q; effectively-once: %q", r.Fails(verdict.AtLeastOnce), r.Fails(verdict.EffectivelyOnce))
	}
	r.Settings.Program = append(settingsOf(t, "pays").Program, "process")
	run, err := Again(t.Context(), Options{Store: store}, r, n)
	if err != nil || !repeats(&run, &r.Tried[n-1]) {
		t.Errorf("%s: %s, %v; want it to double a record again", run.What, run.Result(), err)
	}
}
