package scripts

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
)

// Command is the first argument with which the image's script starts the program. It is not a command for users.
const Command = "kafka-script"

// exitUnsupported is the exit code of a call that the image does not support: that of a shell for a missing command.
const exitUnsupported = 127

// A call is one run of a script.
type call struct {
	*cli.App
	tool string // the script's name, without its directory and ".sh"
}

// Run runs the script that args[0] names, by its name or its path, with the remaining arguments. It returns the exit code.
func Run(ctx context.Context, a *cli.App, args []string) int {
	if len(args) == 0 {
		return a.Report(ctx, cli.Usage("%s needs the name of a script", Command))
	}
	c := &call{App: a, tool: strings.TrimSuffix(path.Base(args[0]), ".sh")}
	if c.tool == notFoundTool {
		return c.commandNotFound(args[1:])
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if !changesTopics(args) {
		go watchCaller(ctx, cancel)
	}
	return c.report(ctx, c.run(ctx, args[1:]))
}

func (c *call) run(ctx context.Context, args []string) error {
	if printed, err := c.version(args); printed || err != nil {
		return err
	}
	switch c.tool {
	case "kafka-topics":
		return c.topics(ctx, args)
	case "kafka-broker-api-versions":
		return c.apiVersions(ctx, args)
	case "kafka-cluster":
		return c.clusterID(ctx, args)
	case "cub":
		return c.cub(ctx, args)
	}
	return &unsupportedError{advice: replacement(c.tool, args)}
}

// report prints err, if any, on standard error, and returns the exit code for it.
func (c *call) report(ctx context.Context, err error) int {
	var unsupported *unsupportedError
	switch {
	case err == nil:
		return cli.ExitOK
	case errors.Is(context.Cause(ctx), errCallerEnded):
		err = errCallerEnded
	case ctx.Err() != nil:
		return cli.ExitInterrupted
	case errors.As(err, &unsupported):
		c.printHint(unsupported)
		return exitUnsupported
	}
	c.warn(err.Error())
	if c.tool == "cub" && errors.As(err, new(usageError)) {
		return cli.ExitUsage // as Python's argparse does; Kafka's tools use 1 for everything
	}
	return cli.ExitFailed
}

// warn prints a message on standard error, after the tool's name.
func (c *call) warn(message string) {
	fmt.Fprintf(c.Err, "%s: %s\n", c.tool, phrase.PrintableLines(message))
}

// print writes text to standard output.
func (c *call) print(text string) error {
	_, err := fmt.Fprint(c.Out, text)
	return err
}
