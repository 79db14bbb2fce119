package verdict

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// withoutSituation returns a run with the failure act, in which the program only started.
func withoutSituation(n int, act plan.Act, lost int) Run {
	r := judged(n, map[bool]Outcome{false: Kept, true: Broken}[lost > 0], lost, 0)
	r.Failure.Act = act
	r.RequireSituation(&judge.Observation{Story: []story.Line{{Program: 1, Change: story.Started}}})
	return r
}

// documentedActs returns the kinds of failure in the manual's table. A test of package plan shows that it has all.
func documentedActs(t *testing.T) (all []plan.Act) {
	t.Helper()
	page, err := os.ReadFile("../../../../../docs/reference/try.md")
	_, table, found := strings.Cut(string(page), "\n## What fails\n")
	if err != nil || !found {
		t.Fatalf("the manual has no table of failures: %v", err)
	}
	for word := range strings.SplitSeq(table, "`") {
		if _, err := plan.KindOf(plan.Act(word)); err == nil && !slices.Contains(all, plan.Act(word)) {
			all = append(all, plan.Act(word))
		}
	}
	return all
}

func TestNoKindOfFailureCountsWithoutItsSituation(t *testing.T) {
	for _, act := range documentedActs(t) {
		if r := withoutSituation(1, act, 0); !r.LacksSituation() || r.Judged() || r.Problem == "" {
			t.Errorf("%s is %s; give its row Needs", act, r.Outcome)
		}
		harmed := &Result{Tried: []Run{withoutSituation(1, act, 1)}}
		if effects, _ := Tally(oneReceipt, harmed.Tried); effects[0].Lost != 1 || len(harmed.TriedInBrief()) > 0 {
			t.Errorf("%s: the loss must count, but not as that kind: %+v, %q", act, effects[0], harmed.TriedInBrief())
		}
	}
}

func TestARunWithoutItsSituationKeepsTheExitCode(t *testing.T) {
	crash := map[string]judge.Situations{"receipts": judge.CrashBeforeWrite | judge.CrashAfterWrite}
	for _, acts := range [][]plan.Act{{plan.Pause}, {plan.KillBefore, plan.KillBefore}, {plan.TxnInput, plan.TxnInputStop}} {
		r := new(Result)
		r.Settings.Inputs, r.Settings.TransactionalInput = []string{"orders"}, acts[0] == plan.TxnInput
		var planned []plan.Failure
		for i, act := range acts {
			planned = append(planned, plan.Failure{Act: act})
			r.Tried = append(r.Tried, Run{N: i + 1, Outcome: Kept, Failure: planned[i]})
		}
		last := &r.Tried[len(acts)-1]
		*last = withoutSituation(last.N, last.Failure.Act, 0)
		last.Situations = crash
		r.SetPlan(planned)
		r.SetTransactions(planned)
		r.Effects, r.Runs = Tally(oneReceipt, r.Tried)
		r.LeaveOpen()
		r.RequireEvidence()
		if got := r.Effects[0].Verdict(); got != "effectively-once so far" || r.Unproven(EffectivelyOnce) == "" {
			t.Errorf("%s: the verdict is %s", acts, got)
		}
		if why := r.Fails(EffectivelyOnce); why != "" || r.HasNoRun() || r.HasTooFewRuns() {
			t.Errorf("%s: the try fails: %s", acts, why)
		}
	}
}

func TestADuplicateOfARebalanceIsCitedFirst(t *testing.T) {
	for _, c := range []struct {
		acts  []plan.Act
		exits bool
		lost  int
		want  int
	}{
		{[]plan.Act{plan.KillBefore, "rebalance-amid-input"}, false, 0, 2},
		{[]plan.Act{plan.KillBefore, "rebalance"}, false, 0, 2},
		{[]plan.Act{"rebalance", "rebalance-amid-input", plan.KillBefore}, false, 0, 2},
		{[]plan.Act{plan.KillBefore, "rebalance-amid-input"}, true, 0, 1},
		{[]plan.Act{plan.KillBefore, "rebalance-amid-input"}, false, 1, 1},
	} {
		var runs []Run
		for i, act := range c.acts {
			runs = append(runs, judged(i+1, Broken, c.lost, 1-c.lost))
			runs[i].Failure.Act, runs[i].Changes = act, []story.Change{story.Started}
			if c.exits {
				runs[i].Changes = append(runs[i].Changes, story.Exited)
			}
		}
		if effects, _ := Tally(oneReceipt, runs); effects[0].DoubledRun+effects[0].LostRun != c.want {
			t.Errorf("%+v: %+v", c, effects[0])
		}
	}
}

func TestTheGapsOfABacklog(t *testing.T) {
	for want, run := range map[string]Run{
		"":                           {Outcome: Kept, Rejected: 4, Failure: plan.Failure{Records: plan.BacklogRecords}},
		"more than 300 records":      {Outcome: Kept, Rejected: 4, Failure: plan.Failure{Records: 300}},
		"a second rejected write":    {Outcome: Kept, Rejected: 1, Failure: plan.Failure{Records: plan.BacklogRecords}},
		"give no repeatable result)": {Outcome: Untried, Unrepeatable: true},
	} {
		run.Failure.Act = plan.Backlog
		own, _ := (&Result{Tried: []Run{run}}).UncheckedInBrief()
		own = slices.DeleteFunc(own, func(gap string) bool { return !strings.Contains(gap, "backlog") })
		if len(own) != min(len(want), 1) || !strings.Contains(strings.Join(own, ""), want) {
			t.Errorf("the gaps are %q, want %q", own, want)
		}
	}
}

func TestAFlagThatLeavesOutTheBacklogIsNamed(t *testing.T) {
	for flag, change := range map[string]func(*config.Settings){
		"":          func(*config.Settings) {},
		"--data":    func(s *config.Settings) { s.Data = "orders.jsonl" },
		"--records": func(s *config.Settings) { s.RecordsIsDefault = false },
		"--effects": func(s *config.Settings) { s.Effects = []string{"stdout"} },
		"--calls":   func(s *config.Settings) { s.Calls = []string{"PAY"} },
		"--uses":    func(s *config.Settings) { s.Uses = []string{"DB"} },
		"--before":  func(s *config.Settings) { s.Before = "true" },
	} {
		r := &Result{Settings: config.Settings{Inputs: []string{"orders"}, RecordsIsDefault: true}, Effects: []Effect{{}}}
		change(&r.Settings)
		own, _ := r.UncheckedInBrief()
		if slices.Contains(own, "a backlog (not with "+flag+")") != (flag != "") {
			t.Errorf("with %q, the gaps are %q", flag, own)
		}
	}
}

func TestOnlyLongOutagesNeedsItsEvidence(t *testing.T) {
	for name, change := range map[string]func(*Result){
		"":                        func(*Result) {},
		"no lost record was sent": func(r *Result) { r.Tried[0].LostUnsent = true },
		"no run with a backlog":   func(r *Result) { r.UntriedKinds = []plan.Case{{Act: plan.Backlog}} },
	} {
		r := &Result{Tried: []Run{judged(1, Broken, 1, 0), judged(2, Kept, 0, 0)}}
		r.Tried[0].Failure.Act, r.Tried[1].Failure.Act = "reject-long", "reject"
		r.Tried[1].Situations = map[string]judge.Situations{"receipts": judge.FailedWrite | judge.CrashBeforeWrite}
		if change(r); r.losesOnlyInLongOutages("receipts") != (name == "") {
			t.Errorf("%q: %t", name, name != "")
		}
	}
}

func TestAnUnfinishedBacklogKeepsTheExitCode(t *testing.T) {
	for act, fails := range map[plan.Act]bool{plan.Backlog: false, "reject": true} {
		r := &Result{Tried: []Run{{N: 1, Outcome: Late, Unfinished: true, Failure: plan.Failure{Act: act}}}}
		if why := r.Fails(AtLeastOnce); (why != "") != fails {
			t.Errorf("%s: %q", act, why)
		}
	}
}

func TestOnlyAProgramWithATimerIsToldToShortenIt(t *testing.T) {
	for _, hasTimer := range []bool{false, true} {
		r := &Result{Tried: []Run{{WaitCutShort: true, Failure: plan.Failure{Act: plan.Backlog}}}, Effects: []Effect{{}}}
		r.Learned.CommitsLast, r.Learned.CommitsLate = true, hasTimer
		if g := r.timerGaps()[0]; strings.Contains(g.brief+g.text, "interval") != hasTimer {
			t.Errorf("%t: %+v", hasTimer, g)
		}
	}
}

func TestTheSizeOfABacklogIsNoGapAfterALoss(t *testing.T) {
	for _, lost := range [][]int{{0}, {1}, {1, 0}, {1, 1}} {
		r := &Result{Tried: []Run{{Outcome: Kept, Rejected: 4, Failure: plan.Failure{Act: plan.Backlog, Records: 300}}}}
		for _, n := range lost {
			r.Effects = append(r.Effects, Effect{Lost: n})
		}
		if gaps := r.backlogGaps(); (len(gaps) > 0) != slices.Contains(lost, 0) {
			t.Errorf("with the losses %v, the gaps are %q", lost, gaps)
		}
	}
}

func TestOnlyAHarmThatIsKnownAddsNothing(t *testing.T) {
	after := func(act plan.Act, lost, doubled int) []Run {
		r := judged(1, Broken, lost, doubled)
		r.Failure.Act = act
		return []Run{r}
	}
	stops, differs := judged(2, Broken, 0, 1), judged(2, Broken, 0, 1)
	stops.Stops, differs.Effects[0].Differs = new(judge.Stop), []string{"a"}
	for name, c := range map[string]struct {
		run    Run
		others []Run
		want   bool
	}{
		"a known duplicate":      {judged(2, Broken, 0, 1), after(plan.KillBefore, 0, 1), true},
		"a known loss":           {judged(2, Broken, 1, 0), after(plan.KillBefore, 1, 0), true},
		"a new duplicate":        {judged(2, Broken, 0, 1), after(plan.KillBefore, 1, 0), false},
		"a new loss":             {judged(2, Broken, 1, 1), after(plan.KillBefore, 0, 1), false},
		"a loss without outage":  {judged(2, Broken, 1, 0), after("reject-long", 1, 0), false},
		"a loss of an old group": {judged(2, Broken, 1, 0), after(plan.KillNewGroup, 1, 0), false},
		"a stop":                 {stops, after(plan.KillBefore, 1, 1), false},
		"a value":                {differs, after(plan.KillBefore, 1, 1), false},
	} {
		if got := c.run.AddsNothingTo(c.others); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
