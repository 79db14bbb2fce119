package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// hitBy returns a harmless run with the failure act at a step of api, in which the program was killed, paused and asked to end.
func hitBy(act plan.Act, api string) Run {
	r := Run{Failure: plan.Failure{Act: act, Step: story.Step{API: api}}, Outcome: Kept}
	r.Apply(&judge.Observation{Story: []story.Line{{Change: story.Killed}, {Change: story.Paused}, {Change: story.Interrupted}}})
	r.Situations = map[string]judge.Situations{"receipts": judge.Rebalance}
	return r
}

func TestEachKindOfFailureHasWordsIfItHappened(t *testing.T) {
	for _, act := range documentedActs(t) {
		words := func(change func(*Run)) []string {
			r := &Result{Tried: []Run{hitBy(act, story.APIRequest)}}
			change(&r.Tried[0])
			if act == plan.TxnInput && !r.Tried[0].Beside { // It has a result of its own.
				r.Settings.Inputs = []string{"orders"}
				r.SetTransactions(nil)
			}
			return r.TriedInBrief()
		}
		if got := words(func(*Run) {}); len(got) != 1 {
			t.Errorf("%s has the words %q; add it to one of the families", act, got)
		}
		for name, change := range map[string]func(*Run){
			"missed":     func(r *Run) { r.Outcome = Missed },
			"untried":    func(r *Run) { r.Outcome = Untried },
			"crashed":    func(r *Run) { r.Outcome = Crashed },
			"late":       func(r *Run) { r.Outcome = Late },
			"unfinished": func(r *Run) { r.Unfinished = true },
			"beside":     func(r *Run) { r.Beside = true },
		} {
			if got := words(change); len(got) > 0 {
				t.Errorf("%s, %s: %q", act, name, got)
			}
		}
	}
}

func TestAProgramThatExitedFirstHadNoCrash(t *testing.T) {
	for _, act := range []plan.Act{plan.KillBefore, "down-killed", "stop", "zombie"} {
		run := Run{Failure: plan.Failure{Act: act}, Outcome: Kept}
		run.Apply(&judge.Observation{Story: []story.Line{{Change: story.Started}, {Change: story.Exited}}})
		if got := (&Result{Tried: []Run{run}}).TriedInBrief(); len(got) > 0 {
			t.Errorf("%s: %q", act, got)
		}
	}
}

func TestEachServiceHasItsOwnFailures(t *testing.T) {
	long, cut := hitBy("down-long", story.APIRequest), hitBy("down-long", story.APICall)
	long.Outlasted, long.Outage, cut.Outlasted, cut.Outage = true, 30, true, 4.2
	runs := []Run{hitBy("throttled", story.APICall), hitBy(plan.KillBefore, "Produce"), hitBy(plan.KillApplied, story.APICall), long}
	more := append(slices.Clone(runs), cut)
	for want, runs := range map[string][]Run{
		"crashes, a database that is down, an HTTP service that returns an error, outages of up to 30s":           runs,
		"crashes, a database that is down, an HTTP service that is down or returns an error, outages of up to 4s": more,
	} {
		if got := strings.Join((&Result{Tried: runs}).TriedInBrief(), ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRowsOutOfOrderAreAGapOfARelay(t *testing.T) {
	for _, c := range []struct {
		api, record string
		want        bool
	}{{"Produce", "", true}, {"Produce", "order-1", false}, {"OffsetCommit", "", false}} {
		r := new(Result)
		r.Learned.Steps, r.Learned.ServiceSteps = []story.Step{{API: c.api}}, []plan.ServiceStep{{Word: "SELECT"}}
		r.Learned.NoteRelay([]story.Line{{API: story.APIRequest, Word: "SELECT", Record: c.record}})
		if own, _ := r.UncheckedInBrief(); strings.Contains(strings.Join(own, ";"), "commit out of order") != c.want {
			t.Errorf("%+v: the gaps are %q", c, own)
		}
	}
}

// A client with one connection can keep a run from its situation in every attempt, so that does not make the verdict "so far".
func TestARunThatBlockedItsSituationIsNamedAsAGap(t *testing.T) {
	for _, c := range []struct {
		act       plan.Act
		situation judge.Situations
		gap       string
	}{
		{"rebalance-amid-input", judge.Rebalance, "a rebalance during the work"},
		{plan.KillOvertaken, judge.PassableWrite, "while those of later records succeed"},
	} {
		for _, occurred := range []bool{true, false} {
			r := &Result{Tried: []Run{hitBy(c.act, "Produce")}, Planned: 1}
			r.Tried[0].Traits, r.Tried[0].Situations["receipts"] = judge.Consumes|judge.OutOfOrder, 0
			if occurred {
				r.Tried[0].Situations["receipts"] = c.situation
			}
			r.Effects, r.Runs = Tally(oneReceipt, r.Tried)
			r.LeaveOpen()
			r.Qualify()
			_, gaps := r.UncheckedInBrief()
			isNamed, isListed := strings.Contains(strings.Join(gaps, ";"), c.gap), slices.Contains(r.TriedInBrief(), "rebalances")
			if isNamed == occurred || isListed != (occurred && c.situation == judge.Rebalance) || len(r.Effects[0].Open) > 0 {
				t.Errorf("%s, %t: %s, with the gaps %q, has tried %q", c.act, occurred, r.Effects[0].Verdict(), gaps, r.TriedInBrief())
			}
		}
	}
}
