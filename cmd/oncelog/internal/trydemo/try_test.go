package trydemo

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
)

func TestProgramInThisDirectoryNeedsItsPath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("sample.exe", nil, 0o700); err != nil {
		t.Fatal(err)
	}
	here := "." + string(filepath.Separator) + "sample.exe"
	if err := checkProgram("sample.exe"); err == nil || !strings.HasSuffix(err.Error(), "write "+here) {
		t.Errorf("the error is %v, want the advice %s", err, here)
	}
	if err := checkProgram(here); err != nil {
		t.Error(err)
	}
	if err := checkProgram("absent.exe"); err == nil || strings.Contains(err.Error(), "this directory") {
		t.Errorf("the error for a program that does not exist is %v", err)
	}
}

func TestAttemptsInALog(t *testing.T) {
	var log bytes.Buffer
	tell := attempts(&cli.App{Out: &log}, 2)
	for _, done := range []int{0, 0, 1} {
		tell(try.Progress{Total: 3, Done: done})
	}
	want := "Repeating run 2: attempt 1 of 3\n" +
		"Repeating run 2: attempt 1 of 3 again (it could not be judged)\n" +
		"Repeating run 2: attempt 2 of 3\n"
	if log.String() != want {
		t.Errorf("the log has %q, want %q", log.String(), want)
	}
}
