package check

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/conformance/schemas"
)

// resultsOf returns a result of each case. It is no failure, so it takes only the three columns.
func resultsOf(cases []conformance.Case) (results []conformance.Result) {
	for _, c := range cases {
		results = append(results, conformance.Result{ID: c.ID, Title: c.Title, Verdict: conformance.Pass, Seconds: 60})
	}
	return results
}

func TestVerdictsFormAColumnIn100Characters(t *testing.T) {
	for _, cases := range [][]conformance.Case{conformance.Cases(), schemas.Cases()} {
		results := resultsOf(cases)
		column := strings.Index(results[0].Text(nil), "PASS")
		for _, r := range results {
			for _, r.Verdict = range []conformance.Verdict{conformance.Pass, conformance.Skip, conformance.Planned} {
				r.Reason = strings.Repeat("needs more ", 20)
				text := r.Text(nil)
				if !strings.HasPrefix(text, r.ID+" ") || !strings.HasPrefix(text[column:], r.Label()+" ") {
					t.Errorf("the verdict is not in column %d:\n%s", column, text)
				}
				wantText(t, strings.Join(strings.Fields(text), " "), r.Title)
				for i, line := range slices.Collect(strings.Lines(text)) {
					if len(line) > 100+len("\n") || i > 0 && strings.TrimSpace(line[:column+len("NOT RUN")]) != "" {
						t.Errorf("line %d is too long, or reaches into the first two columns:\n%s", i, text)
					}
				}
			}
		}
	}
}

func TestOnlyAVerdictThatFailsTheRunHasAMarker(t *testing.T) {
	for _, verdict := range []conformance.Verdict{
		conformance.Pass, conformance.Fail, conformance.Skip, conformance.Note, conformance.ExpectedFail, conformance.UnexpectedPass,
	} {
		r := conformance.Result{ID: "a/b/1", Title: "rule", Verdict: verdict}
		fails := !conformance.Report{Results: []conformance.Result{r, {Verdict: conformance.Pass}}}.OK()
		if text := r.Text(nil); strings.Contains(text, string(verdict)+" <") != fails {
			t.Errorf("%s fails the run: %t, but its text is\n%s", verdict, fails, text)
		}
	}
}

func TestOnlyARunOfTheWholeSuiteMissesTheCrash(t *testing.T) {
	all := conformance.Cases()
	isCrash := func(c conformance.Case) bool { return strings.HasPrefix(c.ID, "crash/") }
	selected, err := conformance.Select(all, []string{"txn", "idempotence"})
	if err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		cases []conformance.Case
		want  bool
	}{
		"the whole suite": {slices.DeleteFunc(slices.Clone(all), isCrash), true},
		"with a crash":    {all, false},
		"two areas":       {selected, false},
	} {
		r := conformance.Report{Target: conformance.Target{Speaks: "v4.4"}, Results: resultsOf(tt.cases)}
		if got := strings.Contains(r.LeftOut(), "left out: a crash"); got != tt.want {
			t.Errorf("%s: %q", name, r.LeftOut())
		}
	}
}

// TestIDsAreNeverReused checks the files of a broker's cases.
func TestExplainNamesTheFileOfARegistryCase(t *testing.T) {
	for _, c := range schemas.Cases() {
		var text strings.Builder
		if err := conformance.Explain(c).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		file := regexp.MustCompile(`conformance/\S+\.go`).FindString(text.String())
		source, err := os.ReadFile(filepath.Join("../../../..", file))
		if section := strings.Split(c.ID, "/")[1]; err != nil || !strings.Contains(string(source), `"`+section+"/") {
			t.Errorf("%s is not in %q: %v", c.ID, file, err)
		}
	}
}
