package verdict

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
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

// hazardRows returns the column for oncelog try in the manual's list of hazards, by id. It fails the test if a row lacks a
// description or a repair, or if an id has two rows.
func hazardRows(t *testing.T) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../../../../docs/concepts/how-delivery-goes-wrong.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|(.*)\\|\r?$").FindAllStringSubmatch(string(page), -1) {
		id, cells := m[1], strings.Split(m[2], "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		if len(cells) != 4 || slices.Contains(cells[:3], "") || rows[id] != "" {
			t.Fatalf("%s must have one row with what goes wrong, its repair and whether oncelog try tests it: %q", id, cells)
		}
		rows[id] = cells[2]
	}
	return rows
}

func TestHazardsAreDocumented(t *testing.T) {
	rows := hazardRows(t)
	if len(rows) != len(hazards) {
		t.Errorf("the page has %d hazards, want %d", len(rows), len(hazards))
	}
	for _, h := range hazards {
		// A cell other than "no" is "yes", or the condition under which a run checks the hazard.
		if cell, isChecked := rows[h.id], h.checkedBy != nil; cell == "" || (cell != "no") != isChecked {
			t.Errorf("%s is documented as %q, but checked by a run: %t", h.id, cell, isChecked)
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
