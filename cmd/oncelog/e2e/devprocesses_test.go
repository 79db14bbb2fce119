//go:build unix

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A driven is a cluster of three brokers that a test controls with oncelog cluster.
type driven struct {
	*testing.T
	dir string
	p   *process
}

func newProcesses(t *testing.T, flags ...string) *driven {
	t.Helper()
	return newCluster(t, append([]string{"--processes", "--headless"}, flags...)...)
}

// newCluster starts three brokers with oncelog dev and the given flags.
func newCluster(t *testing.T, flags ...string) *driven {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	return &driven{t, dir, start(t, append([]string{"dev", "--brokers", "3", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--topic", "orders:3"}, flags...)...)}
}

// do runs a subcommand of oncelog cluster and returns the resulting state of the cluster.
func (r *driven) do(args ...string) (now local.Now) {
	r.Helper()
	code, out, errOut := execute(r.T, "", append(append([]string{"cluster"}, args...), "--dir", r.dir, "-o", "json")...)
	if code != cli.ExitOK {
		r.Fatalf("cluster %v: exit %d, %s; the cluster said:\n%s", args, code, errOut, r.p.errs)
	}
	if err := json.Unmarshal([]byte(out), &now); err != nil {
		r.Fatalf("cluster %v: %v in %s", args, err, out)
	}
	return now
}

func states(now local.Now) string {
	var all []string
	for _, n := range now.Nodes {
		all = append(all, n.State)
	}
	return strings.Join(all, " ")
}

// The oncelog cluster commands that kill, pause, restart and partition brokers have the same effect on brokers in one
// process as on brokers in separate processes.
func TestClusterCommandsOnEachKindOfCluster(t *testing.T) {
	t.Parallel()
	for _, kind := range sweep.Slice(0, []string{"--faults", "--processes", "--processes --faults"}) {
		t.Run(kind, func(t *testing.T) {
			r := newCluster(t, strings.Fields(kind)...)
			for _, step := range []struct{ do, nodes, links string }{
				{"kill 2", "running ended running", ""},
				{"restart 2", "running running running", ""},
				{"restart 3", "running running running", ""},
				{"pause 1", "paused running running", ""},
				{"pause 1", "paused running running", ""},
				{"resume 1", "running running running", ""},
				{"isolate 3", "running running running", "1->3 cut, 2->3 cut, 3->1 cut, 3->2 cut"},
				{"rejoin 3", "running running running", ""},
				{"cut 1 2 --one-way", "running running running", "1->2 cut"},
				{"slow 2 3 --delay 1ms", "running running running", "1->2 cut, 2->3 slow by 1ms, 3->2 slow by 1ms"},
				{"heal", "running running running", ""},
			} {
				now := r.do(strings.Fields(step.do)...)
				if got, links := states(now), strings.Join(now.Links, ", "); got != step.nodes || links != step.links {
					t.Errorf("after %s: %s, links %q; want %s, %q", step.do, got, links, step.nodes, step.links)
				}
			}
			if code, _, errOut := execute(t, "a\n", "produce", "orders", "-b", r.p.Bootstrap); code != cli.ExitOK {
				t.Errorf("produce: exit %d, %s", code, errOut)
			}
			r.stop()
		})
	}
}

// oncelog cluster and fault rules act on the same broker state: the command can restart or resume a broker that a rule
// killed or paused.
func TestCommandsAndRulesMeet(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"--faults", "--processes --faults"} {
		t.Run(kind, func(t *testing.T) {
			r := newCluster(t, strings.Fields(kind)...)
			f := &faulty{t, r.p, r.p.Control}
			var rule proxy.NewRule
			f.fault(&rule, "add", "kill", "topic=orders")
			if !strings.HasSuffix(rule.Outcome, " was killed") {
				t.Errorf("%+v, want the leader of orders-0 killed", rule)
			}
			node := strings.Fields(rule.Outcome)[1]
			if got := states(r.do("restart", node)); got != "running running running" {
				t.Errorf("after restart %s: %s", node, got)
			}
			var rules proxy.Rules
			f.fault(&rules, "next", rule.ID)
			f.lasted(rule.ID)
			if now := r.do("processes"); states(now) != "running running running" {
				t.Errorf("after the rule: %+v", now)
			}
			f.fault(&rule, "add", "pause", "node=1")
			if got := states(r.do("resume", "1")); got != "running running running" {
				t.Errorf("after resume 1: %s", got)
			}
			r.stop()
		})
	}
}

func TestProcessesAreKilledStoppedAndStarted(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	file, err := cli.ReadClusterFile(r.dir)
	if err != nil || file.Bootstrap != r.p.Bootstrap || file.ClusterID != r.p.ClusterID || len(file.Nodes) != 3 || file.Nodes[0].PID == 0 {
		t.Fatalf("cluster.json %+v, %v, want what the banner says: %+v", file, err, r.p.banner)
	}
	if info, err := os.Stat(filepath.Join(r.dir, local.ControlFile)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v: who may read cluster.json may kill brokers", info.Mode(), err)
	}
	for _, step := range []struct{ do, want string }{
		{"kill 2", "running ended running"},
		{"pause 1", "paused ended running"},
		{"resume 1", "running ended running"},
		{"restart 2", "running running running"},
		{"restart 3", "running running running"},
	} {
		if got := states(r.do(strings.Fields(step.do)...)); got != step.want {
			t.Errorf("after %s: %s, want %s", step.do, got, step.want)
		}
	}
	if code, _, errOut := execute(t, "a\nb\n", "produce", "orders", "-b", r.p.Bootstrap); code != cli.ExitOK {
		t.Errorf("produce: exit %d, %s", code, errOut)
	}
	now := r.do("processes")
	r.stop()
	for _, n := range now.Nodes {
		if process, err := os.FindProcess(n.PID); err == nil && process.Signal(syscall.Signal(0)) == nil {
			t.Errorf("process %d of broker %d outlives its parent", n.PID, n.ID)
		}
	}
}

// stop stops the cluster, and checks that it exits cleanly and removes its control file.
func (r *driven) stop() {
	r.Helper()
	stopCleanly(r.T, r.p)
	if _, err := os.Stat(filepath.Join(r.dir, local.ControlFile)); !os.IsNotExist(err) {
		r.Errorf("cluster.json after the end: %v, want none", err)
	}
}

// After oncelog cluster isolate cuts a broker off from the others, they take over all its partition leaderships.
// oncelog cluster heal restores all links.
func TestAnIsolatedBrokerIsReplaced(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	if got := r.do("isolate", "1").Links; strings.Join(got, " ") != "1->2 cut 1->3 cut 2->1 cut 3->1 cut" {
		t.Errorf("links %v", got)
	}
	others := strings.Join(strings.Split(r.p.Bootstrap, ",")[1:], ",")
	var partitions []admin.PartitionRow
	untilLed(t, &process{Bootstrap: others}, &partitions, func() bool {
		for _, p := range partitions {
			if p.Leader < 2 {
				return false
			}
		}
		return len(partitions) == 3
	}, "topic", "describe", "orders")
	if got := r.do("slow", "2", "3", "--one-way", "--delay", "1ms").Links; len(got) != 5 || got[3] != "2->3 slow by 1ms" {
		t.Errorf("links %v", got)
	}
	if got := r.do("heal").Links; len(got) != 0 {
		t.Errorf("links %v after heal", got)
	}
	r.stop()
}

// The broker processes of oncelog dev --processes exit when their parent is killed.
func TestProcessesEndWithTheirParent(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	now := r.do("heal")
	r.p.kill()
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(hangs); ; <-ticker.C {
		alive := 0
		for _, n := range now.Nodes {
			if process, err := os.FindProcess(n.PID); err == nil && process.Signal(syscall.Signal(0)) == nil {
				alive++
			}
		}
		if alive == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d brokers outlive their parent", alive)
		}
	}
}

func TestFaultsSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	empty := t.TempDir()
	for _, test := range []struct {
		args string
		code int
		want string
	}{
		{"kill 9", cli.ExitFailed, "broker 9 does not exist"},
		{"kill one", cli.ExitUsage, "by its node id"},
		{"resume 1", cli.ExitOK, ""},
		{"cut 1 1", cli.ExitFailed, "no link from node 1 to node 1"},
		{"cut 1", cli.ExitUsage, "needs BROKER and BROKER"},
		{"kill 1 --dir " + empty, cli.ExitUsage, "--dir is not the directory of a running cluster"},
	} {
		args := strings.Fields("cluster " + test.args)
		if !strings.Contains(test.args, "--dir") {
			args = append(args, "--dir", r.dir)
		}
		if code, _, errOut := execute(t, "", args...); code != test.code || !strings.Contains(errOut, test.want) {
			t.Errorf("%s: exit %d, %q; want %d and %q", test.args, code, errOut, test.code, test.want)
		}
	}
	r.do("kill", "1")
	if code, _, errOut := execute(t, "", "cluster", "pause", "1", "--dir", r.dir); code != cli.ExitFailed ||
		!strings.Contains(errOut, "no running process") {
		t.Errorf("pause of a broker that was killed: exit %d, %q", code, errOut)
	}
	file, err := cli.ReadClusterFile(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	file.Token = "guess"
	if _, err := cli.SendAct(t.Context(), file, local.Act{Do: "kill", Node: 2}); err == nil || !strings.Contains(err.Error(), "token") {
		t.Errorf("%v, want the token asked for", err)
	}
	stopCleanly(t, r.p)
}

// oncelog cluster add does not give the node id of a broker that is down to a new broker.
func TestNodeIDOfABrokerThatIsDownIsNotGiven(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	r.do("kill", "3")
	var status admin.ClusterStatus
	untilLed(t, r.p, &status, func() bool { return len(status.Brokers) == 3 && status.Brokers[2].Fenced }, "cluster", "status")
	var properties map[string]string
	code, out, errOut := execute(t, "", "cluster", "add", "-o", "json", "-b", r.p.Bootstrap)
	if err := json.Unmarshal([]byte(out), &properties); code != cli.ExitOK || err != nil || properties["node.id"] != "4" {
		t.Errorf("exit %d, %v, node id %q, %s; want 4", code, err, properties["node.id"], errOut)
	}
}

// A restarted broker of oncelog dev --processes keeps its certificate and users. No broker's command line contains a
// secret, and the files with passwords are removed at the end.
func TestProcessesKeepTheirLogins(t *testing.T) {
	t.Parallel()
	r := newProcesses(t, "--tls", "--user", "alice:"+secret+"plain")
	r.do("kill", "2")
	for _, n := range r.do("restart", "2").Nodes {
		commandLineHasNoSecret(t, n.PID)
		for _, mechanism := range []string{auth.Plain, auth.ScramSHA512} {
			password := filepath.Join(t.TempDir(), "password")
			if err := os.WriteFile(password, []byte(secret+"plain"), 0o600); err != nil {
				t.Fatal(err)
			}
			code, out, errOut := execute(t, "", "topic", "list", "-b", n.Address, "--tls-ca", r.p.Client["ssl.ca.location"], "--sasl-mechanism", mechanism, "--sasl-user", "alice", "--sasl-password-file", password)
			if code != cli.ExitOK || !strings.Contains(out, "orders") {
				t.Errorf("broker %d, %s: exit %d, %s%s", n.ID, mechanism, code, out, errOut)
			}
		}
	}
	r.stop()
	if left, err := filepath.Glob(filepath.Join(r.dir, "[0-9].properties")); err != nil || len(left) > 0 {
		t.Errorf("%v, %v: the files with passwords outlive the brokers", left, err)
	}
}
