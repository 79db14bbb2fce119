package replication

import (
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

func TestDecodeOrigin(t *testing.T) {
	if got := decodeOrigin(make([]byte, originSize), 0); got != (DiskOrigin{Offset: -1, Upgraded: true}) {
		t.Errorf("a header of zeros has the origin %+v", got)
	}
	for _, o := range []DiskOrigin{{}, {Offset: 7}, {Offset: 7, Upgraded: true}} {
		if got := decodeOrigin(o.encode(0), 0); got != o {
			t.Errorf("%+v is decoded as %+v", o, got)
		}
		if got := decodeOrigin(o.encode(1), 2); got != newDisk {
			t.Errorf("%+v of another node is decoded as %+v", o, got)
		}
		for i := range originSize {
			damaged := o.encode(1)
			damaged[i] ^= 1
			if got := decodeOrigin(damaged, 1); got != newDisk {
				t.Errorf("%+v with byte %d changed is decoded as %+v", o, i, got)
			}
		}
	}
}

// After a crash at any write, a new disk has the origin that was saved, or still counts as new.
func TestOriginSurvivesCrashes(t *testing.T) {
	want := DiskOrigin{Offset: 7}
	for _, mode := range vfs.Modes {
		for writes := range 3 {
			disk := vfs.NewMem()
			n := openNode(t, disk)
			openOne(t, n, 0)
			disk.CrashAfter(writes, 1)
			err := n.SaveDiskOrigin(want)
			_ = n.Close(t.Context()) // the disk has crashed
			disk.Crash(mode, 1)
			n = openNode(t, disk)
			if got := n.DiskOrigin(); got != want && (err == nil || got != newDisk) {
				t.Errorf("mode %v, %d writes: the origin is %+v after a save that returned %v", mode, writes, got, err)
			}
			closeNode(t, n)
		}
	}
}
