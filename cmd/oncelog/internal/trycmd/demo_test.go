package trycmd

import (
	"bytes"
	"go/parser"
	"go/token"
	"io"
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
		flags := &demoFlags{Options: demo.Options{Network: memnet.New()}}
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
