//go:build unix

package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A fourth broker joins a cluster of three with the configuration from cluster add and takes over all replicas of the
// third, which then leaves.
func TestABrokerIsAddedAndAnotherRemoved(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--headless", "--port", "0", "--log-dirs", filepath.Join(t.TempDir(), "data"), "--topic", "orders:3")
	if code, _, errOut := execute(t, "a\nb\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	var properties map[string]string
	runJSON(t, p, &properties, "cluster", "add", "--log-dirs", t.TempDir())
	if listeners := properties["listeners"]; strings.Count(listeners, "://localhost:") != 2 {
		t.Errorf("listeners=%s, want both on localhost", listeners)
	}
	ports := freePorts(t, 2) // the suggested ports may be in use on this machine
	properties["listeners"] = fmt.Sprintf("PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", ports[0], ports[1])
	properties["advertised.listeners"] = properties["listeners"]
	args := []string{"serve"}
	for name, value := range properties {
		args = append(args, "--set", name+"="+value)
	}
	fourth := start(t, args...)

	var status admin.ClusterStatus
	untilLed(t, p, &status, func() bool { return len(status.Brokers) == 4 && status.Brokers[3].Quorum == "observer" }, "cluster", "status")
	if code, _, errOut := execute(t, "", "cluster", "remove", "3", "-b", p.Bootstrap); code != cli.ExitFailed ||
		!strings.Contains(errOut, "--drain") {
		t.Errorf("remove without moving: exit %d, %s; want a refusal and what to do", code, errOut)
	}
	fourth.kill()
	untilLed(t, p, &status, func() bool { return len(status.Brokers) == 4 && status.Brokers[3].Fenced }, "cluster", "status")
	removeMeanwhile(t, p, func() { fourth = start(t, args...) })
	untilLed(t, p, &status, func() bool {
		return len(status.Brokers) == 3 && status.Brokers[2].ID == 4 && status.Brokers[2].Quorum != "observer"
	}, "cluster", "status")
	code, out, errOut := execute(t, "", "consume", "orders", "-e", "-f", `%v\n`, "-b", fourth.Bootstrap)
	if code != cli.ExitOK || len(out) != len("a\nb\n") {
		t.Errorf("read by the fourth: exit %d, %q, %s; want the records a and b", code, out, errOut)
	}
}

// Removal.Reassignments, on which a broker's drain relies, lists a reassignment in progress with its added and removed
// replicas. The target broker is paused so that the move cannot finish.
func TestDrainFindsWhatMoves(t *testing.T) {
	t.Parallel()
	r := newProcesses(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(r.p.Bootstrap, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	removal, cluster := admin.NewRemoval(new(cli.App), client, 1), kadm.NewClient(client)
	var moves kadm.AlterPartitionAssignmentsReq
	moves.Assign("orders", 0, []int32{1})
	if done, err := cluster.AlterPartitionAssignments(t.Context(), moves); err != nil || done.Error() != nil {
		t.Fatal(err, done.Error())
	}
	untilLed(t, r.p, &[]admin.PartitionRow{}, func() bool {
		under, err := removal.Reassignments(t.Context())
		return err == nil && len(under) == 0
	}, "topic", "describe", "orders")
	r.do("pause", "3")
	moves.Assign("orders", 0, []int32{3})
	if begun, err := cluster.AlterPartitionAssignments(t.Context(), moves); err != nil || begun.Error() != nil {
		t.Fatal(err, begun.Error())
	}
	under, err := removal.Reassignments(t.Context())
	if got := under["orders"][0]; err != nil || !slices.Equal(got.AddingReplicas, []int32{3}) || !slices.Equal(got.RemovingReplicas, []int32{1}) {
		t.Errorf("%+v, %v; want orders-0 on its way from broker 1 to 3", under, err)
	}
}

// removeMeanwhile runs cluster remove --drain for broker 3, whose replicas have no target until a fourth broker
// connects, and calls arrive to start that broker once the command has printed a line. This simulates a broker that has
// just joined and is not yet known to all others. It fails the test unless the command succeeds, moves at least three
// replicas and prints its progress.
func removeMeanwhile(t *testing.T, p *process, arrive func()) {
	t.Helper()
	remove := command(t, "cluster", "remove", "3", "--drain", "--drain-timeout", "1m", "-o", "json", "-b", p.Bootstrap)
	var out bytes.Buffer
	remove.Stdout = &out
	said, err := remove.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := remove.Start(); err != nil {
		t.Fatal(err)
	}
	defer remove.Process.Kill() // in case arrive fails
	lines := bufio.NewReader(said)
	first, _ := lines.ReadString('\n') // if this fails, the result of Wait shows why
	arrive()
	rest, _ := io.ReadAll(lines)
	err = remove.Wait()
	var removed struct {
		Moved int `json:"moved"`
	}
	if err != nil || json.Unmarshal(out.Bytes(), &removed) != nil {
		t.Fatalf("remove: %v, %s%s%s", err, out.Bytes(), first, rest)
	}
	if want := fmt.Sprintf("moved %d of %d replicas", removed.Moved, removed.Moved); removed.Moved < 3 || !strings.Contains(string(rest), want) {
		t.Errorf("removed %+v and said %q, want at least 3 moved, and progress", removed, first+string(rest))
	}
}

// runJSON runs an oncelog command once against the broker p and decodes its JSON output into into. It fails the test if
// either fails.
func runJSON(t *testing.T, p *process, into any, args ...string) {
	t.Helper()
	code, out, errOut := execute(t, "", append(args, "-o", "json", "-b", p.Bootstrap)...)
	if err := json.Unmarshal([]byte(out), into); err != nil || code != cli.ExitOK {
		t.Fatalf("%v: exit %d, %s, %v", args, code, errOut, err)
	}
}
