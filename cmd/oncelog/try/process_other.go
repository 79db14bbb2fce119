//go:build !linux

package try

import "os/exec"

// dieWithParent does nothing on this system. The guard, a separate cleanup process, kills the program when oncelog exits.
func dieWithParent(*exec.Cmd) {}
