//go:build unix

package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// The mistakes of conformance run and verify run are neither in the log of dev nor in oncelog why, unless --client names them.
func TestTheChecksLeaveAQuietBroker(t *testing.T) {
	long(t)
	t.Parallel()
	for client, command := range map[string]string{
		"oncelog-conformance": "conformance run txn/timeout/1 recovery/abort/1 quota/partitions/1 group/fence topic/create " +
			"deadletter/record/6 deadletter/topic/4",
		"oncelog-verify": "verify run --duration 3s --keep --lifetime 1s --zombies 0.2 --workload append,etl,fence,abort,share",
	} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			p := start(t, "dev", "--port", "0")
			const notProven = 4 // a short run can do too little
			code, out, errOut := execute(t, "", strings.Fields(command+" -b "+p.Bootstrap)...)
			if code != cli.ExitOK && code != notProven {
				t.Fatalf("%s: exit %d: %s%s", command, code, out, errOut)
			}
			code, out, errOut = execute(t, "", "why", "-b", p.Bootstrap)
			isOneLine := strings.Count(out, "\n") == 1 && strings.Contains(out, "Use --client "+client+" to see them")
			if code != cli.ExitOK || !isOneLine || strings.Contains(errOut, "rejected") {
				t.Errorf("why: exit %d, want only the line about --client:\n%s%s", code, errOut, out)
			}
			if _, out, _ = execute(t, "", "why", "--client", client, "-b", p.Bootstrap); !strings.Contains(out, "  cause ") {
				t.Errorf("why --client has no problem:\n%s", out)
			}
			stopCleanly(t, p)
			if log := p.errs.String(); log != "" {
				t.Errorf("the log of dev is not empty:\n%.2000s", log)
			}
		})
	}
}
