//go:build !linux

package try

import "os/exec"

// dieWithParent does nothing on this system. The guard, a separate cleanup process, kills the program when oncelog exits.
// On Windows, its job object does.
func dieWithParent(*exec.Cmd) {}
