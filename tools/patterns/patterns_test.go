//go:build unix

package main

import (
	"flag"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

var oncelog = flag.String("oncelog", "", "the program for TestVerdicts; run.sh sets it, and installs the Python packages")

// TestVerdicts checks that oncelog try finds the expected delivery guarantee for the example programs that need no
// server: those with --calls or --post, and some with SQLite.
func TestVerdicts(t *testing.T) {
	if *oncelog == "" {
		t.Skip("make test-patterns runs this test")
	}
	j, err := newJudge("../..", *oncelog)
	if err != nil {
		t.Fatal(err)
	}
	const names = "stuck pay-order pay-process pay-none sum sum-inbox relay-before relay-after ingest-early ingest-wait"
	for name := range strings.FieldsSeq(names) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found, err := named(name)
			if err != nil {
				t.Fatal(err)
			}
			v, err := j.try(t.Context(), task{pattern: found[0], seed: 1, runs: 12}, t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%+v", v)
		})
	}
}

func TestOnlyTheTrueVerdictPasses(t *testing.T) {
	for _, c := range []struct {
		name, truth, effects string
		exitCode             int
		wantError            string
	}{
		{"safe", effectivelyOnce, `{"guarantee": "effectively-once"}`, 0, ""},
		{"a stop", stops, `{"stops_run": 1}`, 1, ""},
		{"both harms", none, `{"guarantee": "none", "lost_run": 1, "doubled_run": 1}`, 1, ""},
		{"too good", atLeastOnce, `{"guarantee": "effectively-once"}`, 0, "the true one is"},
		{"a false alarm", effectivelyOnce, `{"differs": 1}`, 1, `is "differs"`},
		{"a stop beside the true verdict", atLeastOnce, `{"guarantee": "at-least-once", "stops_run": 1}`, 1, "at least once, stops"},
		{"cut short", effectivelyOnce, `{"guarantee": "effectively-once", "open": ["lost"]}`, 0, "so far"},
		{"--expect passes", atMostOnce, `{"guarantee": "at-most-once", "lost_run": 1}`, 0, "exited with 0"},
		{"a topic beside a table", effectivelyOnce, `{"guarantee": "effectively-once"}, {"guarantee": "at-least-once", "inferred": true}`, 0, ""},
		{"a loss there", effectivelyOnce, `{"guarantee": "effectively-once"}, {"guarantee": "none", "inferred": true}`, 1, "exited with 1"},
		{"two outputs", effectivelyOnce, `{"guarantee": "effectively-once"}, {"guarantee": "effectively-once"}`, 0, "2 outputs"},
		{"no output", effectivelyOnce, ``, 0, "0 outputs"},
	} {
		v, err := readVerdict([]byte(`{"tried": [{"what": "killed"}], "effects": [` + c.effects + `]}`))
		if err == nil {
			err = (&task{truth: c.truth}).check(v, c.exitCode)
		}
		if (err == nil) != (c.wantError == "") || err != nil && !strings.Contains(err.Error(), c.wantError) {
			t.Errorf("%s: error %v, want %q", c.name, err, c.wantError)
		}
	}
}

func TestAShortenedTryMustNotExitWith0(t *testing.T) {
	short := task{truth: effectivelyOnce, runs: 12}
	for code, passes := range map[int]bool{0: false, 1: false, 4: true} {
		if err := short.check(verdict{Verdict: effectivelyOnce, soFar: true}, code); (err == nil) != passes {
			t.Errorf("exit code %d: %v", code, err)
		}
	}
}

func TestThePageHasTheStoredVerdicts(t *testing.T) {
	stored, err := readVerdicts("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range patterns {
		for _, v := range stored[p.Name] {
			if v.Verdict != p.truth {
				t.Errorf("%s: %q is stored, want %q", p.Name, v.Verdict, p.truth)
			}
		}
	}
	want, err := render("../..", stored)
	if err != nil {
		t.Fatal(err)
	}
	_, got, err := conditions.ReadPage("../..")
	if err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Error("the patterns in docs/results/frameworks.md are outdated; make patterns writes them")
	}
}
