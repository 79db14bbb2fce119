//go:build unix

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/check"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
)

// restartArgs returns the arguments of a short verify run that starts its own broker and runs the restart command in dir.
// There, the file pid has the broker's process id, and data its logs. The clients have no faults, because a short run
// could miss their minimums.
func restartArgs(t *testing.T, dir, restart string) []string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var ports freeport.Reservation
	t.Cleanup(ports.Release)
	port, err := ports.Port()
	if err != nil {
		t.Fatal(err)
	}
	start := fmt.Sprintf("cd %q; %s=1 %q dev --headless --port %d --log-dirs data & echo $! >pid; wait", dir, asProgram, self, port)
	return append(strings.Fields("verify run -w idem --duration 1ms --late 0 --lost 0 --cut 0 --zombies 0 --lifetime 0 -o json"),
		"-b", fmt.Sprint("127.0.0.1:", port), "--history", filepath.Join(dir, "history.jsonl"),
		"--start", start, "--restart", fmt.Sprintf("cd %q; %s", dir, restart))
}

// verifyWithRestart runs verify run --restart, and requires that it and verify check of its history end with wantCode.
// It returns the report of the run, and the text that verify check prints.
func verifyWithRestart(t *testing.T, wantCode int, restart string, flags ...string) (report check.VerdictReport, text string) {
	t.Helper()
	dir := t.TempDir()
	code, out, errOut := execute(t, "", append(restartArgs(t, dir, restart), flags...)...)
	if err := json.Unmarshal([]byte(out), &report); err != nil || code != wantCode {
		t.Fatalf("exit %d, want %d; %v\n%s%s", code, wantCode, err, out, errOut)
	}
	code, text, errOut = execute(t, "", "verify", "check", report.History)
	if code != wantCode {
		t.Errorf("verify check: exit %d, want %d\n%s%s", code, wantCode, text, errOut)
	}
	return report, text
}

func TestVerifyRestartPassesASoundBroker(t *testing.T) {
	long(t)
	t.Parallel()
	report, text := verifyWithRestart(t, cli.ExitOK, "kill -9 $(cat pid)", "-w", "bank", "--duration", "2s")
	n := report.Figures.Restarts
	want := fmt.Sprintf("runs of the command: %d; a broker closed a connection in %d, and the clients went on after %d\n", n, n, n)
	if n == 0 || !strings.Contains(text, want) {
		t.Errorf("want at least one restart, and %q in\n%s", want, text)
	}
}

// loseRecords kills the broker, and puts back a copy of its data from before the last 50 writes. A producer has at most
// five requests in flight, so most of these were acknowledged.
const loseRecords = `pid=$(cat pid); kill -STOP $pid; cp -R data copy; kill -CONT $pid
n=0; while [ $n -lt 50 ]; do now=$(cat data/*/*.log | cksum); [ "$now" = "$last" ] || n=$((n+1)); last=$now; done
kill -9 $pid; mv data lost; mv copy data`

func TestVerifyRestartFindsLostRecords(t *testing.T) {
	long(t)
	t.Parallel()
	report, text := verifyWithRestart(t, cli.ExitFailed, loseRecords)
	if report.Anomalies["lost-write"] == 0 || !strings.Contains(text, ", after restart 1)") {
		t.Errorf("want lost-write, and the number of the restart:\n%s", text)
	}
}

func TestVerifyRestartThatProvesNothing(t *testing.T) {
	long(t)
	t.Parallel()
	const noneClosed = "no run of the restart command made a broker close a connection"
	for name, c := range map[string]struct {
		restart string
		want    []string
	}{
		"true":            {"true", []string{noneClosed}},
		"sleep 2":         {"sleep 2", []string{noneClosed}},
		"fails":           {"echo gone; exit 7", []string{`status 7, and printed "gone"`}},
		"kills and fails": {"kill -9 $(cat pid); exit 7", []string{"status 7", "the logs could not be read", "closed a connection in 1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, text := verifyWithRestart(t, cli.ExitIncomplete, c.restart, "--cut", "0.05", "--lost", "0.05")
			if slices.ContainsFunc(c.want, func(want string) bool { return !strings.Contains(text, want) }) {
				t.Errorf("want %q in\n%s", c.want, text)
			}
		})
	}
}

// An interrupt ends a restart command that hangs, and the run does not wait for the broker that it has killed.
func TestVerifyRestartIsInterrupted(t *testing.T) {
	long(t)
	t.Parallel()
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithTimeout(t.Context(), hangs)
	defer interrupt()
	ended := make(chan error, 1)
	go func() {
		file, err := os.Open(pipe) // returns when the command has opened the other end
		interrupt()
		if err == nil {
			_, err = io.ReadAll(file) // returns when the command has ended
			err = errors.Join(err, file.Close())
		}
		ended <- err
	}()
	var out, errOut strings.Builder
	args := append(restartArgs(t, dir, "kill -9 $(cat pid); sleep 600 >pipe"), "-w", "append,etl,churn")
	if code := run(ctx, args, strings.NewReader(""), &out, &errOut); code != cli.ExitInterrupted ||
		!strings.Contains(errOut.String(), "the logs are not read") {
		t.Fatalf("exit %d, %s%s", code, &out, &errOut)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
