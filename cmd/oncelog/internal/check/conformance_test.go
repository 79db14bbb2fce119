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
