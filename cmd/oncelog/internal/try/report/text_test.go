package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// If oncelog try tried only some of the planned failures, its text, HTML and JUnit reports say so, and a guarantee that
// the other failures could break counts as unproven.
func TestAVerdictThatWasCutShort(t *testing.T) {
	for name, c := range map[string]struct {
		planned    int
		runs       []verdict.Run
		text       string
		unprovenBy verdict.Guarantee // the weakest guarantee that --expect must not accept silently
	}{
		"all were tried": {
			2, []verdict.Run{judged(1, verdict.Broken, 1, 0), judged(2, verdict.Missed, 0, 0)}, // at a step like the first
			"AT MOST ONCE   records were lost in 1 of 1 run, and never duplicated\n", "",
		},
		"lost": {
			27, []verdict.Run{judged(1, verdict.Broken, 1, 0), judged(2, verdict.Kept, 0, 0)},
			"AT MOST ONCE SO FAR   records were lost in 1 of 2 runs\n", verdict.AtMostOnce,
		},
		"duplicated": {
			27, []verdict.Run{judged(1, verdict.Broken, 0, 1), judged(2, verdict.Late, 0, 0)},
			"AT LEAST ONCE SO FAR   records were duplicated in 1 of 1 run\n", verdict.AtLeastOnce,
		},
		"neither": {
			3, []verdict.Run{judged(1, verdict.Kept, 0, 0)}, "EFFECTIVELY ONCE SO FAR   no record was lost or duplicated in 1 run\n",
			verdict.AtMostOnce,
		},
		"both": {
			3, []verdict.Run{judged(1, verdict.Broken, 1, 1)},
			"NO GUARANTEE   records were lost in 1 of 1 run, and duplicated in 1\n", "",
		},
	} {
		r := &verdict.Result{Planned: c.planned, Tried: c.runs}
		r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
		r.LeaveOpen()
		var text, page, cases strings.Builder
		Write(r, &text)
		if !strings.Contains(text.String(), c.text) {
			t.Errorf("%s: %s\nwant %s", name, text.String(), c.text)
		}
		if got := strings.Contains(text.String(), fmt.Sprintf("Not checked: %d of", r.Untried)); got != (c.unprovenBy != "") {
			t.Errorf("%s: the text names untried failures: %t", name, got)
		}
		lines := func(int) ([]story.Line, error) { return nil, nil }
		if err := errors.Join(HTML(r, &page, lines), JUnit(r, &cases, "")); err != nil {
			t.Fatal(err)
		}
		for _, written := range []string{page.String(), cases.String()} {
			if got := strings.Contains(written, r.Shortfall()); got != (r.Untried > 0) {
				t.Errorf("%s: the report says that it was cut short: %t", name, got)
			}
		}
		if c.unprovenBy != "" && r.Unproven(c.unprovenBy) == "" || c.unprovenBy == "" && r.Unproven(verdict.EffectivelyOnce) != "" {
			t.Errorf("%s: --expect %s: %q", name, c.unprovenBy, r.Unproven(c.unprovenBy))
		}
	}
}

// The text report of oncelog try prints exactly one "Why" line for losses and one for duplicates, even if several runs
// have the same cause. If one run shows both, the lines are labeled.
func TestEachProofHasOneReason(t *testing.T) {
	cause := func(name string, run int, harm judge.Harm) judge.Cause {
		return judge.Cause{Name: name, Run: run, Harm: harm, What: name + ".", Effects: []string{"receipts"}}
	}
	lost, doubled := judged(1, verdict.Broken, 1, 1), judged(2, verdict.Broken, 0, 1)
	lost.Causes = []judge.Cause{cause("lost", 1, judge.Lost), cause("doubled", 1, judge.Doubled)}
	doubled.Causes = []judge.Cause{cause("doubled", 2, judge.Doubled)}
	for name, c := range map[string]struct {
		runs []verdict.Run
		want []string
	}{
		"two runs":             {[]verdict.Run{lost, doubled}, []string{"  Why: lost. ", "  Why: doubled. "}},
		"one run that is both": {[]verdict.Run{lost}, []string{"  Why lost: lost. ", "  Why duplicated: doubled. "}},
	} {
		r := &verdict.Result{Tried: c.runs}
		r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
		var text strings.Builder
		Write(r, &text)
		var got []string
		for line := range strings.Lines(text.String()) {
			if strings.HasPrefix(line, "  Why") {
				got = append(got, strings.TrimSuffix(line, "\n"))
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// oneReceipt is the result of a program in a run without a failure.
var oneReceipt = []judge.Yield{{Effect: "receipts", Counts: map[string]int{"a": 1}}}

// judged returns run number n with the given outcome and numbers of lost and duplicated records.
func judged(n int, outcome verdict.Outcome, lost, doubled int) verdict.Run {
	r := verdict.Run{N: n, Outcome: outcome, Failure: plan.Failure{Act: plan.KillBefore}}
	if lost+doubled > 0 {
		r.Effects = []judge.Wrong{{Effect: "receipts", Lost: make([]string, lost), Doubled: make([]string, doubled)}}
	}
	return r
}

func TestWhatFailsExpect(t *testing.T) {
	with := func(r verdict.Run, change func(*verdict.Run)) verdict.Run {
		change(&r)
		return r
	}
	kept, doubled := judged(1, verdict.Kept, 0, 0), judged(1, verdict.Broken, 0, 1)
	stops := with(judged(2, verdict.Broken, 0, 0), func(r *verdict.Run) { r.Stops = &judge.Stop{Record: "a"} })
	differs := with(judged(2, verdict.Broken, 0, 0),
		func(r *verdict.Run) { r.Effects = []judge.Wrong{{Effect: "receipts", Differs: []string{"a"}}} })
	counter := with(judged(1, verdict.Broken, 0, 0), func(r *verdict.Run) {
		r.Effects = []judge.Wrong{{Effect: "receipts", Differs: []string{"a"}, Values: []judge.Value{{Key: "a", Overshoots: true}}}}
	})
	reordered := with(judged(2, verdict.Kept, 0, 0),
		func(r *verdict.Run) { r.Effects = []judge.Wrong{{Effect: "receipts", Reordered: []string{"a"}}} })
	unfinished := with(judged(2, verdict.Late, 0, 0), func(r *verdict.Run) { r.Unfinished = true })
	missed := with(judged(2, verdict.Missed, 0, 0), func(r *verdict.Run) { r.Failure.Step.API = "EndTxn" })
	for name, c := range map[string]struct {
		runs             []verdict.Run
		title            string
		guarantee        verdict.Guarantee
		atLeast, exactly bool // --expect passes
	}{
		"stops":                   {[]verdict.Run{kept, stops}, "STOPS", "", false, false},
		"stops, and duplicates":   {[]verdict.Run{doubled, stops}, "AT LEAST ONCE, AND STOPS", verdict.AtLeastOnce, false, false},
		"differs":                 {[]verdict.Run{kept, differs}, "DIFFERS", "", false, false},
		"differs, and duplicates": {[]verdict.Run{doubled, differs}, "AT LEAST ONCE", verdict.AtLeastOnce, false, false},
		"a counter":               {[]verdict.Run{counter}, "DIFFERS", "", true, false},
		"a counter, and a status": {[]verdict.Run{counter, differs}, "DIFFERS", "", false, false},
		"another order":           {[]verdict.Run{kept, reordered}, "EFFECTIVELY ONCE", verdict.EffectivelyOnce, true, true},
		"a run did not end":       {[]verdict.Run{kept, unfinished}, "EFFECTIVELY ONCE SO FAR", verdict.EffectivelyOnce, false, false},
		"a crash before the step": {[]verdict.Run{kept, judged(2, verdict.Crashed, 0, 0)}, "EFFECTIVELY ONCE SO FAR", verdict.EffectivelyOnce,
			true, true},
		"a step never came": {[]verdict.Run{kept, missed}, "EFFECTIVELY ONCE SO FAR", verdict.EffectivelyOnce, true, true},
	} {
		r := &verdict.Result{Planned: len(c.runs), Tried: c.runs}
		r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
		r.LeaveOpen()
		e := r.Effects[0]
		atLeast, exactly := r.Fails(verdict.AtLeastOnce) == "", r.Fails(verdict.EffectivelyOnce) == ""
		if e.Title() != c.title || e.Guarantee != c.guarantee || atLeast != c.atLeast || exactly != c.exactly {
			t.Errorf("%s: %s (%q); at-least-once passes: %t, effectively-once: %t", name, e.Title(), e.Guarantee, atLeast, exactly)
		}
		if why := r.Fails(verdict.AtMostOnce); c.title == "DIFFERS" && !strings.Contains(why, "--ignore") {
			t.Errorf("%s: at-most-once fails with %q", name, why)
		}
		for expected, passes := range map[verdict.Guarantee]bool{verdict.AtLeastOnce: c.atLeast, verdict.EffectivelyOnce: c.exactly} {
			var cases strings.Builder
			isShown := passes && r.Unproven(expected) == ""
			if err := JUnit(r, &cases, expected); err != nil || strings.Contains(cases.String(), "<failure") == isShown {
				t.Errorf("%s: JUnit disagrees with the exit code (%v):\n%s", name, err, cases.String())
			}
		}
		if text, err := json.Marshal(e); err != nil || strings.Contains(string(text), `"guarantee"`) != (c.guarantee != "") {
			t.Errorf("%s: %s, %v", name, text, err)
		}
	}
}

// JSON, JUnit and HTML name the kinds of failure that were not tried, did not happen, or did not end.
func TestKindsThatWereNotTriedAreNamed(t *testing.T) {
	atDB := func(act plan.Act) plan.Failure {
		return plan.Failure{Act: act, Step: story.Step{API: story.APIRequest, Service: "DB"}}
	}
	planned := []plan.Failure{{Act: plan.KillBefore}, {Act: "zombie"}, atDB("down"), atDB(plan.KillBefore), {Act: plan.KillBefore}}
	r := &verdict.Result{Tried: []verdict.Run{
		{N: 1, Failure: planned[0], Outcome: verdict.Kept},
		{N: 2, Failure: planned[1], Outcome: verdict.Missed},
		{N: 3, Failure: planned[2], Outcome: verdict.Late, Unfinished: true},
	}}
	r.SetPlan(planned)
	r.Effects, r.Runs = verdict.Tally(oneReceipt, r.Tried)
	r.LeaveOpen()
	var text, cases, page, object strings.Builder
	Write(r, &text)
	noStory := func(int) ([]story.Line, error) { return nil, nil }
	if err := errors.Join(JUnit(r, &cases, ""), HTML(r, &page, noStory), json.NewEncoder(&object).Encode(r)); err != nil {
		t.Fatal(err)
	}
	if brief := text.String() + r.Unproven(verdict.AtLeastOnce); strings.Contains(brief, "zombie") {
		t.Errorf("the terminal gets internal names: %s", brief)
	}
	for _, written := range []string{cases.String(), page.String()} {
		if !strings.Contains(written, "Never tried at the broker: zombie. Never tried at DB: down, kill-before.") {
			t.Errorf("the kinds are not named in %s", written)
		}
	}
	if want := `"untried_kinds":[{"act":"zombie"},{"act":"down","service":"DB"},`; !strings.Contains(object.String(), want) {
		t.Errorf("%s lacks %s", object.String(), want)
	}
}

func TestOnlyItsOwnCauseReplacesTheStepsOfADuplicate(t *testing.T) {
	for harm, want := range map[judge.Harm]bool{judge.Doubled: false, judge.Lost: true, judge.Aborted: true} {
		r := &verdict.Run{
			Effects: []judge.Wrong{{Effect: "receipts", Doubled: []string{"order-1"}}},
			Causes:  []judge.Cause{{Harm: harm, Effects: []string{"receipts"}}},
		}
		if AddSteps(r, nil); (len(r.Effects[0].Steps) > 0) != want {
			t.Errorf("with a cause of the harm %q, the steps are %q", harm, r.Effects[0].Steps)
		}
		if text := strings.Join(r.Effects[0].Steps, " "); strings.Contains(text, "do not show why") != (harm == judge.Lost) {
			t.Errorf("with a cause of the harm %q, the steps end wrongly: %s", harm, text)
		}
	}
}
