package try

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// The runs of oncelog try end and are judged even if the program under test keeps printing log lines while it waits.
func TestLogLinesDoNotKeepARunGoing(t *testing.T) {
	t.Parallel()
	for name, effects := range map[string][]string{"chatty": nil, "chatty printer": {"stdout"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 1
			s.Effects = effects
			s.Timeout = 30 * time.Second
			r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			if r.Runs != s.Runs {
				t.Errorf("%d runs could be judged, want %d", r.Runs, s.Runs)
				tell(t, r)
			}
		})
	}
}

func TestNewResult(t *testing.T) {
	var p printed
	if err := p.open(t.TempDir(), nil); err != nil {
		t.Fatal(err)
	}
	defer p.close()
	p.isResult = func(line string) bool { return strings.HasPrefix(line, "order") }
	for _, c := range []struct {
		prints string
		want   bool
	}{
		{"Waiting\n", false},
		{"Waiting\norder-1\nWaiting\n", true},
		{"", false},
		{"ord", false},
		{"er-2", false},
		{"\n", true},
		{strings.Repeat("x", maxLine) + "\n", false},
		{"order-3\n", true},
	} {
		if _, err := p.stdout.WriteString(c.prints); err != nil {
			t.Fatal(err)
		}
		if got, err := p.newResult(); got != c.want || err != nil {
			t.Errorf("after %.20q: %t, %v, want %t", c.prints, got, err, c.want)
		}
	}
	if text, err := os.ReadFile(p.stdout.Name()); err != nil || !strings.HasSuffix(string(text), "order-3\n") {
		t.Errorf("the file was changed: %v", err)
	}
}

// printed.close cuts the middle out of captured output that is longer than maxKept, with a note, and keeps shorter
// output whole. Otherwise the runs would fill the disk.
func TestOnlyTheBeginningAndTheEndAreKept(t *testing.T) {
	var p printed
	if err := p.open(t.TempDir(), nil); err != nil {
		t.Fatal(err)
	}
	const left = 54321
	long := "begin" + strings.Repeat("x", maxKept+left-len("beginend\n")) + "end\n"
	for file, text := range map[*os.File]string{p.stdout: long, p.stderr: long[:maxKept]} {
		if _, err := file.WriteString(text); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.close(); err != nil {
		t.Fatal(err)
	}
	half := maxKept / 2
	for file, want := range map[*os.File]string{
		p.stdout: long[:half] + "\n[oncelog left out 54321 bytes here]\n" + long[len(long)-half:],
		p.stderr: long[:maxKept],
	} {
		if got, err := os.ReadFile(file.Name()); string(got) != want || err != nil {
			t.Errorf("%s has %d bytes, %v, want %d", file.Name(), len(got), err, len(want))
		}
	}
}

func TestAProgramThatPrintsTooMuchIsToldWhatToDo(t *testing.T) {
	for _, c := range []struct {
		out, errs int64
		isResult  func(string) bool
		want      string
	}{
		{maxPrinted, 0, nil, ""},
		{maxPrinted, 1, nil, "it printed more than 64 MB, most of it to stdout. " +
			"Have it print less, or start it with sh -c 'exec PROGRAM >/dev/null'"},
		{1, maxPrinted, nil, "it printed more than 64 MB, most of it to stderr. " +
			"Have it print less, or start it with sh -c 'exec PROGRAM 2>/dev/null'"},
		{maxPrinted, 1, func(string) bool { return true }, "it printed more than 64 MB, most of it to stdout. Have it print less"},
	} {
		p := printed{isResult: c.isResult}
		if err := errors.Join(p.open(t.TempDir(), nil), p.stdout.Truncate(c.out), p.stderr.Truncate(c.errs)); err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := p.check(); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%d and %d bytes: %q, want %q", c.out, c.errs, got, c.want)
		}
		if err := p.close(); err != nil {
			t.Fatal(err)
		}
	}
}
