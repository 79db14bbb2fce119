package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

// If verify run cannot read the final logs, as when its broker is gone, it saves the history and exits as incomplete
// instead of giving a verdict.
func TestRunWithoutLogsIsNotJudged(t *testing.T) {
	f := runFlags{history: filepath.Join(t.TempDir(), "h.jsonl")}
	err := f.notJudged(verify.History{{Kind: verify.Round}})
	if kept, readErr := os.ReadFile(f.history); cli.ExitCode(t.Context(), err) != cli.ExitIncomplete || readErr != nil ||
		!strings.Contains(string(kept), "round") {
		t.Errorf("%v, %q, %v", err, kept, readErr)
	}
}
