package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

func TestReadVerdict(t *testing.T) {
	got, err := readVerdict([]byte(`{"seconds":12.7,"runs":3,"planned":7,"untried":4,
		"effects":[{"name":"other","lost_run":1},{"name":"receipts","doubled_run":2}],"tried":[{"what":"first"},{"what":"second"}]}`))
	if want := (verdict{Runs: 3, Planned: 7, Untried: 4, Seconds: 12, Doubled: "second"}); err != nil || got != want {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	if _, err := readVerdict([]byte(`{"effects":[{"name":"other"}]}`)); err == nil {
		t.Error("a result without the output has a verdict")
	}
}

// When the results of oncelog try for several seeds are combined, a failure that only one seed found determines the
// program's delivery guarantee.
func TestOneBadSeedDecides(t *testing.T) {
	f := framework{Verdicts: []verdict{
		{Program: "default", Runs: 20, Planned: 20, Doubled: "a"},
		{Program: "default", Runs: 21, Lost: "b", Doubled: "c"},
		{Program: "safe", Runs: 22, Planned: 22},
	}}
	if got, want := f.together("default"), (judged{"no guarantee", verdict{Lost: "b", Doubled: "a"}, 2, 41, true, false}); got != want {
		t.Errorf("by default: %+v, want %+v", got, want)
	}
	if got, want := f.together("safe"), (judged{"effectively once", verdict{}, 1, 22, true, false}); got != want {
		t.Errorf("with the change: %+v, want %+v", got, want)
	}
}

func TestAnUnfinishedTrySaysSoFar(t *testing.T) {
	for want, verdicts := range map[string][]verdict{
		"effectively once so far": {{Untried: 36}, {Planned: 46, Untried: 1}},
		"at least once so far":    {{Untried: 31, Doubled: "a"}},
		"effectively once":        {{Untried: 36}, {Planned: 46}},
		"at most once so far":     {{Runs: 46, Lost: "a"}},
		"no guarantee":            {{Untried: 42, Doubled: "a", Lost: "b"}},
	} {
		if got := (&framework{Verdicts: verdicts}).together("").Verdict(); got != want {
			t.Errorf("%+v: %s, want %s", verdicts, got, want)
		}
	}
}

func TestAProgramThatStops(t *testing.T) {
	stops, err := readVerdict([]byte(`{"effects":[{"name":"receipts","stops_run":1}],"tried":[{"what":"first"}]}`))
	f := framework{Verdicts: []verdict{stops}}
	if got := f.together(""); err != nil || got.Guarantee != "stops" || got.failures.Stops != "first" {
		t.Errorf("%+v, %v", got, err)
	}
}

// TestThePageIsOfTheseVerdicts checks that docs/results/frameworks.md matches the stored results of oncelog try.
func TestThePageIsOfTheseVerdicts(t *testing.T) {
	root := filepath.Join("..", "..")
	all, err := readFrameworks(root)
	if err != nil {
		t.Fatal(err)
	}
	want, err := render(all)
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := conditions.ReadPage(root)
	if err != nil || got != want {
		t.Errorf("docs/results/frameworks.md is not what make frameworks writes (%v)", err)
	}
}

func TestOtherTestsCanContradictEffectivelyOnce(t *testing.T) {
	for failures, want := range map[string]string{
		"[clean shutdown](clients.md#clean-shutdown)":                         "**effectively once**",
		"[consume, transform, produce](clients.md#consume-transform-produce)": "**effectively once only in these runs**",
	} {
		r := row{framework: &framework{failures: failures}, Guarantee: "effectively once"}
		if got := r.Cell(); got != want {
			t.Errorf("if the client broke %s: %s, want %s", failures, got, want)
		}
	}
}

func TestAnIncompleteVerdictIsNotPublished(t *testing.T) {
	for name, c := range map[string]struct {
		verdict
		rows int
	}{
		"complete":           {verdict{Planned: 9, Conditions: &conditions.Set{}}, 1},
		"so far":             {verdict{Planned: 9, Untried: 1, Conditions: &conditions.Set{}}, 0},
		"without conditions": {verdict{Planned: 9, Lost: "a", Doubled: "b"}, 0},
		"dropped":            {verdict{Dropped: true}, 0},
	} {
		c.Program = "default"
		got := tableOf([]*framework{{Default: "./a", Verdicts: []verdict{c.verdict}}})
		if len(got.Rows) != c.rows || len(got.Again) != 1-c.rows || (len(got.Losers) > 0) != (c.Lost != "") {
			t.Errorf("%s: %+v, want %d rows", name, got, c.rows)
		}
	}
}

// The page names the failures that the results of make interop hold for the client library of each row.
func TestVerdictsCarryTheFailuresOfTheirClient(t *testing.T) {
	root := filepath.Join("..", "..")
	all, err := readFrameworks(root)
	if err != nil {
		t.Fatal(err)
	}
	var recorded map[string]struct{ Broken int }
	if err := readJSON(filepath.Join(root, "tools", "interop", "guarantees", "kafka.json"), &recorded); err != nil {
		t.Fatal(err)
	}
	anchors := map[string]string{
		"idempotence": "idempotence", "read-committed": "read_committed", "transactions": "transactions",
		"pipeline": "consume-transform-produce", "shutdown": "clean-shutdown",
	}
	page, err := render(all)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range tableOf(all).Rows {
		if !strings.Contains(page, "["+r.Name+"]("+r.Source+") "+r.Version+" | "+r.Client+" |") {
			t.Fatalf("%s has no row with its library", r.Name)
		}
		line := regexp.MustCompile(`(?m)^- ` + r.Client + ` .*`).FindString(page)
		for guarantee, anchor := range anchors {
			cell := regexp.MustCompile(`(?i)/` + r.Client + `-[\d.]+/` + guarantee + `/`)
			broken := false
			for name, result := range recorded {
				broken = broken || result.Broken > 0 && cell.MatchString(name)
			}
			if strings.Contains(line, "#"+anchor+")") != broken {
				t.Errorf("%s: %s broke %s: %t, but the page says %q", r.Name, r.Client, guarantee, broken, line)
			}
		}
	}
}

func TestThePageSaysWhichProgramWithoutARowHasLostRecords(t *testing.T) {
	byDefault, changed := verdict{Program: "default", Lost: "a"}, verdict{Program: "safe", Lost: "a"}
	got := tableOf([]*framework{
		{Name: "A", Default: "./a", Verdicts: []verdict{byDefault}},
		{Name: "B", Default: "./b", Safe: "./b", Verdicts: []verdict{byDefault, changed}},
	}).LostWithoutRow()
	if want := "the default programs of A and B, and the changed program of B"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
