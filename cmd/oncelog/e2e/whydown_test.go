package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestWhyNamesTheRuleThatKeepsTheOnlyBrokerDown(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0")
	for _, args := range [][]string{{"produce", "orders", "-b", p.Bootstrap}, {"fault", "add", "kill", "node=1", "-b", p.Control}} {
		if code, _, errOut := execute(t, "a\n", args...); code != cli.ExitOK {
			t.Fatalf("%v: exit %d, %s", args, code, errOut)
		}
	}
	for _, format := range []string{"table", "json"} {
		code, out, errOut := execute(t, "", "why", "-o", format, "-b", p.Bootstrap)
		if code != cli.ExitUnreachable || out != "" || strings.Contains(errOut, "is a broker running") {
			t.Errorf("%s: exit %d, %q, %s", format, code, out, errOut)
		}
		for _, want := range []string{"cannot reach a broker: rule 1 keeps broker 1 down\n", "\n  topic orders  1 record, written by"} {
			if !strings.Contains(errOut, want) {
				t.Errorf("%s: no %q in\n%s", format, want, errOut)
			}
		}
	}
	stopCleanly(t, p)
	if code, _, errOut := execute(t, "", "why", "-b", p.Bootstrap); code != cli.ExitUnreachable || strings.Contains(errOut, "rule") {
		t.Errorf("after the end of dev: exit %d, %s", code, errOut)
	}
}
