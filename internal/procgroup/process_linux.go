package procgroup

import (
	"os/exec"
	"syscall"
)

// dieWithParent configures cmd so that the kernel kills it when oncelog exits. Its children are left to the guard, a
// separate cleanup process.
func dieWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// PeakMemory returns the most bytes of memory that the exited process had. Linux reports at least what oncelog had when it started it.
func (p *Process) PeakMemory() int64 {
	return int64(p.cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) << 10
}
