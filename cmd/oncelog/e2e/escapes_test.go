package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestALineBreakInANameBeginsNoLineOfAnError(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	defer p.end()
	const name = "a\nforged"
	for _, args := range [][]string{
		{"group", "delete", name}, {"group", "describe", name}, {"topic", "describe", name}, {"topic", "create", name},
		{"txn", "describe", name}, {"wait", "group", name, "--members", "1", "--timeout", "300ms"},
		{"wait", "group", "g", "--topic=" + name, "--timeout", "300ms"},
	} {
		if code, _, errOut := execute(t, "", append(args, "-b", p.Bootstrap)...); code == cli.ExitOK || strings.Contains(errOut, "\nforged") {
			t.Errorf("%q: exit %d, %s", args, code, errOut)
		}
	}
}
