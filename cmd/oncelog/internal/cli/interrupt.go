package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/internal/sleep"
)

// Interruptible returns the result of work, or the error of ctx as soon as ctx is done. It is for
// work that cannot be canceled, such as reading a terminal, which then goes on until the process exits.
func Interruptible(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// EndsAtInterrupt makes an interrupt end cmd wherever it is, and returns cmd. It is for commands
// that only read and compute, and so have nothing to clean up.
func EndsAtInterrupt(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return Interruptible(cmd.Context(), func() error { return run(cmd, args) })
	}
	return cmd
}

// interruptPatience is how long a command may clean up after an interrupt without a message. By then, a second signal ends it.
const interruptPatience = time.Second

// ExplainSlowEnd makes the command print what it waits for, such as "to delete the topic", if it has reached a broker and
// still runs a moment after ctx is done. The caller must call stop when the command has cleaned up.
func (a *App) ExplainSlowEnd(ctx context.Context, purpose string) (stop func()) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-running.Done():
		case <-ctx.Done():
			if sleep.For(running, interruptPatience) && !a.responses.lastResponse().IsZero() {
				fmt.Fprintf(a.Err, "waiting for the broker, %s; a second Ctrl-C ends the command now\n", purpose)
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}
