package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// oneReceipt is the result of a program in a run without a failure.
var oneReceipt = []judge.Yield{{Effect: "receipts", Counts: map[string]int{"a": 1}}}

// judged returns run number n with the given outcome and numbers of lost and duplicated records.
func judged(n int, outcome Outcome, lost, doubled int) Run {
	r := Run{N: n, Outcome: outcome, Failure: plan.Failure{Act: plan.KillBefore}}
	if lost+doubled > 0 {
		r.Effects = []judge.Wrong{{Effect: "receipts", Lost: make([]string, lost), Doubled: make([]string, doubled)}}
	}
	return r
}

// A duplicate that only read_uncommitted consumers see, from an aborted transaction, is counted as Uncommitted, and the
// verdict stays EffectivelyOnce.
func TestUncommittedRecordsKeepTheGuarantee(t *testing.T) {
	once := map[string]int{"a": 1}
	wrong := judge.Compare([]judge.Yield{{Effect: "receipts", Counts: once, Raw: once}},
		[]judge.Yield{{Effect: "receipts", Counts: once, Raw: map[string]int{"a": 2}}})
	if len(wrong) != 1 || wrong[0].Broken() || !slices.Equal(wrong[0].Uncommitted, []string{"a"}) {
		t.Fatalf("%v, want a to be there uncommitted as well", wrong)
	}
	effects, _ := Tally(oneReceipt, []Run{{N: 1, Outcome: Kept, Failure: plan.Failure{Act: plan.KillBefore}, Effects: wrong}})
	if e := effects[0]; e.Guarantee != EffectivelyOnce || e.Uncommitted != 1 {
		t.Errorf("%+v", e)
	}
}

func TestJudge(t *testing.T) {
	replaced := judged(1, Broken, 0, 1)
	replaced.Failure.Act = "zombie"
	for name, c := range map[string]struct {
		judged              int
		runs                []Run
		want                Guarantee
		lostRun, doubledRun int
	}{
		"neither":           {1, []Run{judged(1, Kept, 0, 0)}, EffectivelyOnce, 0, 0},
		"lost":              {3, []Run{judged(1, Broken, 3, 0), judged(2, Broken, 1, 0), judged(3, Broken, 1, 0)}, AtMostOnce, 2, 0},
		"doubled":           {2, []Run{judged(1, Kept, 0, 0), judged(2, Broken, 0, 1)}, AtLeastOnce, 0, 2},
		"a second instance": {2, []Run{replaced, judged(2, Broken, 0, 3)}, AtLeastOnce, 0, 2},
		"both":              {2, []Run{judged(1, Broken, 1, 0), judged(2, Broken, 0, 1)}, None, 1, 2},
		"other failures do not count": {1, []Run{judged(1, Kept, 0, 0), judged(2, Crashed, 5, 0), judged(3, Late, 5, 0),
			judged(4, Missed, 0, 0)}, EffectivelyOnce, 0, 0},
	} {
		effects, n := Tally(oneReceipt, c.runs)
		e := effects[0]
		if e.Guarantee != c.want || e.LostRun != c.lostRun || e.DoubledRun != c.doubledRun {
			t.Errorf("%s: %s by runs %d and %d, want %s by %d and %d", name, e.Guarantee, e.LostRun, e.DoubledRun, c.want, c.lostRun, c.doubledRun)
		}
		if n != c.judged {
			t.Errorf("%s: judged %d runs, want %d", name, n, c.judged)
		}
	}
}

// HasTooFewRuns is true if fewer than minRuns runs were judged and none showed a fault, unless all failures were tried
// or the user asked for no more. --expect must not pass on so few.
func TestFewRunsNameNoGuarantee(t *testing.T) {
	for name, c := range map[string]struct {
		planned, limit int
		runs           []Run
		want           bool
	}{
		"the time was over":         {30, 0, []Run{judged(1, Kept, 0, 0)}, true},
		"all were tried":            {1, 0, []Run{judged(1, Kept, 0, 0)}, false},
		"the user wants no more":    {30, 1, []Run{judged(1, Kept, 0, 0)}, false},
		"the user wanted more":      {30, 20, []Run{judged(1, Kept, 0, 0)}, true},
		"the others crashed":        {30, 2, []Run{judged(1, Kept, 0, 0), judged(2, Crashed, 0, 0)}, true},
		"one run shows a fault":     {30, 0, []Run{judged(1, Broken, 1, 0)}, false},
		"enough are without faults": {30, 0, slices.Repeat([]Run{judged(1, Kept, 0, 0)}, minRuns), false},
	} {
		r := &Result{Planned: c.planned, Tried: c.runs, Settings: config.Settings{Runs: c.limit}, CutShort: len(c.runs) < c.limit}
		r.Effects, r.Runs = Tally(oneReceipt, r.Tried)
		r.LeaveOpen()
		if got := r.HasTooFewRuns(); got != c.want {
			t.Errorf("%s: there are too few runs: %t, want %t", name, got, c.want)
		}
	}
}

func TestAlike(t *testing.T) {
	lost, doubled := []judge.Wrong{{Effect: "receipts", Lost: []string{"order-1"}}},
		[]judge.Wrong{{Effect: "receipts", Doubled: []string{"order-1"}}}
	both := []judge.Wrong{{Effect: "receipts", Lost: []string{"order-2"}, Doubled: []string{"order-3"}}}
	elsewhere := []judge.Wrong{{Effect: "mails", Lost: []string{"order-1"}}}
	for _, c := range []struct {
		a, b []judge.Wrong
		want bool
	}{{lost, lost, true}, {lost, both, true}, {doubled, both, true}, {lost, doubled, false}, {lost, elsewhere, false}, {lost, nil, false}} {
		if got := Alike(c.a, c.b); got != c.want {
			t.Errorf("%v and %v are alike: %t, want %t", c.a, c.b, got, c.want)
		}
	}
}

func TestKeeps(t *testing.T) {
	order := []Guarantee{None, AtMostOnce, AtLeastOnce, EffectivelyOnce}
	for _, is := range order {
		for _, expected := range order {
			want := is == expected || is == EffectivelyOnce || expected == None
			if got := is.Keeps(expected); got != want {
				t.Errorf("%s keeps %s: %v", is, expected, got)
			}
		}
	}
}

// notes reports how many runs never reached their injected failure, and names the first of them.
func TestRunsWithoutTheirFailureAreCounted(t *testing.T) {
	r := &Result{Tried: []Run{judged(1, Kept, 0, 0), judged(2, Missed, 0, 0), judged(3, Missed, 0, 0)}}
	r.Tried[1].What = "killed"
	if got := Notes(r); len(got) != 1 || !strings.HasPrefix(got[0], "2 runs ") || !strings.Contains(got[0], "run 2 (killed)") {
		t.Errorf("%q", got)
	}
}

// simpler prefers a run with a plain kill to one with a rarer failure as the example, even if it duplicated more
// records. That number is random, and must not decide which cause is named.
func TestAKillExplainsBest(t *testing.T) {
	for _, act := range []plan.Act{"expire-locks", "stop", "rebalance", "zombie", plan.KillAnswered} {
		runs := []Run{
			{N: 1, Failure: plan.Failure{Act: act}, Effects: []judge.Wrong{{Doubled: []string{"a"}}}},
			{N: 2, Failure: plan.Failure{Act: plan.KillApplied}, Effects: []judge.Wrong{{Doubled: []string{"a", "b"}}}},
		}
		if got := simpler(runs, 1, 2, func(w judge.Wrong) int { return len(w.Doubled) }); got != 2 {
			t.Errorf("the run with %s is chosen, want the one with a kill", act)
		}
	}
}

func TestTheExampleRunHasACauseIfAnyHas(t *testing.T) {
	for _, harm := range []judge.Harm{judge.Lost, judge.Doubled} {
		for explained := 1; explained <= 3; explained++ {
			runs := []Run{judged(1, Broken, 1, 1), judged(2, Broken, 2, 2), judged(3, Broken, 3, 3)}
			runs[explained-1].Causes = []judge.Cause{{Name: "mistake", Run: explained, Harm: harm, Effects: []string{"receipts"}}}
			effects, _ := Tally(oneReceipt, runs)
			want := map[judge.Harm]int{judge.Lost: 1, judge.Doubled: 1}
			want[harm] = explained
			if e := effects[0]; e.LostRun != want[judge.Lost] || e.DoubledRun != want[judge.Doubled] || e.Cause != "mistake" {
				t.Errorf("run %d explains the harm %q, but the verdict is %+v", explained, harm, e)
			}
		}
	}
}

// If a program turns out never to commit, the verdict gives "never-commits" as the only cause of its duplicates.
func TestNeverCommittingIsTheOnlyCause(t *testing.T) {
	wrong := []judge.Wrong{{Effect: "receipts", Doubled: []string{"a"}}, {Effect: "stdout", Doubled: []string{"a"}}}
	causes := []judge.Cause{
		{Name: "output-and-offset-apart", Run: 1, Harm: judge.Doubled, Effects: []string{"receipts"}},
		{Name: "effect-and-offset-apart", Run: 1, Harm: judge.Doubled, Effects: []string{"stdout"}},
	}
	r := Result{Learned: plan.Learned{NeverCommits: true, Client: judge.Client{Name: "kafka-go"}}}
	r.Settings.Outputs = []string{"receipts"}
	r.Tried = []Run{{N: 1, Failure: plan.Failure{Act: plan.KillBefore}, Outcome: Broken, Effects: wrong, Causes: causes}}
	r.ExplainRestarts()
	effects, _ := Tally([]judge.Yield{oneReceipt[0], {Effect: "stdout", Counts: oneReceipt[0].Counts}}, r.Tried)
	for _, effect := range effects {
		if len(effect.Causes) != 1 || effect.Cause != "never-commits" || !strings.HasPrefix(effect.Causes[0].Advice, "Call CommitMessages") {
			t.Errorf("%s: %+v", effect.Name, effect.Causes)
		}
	}
}

func TestTheLossOfANewGroupIsCitedLast(t *testing.T) {
	for _, act := range []plan.Act{plan.KillApplied, "unavailable", "down-long", "down-killed"} {
		for rare := range 2 {
			runs := []Run{judged(1, Broken, 5, 0), judged(2, Broken, 5, 0)}
			runs[rare].Failure.Act, runs[1-rare].Failure.Act = plan.KillNewGroup, act
			runs[rare].Causes = []judge.Cause{{Name: "starts-at-end", Harm: judge.Lost, Effects: []string{"receipts"}}}
			if effects, _ := Tally(oneReceipt, runs); effects[0].LostRun != runs[1-rare].N {
				t.Errorf("the new group of run %d is cited instead of %s", rare+1, act)
			}
		}
	}
}

func TestCallsWithoutARecordAreNotCalledMissing(t *testing.T) {
	for service, want := range map[string]string{"API": "The requests to API named no input record", "OTHER": "Nothing was written to API"} {
		r := &Result{Empty: []string{"API"}, Learned: plan.Learned{Steps: []story.Step{{API: story.APICall, Service: service, Word: "POST"}}}}
		if got := Notes(r); !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnIgnoredErrorIsCitedBeforeACrash(t *testing.T) {
	for act, want := range map[plan.Act]int{plan.ServiceError: 2, "down": 2, "unavailable": 2, "down-long": 1, "down-killed": 1} {
		runs := []Run{judged(1, Broken, 1, 0), judged(2, Broken, 5, 0)}
		runs[1].Failure.Act = act
		for i, name := range []string{"commit-before-work", "ignores-service-error"} {
			runs[i].Causes = []judge.Cause{{Name: name, Harm: judge.Lost, Effects: []string{"receipts"}}}
		}
		if effects, _ := Tally(oneReceipt, runs); effects[0].LostRun != want {
			t.Errorf("%s: run %d is cited, want %d", act, effects[0].LostRun, want)
		}
	}
}

func TestALossThatCannotShowFailsExpect(t *testing.T) {
	r := rejudge(t, versionedUpsert.name)
	if why := r.Fails(EffectivelyOnce); why != "" {
		t.Fatal(why)
	}
	e := &r.Effects[0]
	r.Tried[1].Hidden = map[string]string{e.Name: "account-1"}
	if r.RequireEvidence(); e.Title() != "CANNOT TELL" || r.Fails(AtLeastOnce) == "" || r.Fails(AtMostOnce) != "" {
		t.Errorf("the verdict is %+v", e)
	}
}
