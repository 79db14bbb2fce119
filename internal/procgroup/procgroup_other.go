//go:build !unix && !windows

package procgroup

import (
	"errors"
	"os/exec"
)

// HasSignals is false, because this system has no processes. The playground runs on one: a browser.
const HasSignals = false

// Shell returns a command that Start refuses.
func Shell(line string) *exec.Cmd { return exec.Command("sh", "-c", line) }

// A Group does not exist on this system.
type Group struct{}

// Start returns errors.ErrUnsupported.
func Start(*exec.Cmd) (*Group, error) { return nil, errors.ErrUnsupported }

// Kill does nothing.
func (*Group) Kill() {}

// Terminate does nothing.
func (*Group) Terminate() {}

// Release does nothing.
func (*Group) Release() error { return nil }
