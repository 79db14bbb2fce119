// Command oncelog runs a Kafka-compatible broker and the tools around it: brokers for development,
// a durable broker, and client commands that work with any Kafka-compatible broker.
//
// main.go assembles the commands. Most of them are in the file of their name: topic.go has "oncelog topic". These span
// several files:
//
//	serve.go          a durable broker, and the flags that all brokers have; image.go for serve in a
//	                  container, where environment.go, formatarguments.go, javaoptions.go and
//	                  storefiles.go read the settings of Kafka's images
//	dev.go            brokers for development: devcluster.go in this process, devprocesses.go in
//	                  processes of their own; localbrokers.go and banner.go for both
//	cluster.go        the state of a cluster: clustermember.go and clusterremove.go change its
//	                  brokers, clusterfault.go kills and pauses those of dev
//	consume.go        reads records: consumeend.go detects the end of the log
//	produce.go        sends records: sending.go, from lines of JSON (broker/fixture) or csvrecords.go
//	group.go          groups: grouplist.go lists them with their lag, groupseek.go moves them
//	logdump.go        reads log files: logdecode.go shows internal topics, logcompare.go compares
//	txn.go            transactions: txnexplain.go shows the history of one, txnhanging.go finds
//	                  those that will not end, and txnend.go ends one
//	verify.go         checks a broker under load: verifyrun.go, verifychaos.go and verifyacks.go
//	try.go            runs a program against failures: tryruns.go shows earlier runs
//
// All commands use client.go to connect, output.go to print, exit.go for exit codes, and help.go and mistakes.go to
// help the user. The larger tools have their own packages below this directory; docs/ARCHITECTURE.md lists them.
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	go func() {
		// The first signal starts a clean shutdown. After a short delay, the default action is restored, so that another
		// signal exits immediately. The delay absorbs a duplicate of the first signal: npx and others forward the signal that
		// a terminal sends to the whole process group.
		<-ctx.Done()
		time.Sleep(time.Second / 2)
		stop()
	}()
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// An app holds the state that all commands share: the standard streams, the output format and the client flags.
type app struct {
	in       io.Reader
	out, err io.Writer
	args     []string // the command line
	format   string
	client   clientFlags
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	a := &app{in: in, out: forPeople(out), err: errOut, args: args}
	root := a.rootFor(args)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	return a.report(ctx, err)
}

// rootFor returns the root command for the given command line. For serve it omits all other subcommands, because
// building them and their flags costs a tenth of the CPU time of a broker's start.
func (a *app) rootFor(args []string) *cobra.Command {
	if len(args) == 0 || args[0] != "serve" {
		return a.root()
	}
	root := a.program()
	root.CompletionOptions.DisableDefaultCmd = true
	root.AddCommand(a.serveCommand())
	helpOn(root)
	argumentsOn(root)
	return root
}

// program returns the root command without any subcommands.
func (a *app) program() *cobra.Command {
	root := &cobra.Command{
		Use:           "oncelog",
		Short:         "A Kafka-compatible broker that shows what its delivery guarantees do",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       strings.TrimPrefix(versionLine(), "oncelog "),
	}
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetFlagErrorFunc(flagMistake)
	return root
}

func (a *app) root() *cobra.Command {
	root := a.program()
	for _, group := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Begin here:", []*cobra.Command{a.devCommand(), a.tryCommand(), a.demoCommand(), a.consoleCommand()}},
		{"Test your program:", []*cobra.Command{a.waitCommand(), a.saveCommand(), a.resetCommand(), a.clockCommand()}},
		{"Write, read and look inside:", []*cobra.Command{
			a.topicCommand(), a.produceCommand(), a.consumeCommand(), a.findCommand(),
			a.groupCommand(), a.txnCommand(), a.whyCommand(), a.logCommand(),
		}},
		{"Break things:", []*cobra.Command{a.faultCommand(), a.proxyCommand(), a.monitorCommand()}},
		{"Test a broker:", []*cobra.Command{a.conformanceCommand(), a.verifyCommand(), a.benchCommand()}},
		{"Run a durable broker:", []*cobra.Command{a.serveCommand(), a.clusterCommand(), a.userCommand(), a.aclCommand(), a.healthCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, command := range group.commands {
			command.GroupID = group.title
			root.AddCommand(command)
		}
	}
	root.AddCommand(a.versionCommand(), a.connectionHelp())
	helpOn(root)
	argumentsOn(root)
	defaultBrokersOn(root)
	for _, family := range root.Commands() {
		if family.HasSubCommands() && family.RunE == nil {
			family.RunE = helpOrMistake
		}
	}
	if err := a.completeOn(root); err != nil {
		panic(err) // a flag was given two completion functions
	}
	return root
}
