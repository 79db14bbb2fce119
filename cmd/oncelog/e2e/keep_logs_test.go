package e2e

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// keptLogs has a directory for each failed test, which CI uploads. It is resolved before a test can change the working directory.
var keptLogs, errKeptLogs = filepath.Abs(filepath.Join("..", "..", "..", "out", "logs"))

// keepLog saves the command line and the log of a process if the test fails. Call it before registering the cleanup that
// stops the process, so that the log is complete.
func keepLog(t testing.TB, cmd *exec.Cmd, log fmt.Stringer) {
	t.Cleanup(func() {
		if t.Failed() && cmd.Process != nil {
			keepFile(t, fmt.Sprint(cmd.Process.Pid, ".log"), fmt.Appendf(nil, "%q: %v\n%s", cmd.Args[1:], cmd.ProcessState, log))
		}
	})
}

// keepFiles saves the files in dir that match the patterns if the test fails.
func keepFiles(t testing.TB, dir string, patterns ...string) {
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for _, pattern := range patterns {
			names, err := filepath.Glob(filepath.Join(dir, pattern))
			if err != nil {
				t.Error(err)
			}
			for _, name := range names {
				content, err := os.ReadFile(name)
				if err != nil {
					t.Error(err)
				}
				keepFile(t, filepath.Base(dir)+"-"+filepath.Base(name), content)
			}
		}
	})
}

func keepFile(t testing.TB, name string, content []byte) {
	path := filepath.Join(keptLogs, url.QueryEscape(t.Name()), name) // an artifact's names cannot contain : or "
	if err := errors.Join(errKeptLogs, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, content, 0o644)); err != nil {
		t.Errorf("keep a log: %v", err)
		return
	}
	t.Log("kept", path)
}

// A failedTest reports that it has failed, without failing the test that it wraps.
type failedTest struct{ testing.TB }

func (failedTest) Failed() bool { return true }

func TestOnlyFailedTestsKeepTheirLogs(t *testing.T) {
	defer func(dir string) { keptLogs = dir }(keptLogs)
	keptLogs = t.TempDir()
	run := func(t testing.TB) {
		dir := t.TempDir()
		keepFiles(t, dir, "*.log")
		keepLog(t, &exec.Cmd{Args: []string{"oncelog", "dev"}, Process: &os.Process{Pid: 7}}, new(lines))
		if err := os.WriteFile(filepath.Join(dir, "1.log"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("passed", func(t *testing.T) { run(t) })
	t.Run("failed", func(t *testing.T) { run(failedTest{t}) })
	for pattern, want := range map[string]int{"*passed": 0, "*failed": 2} {
		if kept, err := filepath.Glob(filepath.Join(keptLogs, pattern, "*.log")); err != nil || len(kept) != want {
			t.Errorf("%s: kept %q, %v; want %d files", pattern, kept, err, want)
		}
	}
}
