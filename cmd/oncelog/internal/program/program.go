// Package program assembles oncelog from its commands. version.go has the smallest one. The others are in the packages
// beside this one, around the package cli:
//
//	admin     topic, group, txn, acl, user, cluster and why
//	records   produce, consume, find and save
//	logdump   log
//	serve     serve, dev, console, proxy and health
//	control   run, wait, clear, reset, clock, fault and monitor
//	check     conformance, verify and bench
//	trydemo   try and demo
//	scripts   Kafka's scripts and cub, for the container image
package program

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/check"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/control"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/logdump"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/records"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/scripts"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/trydemo"
	"github.com/oncelog/oncelog/internal/manual"
)

// Main runs the command line of this process until it ends or gets a signal, and exits with its code.
func Main() {
	ctx := context.Background()
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		// A closed terminal can send the signal several times, so it never gets its default action back.
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	ctx, stopTerm := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stopTerm()
	interrupted, stopInterrupt := signal.NotifyContext(ctx, os.Interrupt)
	defer stopInterrupt()
	var pressed atomic.Bool // Ctrl-C was the first signal
	running, cancel := context.WithCancelCause(context.Background())
	context.AfterFunc(interrupted, func() {
		pressed.Store(ctx.Err() == nil)
		// The signal may also have ended the reader of a pipe, such as tee. SIGPIPE must not cut the cleanup short.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
		cancel(context.Cause(interrupted))
	})
	go func() {
		// The first signal starts a clean shutdown. After a short delay, the default action is restored, so that another
		// signal exits immediately. The delay absorbs a duplicate of the first signal: npx and others forward the signal that
		// a terminal sends to the whole process group.
		<-running.Done()
		time.Sleep(time.Second / 2)
		stopInterrupt()
		stopTerm()
	}()
	code := Run(running, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if pressed.Load() { // a command that runs until a signal, such as a server, reports success
		code = cli.ExitInterrupted
	}
	os.Exit(code)
}

// Run executes one command line and returns its exit code.
func Run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	a := &cli.App{In: in, Out: cli.ForPeople(out), Err: errOut, Args: args}
	if len(args) > 0 && args[0] == scripts.Command {
		return scripts.Run(ctx, a, args[1:])
	}
	return a.Report(ctx, cli.Execute(ctx, RootFor(a, args), args))
}

// RootFor returns the root command for the given command line. For serve it omits all other subcommands, because
// building them and their flags costs a tenth of the CPU time of a broker's start.
func RootFor(a *cli.App, args []string) *cobra.Command {
	if len(args) == 0 || args[0] != "serve" {
		return RootCommand(a)
	}
	root := program(a)
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(serve.Command(a))
	cli.HelpOn(root)
	cli.ArgumentsOn(root)
	return root
}

// program returns the root command without any subcommands.
func program(a *cli.App) *cobra.Command {
	const summary = "A Kafka-compatible broker for tests. It injects faults, and explains why a record was lost or duplicated."
	root := &cobra.Command{
		Use:           "oncelog",
		Long:          summary + "\n\nThe manual: " + manual.URL + "README.md",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       strings.TrimPrefix(cli.VersionLine(), "oncelog "),
	}
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	root.SetFlagErrorFunc(cli.FlagMistake)
	return root
}

// RootCommand returns the root command with all subcommands.
func RootCommand(a *cli.App) *cobra.Command {
	root := program(a)
	var order []*cobra.Command
	for _, group := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Begin here:", []*cobra.Command{
			serve.DevCommand(a), control.FaultCommand(a), admin.WhyCommand(a),
			trydemo.TryCommand(a), trydemo.DemoCommand(a), check.ConformanceCommand(a),
		}},
		{"Test your program:", []*cobra.Command{
			control.RunCommand(a), control.WaitCommand(a),
			records.SaveCommand(a), control.ClearCommand(a), control.ResetCommand(a), control.ClockCommand(a),
		}},
		{"Write, read and look inside:", []*cobra.Command{
			admin.TopicCommand(a), records.ProduceCommand(a), records.ConsumeCommand(a), records.FindCommand(a),
			admin.GroupCommand(a), admin.TxnCommand(a), serve.ConsoleCommand(a), logdump.Command(a),
		}},
		{"Disturb and watch requests:", []*cobra.Command{serve.ProxyCommand(a), control.MonitorCommand(a)}},
		{"Test a broker under load:", []*cobra.Command{check.VerifyCommand(a), check.BenchCommand(a)}},
		{"Run a durable broker:", []*cobra.Command{
			serve.Command(a), admin.ClusterCommand(a), admin.UserCommand(a), admin.ACLCommand(a), serve.HealthCommand(a),
		}},
	} {
		order = append(order, group.commands...)
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, command := range group.commands {
			command.GroupID = group.title
			root.AddCommand(command)
		}
	}
	root.AddCommand(versionCommand(a), a.ConnectionHelp())
	cli.HelpOn(root, order...)
	cli.ArgumentsOn(root)
	cli.DefaultBrokersOn(root)
	for _, family := range root.Commands() {
		if family.HasSubCommands() && family.RunE == nil {
			family.RunE = cli.HelpOrMistake
		}
	}
	if err := a.CompleteOn(root); err != nil {
		panic(err) // a flag was given two completion functions
	}
	return root
}
