//go:build !linux

package procgroup

import "os/exec"

// dieWithParent does nothing on this system. The guard, a separate cleanup process, kills the program when oncelog exits.
// On Windows, its job object does.
func dieWithParent(*exec.Cmd) {}

// PeakMemory returns 0 on this system, where oncelog cannot compare it with the free memory.
func (*Process) PeakMemory() int64 { return 0 }
