package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// Each of these files is below the limit of 64 MB.
func TestCSVThatGrowsInMemoryIsRefused(t *testing.T) {
	t.Parallel()
	var columns strings.Builder
	for i := range 500_000 {
		fmt.Fprintf(&columns, "c%06d,", i)
	}
	for name, c := range map[string]struct{ header, row, refusal string }{
		"short rows":   {"id,v", strings.Repeat("\na,b", 10_000_000), "more than the 10000 records"},
		"long names":   {"id," + strings.Repeat("n", 500_000), strings.Repeat("\na,b", 10_000), "more than 256 MB"},
		"only commas":  {"id,v\n", strings.Repeat(",", 60_000_000), "line 2: the line has more than 1048576 separators"},
		"many columns": {columns.String() + "c000000", "\na", "column 500001 needs a name of its own"},
	} {
		t.Run(name, func(t *testing.T) {
			long(t)
			cmd := withLittleMemory(t, strings.Fields("try --data in.csv"+tryCat)...)
			var errOut strings.Builder
			cmd.Dir, cmd.Stderr = t.TempDir(), &errOut
			if err := os.WriteFile(filepath.Join(cmd.Dir, "in.csv"), []byte(c.header+c.row), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }).Stop()
			if err := cmd.Wait(); cmd.ProcessState.ExitCode() != cli.ExitUsage || !strings.Contains(errOut.String(), c.refusal) {
				t.Errorf("got %v, want %q\n%.500s", err, c.refusal, &errOut)
			}
		})
	}
}
