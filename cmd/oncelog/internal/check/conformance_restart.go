package check

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/printed"
	"github.com/oncelog/oncelog/internal/procgroup"
)

// restartFlag adds --restart to cmd, which sets config.Restart.
func restartFlag(cmd *cobra.Command, config *conformance.Config) {
	cmd.Flags().Func("restart", "shell `command` that kills all brokers and starts them again, for the cases of a crash",
		parseRestart(&config.Restart))
}

// parseRestart returns the parser of a --restart flag, which sets restart to a function that runs the flag's command.
func parseRestart(restart *func(context.Context) error) func(string) error {
	return func(command string) error {
		if strings.TrimSpace(command) == "" {
			return errors.New("the command is empty")
		}
		*restart = func(ctx context.Context) error { return runRestart(ctx, command) }
		return nil
	}
}

// runRestart runs a shell command. A broker that it starts in the background keeps running.
func runRestart(ctx context.Context, command string) error {
	cmd := procgroup.Shell(command)
	output := printed.Capture(cmd)
	defer output.Remove()
	if err := procgroup.Run(ctx, cmd); err != nil {
		return fmt.Errorf("the command ended with %w", output.AddTo(err))
	}
	return nil
}
