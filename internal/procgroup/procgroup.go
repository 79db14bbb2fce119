// Package procgroup runs a command so that it can be killed together with its child processes, and runs lines in the
// system's shell. It uses process groups on Unix, and job objects on Windows.
package procgroup

import (
	"context"
	"errors"
	"os/exec"
)

// Run starts cmd in a new group and waits for it. If ctx ends first, Run kills the group. Otherwise processes that cmd
// has left in the background keep running.
func Run(ctx context.Context, cmd *exec.Cmd) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	group, err := Start(cmd)
	if err != nil {
		return err
	}
	killed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(killed)
		group.Kill()
	})
	err = cmd.Wait()
	if !stop() {
		<-killed
		if err == nil { // its output may be cut off
			err = ctx.Err()
		}
	}
	return errors.Join(err, group.Release())
}
