//go:build synctests

package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
)

// A logBuffer keeps a log in memory.
type logBuffer struct {
	mu     sync.Mutex // guards buffer
	buffer bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Write(p)
}

func (b *logBuffer) bytes() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Bytes()
}

// keep writes a simulation's fault plan, anomalies, client history and broker log into a new directory below parent,
// and returns its absolute path.
func (o *outcome) keep(parent string) (string, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o750); err != nil {
		return "", err
	}
	directory, err := os.MkdirTemp(parent, fmt.Sprintf("seed-%d-", o.plan.seed))
	if err != nil {
		return "", err
	}
	var history, anomalies bytes.Buffer
	for _, a := range o.anomalies {
		fmt.Fprintln(&anomalies, a)
	}
	errs := []error{o.history.Write(&history)}
	for name, content := range map[string][]byte{
		"plan.txt": fmt.Appendln(nil, o.plan), "anomalies.txt": anomalies.Bytes(), "history.jsonl": history.Bytes(), "brokers.log": o.log.bytes(),
	} {
		errs = append(errs, os.WriteFile(filepath.Join(directory, name), content, 0o600))
	}
	return directory, errors.Join(errs...)
}

// report fails the test if the simulation found anomalies, and then saves its plan, history and log to disk.
func (o *outcome) report(t *testing.T) {
	t.Helper()
	if len(o.anomalies) == 0 {
		return
	}
	directory, err := o.keep(*keepIn)
	if err != nil {
		t.Errorf("keep the run: %v", err)
	}
	again := fmt.Sprintf("the same plan again: make sim SEED=%d THREADS=1", o.plan.seed)
	if o.repeatable {
		again = fmt.Sprintf("the same run again: make sim SEED=%d", o.plan.seed)
	}
	t.Errorf("seed %d found %s; the run is kept in %s; %s", o.plan.seed, namesOf(o.anomalies), directory, again)
	for _, a := range o.anomalies[:min(len(o.anomalies), 5)] {
		t.Error(a)
	}
}

// frozenTime is the real time after which a run counts as frozen. Most runs take a second, but .ci/run gives them a low priority.
const frozenTime = 10 * time.Minute

const frozenAdvice = "Virtual time stops while a goroutine spins, or waits for a mutex: " +
	"look for one in a bubble that is not durably blocked"

// namesOf returns the distinct names of the anomalies, sorted and separated by commas.
func namesOf(anomalies []verify.Anomaly) string {
	var names []string
	for _, a := range anomalies {
		names = append(names, a.Name)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

func TestARunIsKept(t *testing.T) {
	o := &outcome{plan: planOf(7), anomalies: []verify.Anomaly{anomaly("stuck", "t-0")}, history: verify.History{{Kind: verify.Round}}}
	fmt.Fprint(&o.log, "a message")
	directory, err := o.keep(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"plan.txt": planOf(7).String(), "anomalies.txt": "stuck: t-0", "history.jsonl": `"kind":"round"`, "brokers.log": "a message",
	} {
		if got, err := os.ReadFile(filepath.Join(directory, name)); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %q, %v; want %q in it", name, got, err, want)
		}
	}
}
