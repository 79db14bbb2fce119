//go:build unix

package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// wantExit runs a command, and fails the test unless it exits with want and prints text.
func wantExit(t *testing.T, want int, text string, args ...string) {
	t.Helper()
	if code, out, errOut := execute(t, "", args...); code != want || !strings.Contains(out+errOut, text) {
		t.Errorf("%s: exit %d, want %d and %q\n%s%s", args, code, want, text, out, errOut)
	}
}

func TestACommandThatHasCheckedNothingDoesNotPass(t *testing.T) {
	t.Parallel()
	address, report := inProcess(t, nil), filepath.Join(t.TempDir(), "r.json")
	run := []string{"conformance", "run", "-b", address, "--traces", "", "--json", report, "crash"}
	wantExit(t, cli.ExitIncomplete, "nothing was checked", run...)
	wantExit(t, cli.ExitIncomplete, "nothing was compared", "conformance", "diff", report, report)
	wantExit(t, cli.ExitOK, "1 passed", append(run, "txn/flow/1")...)
	wantExit(t, cli.ExitOK, "", "conformance", "diff", report, report)
	wantExit(t, cli.ExitIncomplete, "nothing was compared", "log", "dump", "--compare", replicaDirs(t, []string{"a"})[0], t.TempDir())
}

func TestVerifyCheckKnowsTheMinimumsOfItsRun(t *testing.T) {
	t.Parallel()
	address, history := inProcess(t, nil), filepath.Join(t.TempDir(), "h.jsonl")
	// No request is lost at this rate, but the run needs a lost response.
	run := []string{"verify", "run", "-b", address, "-w", "idem", "--duration", "10ms", "--lost", "1e-15", "--late", "0", "--seed", "7"}
	const missed = "0 lost responses, at least 1 needed"
	wantExit(t, cli.ExitIncomplete, missed, append(run, "--history", history, "--keep")...)
	wantExit(t, cli.ExitIncomplete, missed, "verify", "check", history)

	wantExit(t, cli.ExitUsage, "of another run with this seed", run...)
	wantExit(t, cli.ExitOK, "oncelog-verify-7-plain", "topic", "list", "-b", address)
}

func TestVerifyRunBlamesNoBrokerThatItCannotUse(t *testing.T) {
	t.Parallel()
	said, _ := serveHere(t, "dev", "--port", "0", "--headless", "--tls")
	code, _, errOut := execute(t, "", "verify", "run", "-b", bannerIn(t, said).Bootstrap)
	if code != cli.ExitUnreachable && code != cli.ExitIncomplete {
		t.Errorf("exit %d, %s", code, errOut)
	}
}

func TestClusterStatusFailsWithoutAMajority(t *testing.T) {
	t.Parallel()
	for _, kills := range []string{"12", "23", "31"} { // so the controller is killed first, last and never
		t.Run(kills, func(t *testing.T) {
			t.Parallel()
			p := start(t, "dev", "--brokers", "3", "--faults", "--port", "0", "--console-port", "0")
			wantExit(t, cli.ExitOK, "", "cluster", "kill", kills[:1], "-b", p.Bootstrap)
			untilLed(t, p, new(any), func() bool { return true }, "cluster", "status")
			wantExit(t, cli.ExitOK, "", "cluster", "kill", kills[1:], "-b", p.Bootstrap)
			wantExit(t, cli.ExitFailed, "the metadata has no majority", "cluster", "status", "-b", p.Bootstrap)
		})
	}
}

// All brokers respond to the command here, and the idle leader of the metadata keeps its role.
func TestClusterStatusFailsIfTheBrokersCannotReachEachOther(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--faults", "--port", "0", "--console-port", "0")
	for _, node := range []string{"2", "3"} {
		wantExit(t, cli.ExitOK, "", "cluster", "isolate", node, "-b", p.Bootstrap)
	}
	code, errOut := cli.ExitOK, ""
	for began := time.Now(); code != cli.ExitFailed && time.Since(began) < 30*time.Second; { // before Raft's own timer
		code, _, errOut = execute(t, "", "cluster", "status", "--timeout", "3s", "-b", p.Bootstrap)
	}
	if code != cli.ExitFailed || !strings.Contains(errOut, "the metadata has no majority") {
		t.Errorf("exit %d, %s", code, errOut)
	}
}

func TestACaseThatIsNoLongerCheckedDoesNotPass(t *testing.T) {
	t.Parallel()
	before, after := filepath.Join(t.TempDir(), "before.json"), filepath.Join(t.TempDir(), "after.json")
	run := []string{"conformance", "run", "--traces", "", "idempotence/wrap/1", "txn/empty/1", "-b"}
	wantExit(t, cli.ExitOK, "2 passed", append(run, inProcess(t), "--json", before)...)
	older := start(t, "dev", "--port", "0", "--headless", "--feature", "transaction.version=1")
	wantExit(t, cli.ExitIncomplete, "has checked: txn/empty/1", append(run, older.Bootstrap, "--json", after, "--expect", before)...)
	wantExit(t, cli.ExitIncomplete, "has checked txn/empty/1", "conformance", "diff", before, after)
	wantExit(t, cli.ExitOK, "", "conformance", "diff", after, before)
}
