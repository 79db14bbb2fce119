// Package try checks what oncelog try says about the programs of samples.txt.
package try

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oncelog/oncelog/tools/internal/tryexit"
)

var (
	clients = flag.Bool("clients", false, "also try the samples outside go/; run.sh installs what they need")
	seeds   = flag.Int("seeds", 1, "how often to try each sample, each time with other failures")
	again   = flag.Int("again", 0, "how often to repeat each run that failed")
)

// quick is the number of failures that suffices to judge the samples in Go.
const quick = "16"

// A sample is a line of samples.txt.
type sample struct {
	name    string
	want    []string // a guarantee and its cause, for each output
	flags   string
	program string
}

// A result is what oncelog try -o json prints.
type result struct {
	Learned struct {
		Share float64 `json:"cpu_share"` // the share of one CPU that the program used
	}
	Effects []struct{ Name, Guarantee, Cause string }
	Tried   []tried
}

// concurrency returns how many repetitions of a failed run of oncelog try may execute concurrently, given the program's
// CPU usage. They mostly wait, but all of them start at the same time.
func (r *result) concurrency() int {
	return min(max(int(0.4*float64(runtime.GOMAXPROCS(0))/max(r.Learned.Share, 0.01)), 1), *again)
}

// A tried is a run with a failure.
type tried struct {
	Run     int
	What    string
	Outcome string
	Problem string
	Effects []struct {
		Effect        string
		Lost, Doubled []string
	}
}

// kinds returns "lost in NAME" and "doubled in NAME" for each output of the tested program in which this run of oncelog
// try lost or duplicated records.
func (r *tried) kinds() (all []string) {
	for _, e := range r.Effects {
		if len(e.Lost) > 0 {
			all = append(all, "lost in "+e.Effect)
		}
		if len(e.Doubled) > 0 {
			all = append(all, "doubled in "+e.Effect)
		}
	}
	return all
}

func TestSamples(t *testing.T) {
	oncelog := absolute(t, "../../bin/oncelog")
	if _, err := os.Stat(oncelog); err != nil {
		t.Fatalf("%v (make build)", err)
	}
	bin := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", bin, "./go/...").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	t.Setenv("SAMPLES", absolute(t, "."))
	for _, s := range samples(t) {
		_, err := os.Stat(filepath.Join("go", s.program))
		isGo := err == nil
		if !isGo && !*clients {
			continue
		}
		if isGo && !*clients {
			s.flags += " --runs " + quick
		}
		for seed := 1; seed <= *seeds; seed++ {
			t.Run(fmt.Sprintf("%s/seed=%d", s.name, seed), func(t *testing.T) {
				if !*clients {
					t.Parallel()
				}
				s.try(t, oncelog, seed)
			})
		}
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// samples returns the programs that samples.txt lists, with their flags for oncelog try and their expected guarantees.
func samples(t *testing.T) (all []sample) {
	t.Helper()
	text, err := os.ReadFile("samples.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		parts := strings.Split(line, "|")
		if len(parts) != 4 {
			t.Fatalf("samples.txt: %d parts, want 4: %s", len(parts), line)
		}
		for i := range parts {
			parts[i] = strings.TrimSpace(parts[i])
		}
		all = append(all, sample{parts[0], strings.Split(parts[1], ", "), parts[2], parts[3]})
	}
	return all
}

// try runs oncelog try on the sample program, and fails the test unless it finds the expected guarantees and causes.
// With -again, each failed run must also be reproducible.
func (s *sample) try(t *testing.T, oncelog string, seed int) {
	dir := t.TempDir()
	began := time.Now()
	out, peak := run(t, dir, fmt.Sprintf("%q try -o json --seed %d %s -- %s", oncelog, seed, s.flags, s.located(t)))
	took := time.Since(began)
	var r result
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var got []string
	for _, e := range r.Effects {
		got = append(got, strings.TrimSpace(e.Guarantee+" "+e.Cause))
	}
	t.Logf("%s (%.0f s, %d runs, oncelog took %d MB%s)", strings.Join(got, ", "), took.Seconds(), len(r.Tried), peak>>20, load())
	if !slices.Equal(got, s.want) {
		t.Errorf("%q, want %q", got, s.want)
	}
	for _, one := range r.Tried {
		if one.Outcome == "broken" {
			repeat(t, oncelog, dir, &one, r.concurrency())
		}
	}
}

// located returns the program's command with absolute paths, since the program starts in another directory.
func (s *sample) located(t *testing.T) string {
	words := strings.Fields(s.program)
	for i, word := range words {
		if strings.Contains(word, "/") {
			words[i] = absolute(t, word)
		}
	}
	return strings.Join(words, " ")
}

// repeat replays first, a failed run of the oncelog try in dir, as often as -again says, and fails the test unless nine
// in ten repetitions fail in the same way.
func repeat(t *testing.T, oncelog, dir string, first *tried, concurrency int) {
	t.Helper()
	if *again == 0 {
		t.Logf("run %d failed: %s", first.Run, first.What)
		return
	}
	var same atomic.Int32
	var running sync.WaitGroup
	semaphore := make(chan struct{}, concurrency)
	for range *again {
		semaphore <- struct{}{}
		running.Go(func() {
			defer func() { <-semaphore }()
			if failsAgain(t, oncelog, dir, first) {
				same.Add(1)
			}
		})
	}
	running.Wait()
	t.Logf("run %d failed, and again in %d of %d repetitions: %s", first.Run, same.Load(), *again, first.What)
	if int(same.Load())*10 < *again*9 {
		t.Errorf("run %d did not fail again in 9 of 10 repetitions", first.Run)
	}
}

// failsAgain replays first, a failed run of oncelog try, and reports whether it again loses or duplicates records in
// the same output. It uses a copy of dir, since all repetitions write to the same file names.
func failsAgain(t *testing.T, oncelog, dir string, first *tried) bool {
	cmd := exec.Command(oncelog, "try", "again", "-o", "json", fmt.Sprint(first.Run))
	cmd.Dir = t.TempDir()
	if err := os.CopyFS(cmd.Dir, os.DirFS(dir)); err != nil {
		t.Error(err)
		return false
	}
	out, _ := cmd.Output() // it exits with an error if the run fails again
	var r tried
	if err := json.Unmarshal(out, &r); err != nil {
		t.Errorf("try again %d: %v: %s", first.Run, err, out)
		return false
	}
	same := slices.ContainsFunc(r.kinds(), func(kind string) bool { return slices.Contains(first.kinds(), kind) })
	if !same {
		t.Logf("a repetition of run %d: %s, %s: %q %s", first.Run, r.What, r.Outcome, r.kinds(), r.Problem)
	}
	return same
}

// run runs a shell command with oncelog try in dir, and returns its output and its peak memory in bytes.
func run(t *testing.T, dir, command string) (out []byte, peak int) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command("sh", "-c", "exec "+command)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	look := time.NewTicker(200 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case err := <-done:
			if err := tryexit.Check(stdout.Bytes(), err); err != nil {
				t.Fatalf("%s: %v\n%s", command, err, stderr.Bytes())
			}
			return stdout.Bytes(), peak
		case <-look.C:
			peak = max(peak, memory(cmd.Process.Pid))
		}
	}
}

// load returns the load average as a suffix for a log line, or "" if it is unknown.
func load() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return ""
	}
	return ", load " + strings.Fields(string(text))[0]
}

// memory returns the peak memory of a process in bytes, or 0 if it is unknown.
func memory(pid int) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kilobytes := 0
	_, _ = fmt.Sscan(rest, &kilobytes) // 0 if it has just ended
	return kilobytes << 10
}
