package try

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// freeAddress returns a loopback address with an unused port.
func freeAddress(t *testing.T) string {
	t.Helper()
	return fmt.Sprint("127.0.0.1:", unusedPort(t))
}

func TestAProgramWithAPortRunsAlone(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "server")
	s.Program = append(s.Program, freeAddress(t))
	s.Runs = 5
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	left := 0
	for _, run := range r.Tried {
		if run.Outcome == verdict.Untried {
			left++
		}
	}
	if r.Runs < 3 || left != 1 || r.Apart == "" || !strings.Contains(strings.Join(r.Notes, "\n"), "one after the other") {
		t.Errorf("%d runs could be judged, want all but the one with a second instance; they went apart because %q", r.Runs, r.Apart)
		tell(t, r)
	}
}

// Do stops after one run if the program under test works only once, and its error includes what the program printed.
func TestAProgramThatWorksOnce(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "once")
	s.Program = append(s.Program, filepath.Join(t.TempDir(), "lock"))
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err == nil || !strings.Contains(err.Error(), "lock: file exists") {
		t.Errorf("the try ended with %v; want what the program printed", err)
	}
	if len(r.Tried) != 1 {
		t.Errorf("%d runs were tried, want 1", len(r.Tried))
	}
}

// A budget that is used up ends the default plan only if the user has set it.
func TestTheDefaultBudgetTriesEachKind(t *testing.T) {
	t.Parallel()
	commit := func(act plan.Act, nth int) plan.Failure {
		return plan.Failure{Act: act, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: nth}}
	}
	failures := []plan.Failure{
		{Act: plan.Nothing}, commit(plan.KillBefore, 1), commit("lose-response", 1), commit(plan.KillApplied, 1),
	}
	for isDefault, want := range map[bool]int{true: 3, false: 0} {
		o := Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "after")}
		o.Settings.Budget, o.Settings.BudgetIsLeast = -time.Second, isDefault
		s := open(o, "try")
		defer s.guard.Close()
		if err := s.learn(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := s.tryAll(t.Context(), failures); s.result.Runs != want {
			t.Errorf("with the default budget %t, %d runs were judged, want %d (%v)", isDefault, s.result.Runs, want, err)
		}
	}
}

func TestATryEndsEarlyOnlyIfNoOutputHasAGuarantee(t *testing.T) {
	key := []string{"order-1"}
	outputs := []judge.Yield{{Effect: "a", Counts: map[string]int{key[0]: 1}}, {Effect: "b", Counts: map[string]int{key[0]: 1}}}
	r := &verdict.Result{Learned: plan.Learned{Yields: outputs}}
	q := &schedule{endsEarly: true, runs: []*verdict.Run{{N: 1, Failure: plan.Failure{Act: plan.Nothing}, Outcome: verdict.Kept}}}
	harms := []judge.Wrong{{Effect: "a", Lost: key}, {Effect: "b", Doubled: key}, {Effect: "a", Doubled: key}, {Effect: "b", Lost: key}}
	for _, w := range harms {
		if q.isSettled(r) {
			t.Errorf("the try ends before %s", w.String())
		}
		q.runs = append(q.runs, &verdict.Run{N: len(q.runs) + 1, Outcome: verdict.Broken, Effects: []judge.Wrong{w}})
	}
	if !q.isSettled(r) {
		t.Error("the try goes on")
	}
	if q.runs[4].Failure.Act = plan.KillNewGroup; q.isSettled(r) {
		t.Error("the loss of a new group ends the try")
	}
	q.runs[4].Failure.Act = plan.KillBefore
	for _, run := range q.runs {
		run.UnsentBatch = true
	}
	relay := *r
	relay.Learned.Remembers, relay.Settings.Outputs = true, []string{"a"}
	if q.isSettled(&relay) {
		t.Error("the try ends although the missing records may only wait for a lease")
	}
	if q.runs[4].Beside = true; q.isSettled(r) {
		t.Error("a run beside the verdict ends the try")
	}
}

func TestASettledTryLeavesOutInputFromTransactions(t *testing.T) {
	key := []string{"order-1"}
	s := &session{result: new(verdict.Result), Store: verdict.Store{Dir: t.TempDir()}}
	s.result.Settings.Inputs = []string{"orders"}
	s.result.Learned.Yields = []judge.Yield{{Effect: "a", Counts: map[string]int{key[0]: 1}}}
	q := &schedule{endsEarly: true}
	q.add([]plan.Failure{{Act: plan.Nothing}, {Act: plan.KillBefore}, {Act: plan.TxnInput}, {Act: plan.TxnInputStop}})
	q.runs[0] = &verdict.Run{N: 1, Failure: q.failures[0], Outcome: verdict.Kept}
	q.runs[1] = &verdict.Run{N: 2, Outcome: verdict.Broken, Effects: []judge.Wrong{{Effect: "a", Lost: key, Doubled: key}}}
	if err := s.runMissing(t.Context(), q, 1); err != nil {
		t.Fatal(err)
	}
	s.result.Tried = q.listed(verdict.Settled)
	s.result.SetTransactions(q.failures)
	if n, what := s.result.Performed(), s.result.Transactions.What; n != 2 || !strings.Contains(what, verdict.Settled) {
		t.Errorf("%d runs took place, want 2; with input from transactions: %s", n, what)
	}
}

func TestOnlyRunsMakesTheRestRequired(t *testing.T) {
	for runs, want := range map[int]int{0: 1, 2: 3} {
		s := &session{result: new(verdict.Result)}
		s.Settings.Runs = runs
		q := &schedule{failures: []plan.Failure{{Act: plan.Nothing}}, runs: []*verdict.Run{{N: 1}}, until: time.Unix(1, 0)}
		if err := s.runRest(t.Context(), q, slices.Repeat([]plan.Failure{{Act: plan.KillBefore}}, 5)); err != nil || len(q.runs) != want {
			t.Errorf("--runs %d without time: %d runs are required, want %d (%v)", runs, len(q.runs), want, err)
		}
	}
}

// One failed --before costs one run. If it keeps failing, the try has no verdict that --expect could accept.
func TestASetupThatKeepsFailingEndsTheTry(t *testing.T) {
	t.Parallel()
	for works, want := range map[string]error{"-ne 8": nil, "-lt 8": errUnable} {
		s := settingsOf(t, "after")
		s.Runs = 8
		s.Before = fmt.Sprintf("cd %q && echo >> calls && test $(wc -l < calls) %s", t.TempDir(), works)
		r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
		if !errors.Is(err, want) || (len(r.Effects) == 0) != (want != nil) {
			t.Errorf("if --before works in the calls %s, the try ends with %v and the verdict %+v", works, err, r.Effects)
		}
	}
}
