package e2e

import (
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

var golden = flag.Bool("golden", false, "rewrite docs/reference/commands.md")

const commandReferenceHead = "# Commands and flags\n\n" +
	"<!-- make golden writes this page from the help texts. Do not edit it. -->\n\n" +
	"This page has the text that `--help` prints for each command. [The guide](../guides/commands.md) shows the daily ones at work.\n" +
	"A subcommand also takes the flags of the command above it: those of `oncelog topic list` include those of `oncelog topic`.\n" +
	"Most commands also work with other Kafka-compatible brokers: pass `-b host:port`.\n" +
	"Commands that print lists or reports accept `-o json`.\n" + `
| exit code | meaning |
|---|---|
| 0 | success |
| 1 | failed or rejected |
| 2 | wrong usage or configuration |
| 3 | no broker reached |
| 4 | some checks could not be done, and the others found no error |
| 130 | interrupted |

| command | what it does |
|---|---|
`

// inheritedHelp matches the parts of a help text that the reference states only once.
var inheritedHelp = regexp.MustCompile(`\nGlobal Flags:\n( .*\n)+|\nHelp about one command: .*\n`)

// commandReference returns the text of docs/reference/commands.md.
func commandReference() string {
	var index, sections, help strings.Builder
	var describe func(parent *cobra.Command, heading string)
	describe = func(parent *cobra.Command, heading string) {
		for _, cmd := range parent.Commands() {
			name := cmd.CommandPath()
			if cmd.IsAdditionalHelpTopicCommand() {
				name = "oncelog help " + cmd.Name()
			} else if !cmd.IsAvailableCommand() {
				continue
			}
			if !parent.HasParent() {
				fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), cmd.Short)
			}
			fmt.Fprintf(&sections, "\n%s %s\n\n```text\n", heading, name)
			help.Reset()
			cmd.HelpFunc()(cmd, nil)
			sections.WriteString(inheritedHelp.ReplaceAllString(help.String(), "") + "```\n")
			describe(cmd, heading+"#")
		}
	}
	describe(rootCommand(&cli.App{Out: &help, Err: io.Discard}), "##")
	return commandReferenceHead + index.String() + sections.String()
}

func TestCommandReferenceIsCurrent(t *testing.T) {
	const file = "../../../docs/reference/commands.md"
	want := commandReference()
	if *golden {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is not current; run make golden (%v)", file, err)
	}
	for _, name := range []string{cli.BrokersVariable, cli.RegistryVariable, "HOME", "TMPDIR", "USER", "COLUMNS", "CI"} {
		t.Setenv(name, "40")
	}
	if commandReference() != want {
		t.Error("the help texts depend on the environment")
	}
}
