// Package tryexit tells a bad verdict of oncelog try from a try that has none.
package tryexit

import (
	"errors"
	"os/exec"
)

// Check returns err, with which oncelog try -o json has ended after it printed out. It returns nil instead if err is only the
// exit code of a verdict that has a harm or is incomplete.
func Check(out []byte, err error) error {
	const harm, incomplete = 1, 4
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(out) > 0 && (exit.ExitCode() == harm || exit.ExitCode() == incomplete) {
		return nil
	}
	return err
}
