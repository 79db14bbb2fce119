//go:build unix

package try

import (
	"os"
	"os/exec"
	"syscall"
)

// canPause reports whether the system can suspend and resume a process.
const canPause = true

// asGroup configures cmd to start as the leader of a new process group.
func asGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// killGroup sends SIGKILL to the process group that p leads. Like the other functions that signal a group, it ignores
// errors, which mean that all its processes have exited.

func killGroup(p *os.Process)      { _ = syscall.Kill(-p.Pid, syscall.SIGKILL) }
func terminateGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGTERM) }
func pauseGroup(p *os.Process)     { _ = syscall.Kill(-p.Pid, syscall.SIGSTOP) }
func resumeGroup(p *os.Process)    { _ = syscall.Kill(-p.Pid, syscall.SIGCONT) }
