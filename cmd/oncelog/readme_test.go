package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// readmeLines returns the lines of the README's shell blocks.
func readmeLines(t *testing.T) []string {
	t.Helper()
	file, err := os.Open(filepath.Join("..", "..", "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var lines []string
	inside := false
	for scan := bufio.NewScanner(file); scan.Scan(); {
		switch line := scan.Text(); {
		case strings.HasPrefix(line, "```"):
			inside = line == "```sh"
		case inside:
			lines = append(lines, line)
		}
	}
	return lines
}

// TestReadme checks that the shell commands of the README succeed as written, against one broker on free ports instead
// of 9092 and 10092, that consume and why show the duplicate record, and that the make targets exist.
func TestReadme(t *testing.T) {
	t.Parallel()
	const program = "bin/oncelog"
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0")
	where := map[string]string{ // the flags that select the broker; other commands use -b
		"fault": " --control " + p.HTTP,
		"why":   " -b " + p.Bootstrap + " --console " + p.HTTP + "/",
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	makefile, err := os.ReadFile(filepath.Join("..", "..", "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	ran, dir := 0, t.TempDir()
	for _, line := range readmeLines(t) {
		target, isMake := strings.CutPrefix(line, "make ")
		_, command, isProgram := strings.Cut(line, program+" ")
		switch {
		case isMake: // make dev starts a broker such as p
			if !strings.Contains(string(makefile), "\n"+target+":") {
				t.Errorf("Makefile has no target %s", target)
			}
		case isProgram:
			command, _, _ = strings.Cut(command, " ")
			flags, special := where[command]
			if !special {
				flags = " -b " + p.Bootstrap
			}
			shell := exec.Command("sh", "-c", strings.ReplaceAll(line, program, self)+flags)
			shell.Dir = dir // a line may read files that an earlier line wrote
			shell.Env = append(os.Environ(), asProgram+"=1")
			out, err := shell.CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v\n%s", line, err, out)
			}
			if command == "consume" && (strings.Count(string(out), "  3\n") != 1 || strings.Count(string(out), "  4\n") != 2) {
				t.Errorf("%s: record 3 is to be there once and record 4 twice:\n%s", line, out)
			}
			if command == "why" && !strings.Contains(string(out), "duplicates") {
				t.Errorf("%s does not tell that records are stored twice:\n%s", line, out)
			}
			t.Logf("%s\n%s", line, out)
		default:
			t.Errorf("the test does not know how to run %q", line)
		}
		ran++
	}
	if ran < 6 {
		t.Errorf("ran %d lines, the README has lost its examples", ran)
	}
}
