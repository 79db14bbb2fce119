package verdict

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

func TestAHazardIsNamedUntilARunHasHadItsSituation(t *testing.T) {
	for _, h := range hazards {
		if h.id == "repeated-event" || h.id == "poison-record" { // Their runs are not in Tried.
			continue
		}
		r := &Result{Tried: []Run{{Failure: plan.Failure{Act: plan.KillBefore}, Outcome: Kept}}, Effects: []Effect{{Name: "a"}}}
		check := func(when string, want bool) {
			r.Qualify()
			if got := slices.ContainsFunc(r.UncheckedHazards, func(c Caveat) bool { return c.ID == h.id }); got != want {
				t.Errorf("%s, %s: named %t", h.id, when, got)
			}
		}
		check("without its traits", h.applies == 0 && h.id != "database-error")
		run := &r.Tried[0]
		run.Traits = ^judge.Traits(0)
		if h.id == "rate-limit" {
			check("without --calls", false)
			r.Settings.Calls = []string{"PAY"}
		}
		if h.id == "database-error" {
			r.Settings.Uses, run.Failure.Step = []string{"DB"}, story.WriteStep("DB", true)
		}
		check("after a failure with nothing at stake", true)
		run.Situations, run.Unfinished = map[string]judge.Situations{"a": ^judge.Situations(0)}, true
		check("after an unfinished run", true)
		run.Unfinished = false
		check("after its situation", h.checkedBy == nil)
		run.Traits &^= judge.RepeatsKeys
		check("with unique keys", h.checkedBy == nil || h.id == "stale-overwrite")
		r.UntriedKinds = []plan.Case{{Act: plan.KillBefore, Service: "OTHER"}}
		r.Settings.Uses = append(r.Settings.Uses, "OTHER")
		check("with a service left out", true)
	}
}

func TestHazardsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/try-hazards.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range hazards {
		if !strings.Contains(string(page), "| `"+h.id+"` |") {
			t.Errorf("%s is not documented", h.id)
		}
	}
}

func TestResultsThatAreOnlyAbortedAreACondition(t *testing.T) {
	for committed, want := range []int{1, 0} {
		r := &Result{Effects: []Effect{{Name: "receipts"}}}
		r.Learned.Yields = []judge.Yield{{Effect: "receipts", Counts: map[string]int{"a": committed}, Raw: map[string]int{"a": 2}}}
		if r.Qualify(); len(r.Effects[0].Conditions) != want {
			t.Errorf("with %d committed results: %v", committed, r.Effects[0].Conditions)
		}
	}
}

func TestAHazardThatARunHasShownIsNotUnchecked(t *testing.T) {
	const id = "offsets-without-generation"
	for outcome, want := range map[Outcome]bool{Broken: false, Missed: true} {
		r := &Result{Tried: []Run{{Outcome: outcome}}}
		r.Tried[0].Traits, r.Tried[0].Causes = judge.NoGeneration, []judge.Cause{{Name: id}}
		r.Qualify()
		if got := slices.ContainsFunc(r.UncheckedHazards, func(c Caveat) bool { return c.ID == id }); got != want {
			t.Errorf("%v: named %t", outcome, got)
		}
	}
}

func TestASituationIsNamedOnce(t *testing.T) {
	r := &Result{UncheckedHazards: []Caveat{{"a", "a crash"}, {"b", "a crash (tried in part)"}, {"c", "SIGTERM"}, {"d", "SIGTERM"}}}
	if got := r.HazardsSentence(); got != "The effects of a crash (tried in part); SIGTERM." {
		t.Error(got)
	}
}

func TestTheRunsWithOtherInputCheckTheirHazards(t *testing.T) {
	r := &Result{Tried: []Run{{Traits: judge.Consumes}}}
	r.Qualify()
	for outcome, bad := range map[Outcome]BadOutcome{Kept: BadSkipped, Late: BadUnknown} {
		r.DuplicateEvent, r.BadRecords, r.Tombstone = &Run{Outcome: outcome}, &BadRecords{Outcome: BadSkipped}, &BadRecords{Outcome: bad}
		r.UpdateHazards()
		for _, text := range []string{"in the input twice", "a tombstone"} {
			if named := strings.Contains(strings.Join(r.Unchecked, " "), text); named != (outcome == Late) {
				t.Errorf("%s, %s: named %t", outcome, text, named)
			}
		}
	}
}
