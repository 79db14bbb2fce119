package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// mostTemporarySyncs is the most sync calls that a broker may make whose data will be deleted.
const mostTemporarySyncs = 20

// TestSyncCalls counts the system calls, so it also covers libraries and child processes. Run it with -v for the counts.
func TestSyncCalls(t *testing.T) {
	long(t)
	t.Parallel()
	if out, err := exec.Command("strace", "-o", os.DevNull, "true").CombinedOutput(); err != nil {
		skipForRights(t, "needs strace, and the right to trace: %v %s", err, out)
	}
	for _, c := range []struct {
		name   string
		args   []string
		synced bool
	}{
		{"one", nil, false},
		{"three", []string{"--brokers", "3"}, false},
		{"three with faults", []string{"--brokers", "3", "--faults"}, false},
		{"three processes", []string{"--brokers", "3", "--processes"}, false},
		{"one with log-dirs", []string{"--log-dirs", t.TempDir()}, true},
		{"one with log.dirs", []string{"--set", "log.dirs=" + t.TempDir()}, true},
		{"one with fsync", []string{"--set", "oncelog.fsync=always"}, true},
		{"three processes with log-dirs", []string{"--brokers", "3", "--processes", "--log-dirs", t.TempDir()}, true},
		{"three processes with fsync", []string{"--brokers", "3", "--processes", "--set", "oncelog.fsync=always"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			calls := countSyncs(t, c.args)
			t.Logf("%d sync calls", calls)
			if synced := calls > mostTemporarySyncs; synced != c.synced {
				t.Errorf("the broker syncs: %v, want %v", synced, c.synced)
			}
		})
	}
}

// countSyncs returns the number of sync calls of oncelog dev with args, from its start to its end. In between, a topic
// is written and read by a group, before and after a reset.
func countSyncs(t *testing.T, args []string) int {
	t.Helper()
	trace := filepath.Join(t.TempDir(), "trace")
	dev := command(t, append([]string{"dev", "--port", "0", "--until-eof", "-o", "json"}, args...)...)
	cmd := exec.Command("strace", "-f", "--seccomp-bpf", "-o", trace, "-e", "trace=fsync,fdatasync,sync,syncfs,msync,sync_file_range")
	cmd.Args = append(cmd.Args, dev.Args...)
	cmd.Env = dev.Env
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	p := launchCommand(t, cmd)
	p.awaitBanner(t)
	work := [][]string{
		{"topic", "create", "orders", "--partitions", "3", "--if-not-exists"},
		{"produce", "orders"},
		{"consume", "orders", "--group", "billing", "--count", "1"},
	}
	for _, step := range slices.Concat(work, [][]string{{"reset"}}, work) {
		if code, out, errOut := execute(t, "a\n", append(step, "-b", p.Bootstrap)...); code != cli.ExitOK {
			t.Fatalf("%v: exit %d, %s%s", step, code, out, errOut)
		}
	}
	if err := input.Close(); err != nil {
		t.Fatal(err)
	}
	<-p.done
	calls, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	return len(regexp.MustCompile(`(?m)^\d+ +\w*sync\w*\(`).FindAll(calls, -1))
}
