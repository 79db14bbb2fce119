package try

import (
	"os/exec"
	"syscall"
)

// dieWithParent configures cmd so that the kernel kills it when oncelog exits. Its children are left to the guard, a
// separate cleanup process.
func dieWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
