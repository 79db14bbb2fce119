package log

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// rowsNotSynced returns a disk and a log on it with 40 batches whose rows (their Raft entry metadata) are not synced.
// If syncBatches is true, the batches themselves are synced.
func rowsNotSynced(t *testing.T, syncBatches bool) (*vfs.Mem, *Log) {
	t.Helper()
	disk := newDisk()
	l, err := Open(filepath.FromSlash(testDir), Config{}, Options{FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	putKind(t, l, 1, KindNoop, nil)
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	for range 40 {
		put(t, l, plain(1, 10))
	}
	if syncBatches {
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	return disk, l
}

// A power failure during the sync of a row (an entry's Raft metadata) may leave that row on the disk without older
// ones. That is not corruption: the log opens with all batches that were synced.
func TestPowerCutWhileARowIsSynced(t *testing.T) {
	for _, mode := range vfs.Modes {
		for seed := range uint64(100) {
			syncBatches, want := seed%2 == 0, int64(0)
			if syncBatches {
				want = 40
			}
			disk, l := rowsNotSynced(t, syncBatches)
			disk.CrashAfter(1, seed) // the row is written, and not synced
			if err := l.Append([]Entry{{Index: l.LastIndex() + 1, Term: 1, Kind: KindVoid}}); !errors.Is(err, vfs.ErrCrashed) {
				t.Fatalf("append while the power fails: %v", err)
			}
			if err := l.Close(); err != nil && !errors.Is(err, vfs.ErrCrashed) {
				t.Fatal(err)
			}
			disk.Crash(mode, seed)
			if l = mustOpen(t, disk, Config{}); l.EndOffset() < want {
				t.Errorf("mode %d, seed %d: the log ends at offset %d, but all before %d was synced", mode, seed, l.EndOffset(), want)
			}
		}
	}
}

// Open fails with ErrCorrupt if a row (an entry's Raft metadata) is damaged and is followed by an immediately synced
// row and a batch's row. Those prove that all older rows were on the disk, so the damage is not a torn write.
func TestDamagedRowBeforeASyncedOne(t *testing.T) {
	disk, l := rowsNotSynced(t, true)
	putKind(t, l, 1, KindVoid, nil)
	put(t, l, plain(1, 10))
	later := disk.Clone()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	damage{filesOf(filepath.FromSlash(testDir), 0).rows, 5 * rowSize, 1}.do(t, later)
	if _, err := Open(filepath.FromSlash(testDir), Config{}, Options{FS: later}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("open with a damaged row: %v, want %v", err, ErrCorrupt)
	}
}
