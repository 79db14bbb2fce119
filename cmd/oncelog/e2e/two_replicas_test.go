//go:build unix

package e2e

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// checkMentions runs a command, which must succeed, and asserts whether its output contains text.
func checkMentions(t *testing.T, bootstrap, command, text string, want bool) {
	t.Helper()
	code, out, errOut := execute(t, "", append(strings.Fields(command), "-b", bootstrap)...)
	if code != cli.ExitOK || strings.Contains(out+errOut, text) != want {
		t.Errorf("%s: exit %d; should mention %q: %v\n%s%s", command, code, text, want, out, errOut)
	}
}

func TestTwoReplicasAndLostMajoritiesAreReported(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--faults", "--port", "0", "--console-port", "0")
	checkMentions(t, p.Bootstrap, "topic create safe -r 3", "two replicas", false)
	checkMentions(t, p.Bootstrap, "cluster status", "two replicas", false)
	checkMentions(t, p.Bootstrap, "topic create pairs -r 2 -p 3", "warning: pairs will not survive", true)
	checkMentions(t, p.Bootstrap, "cluster status", "topics with two replicas: 1 (pairs)", true)

	var status admin.ClusterStatus
	needs := func(topic, brokers string) func() bool {
		return func() bool {
			n := len(status.WithoutMajority)
			return n > 0 && status.WithoutMajority[n-1].Topic == topic && status.WithoutMajority[n-1].Needs == brokers
		}
	}
	checkMentions(t, p.Bootstrap, "cluster kill 3", "3", true)
	untilExit(t, p, cli.ExitFailed, &status, needs("pairs", "broker 3"), "cluster", "status", "--timeout", "6s")
	wantExit(t, cli.ExitFailed, "); start or reconnect broker 3\n", "cluster", "status", "--timeout", "6s", "-b", p.Bootstrap)
	checkMentions(t, p.Bootstrap, "cluster kill 2", "2", true) // the last broker lists the others again
	_, out, errOut := execute(t, "", "cluster", "status", "-o", "json", "-b", p.Bootstrap)
	for began := time.Now(); json.Unmarshal([]byte(out), &status) != nil || !needs("safe", "1 of the brokers 2 and 3")(); {
		if time.Since(began) > hangs {
			t.Fatalf("the status is %s%s", out, errOut)
		}
		_, out, errOut = execute(t, "", "cluster", "status", "-o", "json", "-b", p.Bootstrap)
	}
}

// The brokers of brokertest stand in for Kafka's, because they list no pages either.
func TestTwoReplicasAreNotReportedForOtherBrokers(t *testing.T) {
	t.Parallel()
	bootstrap := brokertest.StartCluster(t, 3, brokertest.Options{TCP: true}).Addresses()[0]
	checkMentions(t, bootstrap, "topic create pairs -r 2", "two replicas", false)
	checkMentions(t, bootstrap, "cluster status", "two replicas", false)
}
