package procgroup

import (
	"fmt"
	"os/exec"
	"runtime"
	"time"
)

// A Process is a started program together with its children. None of them outlives the program, or oncelog.
//
// Err, Failed, Ended, Used and PeakMemory may be called only after Done is closed.
type Process struct {
	*Group
	cmd  *exec.Cmd
	done chan struct{}
	err  error
}

// Start starts cmd in a new process group, which g kills if oncelog dies. The command must write
// to files, so that Wait does not block on a pipe that a child holds open.
func (g *Guard) Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, done: make(chan struct{})}
	began := make(chan error)
	go func() {
		// The system kills the program when the thread that has started it is gone.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		dieWithParent(cmd)
		group, err := g.start(cmd)
		if err != nil {
			began <- err
			return
		}
		p.Group = group
		began <- nil
		defer close(p.done)
		_ = cmd.Wait() // the exit status is in ProcessState
		group.Kill()
		p.err = g.release(group)
	}()
	if err := <-began; err != nil {
		return nil, err
	}
	return p, nil
}

// Done returns a channel that is closed when the program has exited, and its children are killed.
func (p *Process) Done() <-chan struct{} { return p.done }

// IsOver reports whether Done is closed.
func (p *Process) IsOver() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Kill kills the process and its children, and waits until it has exited.
func (p *Process) Kill() {
	if !p.IsOver() {
		p.Group.Kill()
	}
	<-p.done
}

// Stop sends SIGTERM to the process group, and kills it if it has not exited within the given time. It reports whether
// the kill was necessary. On Windows, it kills the group at once and returns false.
func (p *Process) Stop(within time.Duration) (killed bool) {
	if p.IsOver() {
		return false
	}
	p.Terminate()
	select {
	case <-p.done:
		return false
	case <-time.After(within):
		p.Kill()
		return true
	}
}

// Err returns the error of the release of the group.
func (p *Process) Err() error { return p.err }

// Failed reports whether the process has ended in another way than with exit code 0.
func (p *Process) Failed() bool { return !p.cmd.ProcessState.Success() }

// Ended returns a description of how the process exited, such as "exit code 1" or a signal.
func (p *Process) Ended() string {
	state := p.cmd.ProcessState
	if state.Exited() {
		return fmt.Sprintf("exit code %d", state.ExitCode())
	}
	return state.String()
}

// Used returns the user and system CPU time of the process.
func (p *Process) Used() time.Duration {
	return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
}
