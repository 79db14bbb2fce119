package log

import (
	"errors"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// If a disk read fails, Log.Payload returns the disk's error and never reports a missing entry, because Raft panics if
// a committed entry is not found.
func TestFailedReadOfAPayloadIsNotAMissingEntry(t *testing.T) {
	disk := vfs.NewErr(newDisk())
	l := mustOpen(t, disk, Config{})
	putKind(t, l, 1, KindConfiguration, []byte("members"))
	for range 1000 { // the newest rows are in memory
		put(t, l, plain(1, 1))
	}
	row, err := l.Row(1)
	if err != nil {
		t.Fatal(err)
	}
	failures := 0
	for after := range 4 {
		disk.SetRules(vfs.Rule{Op: vfs.OpRead, After: after, Error: vfs.EIO})
		if _, err := l.Payload(row, nil); errors.Is(err, vfs.EIO) {
			failures++
		} else if err != nil {
			t.Errorf("reads fail after %d: %v, want the disk's error", after, err)
		}
	}
	disk.SetRules()
	if failures == 0 {
		t.Error("no read failed")
	}
}
