package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// If another program deletes files of dev, a reader fails instead of waiting, and no restart loses records in silence.
func TestDeletedFilesAreReported(t *testing.T) {
	t.Parallel()
	const read, closed, cleaned = "has deleted their file", "has deleted a segment", "has deleted files in"
	for name, test := range map[string]struct {
		patterns []string
		logged   map[string]bool
	}{
		"nothing":      {},
		"the segments": {[]string{"*/*.log"}, map[string]bool{read: true, closed: true}},
		"all data":     {[]string{"*/*", "dev.*", "oncelog.json", "raft.*"}, map[string]bool{read: true, closed: true, cleaned: true}},
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0")
			ok := func(stdin string, args ...string) {
				t.Helper()
				if code, _, errOut := execute(t, stdin, args...); code != cli.ExitOK {
					t.Fatalf("%v: exit %d, %s", args, code, errOut)
				}
			}
			ok("", "topic", "create", "orders", "-c", "segment.bytes=1048576", "-c", "compression.type=uncompressed", "-b", p.Bootstrap)
			ok(strings.Repeat(strings.Repeat("a", 600_000)+"\n", 3), "produce", "orders", "-b", p.Bootstrap)
			ok("", "cluster", "restart", "1", "--dir", p.LogDirs) // it closes the older segments
			for _, pattern := range test.patterns {
				removeMatches(t, filepath.Join(p.LogDirs, pattern))
			}
			code, _, errOut := execute(t, "", "consume", "orders", "--exit-at-end", "-b", p.Bootstrap)
			if failed := test.logged[read]; failed != (code != cli.ExitOK) || failed != strings.Contains(errOut, "broker's log") {
				t.Errorf("consume: exit %d, %s", code, errOut)
			}
			ok("", "cluster", "kill", "1", "--dir", p.LogDirs)
			stopCleanly(t, p)
			for _, text := range []string{read, closed, cleaned} {
				if got := strings.Contains(p.errs.String(), text); got != test.logged[text] {
					t.Errorf("dev has logged %q: %v; its log is:\n%s", text, got, p.errs)
				}
			}
		})
	}
}

func removeMatches(t *testing.T, pattern string) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if len(paths) == 0 {
		t.Fatalf("nothing matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}
