//go:build unix

package e2e

import (
	"os"
	"path/filepath"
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
			"protocol/sasl produce/codec deadletter/record/6 deadletter/topic/4 sequence/written sequence/seed/2 sequence/seed/3 " +
			"sequence/seed/201 txn/offset/7",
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
			want := cli.ExitOK
			if strings.Contains(errOut, "  unknown ") { // a load can overflow the broker's events
				want = cli.ExitIncomplete
			}
			if code != want || !isOneLine || strings.Contains(errOut, "rejected") {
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

// The suite's cases for logins, permissions and two replicas leave no trace, but the wrong password of its user does.
func TestTheSuiteLeavesOnlyItsUsersMistakeInACluster(t *testing.T) {
	long(t)
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--brokers", "3", "--user", "alice:secret", "--acl")
	as := func(password, command string) (code int, output string) {
		file := filepath.Join(t.TempDir(), "password")
		if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
		login := []string{"-b", p.Bootstrap, "--sasl-mechanism", "PLAIN", "--sasl-user", "alice", "--sasl-password-file", file}
		code, out, errOut := execute(t, "", append(strings.Fields(command), login...)...)
		return code, errOut + out
	}
	if code, out := as("wrong", "conformance run txn/zombie/3"); code == cli.ExitOK {
		t.Fatalf("the suite has passed with a wrong password: %s", out)
	}
	if code, out := as("secret", "conformance run --parallel 1 produce/leader/1 acl/rule/2 login"); code != cli.ExitOK {
		t.Fatalf("the suite: exit %d: %s", code, out)
	}
	stopCleanly(t, p)
	if log := p.errs.String(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "the password is wrong); user alice") {
		t.Errorf("want only the failed login of alice in the log of dev:\n%.2000s", log)
	}
}
