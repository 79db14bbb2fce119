package replication

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
)

// On a full disk, appends get KAFKA_STORAGE_ERROR and reads continue. With free space again, the partition recovers
// with all its records.
func TestFullDiskStopsAppendsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewErr(vfs.NewMem())
		n := openNode(t, disk)
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		mustAppend(t, p, Append{Batch: plainBatch(2), Acks: -1})
		disk.SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.ENOSPC})
		_, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1})
		if !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("append to a full disk: %v", err)
		}
		synctest.Wait()
		_, err = p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
		if !errors.Is(err, kerr.KafkaStorageError) || !errors.Is(err, ErrRefused) {
			t.Errorf("append while offline: %v", err)
		}
		if bytes, err := p.Log().Read(nil, 0, p.HighWatermark(), 1<<20, true); err != nil || len(bytes) == 0 || p.HighWatermark() != 2 {
			t.Errorf("read while offline: %d bytes below %d, %v", len(bytes), p.HighWatermark(), err)
		}
		disk.SetRules()
		time.Sleep(time.Minute)
		got := mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		if got.BaseOffset != 2 {
			t.Errorf("first append after the disk came back is at %d, want 2", got.BaseOffset)
		}
	})
}

// A deletion of records that fails on a full disk takes effect once the partition is online again. Another deletion, or
// the next check of retention, then frees the space of the records.
func TestDeletionOnAFullDiskFreesItsSpaceLater(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		for _, file := range []string{"*.index", "*.timeindex", "*.snapshot", "meta*"} {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewErr(vfs.NewMem())
				n := openNode(t, disk)
				defer closeNode(t, n)
				p := openOne(t, n, 0)
				mustAppend(t, p, Append{Batch: plainBatch(2), Acks: -1})
				disk.SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: file, Error: vfs.ENOSPC})
				if _, err := p.DeleteRecords(t.Context(), -1); !errors.Is(err, kerr.KafkaStorageError) {
					t.Errorf("no space for %s: delete records: %v", file, err)
				}
				time.Sleep(10 * time.Second)
				disk.SetRules()
				time.Sleep(10 * time.Second)
				if !repeats {
					n.Maintain(t.Context())
				} else if _, err := p.DeleteRecords(t.Context(), -1); err != nil {
					t.Fatal(err)
				}
				if start, size := p.StartOffset(), p.Log().Size(); start != 2 || size != 0 {
					t.Errorf("no space for %s, repeats=%v: the log starts at %d and has %d bytes, want 2 and 0", file, repeats, start, size)
				}
				last := p.Log().LastIndex()
				n.Maintain(t.Context())
				if _, err := p.DeleteRecords(t.Context(), -1); err != nil || p.Log().LastIndex() != last {
					t.Errorf("with nothing left to delete, the log grew from index %d to %d: %v", last, p.Log().LastIndex(), err)
				}
			})
		}
	}
}

// Node.Close succeeds if a partition is still offline after a full disk that has free space again: it does not return
// the old error.
func TestStopAfterAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewErr(vfs.NewMem())
		n := openNode(t, disk)
		p := openOne(t, n, 0)
		mustAppend(t, p, Append{Batch: plainBatch(2), Acks: -1})
		if err := p.keepRaft(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		disk.SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*", Error: vfs.ENOSPC}, vfs.Rule{Op: vfs.OpOpen, Pattern: "*.raft", Error: vfs.ENOSPC})
		p.group.Load().transport.sendTimeoutNow() // the term cannot be stored
		time.Sleep(5 * time.Second)
		disk.SetRules()
		if !hasFailed(p) {
			t.Error("the partition is online with a full disk")
		}
		if err := n.Close(t.Context()); err != nil {
			t.Errorf("close: %v", err)
		}
	})
}

// If a Raft term or vote cannot be stored, the partition rejects appends, and Raft does not panic. Once the disk works
// again, it accepts them in a higher leader epoch.
func TestSlotErrorTakesThePartitionOffline(t *testing.T) {
	for _, withRaft := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewErr(vfs.NewMem())
			n := openNode(t, disk)
			defer closeNode(t, n)
			p := openOne(t, n, 0)
			if err := p.keepRaft(t.Context(), withRaft); err != nil {
				t.Fatal(err)
			}
			epoch := p.Leadership().Epoch
			disk.SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: slotFileName, Error: vfs.EIO})
			p.reelect()
			time.Sleep(10 * time.Second)
			_, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
			if !errors.Is(err, kerr.KafkaStorageError) && !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("with Raft: %v; append without a stored vote: %v", withRaft, err)
			}
			disk.SetRules()
			time.Sleep(time.Minute)
			mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
			if p.Leadership().Epoch <= epoch {
				t.Errorf("with Raft: %v; epoch %d after %d", withRaft, p.Leadership().Epoch, epoch)
			}
		})
	}
}

// With fsync=always, every acknowledged record survives a power failure at any change of the disk.
func TestFsyncAlwaysSurvivesPowerLoss(t *testing.T) {
	for _, mode := range []vfs.CrashMode{vfs.Lost, vfs.Partly, vfs.Torn} {
		for at := range 60 {
			acked := int64(-1)
			disk := vfs.NewMem()
			synctest.Test(t, func(t *testing.T) {
				n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Fsync: FsyncAlways})
				if err != nil {
					t.Fatal(err)
				}
				p := openOne(t, n, 0)
				disk.CrashAfter(at, uint64(at))
				for range 12 {
					got, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
					if err != nil {
						break
					}
					acked = got.BaseOffset
				}
				if err := n.Close(t.Context()); err == nil && acked < 11 {
					t.Error("the disk crashed and Close says nothing")
				}
			})
			disk.Crash(mode, uint64(at))
			synctest.Test(t, func(t *testing.T) {
				n := openNode(t, disk)
				defer closeNode(t, n)
				if p := openOne(t, n, 0); p.HighWatermark() <= acked {
					t.Errorf("mode %d, crash after %d changes: high watermark %d, but offset %d was acked", mode, at, p.HighWatermark(), acked)
				}
			})
		}
	}
}

// cutPower simulates a power failure that discards the unsynced data on disk, and restarts the node n. It checks that
// closing n reports the crash, and that partition 0 then has the given high watermark.
func cutPower(t *testing.T, disk *vfs.Mem, n *Node, highWatermark int64) {
	t.Helper()
	disk.Crash(vfs.Lost, 1)
	if err := n.Close(t.Context()); err == nil {
		t.Error("the machine restarted and Close says nothing")
	}
	n = openNode(t, disk)
	defer closeNode(t, n)
	if got := openOne(t, n, 0).HighWatermark(); got != highWatermark {
		t.Errorf("high watermark %d after a power cut, want %d", got, highWatermark)
	}
}

func TestFsyncIntervalSyncsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Fsync: FsyncInterval, FsyncInterval: time.Second})
		if err != nil {
			t.Fatal(err)
		}
		p := openOne(t, n, 0)
		mustAppend(t, p, Append{Batch: plainBatch(4), Acks: -1})
		time.Sleep(1100 * time.Millisecond)
		cutPower(t, disk, n, 4)
	})
}

// slowClean is a disk on which every compaction takes an hour.
type slowClean struct{ vfs.FS }

func (d slowClean) MkdirAll(name string, perm fs.FileMode) error {
	if strings.HasPrefix(filepath.Base(name), "clean-") {
		time.Sleep(time.Hour)
	}
	return d.FS.MkdirAll(name, perm)
}

// With fsync=interval, a long compaction does not delay the periodic syncs: a batch appended during it survives a power
// failure one interval later.
func TestFsyncIntervalBesideACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n, err := Open(Config{NodeID: 1, Dir: "data", FS: slowClean{disk}, Fsync: FsyncInterval, FsyncInterval: time.Second})
		if err != nil {
			t.Fatal(err)
		}
		p := openOne(t, n, 0)
		p.SetConfig(log.Config{CleanupCompact: true, SegmentBytes: 100, MinCleanableRatio: -1})
		for range 3 {
			mustAppend(t, p, Append{Batch: plainBatch(4), Acks: -1})
		}
		time.Sleep(time.Minute) // the compaction is running
		mustAppend(t, p, Append{Batch: plainBatch(4), Acks: -1})
		time.Sleep(1100 * time.Millisecond)
		cutPower(t, disk, n, 16)
	})
}

// A topic's flush.messages and flush.ms make the partition sync, also after they change: a power failure loses only the
// record appended after that sync.
func TestTopicFlushSettings(t *testing.T) {
	for name, configs := range map[string][]log.Config{
		"flush.messages=4":            {{FlushMessages: 4}},
		"flush.ms=1000":               {{FlushInterval: time.Second}},
		"flush.ms=1000 after an hour": {{FlushInterval: time.Hour}, {FlushInterval: time.Second}},
		"flush.ms=1000 after none":    {{FlushInterval: time.Hour}, {}, {FlushInterval: time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem()
				n := openNode(t, disk)
				p := openOne(t, n, 0)
				for _, c := range configs {
					p.SetConfig(c)
					synctest.Wait()
				}
				for range 4 {
					mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
				}
				time.Sleep(1100 * time.Millisecond)
				mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
				cutPower(t, disk, n, 4)
			})
		})
	}
}

// Settings that change while a partition recovers from a disk error take effect.
func TestSettingsOfAReturningPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		g := p.group.Load()
		p.proposer.detachGroup(g, errOffline, true)
		if err := errors.Join(g.stop(), g.closeLog()); err != nil {
			t.Fatal(err)
		}
		next, err := p.openGroup()
		if err != nil {
			t.Fatal(err)
		}
		p.SetConfig(log.Config{SegmentBytes: 12345})
		p.useGroup(next)
		if got := p.Log().Config().SegmentBytes; got != 12345 {
			t.Errorf("segment.bytes %d, want 12345", got)
		}
	})
}

func TestDeletedPartitionLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n := openNode(t, disk)
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		other := openOne(t, n, 1)
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		if err := n.DeletePartition(t.Context(), p.ID()); err != nil {
			t.Fatal(err)
		}
		if _, err := disk.Stat(n.partitionDir(p.ID())); err == nil {
			t.Error("the folder is still there")
		}
		if n.Partition(p.ID()) != nil || n.Partition(other.ID()) != other {
			t.Error("the wrong partition is gone")
		}
		if _, err := p.Append(t.Context(), Append{Batch: plainBatch(1)}); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("append to a deleted partition: %v", err)
		}
		mustAppend(t, other, Append{Batch: plainBatch(1), Acks: -1})
	})
}

// The periodic retention check raises the log start and the Raft snapshot boundary of a partition above
// retention.bytes, and leaves its high watermark unchanged.
func TestRetentionRaisesTheLogStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		p.SetConfig(log.Config{SegmentBytes: 1 << 10, RetentionBytes: 4 << 10})
		for range 100 {
			mustAppend(t, p, Append{Batch: plainBatch(10), Acks: -1})
		}
		before := p.Log().Boundary().Index
		time.Sleep(6 * time.Minute)
		if p.StartOffset() == 0 || p.Log().Boundary().Index <= before {
			t.Errorf("start %d, boundary %d after the retention check", p.StartOffset(), p.Log().Boundary().Index)
		}
		if p.HighWatermark() != 1000 || p.LastStableOffset() != 1000 {
			t.Errorf("hw %d lso %d, want 1000", p.HighWatermark(), p.LastStableOffset())
		}
	})
}

// After DeleteRecords has removed all records and moved the Raft snapshot boundary, a restarted replica keeps its log
// start and high watermark, and accepts the producer's next batch.
func TestRestartAboveTheBoundary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		n := openNode(t, disk)
		p := openOne(t, n, 0)
		p.SetConfig(log.Config{SegmentBytes: 1 << 10})
		for range 100 {
			mustAppend(t, p, Append{Batch: batchOf(4, 0, int32(p.EndOffset()), 10), Acks: -1})
		}
		if low, err := p.DeleteRecords(t.Context(), -1); err != nil || low != 1000 {
			t.Fatalf("delete records: %d, %v", low, err)
		}
		if p.Log().Boundary().Index == 0 {
			t.Fatal("the boundary did not move")
		}
		closeNode(t, n)
		n = openNode(t, disk)
		defer closeNode(t, n)
		p = openOne(t, n, 0)
		if p.StartOffset() != 1000 || p.HighWatermark() != 1000 {
			t.Errorf("start %d, high watermark %d after restart, want 1000", p.StartOffset(), p.HighWatermark())
		}
		got := mustAppend(t, p, Append{Batch: batchOf(4, 0, 1000, 10), Acks: -1})
		if got.BaseOffset != 1000 {
			t.Errorf("next batch of the producer: %+v", got)
		}
	})
}

// A restarted replica's high watermark and last stable offset are at least its log start before any leader contacts it,
// because the log start only rises to committed offsets. Its Raft snapshot boundary may be lower.
func TestReopenedReplicaIsCommittedUpToItsStart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		for range 3 {
			mustAppend(t, lead, Append{Batch: plainBatch(4), Acks: -1})
		}
		if low, err := lead.DeleteRecords(t.Context(), 6); err != nil || low != 6 {
			t.Fatalf("delete records: %d, %v", low, err)
		}
		for _, id := range c.members {
			c.stop(id)
		}
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		p := c.partition(1)
		if p.StartOffset() != 6 || p.HighWatermark() < 6 || p.LastStableOffset() < 6 {
			t.Errorf("start %d, last stable offset %d, high watermark %d, want 6 and no less",
				p.StartOffset(), p.LastStableOffset(), p.HighWatermark())
		}
	})
}

// goroutines counts the goroutines that have not exited. runtime.NumGoroutine may include dozens that have, until the
// scheduler has recycled them.
func goroutines() int {
	buf := make([]byte, 16<<20)
	return bytes.Count(buf[:runtime.Stack(buf, true)], []byte("\n\ngoroutine ")) + 1
}

// Each single-voter Raft group costs at most four goroutines (see group), and none is left after Node.Close.
func TestGoroutinesPerGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		synctest.Wait()
		before := goroutines()
		const groups = 50
		for i := range int32(groups) {
			openOne(t, n, i)
		}
		synctest.Wait()
		if got := goroutines() - before; got > 4*groups {
			t.Errorf("%d goroutines for %d groups, want 4 each", got, groups)
		}
		closeNode(t, n)
		synctest.Wait()
		if got := goroutines(); got > before {
			t.Errorf("%d goroutines after Close, %d before", got, before)
		}
	})
}

// A partition is still the ready leader after an idle week of virtual time. The week passes quickly, because few timers fire.
func TestIdleWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		time.Sleep(7 * 24 * time.Hour)
		if !p.Leadership().Ready {
			t.Errorf("after a week: %+v", p.Leadership())
		}
	})
}
