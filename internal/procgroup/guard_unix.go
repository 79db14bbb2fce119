//go:build unix

package procgroup

import (
	"errors"
	"fmt"
	"os/exec"
	"syscall"
)

// start is like Start, but g knows the group before the program runs. Otherwise a child of the program would stay if oncelog were
// killed just after the start. A group needs a process, so a shell leads it until the program has joined.
//
// The program can leave for a group of its own, as timeout and setsid do. So the result covers that group too.
func (g *Guard) start(cmd *exec.Cmd) (*Group, error) {
	if g == nil {
		return Start(cmd)
	}
	leader := Shell("read line")
	input, err := leader.StdinPipe()
	if err != nil {
		return nil, err
	}
	group, err := Start(leader)
	if err != nil {
		return nil, err
	}
	defer func() {
		_ = input.Close() // nothing was written
		_ = leader.Wait() // its exit code is that of a read without a line
	}()
	g.add(leader.Process.Pid)
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.SysProcAttr.Pgid = leader.Process.Pid
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, g.release(group))
	}
	g.add(cmd.Process.Pid)
	group.ids = append(group.ids, cmd.Process.Pid)
	return group, nil
}

// release releases a group of start, which g then no longer kills.
func (g *Guard) release(group *Group) error {
	for _, id := range group.ids {
		g.remove(id)
	}
	return group.Release()
}

func (g *Guard) add(group int)    { g.send("add", group) }
func (g *Guard) remove(group int) { g.send("remove", group) }

func (g *Guard) send(what string, group int) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	_, _ = fmt.Fprintln(g.stdin, what, group) // fails only if the guard was killed
}
