package cli

import (
	"context"

	"github.com/spf13/cobra"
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
