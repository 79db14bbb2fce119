package pages

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The page warns of a topic with two replicas, and names the broker that a stopped partition needs until it has recovered.
func TestThePageWarnsOfTwoReplicas(t *testing.T) {
	t.Parallel()
	browser := browse(t)
	b := dev(t, "--faults", "--brokers", "3", "--set", "default.replication.factor=2", "--topic", topic+":3")
	beside := start(t, "console", "-b", b.Bootstrap, "--listen", "127.0.0.1:0")
	tb := open(t, browser, beside.Console+"/#view=records&topic="+topic, looks[2])
	tb.untilText(t, `[data-key=two-replicas]`, "stops when either of its brokers stops")
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "two-replicas.png"))

	tb = open(t, browser, b.Console+"#view=logs", looks[2])
	tb.leader(t)
	tb.on(t, 3, "Kill")
	tb.untilText(t, `.effect`, "needs both of its replicas, and broker 3 is down")
	allow := exec.Command(oncelog(t), "topic", "config", topic, "--set", "unclean.leader.election.enable=true", "-b", b.Bootstrap)
	if out, err := allow.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	tb.until(t, patience, "the recovery", `!document.querySelector('.effect').innerText.includes('needs both')`)
}
