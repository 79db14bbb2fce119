package cluster

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// If the state file cannot be memory-mapped, the metadata opens without it, logs a warning and recovers the same image
// from the log. Directories that a virtual machine shares with its host often do not support mmap.
func TestStateFileThatCannotBeMapped(t *testing.T) {
	const mapSync = 0x80000 // with MAP_SHARED_VALIDATE, only persistent memory accepts it
	cfg, p := Config{Dir: t.TempDir()}, shardtest.New()
	m := start(t, p, cfg)
	fill(t, m)
	want := m.Image()
	stop(t, m)

	said := new(bytes.Buffer)
	refused := cfg
	refused.Logger, refused.mapFlags = slog.New(slog.NewTextHandler(said, nil)), syscall.MAP_PRIVATE|mapSync
	for range 2 {
		said.Reset()
		m = reopen(t, p, refused)
		if diff := cmp.Diff(want, settle(t, m), images); diff != "" {
			t.Errorf("image without a state file (-want +got):\n%s", diff)
		}
		stop(t, m)
		if !strings.Contains(said.String(), "level=WARN") || !strings.Contains(said.String(), "without its state file") {
			t.Errorf("log says %q, want a warning", said)
		}
		if _, err := os.Stat(filepath.Join(cfg.Dir, stateName)); !os.IsNotExist(err) {
			t.Errorf("the file that is no use is left: %v", err)
		}
	}
	m = reopen(t, p, cfg)
	if diff := cmp.Diff(want, settle(t, m), images); diff != "" {
		t.Errorf("image once files can be mapped again (-want +got):\n%s", diff)
	}
}
