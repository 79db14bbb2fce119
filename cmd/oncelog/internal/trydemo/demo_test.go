package trydemo

import (
	"bytes"
	"context"
	"errors"
	"go/parser"
	"go/token"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"unicode/utf8"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/protocol/memnet"
)

func TestAllSelectsEveryDemo(t *testing.T) {
	if all, err := new(demoFlags).selected([]string{"all"}); err != nil || len(all) != len(demo.All()) {
		t.Errorf("all selects %d demos, %v; want %d", len(all), err, len(demo.All()))
	}
}

// The list and the output of every demo fit a terminal, and no line is repeated over and over.
func TestDemoOutputFitsATerminal(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	var out bytes.Buffer
	app := &cli.App{Out: &out, Err: &out}
	if err := listDemos(app); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		flags := &demoFlags{Network: memnet.New()}
		if err := runDemos(t.Context(), app, flags, []string{"all"}); err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
	})
	if got := strings.Count(out.String(), "The client code:"); got != len(demo.All()) {
		t.Errorf("%d demos were printed, want %d", got, len(demo.All()))
	}
	for scene := range strings.SplitSeq(out.String(), "\n== ") {
		seen := map[string]int{}
		for line := range strings.SplitSeq(scene, "\n") {
			if width := utf8.RuneCountInString(line); width > 80 {
				t.Errorf("%d columns: %s", width, line)
			}
			if seen[line]++; seen[line] == 20 && line != "" {
				t.Errorf("20 times in one scene: %s", line)
			}
		}
	}
}

// A screen is a terminal of 80 by 24, and the keyboard of a user who presses Enter at each pause.
type screen struct {
	printed bytes.Buffer
	pauses  []string // what it showed at each pause
}

func (s *screen) shown() string {
	lines := strings.Split(s.printed.String(), "\n")
	for _, line := range lines[max(0, len(lines)-24):] {
		if utf8.RuneCountInString(line) > 80 {
			return "a line wraps: " + line
		}
	}
	return strings.Join(lines[max(0, len(lines)-24):], "\n")
}

func (s *screen) Read(p []byte) (int, error) {
	s.pauses = append(s.pauses, s.shown())
	s.printed.WriteString("\n") // the echo
	return copy(p, "\n"), nil
}

// runInSteps runs the named demos with --pace step, in virtual time.
func runInSteps(t *testing.T, app *cli.App, names ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		flags := &demoFlags{Network: memnet.New(), pace: "step"}
		if err := runDemos(t.Context(), app, flags, names); err != nil {
			t.Fatal(err)
		}
	})
}

// resultText matches the result of a scene: its table, if it has one, and all lines of its verdict.
var resultText = regexp.MustCompile(`(?m)^(  RECORD .*\n(  .*\n)*?)?  => .*\n(     \S.*\n)*`)

// With --pace step on a terminal, the whole result of every scene of every demo is on the screen at a pause of its own.
func TestEachResultIsOnTheScreenAtAPause(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	for _, d := range demo.All() {
		t.Run(d.Name, func(t *testing.T) {
			s := new(screen)
			runInSteps(t, &cli.App{In: s, Out: &cli.Terminal{Screen: &s.printed, Plain: true}, Err: &s.printed}, d.Name)
			results := resultText.FindAllString(s.printed.String(), -1)
			if len(results) != len(d.Scenes) {
				t.Fatalf("%d results, want %d:\n%s", len(results), len(d.Scenes), &s.printed)
			}
			for i, result := range results {
				at := slices.IndexFunc(s.pauses, func(shown string) bool { return strings.Contains(shown, result) })
				if at < 0 {
					t.Errorf("the result of scene %d is on the screen at no pause:\n%s", i+1, result)
				}
				s.pauses = s.pauses[at+1:]
			}
		})
	}
}

// The end of a demo is on the screen before the next demo begins.
func TestADemoWaitsForTheEndOfThePreviousOne(t *testing.T) {
	s := new(screen)
	runInSteps(t, &cli.App{In: s, Out: &cli.Terminal{Screen: &s.printed}, Err: &s.printed}, "payments", "window")
	isEnd := func(shown string) bool {
		return strings.Contains(shown, "  SCENE ") && strings.Contains(shown, "demo show payments")
	}
	if !slices.ContainsFunc(s.pauses, isEnd) {
		t.Errorf("the end of payments is on the screen at no pause:\n%s", &s.printed)
	}
}

// A script may have too few lines for the pauses. Without a terminal, or with JSON, only explanations pause.
func TestScriptsCanStepThroughADemo(t *testing.T) {
	var out bytes.Buffer
	terminal, enough := &cli.Terminal{Screen: &out}, strings.Repeat("\n", 10)
	for name, c := range map[string]struct {
		in, format string
		out        io.Writer
		prompts    int
	}{
		"terminal":    {enough, "", terminal, 4},
		"pipe":        {enough, "", &out, 3},
		"JSON":        {enough, "json", terminal, 3},
		"short input": {"\n", "", terminal, 2},
		"no input":    {"", "", &out, 1},
	} {
		var prompts bytes.Buffer
		out.Reset()
		runInSteps(t, &cli.App{In: strings.NewReader(c.in), Out: c.out, Err: &prompts, Format: c.format}, "window")
		if got := strings.Count(prompts.String(), "[Enter]"); got != c.prompts || !strings.Contains(out.String(), "no batch twice") {
			t.Errorf("%s: %d prompts, want %d and the result:\n%s", name, got, c.prompts, &out)
		}
	}
}

func TestAnInterruptEndsAPause(t *testing.T) {
	in, keyboard := io.Pipe()
	defer keyboard.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if err := waitForEnter(&cli.App{In: in, Err: io.Discard})(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

// The client code of every demo fits a terminal, and no declaration is cut short.
func TestDemoCodeFitsATerminal(t *testing.T) {
	for _, d := range demo.All() {
		var out bytes.Buffer
		if err := showDemo(&cli.App{Out: &out}, d.Name); err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if width := utf8.RuneCountInString(line) + 7*strings.Count(line, "\t"); width > 80 {
				t.Errorf("%s: %d columns: %s", d.Name, width, line)
			}
		}
		file, err := parser.ParseFile(token.NewFileSet(), d.Name, "package demo\n"+out.String(), 0)
		if err != nil {
			t.Error(err)
		} else if len(file.Decls) != len(d.Code) {
			t.Errorf("%s: %d declarations, want %d", d.Name, len(file.Decls), len(d.Code))
		}
	}
}

// In a demo's table of outcomes, lost records are red on a terminal, but never in a pipe or with NO_COLOR.
func TestLostRecordsAreRed(t *testing.T) {
	var screen bytes.Buffer
	for _, c := range []struct {
		out  io.Writer
		want string
	}{
		{&screen, "  a  lost\n  b  aborted\n"},
		{&cli.Terminal{Screen: &screen, Plain: true}, "  a  lost\n  b  aborted\n"},
		{&cli.Terminal{Screen: &screen}, "  a  \x1b[1;31mlost\x1b[0m\n  b  aborted\n"},
	} {
		screen.Reset()
		n := &narrator{app: &cli.App{Out: c.out}}
		rows := []demo.Row{{Fate: "lost", Words: "lost"}, {Words: "aborted"}}
		if err := n.printOutcomes([]string{"", ""}, [][]string{{"  a", "lost"}, {"  b", "aborted"}}, rows); err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimLeft(screen.String(), " \n"); got != strings.TrimLeft(c.want, " ") {
			t.Errorf("%#v: %q, want %q", c.out, got, c.want)
		}
	}
}
