package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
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
	"If commands share many flags, only the first one describes them.\n" +
	"Most commands also work with other Kafka-compatible brokers: pass `-b host:port`.\n" +
	"Commands that print lists or reports accept `-o json`.\n" +
	"The guide also has the [exit codes](../guides/commands.md#exit-codes).\n" + `
| command | what it does |
|---|---|
`

// inheritedHelp matches the parts of a help text that the reference states only once.
var inheritedHelp = regexp.MustCompile(`\nGlobal Flags:\n( .*\n)+|\nHelp about one command: .*\n`)

var (
	rulesHelp = regexp.MustCompile(`(?s)A rule is a fault, .*? and\sbump-epoch\.`)
	flagsHelp = regexp.MustCompile(`(?m)^Flags:\n(?: .*\n)*`)
	// flagHelp matches the lines of one flag, and captures its name.
	flagHelp = regexp.MustCompile(`(?m)^  (?:-\w, |    )(--[\w-]+).*\n(?: {8,}.*\n)*`)
)

// commonFlags is the name under which the reference shows the flags that most commands have.
const commonFlags = "most commands"

// shownHelp maps each flag's help, and the help of fault rules, to the first command of the reference that has it.
type shownHelp map[string]string

// withoutRepeats returns the help of a command, with a reference in place of text that was shown before: the help of fault rules,
// three or more common flags, and five or more flags of another command.
func (s shownHelp) withoutRepeats(command, help string) string {
	if rules := rulesHelp.FindString(help); rules != "" && s.first(command, rules) != command {
		help = strings.Replace(help, rules, "The rules are those of "+s.first(command, rules)+".", 1)
	}
	return flagsHelp.ReplaceAllStringFunc(help, func(flags string) string {
		shared := map[string][][]string{} // by the earlier command
		for _, flag := range flagHelp.FindAllStringSubmatch(flags, -1) {
			first := s.first(command, flag[0])
			shared[first] = append(shared[first], flag)
		}
		for _, first := range slices.Sorted(maps.Keys(shared)) {
			many := len(shared[first]) >= 5 || first == commonFlags && len(shared[first]) >= 3
			if first == command || !many {
				continue
			}
			var names []string
			for _, flag := range shared[first] {
				flags, names = strings.Replace(flags, flag[0], "", 1), append(names, flag[1])
			}
			flags += "  As for " + first + ":\n"
			for line := range slices.Chunk(names, 5) {
				flags += "      " + strings.Join(line, " ") + "\n"
			}
		}
		return flags
	})
}

// first returns the first command that was passed with text, however that text is wrapped.
func (s shownHelp) first(command, text string) string {
	text = strings.Join(strings.Fields(text), " ")
	s[text] = cmp.Or(s[text], command)
	return s[text]
}

// commandReference returns the text of docs/reference/commands.md.
func commandReference() string {
	var index, sections, help strings.Builder
	shown := shownHelp{}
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
			sections.WriteString(shown.withoutRepeats(name, inheritedHelp.ReplaceAllString(help.String(), "")) + "```\n")
			describe(cmd, heading+"#")
		}
	}
	root := rootCommand(&cli.App{Out: &help, Err: io.Discard})
	topic := root.Commands()[slices.IndexFunc(root.Commands(), func(cmd *cobra.Command) bool { return cmd.Name() == "topic" })]
	topic.HelpFunc()(topic, nil)
	sections.WriteString("\nMost commands have these flags:\n\n```text\n")
	sections.WriteString(strings.TrimPrefix(shown.withoutRepeats(commonFlags, flagsHelp.FindString(help.String())), "Flags:\n") + "```\n")
	describe(root, "##")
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
