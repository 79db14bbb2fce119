package broker

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// fullDiskLasts is how long the disk of TestStartOnAFullDisk is full, and recoveryTime how long a broker may take to
// recover afterward.
const (
	fullDiskLasts = 30 * time.Second
	recoveryTime  = 15 * time.Second
)

// A killed broker survives a disk that becomes full at any one write of its next start: it waits or serves, and once
// there is free space, it serves its topics without another restart.
func TestStartOnAFullDisk(t *testing.T) {
	for _, fsync := range []string{"never", "always"} {
		killed := vfs.NewMem()
		synctest.Test(t, func(t *testing.T) {
			b := openOnDisk(t, killed, fsync)
			for _, topic := range []string{"a", "b"} {
				if err := b.EnsureTopic(t.Context(), topic, 1); err != nil {
					t.Fatal(err)
				}
				appendTo(t, b, topic)
			}
			killed.Crash(vfs.Killed, 1)
			_ = b.Close(t.Context()) // the process was killed
		})
		writes := 0
		for whole := false; !whole; writes++ {
			synctest.Test(t, func(t *testing.T) { whole = startFullAfter(t, killed.Clone(), fsync, writes) })
			if t.Failed() {
				t.Fatalf("fsync=%s, full after %d writes", fsync, writes)
			}
		}
		if writes < 5 {
			t.Errorf("a start has only %d writes", writes)
		}
		t.Logf("fsync=%s: the disk was full at each of %d writes", fsync, writes-1)
	}
}

// A broker starts even if it cannot remove the file with which the previous run reserved disk space.
func TestReserveThatCannotBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewErr(vfs.NewMem(), vfs.Rule{Op: vfs.OpRemove, Pattern: reserveName, Error: syscall.EPERM})
		for range 2 {
			if err := openOnDisk(t, disk, "never").Close(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// startFullAfter starts a broker whose disk is full after the given number of writes, and asserts that it serves its
// topics once there is free space again. It reports whether those writes were enough for the start.
func startFullAfter(t *testing.T, disk *vfs.Mem, fsync string, writes int) (enough bool) {
	faulty, began := vfs.NewErr(disk), time.Now()
	faulty.SetRules(vfs.Rule{Op: vfs.OpWrite, After: writes, Error: vfs.ENOSPC, Short: 20}, vfs.Rule{Op: vfs.OpPreallocate, Pattern: reserveName, Error: vfs.ENOSPC})
	freeSpace := time.AfterFunc(fullDiskLasts, func() { faulty.SetRules() })
	defer freeSpace.Stop()
	b := openOnDisk(t, faulty, fsync)
	defer func() {
		faulty.SetRules()
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	synctest.Wait()
	enough = time.Since(began) == 0
	for _, name := range []string{"a", "b"} {
		topic, _ := b.topics.load().names[name]
		enough = enough && topic.partitions[0] != nil && topic.partitions[0].Leadership().Ready
	}
	time.Sleep(time.Until(began.Add(fullDiskLasts + recoveryTime)))
	for _, name := range []string{"a", "b"} {
		topic, _ := b.topics.load().names[name]
		p := topic.partitions[0]
		if p == nil || p.HighWatermark() != 1 {
			t.Errorf("topic %s is not served though there is room", name)
			continue
		}
		appendTo(t, b, name)
	}
	return enough
}

func openOnDisk(t *testing.T, disk vfs.FS, fsync string) *core {
	t.Helper()
	network := memnet.New()
	b, err := openCore(t.Context(), Config{FS: disk, Listen: network.Listen, Dial: network.Dial, Properties: map[string]string{"oncelog.fsync": fsync}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func appendTo(t *testing.T, b *core, name string) {
	t.Helper()
	topic, _ := b.topics.load().names[name]
	batch := record.NewBuilder(record.NoProducer())
	batch.Append(record.Record{Value: []byte("value")})
	if _, err := topic.partitions[0].Append(t.Context(), replication.Append{Batch: batch.Build(), Acks: -1}); err != nil {
		t.Errorf("append to %s: %v", name, err)
	}
}
