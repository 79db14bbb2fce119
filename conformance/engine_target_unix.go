//go:build unix

package conformance

import (
	"os"
	"os/exec"
	"syscall"
)

// group configures cmd to run in its own process group, so that a shell's children can be stopped with it, and to
// inherit held, which all these processes keep open while they live.
func group(cmd *exec.Cmd, held *os.File) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.ExtraFiles = []*os.File{held}
}

// terminate sends SIGTERM to the command's process group, and ignores one that has already exited.
func terminate(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }

// kill sends SIGKILL to the command's process group, and ignores one that has already exited.
func kill(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
