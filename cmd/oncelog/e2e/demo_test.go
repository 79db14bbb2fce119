package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// TestDemoRun checks that oncelog demo run --assert-only succeeds for one demo.
// TestDemos in package demo runs all the demos themselves.
func TestDemoRun(t *testing.T) {
	t.Parallel()
	code, out, errOut := execute(t, "", "demo", "run", "payments", "--assert-only")
	if code != cli.ExitOK || !strings.Contains(out, "payments") {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
}
