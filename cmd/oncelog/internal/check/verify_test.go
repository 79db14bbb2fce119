package check

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

func TestAnUndecidedLossIsInconclusive(t *testing.T) {
	found := []verify.Anomaly{{Name: "share-unaccounted"}}
	var out strings.Builder
	a := &cli.App{Out: &out, Format: "json"}
	if err := reportVerdict(a, verify.Verdict{Allowed: found}, nil); err != nil || strings.Contains(out.String(), `"undecided"`) {
		t.Errorf("only allowed: %v, printed %s", err, &out)
	}
	err := reportVerdict(a, verify.Verdict{Allowed: found, Undecided: found}, nil)
	if exitCode(t, err) != cli.ExitIncomplete || !strings.Contains(err.Error(), "could not decide whether records were lost") ||
		!strings.Contains(out.String(), `"verdict":"inconclusive"`) || !strings.Contains(out.String(), `"undecided"`) {
		t.Errorf("undecided: %v, printed %s", err, &out)
	}
}
