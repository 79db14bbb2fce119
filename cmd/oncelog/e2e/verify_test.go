package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/check"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/nemesis"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// A run of verify chaos with all faults, as long as that of make chaos, violates no guarantee, and its history passes
// verify check. The comparison of its replicas detects a flipped bit.
func TestChaos(t *testing.T) {
	long(t)
	t.Setenv(asProgram, "1")        // for the brokers, which are this program
	seed := max(testseed.Get(t), 1) // 0 would choose another
	dir := filepath.Join(t.TempDir(), "run")
	keepFiles(t, dir, "*.log", "history.jsonl")
	code, out, errOut := execute(t, "", "verify", "chaos", "--duration", "55s", "--seed", fmt.Sprint(seed),
		"--keep", "--dir", dir, "-o", "json")
	var report check.VerdictReport
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		logBrokerExits(t, dir)
		t.Fatalf("exit %d, %v; said:\n%s", code, err, errOut)
	}
	if code != cli.ExitOK || report.Verdict != "passed" || report.Seed != seed || report.Figures.Faults["isolate-leader"] == 0 {
		t.Errorf("exit %d, %+v\n%s", code, report, errOut)
	}
	if c := report.Replicas; c == nil || c.Partitions < 3*3+3*3+2*10 || c.Entries < nemesis.RoundAcked || c.Records == 0 {
		t.Errorf("replicas %+v, want all partitions of the load and of the coordinators compared", report.Replicas)
	}
	corruptLog(t, dir)
	if r, err := check.CompareReplicas(t.Context(), dir); err == nil && len(r.Differences) == 0 {
		t.Error("a changed byte on one broker was not found")
	}
	if code, again, errOut := execute(t, "", "verify", "check", filepath.Join(dir, "history.jsonl")); code != cli.ExitOK ||
		!strings.Contains(again, "anomalies  0") {
		t.Errorf("judged again: exit %d, %s%s", code, again, errOut)
	}
	if _, err := os.Stat(filepath.Join(dir, "1.log")); err != nil {
		t.Error(err)
	}
}

// logBrokerExits logs the lines of the brokers' logs that are not JSON: a panic, or the error that ended a start.
func logBrokerExits(t *testing.T, dir string) {
	t.Helper()
	for _, name := range []string{"1.log", "2.log", "3.log"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		}
		for line := range strings.Lines(string(text)) {
			if !strings.HasPrefix(line, "{") {
				t.Logf("%s: %s", name, line)
			}
		}
	}
}

// corruptLog flips a bit in the longest log file of broker 2.
func corruptLog(t *testing.T, dir string) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "2", "*", "0*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatalf("%v, %d logs", err, len(logs))
	}
	var longest string
	var most []byte
	for _, name := range logs {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if len(b) > len(most) {
			longest, most = name, b
		}
	}
	most[len(most)/2] ^= 1
	if err := os.WriteFile(longest, most, 0o600); err != nil {
		t.Fatal(err)
	}
}

// check.CompareReplicas reports a replica that holds a different record, and names its directory and the offset.
func TestBentReplicaIsFound(t *testing.T) {
	dir := t.TempDir()
	for i, folder := range replicaDirs(t, []string{"a", "b", "c"}, []string{"a", "bent", "c"}, []string{"a", "b"}) {
		if err := os.Rename(folder, filepath.Join(dir, fmt.Sprint(i+1))); err != nil {
			t.Fatal(err)
		}
	}
	r, err := check.CompareReplicas(t.Context(), dir)
	if err != nil || r.Partitions != 1 || r.Settled != 0 || len(r.Differences) != 1 ||
		!strings.Contains(r.Differences[0], filepath.Join(dir, "2")) || !strings.Contains(r.Differences[0], "offset 1") {
		t.Errorf("%+v, %v; want the second broker named, at offset 1", r, err)
	}
}

// verify acks shows that acks=1 loses the records that only the old leader had, and that acks=all loses none (promise 4).
func TestCompareAcks(t *testing.T) {
	long(t)
	t.Setenv(asProgram, "1")
	var results []nemesis.AcksResult
	code, out, errOut := cli.ExitIncomplete, "", ""
	for try := 1; code == cli.ExitIncomplete && try <= 5; try++ { // if the machine stalls for a second, no acknowledged record is lost
		code, out, errOut = execute(t, "", "verify", "acks", "-o", "json")
	}
	if err := json.Unmarshal([]byte(out), &results); err != nil || code != cli.ExitOK || len(results) != 4 {
		t.Fatalf("exit %d, %v, %s\n%s", code, err, out, errOut)
	}
	for _, r := range results {
		if lost := r.Lost > 0; lost != (r.Acks == "1") || lost != (len(r.Gone) > 0) || r.Acked <= r.Lost {
			t.Errorf("%+v, want records lost with acks=1 only", r)
		}
	}
}

func TestCheckOfAHistory(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "history.jsonl")
	save := func(h verify.History) {
		t.Helper()
		file, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if err := h.Write(file); err != nil {
			t.Fatal(err)
		}
	}
	save(verify.History{{Kind: verify.Ack, Value: "gone", Topic: "t"}})
	if code, out, _ := execute(t, "", "verify", "check", name); code != cli.ExitFailed ||
		!strings.Contains(out, "lost-write: gone was acknowledged at t-0@0 and is nowhere") {
		t.Errorf("a lost record: exit %d, %s", code, out)
	}
	save(nil)
	if code, out, _ := execute(t, "", "verify", "check", name); code != cli.ExitIncomplete ||
		!strings.Contains(out, "missed     0 rounds, at least 1 needed") {
		t.Errorf("nothing: exit %d, %s", code, out)
	}
	if err := os.WriteFile(name, []byte("{\"kind\":\"round\"}\r\n{\"kind\":\"acked\"}\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errOut := execute(t, "", "verify", "check", name); code != cli.ExitUsage ||
		!strings.Contains(errOut, name+`: line 2: kind "acked" is not known`) {
		t.Errorf("no history: exit %d, %s", code, errOut)
	}
	undecided := filepath.Join("..", "..", "..", "conformance", "verify", "testdata", "undecided.jsonl")
	if code, out, errOut := execute(t, "", "verify", "check", undecided, "-o", "json"); code != cli.ExitIncomplete ||
		!strings.Contains(out, `"not_judged"`) || !strings.Contains(errOut, "not judged") {
		t.Errorf("a search that was given up: exit %d, %s%s", code, out, errOut)
	}
	save(verify.History{{Kind: verify.Round}})
	page := name + ".html"
	if code, _, errOut := execute(t, "", "verify", "check", name, "--view", page); code != cli.ExitOK ||
		!strings.Contains(errOut, page+" was not written: the history has no commit") {
		t.Errorf("nothing to draw: exit %d, %s", code, errOut)
	}
	if code, _, _ := execute(t, "", "verify", "check", name+".none"); code != cli.ExitUsage {
		t.Errorf("no file: exit %d", code)
	}
	if code, _, errOut := execute(t, "", "verify", "chaos", "--fault", "none"); code != cli.ExitUsage ||
		!strings.Contains(errOut, "kill-leader") {
		t.Errorf("no such fault: exit %d, %s", code, errOut)
	}
}

// A short verify run against one broker violates no guarantee and leaves no topics behind, and verify check accepts its
// history and draws it as an HTML page.
func TestVerifyRun(t *testing.T) {
	long(t)
	p := start(t, "dev", "--headless", "--port", "0")
	history, page := filepath.Join(t.TempDir(), "h.jsonl"), filepath.Join(t.TempDir(), "offsets.html")
	code, out, errOut, report := cli.ExitIncomplete, "", "", check.VerdictReport{}
	for try := 1; code == cli.ExitIncomplete && try <= 5; try++ { // a busy machine may make too little progress
		report = check.VerdictReport{}
		code, out, errOut = execute(t, "", "verify", "run", "-b", p.Bootstrap, "--duration", fmt.Sprintf("%ds", 3<<(try-1)),
			"--lifetime", "2s", "--late", "0.3", "--lost", "0.05",
			"--cut", "0.05", "--zombies", "0.1", "--settle", "15s", "--history", history, "-o", "json")
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatalf("exit %d, %v; said:\n%s", code, err, errOut)
		}
	}
	f := report.Figures
	if code != cli.ExitOK || report.Verdict != "passed" || report.Seed == 0 || report.History != history || f.Transfers == 0 ||
		f.Polled == 0 || f.LateCopies == 0 || f.Zombies == 0 ||
		report.TransactionVersion == nil || *report.TransactionVersion != 2 {
		t.Errorf("exit %d, %+v\n%s", code, report, errOut)
	}
	if code, again, errOut := execute(t, "", "verify", "check", history, "--view", page); code != cli.ExitOK ||
		!strings.Contains(again, "anomalies  0") || !strings.Contains(errOut, "draws group") {
		t.Errorf("judged again: exit %d, %s%s", code, again, errOut)
	}
	if drawn, err := os.ReadFile(page); err != nil || !strings.Contains(string(drawn), "commit ") {
		t.Errorf("%v, %d bytes; want the page of an offset", err, len(drawn))
	}
	if code, topics, errOut := execute(t, "", "topic", "list", "-b", p.Bootstrap); code != cli.ExitOK ||
		strings.Contains(topics, "oncelog-verify") {
		t.Errorf("left behind: exit %d, %s%s", code, topics, errOut)
	}
}

func TestVerifyRunRefuses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"--workload", "none"}, "append, bank, etl", cli.ExitUsage},
		{[]string{"--late", "30"}, "--late must be between 0 and 1", cli.ExitUsage},
		{[]string{"--duration", "0s"}, "--duration must be more than 0s", cli.ExitUsage},
		{[]string{"-b", "192.0.2.1:9092"}, "--yes-this-cluster", cli.ExitUsage},
		{[]string{"-b", "127.0.0.1:1"}, "127.0.0.1:1", cli.ExitUnreachable},
	} {
		if code, _, errOut := execute(t, "", append([]string{"verify", "run"}, c.args...)...); code != c.code || !strings.Contains(errOut, c.want) {
			t.Errorf("%v: exit %d, %s; want %d and %q", c.args, code, errOut, c.code, c.want)
		}
	}
}

// verify check gives each example history in docs/internals/format/history.md the verdict that
// the page states.
func TestHistoriesOfTheManual(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "internals", "format", "history.md"))
	if err != nil {
		t.Fatal(err)
	}
	name, judged := filepath.Join(t.TempDir(), "h.jsonl"), 0
	for _, block := range strings.Split(string(manual), "```jsonl ")[1:] {
		want, history, _ := strings.Cut(block, "\n")
		history, _, _ = strings.Cut(history, "```")
		if err := os.WriteFile(name, []byte(history), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errOut := execute(t, "", "verify", "check", name, "-o", "json")
		var report check.VerdictReport
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatalf("%s: exit %d, %v, %s", want, code, err, errOut)
		}
		if passed := want == "passed"; passed != (code == cli.ExitOK) ||
			!passed && (code != cli.ExitFailed || len(report.Anomalies) != 1 || report.Anomalies[want] != 1) {
			t.Errorf("want %s: exit %d, %s", want, code, out)
		}
		judged++
	}
	if judged != 2 {
		t.Errorf("judged %d histories, want 2", judged)
	}
}
