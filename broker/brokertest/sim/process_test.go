//go:build synctests

package sim_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
)

var resultFile = flag.String("result", "", "the file for the result of TestChildProcess")

// hasOverlay reports whether the test was built with the overlay of ../internal/repeatable.
func hasOverlay() bool { return strings.HasSuffix(runtime.Version(), " repeatable") }

// repeatableEnv returns the variables with which the overlay takes its choices from seed.
func repeatableEnv(seed uint64) []string {
	return []string{"GOMAXPROCS=1", "GOGC=off", fmt.Sprint("ONCELOG_SCHEDULE=", seed)}
}

// memoryLimit is the size at which a repeatable run must collect garbage. A full disk beside a start on the slowest disk can leave
// partitions without a leader for minutes, and the replicas' status queries then allocate more than half of it.
const memoryLimit = 8 << 30

// liveLimit is how much memory any run may still use after a garbage collection.
const liveLimit = 1 << 30

// A child describes the process that runs one seed.
type child struct {
	seed       uint64
	repeatable bool // otherwise it has several threads, and Go's own scheduler
	timeout    time.Duration
	env        []string
}

// A result is what a child process reports, besides the log on its standard error.
type result struct {
	Anomalies []verify.Anomaly
	Counts    counts
	History   verify.History
	Collected bool // the garbage collector has run, at moments that the seed does not determine
}

// TestChildProcess is the main function of a child.
func TestChildProcess(t *testing.T) {
	if *resultFile == "" {
		t.Skip("TestSimulation starts it")
	}
	limitHeap(liveLimit)
	cryptotest.SetGlobalRandom(t, *oneSeed)
	o := &outcome{plan: planOf(*oneSeed), counts: counts{}}
	o.run(t, os.Stderr)
	if *oneSeed%foundingEvery == 0 {
		o.runFoundingTrial(t, os.Stderr)
	}
	var stats debug.GCStats
	debug.ReadGCStats(&stats)
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(result{o.anomalies, o.counts, o.history, stats.NumGC > 0}); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(*resultFile, encoded.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// limitHeap ends the process if more than limit bytes are in use after a garbage collection.
func limitHeap(limit uint64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if used := live[0].Value.Uint64(); used > limit {
		panic(fmt.Sprintf("the run uses %d MiB of memory", used>>20))
	}
	runtime.AddCleanup(new(*byte), limitHeap, limit)
}

// command returns the command that runs the seed, and writes its result to file.
func (c child) command(ctx context.Context, file string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0],
		"-test.run=^TestChildProcess$", "-result", file, "-seed", fmt.Sprint(c.seed), "-level", logLevel.String())
	env := []string{"GOMAXPROCS=4", "GOGC=400"}
	if c.repeatable {
		env = repeatableEnv(c.seed)
	}
	cmd.Env = slices.Concat(os.Environ(), env, []string{fmt.Sprint("GOMEMLIMIT=", memoryLimit), "TZ=UTC"}, c.env)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // which prints all stacks
	cmd.WaitDelay = time.Minute
	return cmd
}

// run starts the process, copies its log to echo, and returns its outcome. A process that fails or does not end is an anomaly.
func (c child) run(t *testing.T, echo io.Writer) *outcome {
	ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
	defer cancel()
	o := &outcome{plan: planOf(c.seed), counts: counts{}, repeatable: c.repeatable}
	file := filepath.Join(t.TempDir(), "result")
	cmd := c.command(ctx, file)
	cmd.Stderr = io.MultiWriter(&o.log, echo)
	output, err := cmd.Output()
	if err == nil {
		err = o.readResult(file)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		o.anomalies = append(o.anomalies, anomaly("frozen", "no end after %v; the log has the stacks. %s", c.timeout, frozenAdvice))
	case err != nil:
		o.anomalies = append(o.anomalies, anomaly("crashed", "%v; see the end of the log\n%s", err, output))
	}
	o.countEvents()
	return o
}

func (o *outcome) readResult(file string) error {
	encoded, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var r result
	if err := gob.NewDecoder(bytes.NewReader(encoded)).Decode(&r); err != nil {
		return err
	}
	o.anomalies, o.history = r.Anomalies, r.History
	o.counts.add(r.Counts)
	if o.repeatable && r.Collected {
		o.repeatable = false
		o.anomalies = append(o.anomalies, anomaly("unrepeatable", "the run reached its memory limit, and collected garbage"))
	}
	return nil
}

// digest returns a line with hashes of the history and of the log.
func (o *outcome) digest(t *testing.T) string {
	history := sha256.New()
	if err := o.history.Write(history); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%d events, history %.8x, log %.8x", len(o.history), history.Sum(nil), sha256.Sum256(o.log.bytes()))
}

// compareRuns reports whether two runs have the same history and log. If not, it adds an anomaly to both.
func compareRuns(t *testing.T, first, second *outcome) bool {
	a, b := first.digest(t), second.digest(t)
	if a != b {
		found := anomaly("unrepeatable", "the first run has %s; the second has %s", a, b)
		first.anomalies = append(first.anomalies, found)
		second.anomalies = append(second.anomalies, found)
	}
	return a == b
}

func TestRunsThatDifferAreUnrepeatable(t *testing.T) {
	for name, change := range map[string]func(*outcome){
		"history": func(o *outcome) { o.history[0].Offset++ },
		"log":     func(o *outcome) { fmt.Fprint(&o.log, "a message") },
	} {
		first := &outcome{history: verify.History{{Kind: verify.Ack}}}
		second := &outcome{history: slices.Clone(first.history)}
		if !compareRuns(t, first, second) {
			t.Errorf("equal runs: found %v", first.anomalies)
		}
		change(second)
		if compareRuns(t, first, second) || namesOf(first.anomalies) != "unrepeatable" {
			t.Errorf("another %s: found %v, want unrepeatable", name, first.anomalies)
		}
	}
}

func TestAProcessThatFailsIsAnAnomaly(t *testing.T) {
	children := map[string]child{
		"frozen":  {seed: 1, timeout: time.Nanosecond},
		"crashed": {seed: 1, timeout: frozenTime, env: []string{"GOMEMLIMIT=malformed"}},
	}
	if hasOverlay() {
		children["unrepeatable"] = child{seed: 1, timeout: frozenTime, repeatable: true, env: []string{"GOGC=400"}}
	}
	for want, c := range children {
		if found := c.run(t, io.Discard).anomalies; !strings.Contains(namesOf(found), want) {
			t.Errorf("found %v, want %s", found, want)
		}
	}
}
