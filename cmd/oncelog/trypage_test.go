package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestTryPage checks that the shell commands of the tutorial in docs/reference/try.md succeed and print the expected verdict: the
// example program has no delivery guarantee.
func TestTryPage(t *testing.T) {
	long(t)
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "try.md"))
	if err != nil {
		t.Fatal(err)
	}
	script, inside := "set -e\n", false
	for line := range strings.Lines(string(page)) {
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh\n"
		case inside:
			script += line
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if err := os.Symlink(self, filepath.Join(bin, "oncelog")); err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("sh", "-c", script)
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), asProgram+"=1", "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := shell.CombinedOutput()
	for _, want := range []string{
		"24 records in, 24 out", "NO GUARANTEE   records were lost in ", "never reached PAYMENTS_URL", "there was no Idempotency-Key",
		"run 2: ", "run 0: no failure",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the tutorial does not print %q", want)
		}
	}
	if err != nil || t.Failed() {
		t.Errorf("it ends with %v:\n%s", err, out)
	}
}
