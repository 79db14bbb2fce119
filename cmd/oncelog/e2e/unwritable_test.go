package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func checkProduceTimesOut(t *testing.T, p *process, topic, cause string) {
	t.Helper()
	code, _, errOut := execute(t, "a\n", "produce", topic, "-p", "0", "--timeout", "3s", "-b", p.Bootstrap)
	if code != cli.ExitUnreachable || !strings.Contains(errOut, cause) || strings.Contains(errOut, "is a broker running") {
		t.Errorf("exit %d, %s; want %q", code, errOut, cause)
	}
}

func TestProduceSaysThatTooFewReplicasAreInSync(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--faults", "--port", "0", "--console-port", "0")
	checkMentions(t, p.Bootstrap, "topic create strict -r 3 -c min.insync.replicas=3", "strict", true)
	checkMentions(t, p.Bootstrap, "cluster kill 3", "3", true)
	var s admin.ClusterStatus
	untilLed(t, p, &s, func() bool { return len(s.Brokers) == 3 && s.Brokers[2].Fenced && len(s.Leaderless) == 0 }, "cluster", "status")
	checkProduceTimesOut(t, p, "strict", "partition 0 of strict has 2 of its 3 replicas in sync, and min.insync.replicas is 3")
}

// A partition that was moved and then loses its only replica gets no leader by itself.
func TestDevStartsWithAPartitionWithoutLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("dev waits 15 s for the leader")
	}
	t.Parallel()
	dir := t.TempDir()
	args := []string{"dev", "--brokers", "3", "--port", "0", "--headless", "--log-dirs", dir}
	p := start(t, args...)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	checkMentions(t, p.Bootstrap, "topic create moved -r 1 -p 3", "moved", true)
	moves := kadm.AlterPartitionAssignmentsReq{"moved": {0: {3}, 1: {3}, 2: {3}}}
	if _, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), moves); err != nil {
		t.Fatal(err)
	}
	var s admin.ClusterStatus
	untilLed(t, p, &s, func() bool { return len(s.Brokers) == 3 && s.Brokers[0].Replicas+s.Brokers[1].Replicas == 0 }, "cluster", "status")
	p.end()
	if err := os.RemoveAll(filepath.Join(dir, "3")); err != nil {
		t.Fatal(err)
	}
	p = start(t, args...)
	if !strings.Contains(strings.Join(p.Warnings, "\n"), "--election-type unclean") {
		t.Errorf("the warnings %q do not name the way out", p.Warnings)
	}
	wantExit(t, cli.ExitFailed, "without leader: 2", "cluster", "status", "-b", p.Bootstrap)
}
