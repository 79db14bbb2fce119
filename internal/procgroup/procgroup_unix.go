//go:build unix

package procgroup

import (
	"os/exec"
	"syscall"
)

// HasSignals reports whether the system can ask a process to end, and can pause it.
const HasSignals = true

// Shell returns a command that runs line in the system's shell: sh, or cmd.exe on Windows.
func Shell(line string) *exec.Cmd { return exec.Command("sh", "-c", line) }

// A Group is a started command and the processes that descend from it. Its methods are safe for concurrent use.
type Group struct {
	ids []int // of the process groups that they can be in
}

// Start starts cmd in a new group. The caller must wait for cmd, and then call Release.
func Start(cmd *exec.Cmd) (*Group, error) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Group{ids: []int{cmd.Process.Pid}}, nil
}

// Kill sends SIGKILL to all processes of the group.
func (g *Group) Kill() { g.signal(syscall.SIGKILL) }

// Terminate sends SIGTERM to all processes of the group. Without HasSignals, it kills them.
func (g *Group) Terminate() { g.signal(syscall.SIGTERM) }

// Pause suspends all processes of the group. It requires HasSignals.
func (g *Group) Pause() { g.signal(syscall.SIGSTOP) }

// Resume undoes Pause.
func (g *Group) Resume() { g.signal(syscall.SIGCONT) }

// Release frees the resources of the group. Its remaining processes keep running.
func (g *Group) Release() error { return nil }

func (g *Group) signal(s syscall.Signal) {
	for _, id := range g.ids {
		_ = syscall.Kill(-id, s) // it fails if that group has no process
	}
}
