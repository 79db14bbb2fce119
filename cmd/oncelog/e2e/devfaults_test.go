//go:build unix

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/event"
)

// A faulty is a running dev --faults, controlled through its commands.
type faulty struct {
	*testing.T
	p       *process
	control string
}

func newFaulty(t *testing.T, args ...string) *faulty {
	t.Helper()
	p := start(t, append([]string{"dev", "--faults", "--port", "0", "--console-port", "0", "--topic", "orders"}, args...)...)
	return &faulty{t, p, p.Control}
}

// fault runs oncelog fault with args against the running brokers and decodes its JSON output into into. It fails the
// test if either fails.
func (f *faulty) fault(into any, args ...string) {
	f.Helper()
	code, out, errOut := execute(f.T, "", append(append([]string{"fault"}, args...), "-b", f.control, "-o", "json")...)
	if code != cli.ExitOK {
		f.Fatalf("fault %v: exit %d, %s", args, code, errOut)
	}
	if err := json.Unmarshal([]byte(out), into); err != nil {
		f.Fatalf("fault %v: %q: %v", args, out, err)
	}
}

func (f *faulty) produce(value string, args ...string) {
	f.Helper()
	if code, _, errOut := execute(f.T, value+"\n", append([]string{"produce", "orders", "-b", f.p.Bootstrap}, args...)...); code != cli.ExitOK {
		f.Fatalf("produce %s: exit %d, %s", value, code, errOut)
	}
}

// A broker with temporary data skips its syncs below the layer that injects faults.
func TestDiskFaultsHitATemporaryBroker(t *testing.T) {
	t.Parallel()
	f := newFaulty(t)
	f.produce("a")
	f.fault(new(proxy.NewRule), "add", "fail-disk", "node=1")
	if code, out, _ := execute(t, "b\n", "produce", "orders", "--timeout", "1s", "-b", f.p.Bootstrap); code == cli.ExitOK {
		t.Errorf("a failing disk has stored a record: %s", out)
	}
	f.fault(new(proxy.Rules), "clear")
	f.produce("c")
}

// In oncelog dev --faults with one broker and with three, no record is lost or duplicated after a lost response and
// after the leader is killed and restarts.
func TestDevFaults(t *testing.T) {
	t.Parallel()
	for _, brokers := range sweep.Slice(0, []string{"1", "3"}) {
		t.Run(brokers, func(t *testing.T) {
			f := newFaulty(t, "--brokers", brokers, "--set", "broker.session.timeout.ms=0")
			var rule proxy.NewRule
			f.fault(&rule, "add", "lose-response", "api=Produce", "topic=orders")
			f.produce("a")
			var hits proxy.Hits
			f.fault(&hits, "hits", rule.ID, "--wait", "1")
			if len(hits.Hits) != 1 || hits.Hits[0].Outcome != "the broker responded with ok, but the response was lost" {
				t.Errorf("%+v, want one lost answer", hits)
			}
			f.fault(&rule, "add", "kill", "topic=orders", "for=1s")
			if !strings.HasPrefix(rule.Outcome, "broker ") || !strings.HasSuffix(rule.Outcome, " was killed") {
				t.Errorf("%+v, want a broker that was killed", rule)
			}
			var partitions []admin.PartitionRow
			untilLed(t, f.p, &partitions, func() bool { return len(partitions) == 1 && partitions[0].Leader > 0 }, "topic", "describe", "orders")
			f.produce("b")
			var rules proxy.Rules
			f.fault(&rules, "clear")
			// Wait until the killed broker is back. Until then, a client that contacts it first may give up.
			whole := func() bool { return len(partitions) == 1 && len(partitions[0].InSync) == len(partitions[0].Replicas) }
			untilLed(t, f.p, &partitions, whole, "topic", "describe", "orders")
			if code, out, errOut := execute(t, "", "consume", "orders", "-e", "-f", `%v\n`, "-b", f.p.Bootstrap); code != cli.ExitOK ||
				out != "a\nb\n" {
				t.Errorf("exit %d, %q, %s; want the records a and b", code, out, errOut)
			}
			stopCleanly(t, f.p)
		})
	}
}

// With oncelog dev --processes, fault rules kill, pause and isolate broker processes as oncelog cluster does, and
// events report it. A slow-disk rule is rejected.
func TestDevFaultsOfProcesses(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	f := newFaulty(t, "--brokers", "3", "--processes", "--log-dirs", dir)
	f.produce("a")
	nodes := &driven{T: t, dir: dir, p: f.p}
	for _, step := range []struct{ rule, during string }{
		{"kill node=2", "running ended running"},
		{"pause node=1", "paused running running"},
		{"isolate node=3", "running running running"},
	} {
		var rule proxy.NewRule
		f.fault(&rule, append([]string{"add"}, strings.Fields(step.rule)...)...)
		if got := states(nodes.do("processes")); got != step.during {
			t.Errorf("during %s: %s, want %s", step.rule, got, step.during)
		}
		if cut := len(nodes.do("processes").Links); (cut > 0) != strings.HasPrefix(step.rule, "isolate") {
			t.Errorf("during %s: %d links are cut", step.rule, cut)
		}
		var rules proxy.Rules
		f.fault(&rules, "next", rule.ID)
		f.lasted(rule.ID)
		if now := nodes.do("processes"); states(now) != "running running running" || len(now.Links) > 0 {
			t.Errorf("after %s: %+v", step.rule, now)
		}
	}
	nodes.do("kill", "3")
	nodes.do("restart", "3")
	response, err := http.Get("http://" + f.control + "/api/events?follow=false&kind=broker")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var told []event.Event
	if err := json.NewDecoder(response.Body).Decode(&told); err != nil {
		t.Fatal(err)
	}
	var outcome []string
	for _, e := range told {
		if e.State != "started" {
			outcome = append(outcome, fmt.Sprint(e.Node, " ", e.State))
		}
	}
	if got, want := strings.Join(outcome, ", "), "2 killed, 1 paused, 1 resumed, 3 isolated, 3 rejoined, 3 killed"; got != want {
		t.Errorf("the events tell of %s, want %s", got, want)
	}
	code, _, errOut := execute(t, "", "fault", "add", "slow-disk", "by=1s", "node=1", "-b", f.control)
	if code != cli.ExitUsage || !strings.Contains(errOut, "without --processes") {
		t.Errorf("a slow disk of a process: exit %d, %s", code, errOut)
	}
	nodes.stop()
}

// lasted blocks until the fault rule id has no lasting fault, such as a killed or paused broker, in effect.
func (f *faulty) lasted(id string) {
	f.Helper()
	untilLed(f.T, &process{Bootstrap: f.control}, new(json.RawMessage), func() bool {
		var rules proxy.Rules
		f.fault(&rules, "list")
		for _, r := range rules.Rules {
			if r.ID == id && r.Lasting > 0 {
				return false
			}
		}
		return true
	}, "fault", "list")
}

// oncelog fault add takes rules as command-line arguments or from a file. Neither, both, or a missing file is a usage error.
func TestFaultsAreAdded(t *testing.T) {
	t.Parallel()
	f := newFaulty(t)
	file := filepath.Join(t.TempDir(), "rules")
	if err := os.WriteFile(file, []byte("# two\ndrop api=Produce\n\nerror code=NOT_COORDINATOR api=EndTxn\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--file", file}, {"drop", "client=my app", "nth=2"}, {`drop client="my app"`}} {
		if code, _, errOut := execute(t, "", append(append([]string{"fault", "add"}, args...), "-b", f.control)...); code != cli.ExitOK {
			t.Errorf("%q: exit %d, %s", args, code, errOut)
		}
	}
	var rules proxy.Rules
	f.fault(&rules, "list")
	var lines []string
	for _, r := range rules.Rules {
		lines = append(lines, r.Line)
	}
	want := []string{"drop api=Produce times=1", "error api=EndTxn times=1 code=NOT_COORDINATOR", `drop client="my app" nth=2 times=1`, `drop client="my app" times=1`}
	if !slices.Equal(lines, want) {
		t.Errorf("%q, want %q", lines, want)
	}
	for _, args := range [][]string{nil, {"drop", "--file", file}, {"--file", "/does/not/exist"}} {
		if code, _, _ := execute(t, "", append([]string{"fault", "add", "-b", f.control}, args...)...); code != cli.ExitUsage {
			t.Errorf("fault add %q: exit %d", args, code)
		}
	}
}

func TestDevFaultsThatCannotBe(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"without HTTP":  {"--headless"},
		"own listeners": {"--set", "listeners=PLAINTEXT://localhost:0"},
	} {
		if code, _, errOut := execute(t, "", append([]string{"dev", "--faults"}, args...)...); code != cli.ExitUsage {
			t.Errorf("%s: exit %d, %s", name, code, errOut)
		}
	}
	if code, _, errOut := execute(t, "", "fault", "list", "-b", "127.0.0.1:1"); code != cli.ExitUnreachable ||
		!strings.Contains(errOut, "no fault-control endpoint at 127.0.0.1:1") {
		t.Errorf("where nobody is: exit %d, %s", code, errOut)
	}
}

// oncelog dev --faults warns and still serves if the control file for oncelog cluster cannot be written, as on a full disk.
func TestDevFaultsWithoutControlFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, local.ControlFile+".new"), 0o700); err != nil {
		t.Fatal(err)
	}
	f := newFaulty(t, "--log-dirs", dir)
	f.produce("a")
	if said := fmt.Sprint(f.p.errs); !strings.Contains(said, "warning") {
		t.Errorf("it said %q, want a warning", said)
	}
	stopCleanly(t, f.p)
}

// The command connects through the proxy and the HTTP API does not, but both learn of a commit whose response was changed.
func TestWaitsSeeTheFaultsOfDev(t *testing.T) {
	t.Parallel()
	f := newFaulty(t)
	for _, c := range []struct{ id, rule, outcome, note string }{
		{"a", "expire api=EndTxn", "aborted\n", ""},
		{"b", "error api=EndTxn at=response code=PRODUCER_FENCED", "committed\n", "has not repeated"},
	} {
		f.fault(new(proxy.NewRule), "add", c.rule)
		producer, err := kgo.NewClient(kgo.SeedBrokers(f.p.Bootstrap), kgo.TransactionalID(c.id), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(producer.Close)
		if err := errors.Join(producer.BeginTransaction(), producer.ProduceSync(t.Context(), kgo.StringRecord(c.id)).FirstErr()); err != nil {
			t.Fatal(err)
		}
		if producer.EndTransaction(t.Context(), kgo.TryCommit) == nil {
			t.Fatalf("%s: the commit has succeeded", c.rule)
		}
		_, out, notes := execute(t, "", "wait", "transaction", c.id, "-b", f.p.Bootstrap)
		response, err := cli.Page{Address: f.control}.Do(t.Context(), http.MethodGet, "/api/wait/transaction?id="+c.id, nil)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		for _, note := range []string{notes, response.Header.Get("Oncelog-Note")} {
			if out != c.outcome || !strings.Contains(note, c.note) || c.note == "" && note != "" {
				t.Errorf("%s: %q with the note %q, want %q with %q", c.rule, out, note, c.outcome, c.note)
			}
		}
	}
	f.produce("c")
	if _, out, notes := execute(t, "", "wait", "records", "orders", "--all", "-b", f.p.Bootstrap); strings.Count(out, "\n") != 2 {
		t.Errorf("%s%s, want the records b and c", out, notes)
	}
}

// The broker has restarted, but its old session lasts until the reset.
func TestAKilledBrokerServesCommandsButNoApplication(t *testing.T) {
	t.Parallel()
	for _, brokers := range []string{"1", "3"} {
		f := newFaulty(t, "--brokers", brokers, "--set", "broker.session.timeout.ms=3600000")
		first, _, _ := strings.Cut(f.p.Bootstrap, ",")
		ping := func(clientID string) error {
			client, err := kgo.NewClient(kgo.SeedBrokers(first), kgo.ClientID(clientID))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			return client.Ping(t.Context())
		}
		var rule proxy.NewRule
		f.fault(&rule, "add", "kill", "node=1")
		response, err := http.Post("http://"+f.control+"/api/faults/"+rule.ID+"/end?early=true", "application/json", strings.NewReader("{}"))
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("end the rule: %v, %v", response, err)
		}
		f.produce("a")
		if err := errors.Join(response.Body.Close(), ping("oncelog")); err != nil {
			t.Errorf("%s brokers: a command gets %v", brokers, err)
		}
		if err := ping("billing"); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s brokers: an application gets %v, want a reset of its connection", brokers, err)
		}
		wantExit(t, cli.ExitOK, "", "reset", "-b", f.control)
		if err := ping("billing"); err != nil {
			t.Errorf("%s brokers: after the reset, an application gets %v", brokers, err)
		}
	}
}

// After the rule kill, a write waits until a reset. After oncelog cluster kill, it does not wait.
func TestOnlyARuleMakesWritesWait(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"--faults", "--processes --faults"} {
		t.Run(kind, func(t *testing.T) {
			r := newCluster(t, append(strings.Fields(kind), "--set", "broker.session.timeout.ms=3600000")...)
			f := &faulty{t, r.p, r.p.Control}
			f.fault(new(proxy.NewRule), "add", "kill", "node=3")
			f.produce("a", "--acks", "1")
			if code, out, _ := execute(t, "b\n", "produce", "orders", "--timeout", "1s", "-b", r.p.Bootstrap); code == cli.ExitOK {
				t.Errorf("a write with acks=all has not waited: %s", out)
			}
			wantExit(t, cli.ExitOK, "", "reset", "-b", f.control)
			r.do("kill", "3")
			f.produce("c")
			r.stop()
		})
	}
}
