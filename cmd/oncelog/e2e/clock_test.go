//go:build unix

package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// In every mode of oncelog dev, oncelog clock advances the broker's clock so that old records expire, and rejects
// invalid times. oncelog reset sets the clock back.
func TestClock(t *testing.T) {
	t.Parallel()
	for _, args := range sweep.Slice(0, []string{"--brokers 1", "--brokers 3", "--brokers 3 --processes", "--faults"}) {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--topic", "orders"}, strings.Fields(args)...)...)
			page := strings.TrimPrefix(p.Console, "http://")
			for _, step := range []struct {
				args string
				code int
				want string
			}{
				{"clock", cli.ExitOK, "The clock is not ahead.\n"},
				{"produce orders", cli.ExitOK, ""},
				{"clock +8d", cli.ExitOK, "The clock is 8d ahead.\n"},
				{"consume orders -e", cli.ExitOK, ""},
				{"produce orders", cli.ExitOK, ""},
				{"clock 90s", cli.ExitOK, "The clock is 8d1m30s ahead.\n"},
				{"consume orders -e -f %v.", cli.ExitOK, "a."},
				{"clock 1w", cli.ExitUsage, `"1w" is not a time: write 90s, 1h or 8d`},
				{"clock 99999d", cli.ExitUsage, "at most 36500 days"},
				{"reset", cli.ExitOK, "Deleted all topics"},
				{"clock", cli.ExitOK, "The clock is not ahead.\n"},
			} {
				fields, address := strings.Fields(step.args), page
				if fields[0] == "produce" || fields[0] == "consume" {
					address = p.Bootstrap
				}
				code, out, errOut := execute(t, "a\n", append(fields, "-b", address)...)
				if code != step.code || !strings.HasPrefix(out, step.want) && !strings.Contains(errOut, step.want) {
					t.Errorf("%s: exit %d, %q, %q; want %d, %q", step.args, code, out, errOut, step.code, step.want)
				}
				if step.args == "consume orders -e" && out != "" {
					t.Errorf("records %q are there after 8 days", out)
				}
			}
			stopCleanly(t, p)
		})
	}
}

func TestServeWarnsOfAMovedClock(t *testing.T) {
	t.Parallel()
	const warning = "the clock of this cluster was moved ahead"
	dir := t.TempDir()
	dev := start(t, "dev", "--port", "0", "--console-port", "0", "--log-dirs", dir)
	if code, _, errOut := execute(t, "", "clock", "+4h", "-b", dev.Bootstrap); code != cli.ExitOK {
		t.Fatalf("exit %d, %s", code, errOut)
	}
	dev.end()
	served := start(t, "serve", "--set", "log.dirs="+dir, "--set", "listeners=PLAINTEXT://127.0.0.1:0")
	served.end()
	if got := served.errs.String(); !strings.Contains(got, warning) || !strings.Contains(got, "4h0m0s") {
		t.Errorf("the log is %q", got)
	}
	if strings.Contains(dev.errs.String(), warning) {
		t.Errorf("a new broker logs %q", dev.errs)
	}
}
