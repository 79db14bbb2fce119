package log

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// After a kill, each read of the recovery fails once. The recovery must not take that for the end of a file, and cut the log off.
func TestFailedReadInARecoveryRemovesNothing(t *testing.T) {
	for _, cfg := range []Config{{}, {SegmentBytes: 4096}} {
		running := newDisk()
		l := mustOpen(t, running, cfg)
		for range 3 {
			put(t, l, plain(10, 100))
			putKind(t, l, 1, KindConfiguration, bytes.Repeat([]byte("m"), 2*maxInline))
			put(t, l, plain(10, 100))
		}
		failures := 0
		for reads := range 40 {
			disk := vfs.NewErr(running.Clone())
			disk.SetRules(vfs.Rule{Op: vfs.OpRead, After: reads, Times: 1, Error: vfs.EIO})
			recovered, err := Open(filepath.FromSlash(testDir), cfg, Options{FS: disk})
			disk.SetRules()
			switch {
			case errors.Is(err, vfs.EIO):
				failures++
				recovered = mustOpen(t, disk, cfg)
			case err != nil:
				t.Fatalf("read %d fails: %v, want the disk's error", reads, err)
			default:
				t.Cleanup(func() {
					if err := recovered.Close(); err != nil {
						t.Error(err)
					}
				})
			}
			if recovered.LastIndex() != l.LastIndex() || recovered.EndOffset() != l.EndOffset() {
				t.Errorf("segments of %d bytes, read %d fails: the log ends at index %d and offset %d, want %d and %d",
					cfg.SegmentBytes, reads, recovered.LastIndex(), recovered.EndOffset(), l.LastIndex(), l.EndOffset())
			}
		}
		if failures == 0 || failures == 40 {
			t.Errorf("segments of %d bytes: %d recoveries have failed, so not each read was tried", cfg.SegmentBytes, failures)
		}
	}
}
