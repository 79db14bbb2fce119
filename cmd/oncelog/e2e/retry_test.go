package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// runWithFault adds a fault rule for the requests of oncelog's own client, runs the command args against p, and returns
// its standard output. It fails the test if the command fails.
func runWithFault(t *testing.T, p *process, rule string, args ...string) string {
	t.Helper()
	add := append([]string{"fault", "add", "--control", p.Control}, strings.Fields(rule+" client=oncelog")...)
	if code, _, errOut := execute(t, "", add...); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	code, out, errOut := execute(t, "", append(args, "-b", p.Bootstrap, "--timeout", hangs.String())...)
	if code != cli.ExitOK {
		t.Fatalf("%v with %s: exit %d, %s", args, rule, code, errOut)
	}
	return out
}

func TestDescribeRetriesTransientErrors(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	lockFour(t, p)
	out := runWithFault(t, p, "error api=DescribeShareGroupOffsets at=response code=NETWORK_EXCEPTION",
		"group", "describe", "packers", "--console", p.Console)
	mustMatch(t, out, `^GROUP .*\npackers +Stable +orders `)
}
