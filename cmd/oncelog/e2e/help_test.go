package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/manual"
)

// The help of every command fits into 80 columns, except for examples and URLs. Only oncelog help connection describes the
// security flags; the other commands refer to it.
func TestHelpFitsATerminal(t *testing.T) {
	t.Parallel()
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		for _, below := range cmd.Commands() {
			check(below)
		}
		if cmd.Name() == "completion" || cmd.Parent() != nil && cmd.Parent().Name() == "completion" {
			return // cobra provides its text
		}
		_, help, _ := execute(t, "", append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		for line := range strings.Lines(help) {
			example := strings.Contains(cmd.Example, strings.TrimRight(line, "\n"))
			onlyURL := strings.HasPrefix(line, "https://") && !strings.Contains(line, " ")
			if len([]rune(line)) > cli.LineWidth+1 && !example && !onlyURL {
				t.Errorf("%s: %d columns: %s", cmd.CommandPath(), len([]rune(line))-1, line)
			}
		}
		if secure := strings.Contains(help, "--sasl-user"); secure != (cmd.Name() == "connection") {
			t.Errorf("%s describes --sasl-user: %t", cmd.CommandPath(), secure)
		}
	}
	a := &cli.App{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &bytes.Buffer{}}
	check(rootCommand(a))
	if _, help, _ := execute(t, "", "topic", "list", "--help"); !strings.Contains(help, "oncelog help connection") {
		t.Errorf("topic list does not say where its other flags are:\n%s", help)
	}
}

func TestHelpBeginsWithTheCommandsOfTheReadme(t *testing.T) {
	t.Parallel()
	_, help, _ := execute(t, "", "--help")
	if !strings.Contains(help, "Begin here:\n  dev ") || !strings.Contains(help, manual.URL+"README.md\n") {
		t.Errorf("the first command is not dev, or the manual is not named:\n%s", help)
	}
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, first, _ := strings.Cut(help, "Begin here:")
	first, _, _ = strings.Cut(first, "\n\n")
	shown := regexp.MustCompile(`(?m)^(?:\$ )?oncelog (\w+) .*--`).FindAllStringSubmatch(string(readme), -1)
	if len(shown) == 0 {
		t.Error("the README shows no command")
	}
	for _, command := range shown {
		if !strings.Contains(first, "\n  "+command[1]+" ") {
			t.Errorf("the README shows oncelog %s, but the help begins with:%s", command[1], first)
		}
	}
}

// The help says response, directory, duplicate and console.
func TestHelpUsesStandardWords(t *testing.T) {
	t.Parallel()
	avoided := regexp.MustCompile(`(?i).{0,30}\b((un)?answer\w*|folders?|cop(y|ies)|doubled?|pages?)\b.{0,30}`)
	allowed := regexp.MustCompile(strings.Join([]string{
		"--own-folder", "--min-late-copies", // names of flags
		"question that each answers",
		"produce copy", "copies of the (directories|records)", // real copying
		"HTML page", "written as a web page", "The page is one file", "do not open the page", // saved reports
	}, "|"))
	help := strings.Join(strings.Fields(strings.TrimPrefix(commandReference(), commandReferenceHead)), " ")
	for _, found := range avoided.FindAllString(allowed.ReplaceAllString(help, ""), -1) {
		t.Errorf("the help has %q; write response, directory, duplicate or console", found)
	}
}

// No command sets a cobra template for help, usage or the version. That would link text/template, which
// makes the linker keep every method of every type.
func TestHelpNeedsNoTemplates(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../internal/*/*.go")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	call := regexp.MustCompile(`\.Set(Help|Usage|Version)Template\(`)
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if found := call.Find(source); found != nil {
			t.Errorf("%s calls %s): write a function, as help.go does", name, found)
		}
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:2")
	for _, step := range []struct{ in, args string }{{"a\n", "produce orders --txn pay-1"}, {"", "consume orders -e -g readers"}} {
		if code, _, errOut := execute(t, step.in, append(strings.Fields(step.args), "-b", p.Bootstrap)...); code != cli.ExitOK {
			t.Fatalf("%s: exit %d, %s", step.args, code, errOut)
		}
	}
	first, rule := demo.All()[0], conformance.Cases()[0]
	for typed, want := range map[string]string{
		"consume":         "orders",
		"consume orders":  "orders",
		"topic create":    "",
		"topic config x":  "",
		"group describe":  "readers",
		"group seek g":    "orders",
		"txn explain":     "pay-1",
		"txn producers":   "orders:1",
		"consume --group": "readers",
		"why --topic":     "orders",
		"conformance run": rule.ID + "\t" + rule.Title,
		"demo run":        first.Name + "\t" + first.Question,
	} {
		args := append([]string{"__complete"}, strings.Fields(typed)...)
		if !strings.HasPrefix(typed, "demo") {
			args = slices.Insert(args, 2, "-b", p.Bootstrap)
		}
		code, out, errOut := execute(t, "", append(args, "")...)
		if lines := strings.Split(out, "\n"); code != cli.ExitOK || want != "" && !slices.Contains(lines, want) ||
			want == "" && !strings.HasPrefix(out, ":") {
			t.Errorf("%s: exit %d, %q %s; want %q", typed, code, out, errOut, want)
		}
	}
}

// serve behaves the same whether its command tree is built alone or with all other commands.
func TestServeAloneIsTheSameCommand(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"serve", "--help"}, {"serve"}, {"serve", "--brokrs", "3"}, {"serve", "extra"}, {"serve", "--set", "x"}} {
		var said [2]string
		for i := range said {
			var out bytes.Buffer
			a := &cli.App{In: strings.NewReader(""), Out: &out, Err: &out}
			root := rootFor(a, args)
			if i == 1 {
				root = rootCommand(a)
			}
			root.SetArgs(args)
			code := a.Report(t.Context(), root.ExecuteContext(t.Context()))
			said[i] = fmt.Sprintf("exit code %d\n%s", code, &out)
		}
		if said[0] != said[1] {
			t.Errorf("%v alone:\n%s\namong the other commands:\n%s", args, said[0], said[1])
		}
	}
}
