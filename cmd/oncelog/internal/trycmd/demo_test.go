package trycmd

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestAllSelectsEveryDemo(t *testing.T) {
	if all, err := new(demoFlags).selected([]string{"all"}); err != nil || len(all) != len(demo.All()) {
		t.Errorf("all selects %d demos, %v; want %d", len(all), err, len(demo.All()))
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
