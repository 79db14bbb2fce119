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
