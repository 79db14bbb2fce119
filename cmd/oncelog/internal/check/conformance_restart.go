package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/protocol/procgroup"
)

// maxRestartOutput is how many of the last bytes of a failed command's output its error shows.
const maxRestartOutput = 500

// restartFlag adds --restart to cmd, which sets config.Restart.
func restartFlag(cmd *cobra.Command, config *conformance.Config) {
	cmd.Flags().Func("restart", "shell `command` that kills all brokers and starts them again, for the cases of a crash",
		func(command string) error {
			if strings.TrimSpace(command) == "" {
				return errors.New("the command is empty")
			}
			config.Restart = func(ctx context.Context) error { return runRestart(ctx, command) }
			return nil
		})
}

// runRestart runs a shell command. A broker that it starts in the background keeps running.
func runRestart(ctx context.Context, command string) error {
	output, err := os.CreateTemp("", "oncelog-restart-") // such a broker would keep a pipe open
	if err != nil {
		return err
	}
	defer os.Remove(output.Name())
	defer output.Close()
	cmd := procgroup.Shell(command)
	cmd.Stdout, cmd.Stderr = output, output
	failure := procgroup.Run(ctx, cmd)
	if failure == nil {
		return nil
	}
	size, seekErr := output.Seek(0, io.SeekEnd)
	last, readErr := io.ReadAll(io.NewSectionReader(output, max(0, size-maxRestartOutput), maxRestartOutput))
	if text := strings.TrimSpace(string(last)); text != "" {
		failure = fmt.Errorf("%w, and printed %q", failure, text)
	}
	return errors.Join(fmt.Errorf("the command ended with %w", failure), seekErr, readErr)
}
