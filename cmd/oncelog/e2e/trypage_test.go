package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestTryPage checks that the shell commands of the tutorial in docs/guides/try.md print the expected verdict: the
// example program has no delivery guarantee, so its try exits with 1. The other commands must succeed.
func TestTryPage(t *testing.T) {
	long(t)
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "guides", "try.md"))
	if err != nil {
		t.Fatal(err)
	}
	// The rest of the page needs Python. make patterns judges its program.
	tutorial, _, found := strings.Cut(string(page), "\n## Repair it\n")
	if !found {
		t.Fatal(`the page has no section "Repair it"`)
	}
	script, inside := "set -e\n", false
	for line := range strings.Lines(tutorial) {
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh\n"
		case inside && strings.HasPrefix(line, "oncelog try --input"):
			script += strings.TrimSpace(line) + ` || echo "exit code $?"` + "\n"
		case inside:
			script += line
		}
	}
	script += "oncelog try show 0\n"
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
		"exit code 1\n", "run 2: ", "run 0: no failure",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the tutorial does not print %q", want)
		}
	}
	if err != nil || t.Failed() {
		t.Errorf("it ends with %v:\n%s", err, out)
	}
}
