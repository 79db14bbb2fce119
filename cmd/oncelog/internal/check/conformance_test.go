package check

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance"
)

// For a conformance report with a case that did not run, as when the broker died, reportError returns an error with the
// code cli.ExitIncomplete.
func TestARunThatEndsEarlyIsIncomplete(t *testing.T) {
	r := conformance.Report{Results: []conformance.Result{{Verdict: conformance.Note}, {Verdict: conformance.Skip, NotRun: true}}}
	if err := reportError(r, false); cli.ExitCode(t.Context(), err) != cli.ExitIncomplete || !strings.Contains(err.Error(), "1 not run") {
		t.Errorf("%v, want exit %d", err, cli.ExitIncomplete)
	}
}

// The error for a report gives the reason for its exit code, and does not repeat the summary that the report ends with.
func TestReportErrorDoesNotRepeatTheSummary(t *testing.T) {
	for _, tt := range []struct {
		result conformance.Result
		exit   int
		reason string
	}{
		{conformance.Result{Verdict: conformance.Fail}, cli.ExitFailed, "FAIL"},
		{conformance.Result{Verdict: conformance.UnexpectedPass}, cli.ExitFailed, "--expect"},
		{conformance.Result{Verdict: conformance.Skip, NotRun: true}, cli.ExitIncomplete, "not run"},
		{conformance.Result{Verdict: conformance.Skip}, cli.ExitIncomplete, "--strict-skip"},
	} {
		r := conformance.Report{Results: []conformance.Result{tt.result}}
		err := reportError(r, true)
		if err == nil {
			t.Fatalf("%s is no error", tt.result.Label())
		}
		if cli.ExitCode(t.Context(), err) != tt.exit || !strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s: %v, want exit %d and %q", tt.result.Label(), err, tt.exit, tt.reason)
		}
		if strings.Contains(err.Error(), r.Summary()) {
			t.Errorf("%s: the error repeats the summary: %v", tt.result.Label(), err)
		}
	}
}

func TestDiffComparesTheChecksOfACase(t *testing.T) {
	code := conformance.Check{What: "commit", Want: "NONE", Got: "PRODUCER_FENCED (90)"}
	retried := conformance.Check{What: "retry", Want: "1", Got: "2", Retried: true}
	lost := conformance.Check{What: "values", Want: "[a]", Got: "[]", WrongRecords: true}
	with := func(v conformance.Verdict, checks ...conformance.Check) conformance.Report {
		return conformance.Report{Results: []conformance.Result{{ID: "a/b/1", Verdict: v, Checks: checks}}}
	}
	failed, passed := with(conformance.Fail, code, retried), with(conformance.Pass)
	wantDiffExit(t, cli.ExitOK, failed, with(conformance.ExpectedFail, code, retried, retried))
	wantDiffExit(t, cli.ExitOK, failed, passed)
	wantDiffExit(t, cli.ExitFailed, failed, with(conformance.Fail, code, lost))
	wantDiffExit(t, cli.ExitFailed, failed, with(conformance.ExpectedFail, code, lost))
	wantDiffExit(t, cli.ExitIncomplete, passed, with(conformance.Skip))
	wantDiffExit(t, cli.ExitIncomplete, passed, conformance.Report{})
	wantDiffExit(t, cli.ExitOK, with(conformance.Skip), passed)
}

func TestAReportWithAGapIsNotOK(t *testing.T) {
	passed, skipped := conformance.Result{Verdict: conformance.Pass}, conformance.Result{Verdict: conformance.Skip}
	for name, tt := range map[string]struct {
		results []conformance.Result
		ok      bool
	}{
		"one skipped": {[]conformance.Result{passed, skipped}, true},
		"all skipped": {[]conformance.Result{skipped}, false},
		"cut short":   {[]conformance.Result{passed, {Verdict: conformance.Skip, NotRun: true}}, false},
		"no case":     {nil, false},
	} {
		if ok := (conformance.Report{Results: tt.results}).OK(); ok != tt.ok {
			t.Errorf("%s: OK is %t", name, ok)
		}
	}
}
