//go:build unix

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestManual runs the console blocks of the README and the manual, and compares their output by these rules:
//
//   - A command begins with "$ ", and continues after a backslash or in a here-document. The other lines are its standard output
//     and standard error.
//   - A line "..." stands for any lines, and "..." within a line for any text of that line. At the end of the output, it stands for
//     the whole rest.
//   - Times, durations, ports, producer ids and spacing may differ. Counts and offsets must be equal.
//   - A command may fail only if the page shows FAIL or a line that begins with "oncelog: ".
//   - oncelog dev runs until the next oncelog dev or the end of the page. Write its default addresses; the test replaces them with
//     free ports.
//   - Commands run in bash, in a temporary directory with a link to examples. Only go runs in the repository.
func TestManual(t *testing.T) {
	if testing.Short() {
		t.Skip("runs all commands of the manual")
	}
	// The pages run beside each other, but not beside other tests: oncelog try needs a minimum of progress.
	// Most commands wait rather than compute, so twice as many pages run as t.Parallel would allow.
	var running sync.WaitGroup
	slots := make(chan struct{}, 2*runtime.GOMAXPROCS(0))
	for _, page := range manualPages(t) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(strings.ReplaceAll(strings.TrimPrefix(page.file, "docs/"), "/", "-"), func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute) // go test may have to compile the broker
				defer cancel()
				if err := runManualPage(ctx, t, page.text); err != nil {
					t.Errorf("%s: %v", page.file, err)
				}
			})
		})
	}
	running.Wait()
}

// A manualPage is a Markdown file with console blocks.
type manualPage struct {
	file string // relative to the root of the repository
	text string
}

// withoutMake turns make dev into the command that it runs, so that later commands of the page have their broker. It keeps the
// line numbers.
var withoutMake = strings.NewReplacer("```sh\nmake dev\n```\n\n", "```console\n$ oncelog dev --faults\n...\n```\n")

// manualPages returns the pages that TestManual runs. Those with the most go commands come first, because they take longest.
func manualPages(t *testing.T) (pages []manualPage) {
	t.Helper()
	root := os.DirFS("../../..")
	for _, pattern := range []string{
		"README.md", "docs/first-steps.md", "docs/concepts/how-*.md", "docs/guides/*.md", "docs/guides/*/*.md", "docs/reference/*.md",
	} {
		files, err := fs.Glob(root, pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		for _, file := range files {
			text, err := fs.ReadFile(root, file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(pattern, "*") || strings.Contains(string(text), "```console") {
				pages = append(pages, manualPage{file, withoutMake.Replace(string(text))})
			}
		}
	}
	slices.SortStableFunc(pages, func(a, b manualPage) int { return strings.Count(b.text, "$ go ") - strings.Count(a.text, "$ go ") })
	return pages
}

// runManualPage runs the commands of a page in order, and returns the first difference from what the page shows.
func runManualPage(ctx context.Context, t *testing.T, text string) error {
	commands, err := parseConsoleBlocks(text)
	if err != nil {
		return err
	}
	shell := newManualShell(t)
	defer func() { shell.stopBroker() }()
	for _, c := range commands {
		got, err := shell.run(ctx, c.script)
		var exit *exec.ExitError
		if errors.As(err, &exit) && exit.Exited() && shownFailure.MatchString(c.output) {
			err = nil
		}
		if err == nil && !outputMatches(c.output, got) {
			err = errors.New("the output differs")
		}
		if err != nil {
			return fmt.Errorf("line %d: %w\n$ %sthe page shows:\n%sthe command printed:\n%s", c.line, err, c.script, c.output, got)
		}
	}
	return nil
}

// A shownCommand is a command of a console block, with the output that the page shows.
type shownCommand struct {
	line           int
	script, output string
}

var (
	hereDocument = regexp.MustCompile(`<<-?\s*['"]?(\w+)`)
	shownFailure = regexp.MustCompile(`(?m)^oncelog: |\bFAIL\b`)
	// varyingText matches times, durations, producer ids and the port of an address. It matches no count or offset.
	varyingText = regexp.MustCompile(`(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?|\(cached\)|` +
		`\b(\d+h)?(\d+m)?\d+(\.\d+)? ?(µs|ms|s)\b|\b(?P<kept>localhost:|127\.0\.0\.1:|producer (id )?)\d+`)
)

// parseConsoleBlocks returns the commands of the console blocks in a Markdown text.
func parseConsoleBlocks(text string) ([]*shownCommand, error) {
	var commands []*shownCommand
	var last *shownCommand
	var inside bool
	var indent, delimiter string
	for i, line := range strings.Split(text, "\n") {
		if !inside {
			indent, inside = strings.CutSuffix(strings.TrimRight(line, " "), "```console")
			last = nil
			continue
		}
		switch line = strings.TrimPrefix(line, indent); {
		case delimiter != "":
			last.script += line + "\n"
			if line == delimiter {
				delimiter = ""
			}
			continue
		case line == "```":
			inside = false
			continue
		case strings.HasPrefix(line, "$ "):
			last = &shownCommand{line: i + 1, script: line[2:] + "\n"}
			commands = append(commands, last)
		case last == nil:
			return nil, fmt.Errorf("line %d: output without a command", i+1)
		case strings.HasSuffix(last.script, "\\\n"):
			last.script += line + "\n"
		default:
			last.output += line + "\n"
			continue
		}
		if m := hereDocument.FindStringSubmatch(line); m != nil {
			delimiter = m[1]
		}
	}
	if inside {
		return nil, errors.New("a console block or a here-document does not end")
	}
	if len(commands) == 0 {
		return nil, errors.New("no commands")
	}
	return commands, nil
}

// outputMatches reports whether got is the output that a page shows. A line "..." stands for any lines, and "..." within a
// line for any text of that line. At the end of the output, it also stands for further lines.
func outputMatches(shown, got string) bool {
	shown = normalizeOutput(shown)
	if strings.HasSuffix(shown, "...\n") {
		shown += "...\n"
	}
	pattern := ""
	for line := range strings.Lines(shown) {
		if line == "...\n" {
			pattern += `(.*\n)*`
		} else {
			pattern += strings.NewReplacer(` \.\.\. `, ` (.* )?`, ` \.\.\.`, `( .*)?`, `\.\.\.`, `.*`).Replace(regexp.QuoteMeta(line))
		}
	}
	return regexp.MustCompile("^" + pattern + "$").MatchString(normalizeOutput(got))
}

// normalizeOutput removes empty lines, repeated spaces and varyingText.
func normalizeOutput(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			b.WriteString(varyingText.ReplaceAllString(strings.Join(words, " "), "${kept}#") + "\n")
		}
	}
	return b.String()
}

func TestManualRunnerVerdicts(t *testing.T) {
	t.Parallel()
	const twoRecords = "$ oncelog dev --topic a\n...\n$ printf 'x\\ny\\n' | oncelog produce a -b localhost:9092\n...\n$ oncelog consume a -e\n"
	for _, c := range []struct{ name, block, want string }{
		{"right records", twoRecords + "a-0 0 x\na-0 1 y", ""},
		{"too few records", twoRecords + "a-0 0 x", "line 6: the output differs"},
		{"too many records", twoRecords + "a-0 0 x\na-0 1 y\na-0 2 y", "line 6: the output differs"},
		{"wrong count", "$ echo 3 records in 5 ms\n2 records in 5 ms", "differs"},
		{"other time", "$ echo 3 records in 5 ms at 10:00:01\n3 records in 1.2s at 23:59:59", ""},
		{"output left out", "$ echo a", "differs"},
		{"wrong text after dots", "$ echo a; echo b\n...\na", "differs"},
		{"dots in a line hide no line", "$ echo a 1; echo a 2; echo b\na ...\nb", "differs"},
		{"dots hide no digit", "$ echo lost 10\nlost 1 ...", "differs"},
		{"failing command", "$ false\n...", "exit status 1"},
		{"failing pipeline", "$ false | cat", "exit status 1"},
		{"shown failure", "$ oncelog nonsense\noncelog: ...", ""},
		{"failing broker", "$ oncelog dev --nonsense\n...", "did not start"},
		{"wrong banner", "$ oncelog dev\nhello", "differs"},
		{"foreign address", "$ echo localhost:9092\n...", "did not start"},
		{"default port", "$ oncelog proxy --help\n...", "default port"},
		{"default port beside --start", "$ echo --start 'oncelog dev --port 19092'; oncelog serve\n...", "default port"},
		{"shell state", "$ mkdir d; cd d; A=1\n$ cat \\\n >f <<END\n$ $A\nEND\n$ tr '$' x <../d/f\nx 1", ""},
		{"open here-document", "$ cat <<END", "does not end"},
		{"no command", "hello", "without a command"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			err := runManualPage(ctx, t, "```console\n"+c.block+"\n```\n")
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestManualRunnerEndsAHangingCommand(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := runManualPage(ctx, t, "```console\n$ tail -f /dev/null | cat\n```\n"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestReadmeShowsTheMakeTargets(t *testing.T) {
	t.Parallel()
	for file, format := range map[string]string{"README.md": "\nmake %s\n", "Makefile": "\n%s:"} {
		text, err := os.ReadFile("../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, target := range []string{"dev", "test"} {
			if !strings.Contains(string(text), fmt.Sprintf(format, target)) {
				t.Errorf("%s lacks the target %s", file, target)
			}
		}
	}
}
