package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// launchWithFileLimit is like launch, but the process may open only limit files.
func launchWithFileLimit(t *testing.T, limit int, args ...string) *process {
	t.Helper()
	broker := command(t, append(args, "-o", "json")...)
	limited := exec.Command("sh", append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, limit), "sh"}, broker.Args...)...)
	limited.Env = broker.Env
	return launchCommand(t, limited)
}

// Partitions that the broker has accepted keep working within its limit on open files, through segment rolls and a
// restart. Under a limit that is too low for them, the start names the cause and loses nothing.
func TestAcceptedPartitionsStayWithinTheFileLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("it syncs thousands of files")
	}
	const limit, rounds, records = 256, 3, 1000
	args := []string{"dev", "--headless", "--port", "0", "--log-dirs", t.TempDir(), "--set", "log.roll.ms=1", "--topic", "a:90"}
	var input strings.Builder
	for key := range records {
		fmt.Fprintf(&input, "%d:v\n", key)
	}
	p := launchWithFileLimit(t, limit, args...)
	p.awaitBanner(t)
	for range rounds {
		if code, _, errOut := execute(t, input.String(), "produce", "a", "-K", ":", "-b", p.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce: exit %d, %s; the broker said:\n%s", code, errOut, p.errs)
		}
	}
	p.kill()

	p = launchWithFileLimit(t, limit/2, args...)
	if banner := <-p.said; strings.Contains(string(banner), "bootstrap") {
		t.Fatal("the broker starts with too few files")
	}
	<-p.done
	if said := p.errs.String(); !strings.Contains(said, "ulimit -n") || strings.Contains(said, "another port") {
		t.Errorf("the failed start does not name its cause:\n%s", said)
	}

	p = launchWithFileLimit(t, limit, args...)
	p.awaitBanner(t)
	code, out, errOut := execute(t, "", "consume", "a", "--exit-at-end", "-b", p.Bootstrap)
	if got := strings.Count(out, "\n"); code != cli.ExitOK || got != rounds*records {
		t.Errorf("consume: exit %d, %d records, %s; the broker said:\n%s", code, got, errOut, p.errs)
	}
	if open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID)); err != nil || len(open) > limit-limit/8 {
		t.Errorf("%d files are open (error %v), which leaves no reserve", len(open), err)
	}
}
