//go:build unix

package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// If the program under test exits with an error, never stops, never connects or is not deterministic, Do returns an
// error that says which.
func TestProgramsThatCannotBeJudged(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"fails":     "it ended by itself with exit code 1\nIt printed to std",
		"endless":   "it still sent requests after",
		"elsewhere": "it did not connect to the test brokers within",
		"random":    "the program does not do the same twice",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settingsOf(t, name)
			s.Runs = 1
			if name == "endless" || name == "elsewhere" { // these use the whole timeout, which must suffice to start and read the input
				s.Timeout = 30 * time.Second
			}
			r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
			if err == nil || !strings.Contains(err.Error(), want) || r.Problem != err.Error() {
				t.Errorf("the try ended with %v, want %q", err, want)
			}
		})
	}
}

// goneSoon reports whether a process exits before the timeout. A zombie counts as exited, since its parent may be the
// first process of a container and never reap it.
func goneSoon(pid int) bool {
	for began := time.Now(); time.Since(began) < hangs; {
		if isGone(pid) {
			return true
		}
	}
	return false
}

// isGone reports whether a process is known to have exited.
func isGone(pid int) bool {
	if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return true
	}
	if status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)); err == nil {
		return strings.Contains(string(status), "\nState:\tZ")
	}
	state, err := exec.Command("ps", "-o", "stat=", "-p", fmt.Sprint(pid)).Output()
	return err == nil && strings.HasPrefix(strings.TrimSpace(string(state)), "Z")
}

func TestARunningProcessIsNotGoneWithoutPs(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if isGone(os.Getpid()) {
		t.Error("the test's own process counts as exited")
	}
}

// started returns the process ids that a program has printed to file.
func started(t *testing.T, file string) (pids []int) {
	t.Helper()
	out, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		var pid int
		if n, _ := fmt.Sscanf(line, "process %d", &pid); n == 1 {
			pids = append(pids, pid)
		}
	}
	return pids
}

// After oncelog try ends, no process of the program under test is left, even if it ignores SIGTERM or has started a child.
func TestNothingIsLeftRunning(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"deaf", "parent"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, store := settingsOf(t, name), verdict.Store{Dir: t.TempDir()}
			s.Runs = 4
			r, err := Do(t.Context(), Options{Store: store, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			if r.Learned.IgnoresSIGTERM != (name == "deaf") {
				t.Errorf("it is taken for deaf: %v", r.Learned.IgnoresSIGTERM)
			}
			pids := 0
			for run := range len(r.Tried) + 1 {
				for _, pid := range started(t, filepath.Join(store.RunFolder(r.Try, run), verdict.StdoutFile)) {
					pids++
					if !goneSoon(pid) {
						t.Errorf("run %d: process %d still runs", run, pid)
					}
				}
			}
			if pids < 6 {
				t.Errorf("the runs name %d processes", pids)
			}
		})
	}
}

// awaitStarted blocks until the program in run 0 of the only try in store has printed two process ids, and returns
// them. It fails the test on a timeout.
func awaitStarted(t *testing.T, store verdict.Store) (pids []int) {
	t.Helper()
	for began := time.Now(); len(pids) < 2; {
		if time.Since(began) > hangs {
			t.Fatal("the program has not started")
		}
		if files, err := filepath.Glob(filepath.Join(store.Dir, "*", "0", verdict.StdoutFile)); err == nil && len(files) == 1 {
			pids = started(t, files[0])
		}
	}
	return pids
}

func TestInterruptedTryLeavesNothing(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	store, s, ended := verdict.Store{Dir: t.TempDir()}, settingsOf(t, "parent"), make(chan error, 1)
	s.Quiet, s.Timeout = time.Hour, 2*time.Hour
	go func() {
		_, err := Do(ctx, Options{Store: store, Settings: s})
		ended <- err
	}()
	pids := awaitStarted(t, store)
	interrupt()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the try ended with %v", err)
	}
	for _, pid := range pids {
		if !goneSoon(pid) {
			t.Errorf("process %d still runs", pid)
		}
	}
}

// When oncelog try itself is killed, the program under test and its child process end too.
func TestKilledOncelogLeavesNothing(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	store := verdict.Store{Dir: t.TempDir()}
	oncelog := exec.Command(self, asProgram, "oncelog", store.Dir)
	if err := oncelog.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = oncelog.Process.Kill() }) // in case it starts nothing
	pids := awaitStarted(t, store)
	if err := oncelog.Process.Kill(); err != nil {
		t.Error(err)
	}
	if err := oncelog.Wait(); err == nil {
		t.Error("oncelog was killed, and ended well")
	}
	for _, pid := range pids {
		if !goneSoon(pid) {
			t.Errorf("process %d still runs", pid)
		}
	}
}
