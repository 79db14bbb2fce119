//go:build unix

package tryexit

import (
	"os/exec"
	"testing"
)

func TestOnlyAPrintedVerdictExcusesAnExitCode(t *testing.T) {
	for script, isVerdict := range map[string]bool{
		"echo {}": true, "echo {}; exit 1": true, "echo {}; exit 4": true, "exit 1": false, "echo {}; exit 130": false,
	} {
		if err := Check(exec.CommandContext(t.Context(), "sh", "-c", script).Output()); (err == nil) != isVerdict {
			t.Errorf("%s: %v", script, err)
		}
	}
}
