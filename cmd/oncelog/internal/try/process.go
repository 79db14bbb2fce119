package try

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"time"

	"github.com/oncelog/oncelog/internal/procgroup"
)

// A process is a started program together with its child processes.
type process struct {
	cmd   *exec.Cmd
	group *procgroup.Group
	done  chan struct{} // closed when it has exited and its children are killed
	guard *guard
	err   error // of the release of the group; set before done is closed
}

// startProcess starts cmd as the leader of a new process group, and registers the group with g. The command must write
// to files, so that Wait does not block on a pipe that a child holds open.
func startProcess(cmd *exec.Cmd, g *guard) (*process, error) {
	p := &process{cmd: cmd, done: make(chan struct{}), guard: g}
	began := make(chan error)
	go func() {
		// The system kills the program when the thread that has started it is gone.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		dieWithParent(cmd)
		var err error
		if p.group, err = procgroup.Start(cmd); err == nil {
			g.add(cmd.Process.Pid)
		}
		began <- err
		if err != nil {
			return
		}
		defer close(p.done)
		_ = cmd.Wait() // the exit status is in ProcessState
		p.group.Kill()
		p.err = p.group.Release()
		g.remove(cmd.Process.Pid)
	}()
	if err := <-began; err != nil {
		return nil, err
	}
	return p, nil
}

func (p *process) over() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// kill kills the process and its children, and waits until it has exited.
func (p *process) kill() {
	if !p.over() {
		p.group.Kill()
	}
	<-p.done
}

// stop sends SIGTERM to the process group, and kills it if it has not exited within the given time. It reports whether
// the kill was necessary. On Windows, it kills the group at once and returns false.
func (p *process) stop(within time.Duration) (killed bool) {
	if p.over() {
		return false
	}
	p.group.Terminate()
	if ended, _ := waitFor(context.Background(), within, p.done); ended {
		return false
	}
	p.kill()
	return true
}

// ended returns a description of how the process exited, such as "exit code 1" or a signal.
func (p *process) ended() string {
	state := p.cmd.ProcessState
	if state.Exited() {
		return fmt.Sprintf("exit code %d", state.ExitCode())
	}
	return state.String()
}

// used returns the user and system CPU time of the exited process.
func (p *process) used() time.Duration {
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}
