package replication

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

func openUnused(t *testing.T, n *Node, partition int32) *Partition {
	t.Helper()
	p, err := n.OpenPartition(t.Context(), Spec{
		ID:       PartitionID{TopicID: [16]byte{7}, Partition: partition},
		Topic:    "orders",
		Voters:   []int32{1},
		OnDemand: true,
		Existed:  true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func hasFolder(disk vfs.FS, p *Partition) bool {
	_, err := disk.Stat(p.dir)
	return err == nil
}

// A partition that was never used has a leader and an empty log, but no goroutine and
// nothing on the disk. Its first append changes neither leader nor epoch.
func TestUnusedPartitionIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, ring := vfs.NewMem(), event.NewRing(100)
		n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Events: ring.Sink(1)})
		if err != nil {
			t.Fatal(err)
		}
		defer closeNode(t, n)
		synctest.Wait()
		before := goroutines()
		p := openUnused(t, n, 0)
		synctest.Wait()
		if got := goroutines(); got != before || hasFolder(disk, p) || !p.IsUnfounded() {
			t.Errorf("%d goroutines, folder %v, unfounded %v; want %d, false, true", got, hasFolder(disk, p), p.IsUnfounded(), before)
		}
		was := p.Leadership()
		want := (Leadership{Leader: 1, Epoch: FirstLeaderEpoch, Ready: true})
		if was != want || !slices.Equal(p.Voters(), []int32{1}) || !slices.Equal(p.InSync(), []int32{1}) || p.Fenced() {
			t.Errorf("leadership %+v, voters %v, in sync %v, fenced %v", was, p.Voters(), p.InSync(), p.Fenced())
		}
		checkEmpty(t, p.Log())
		p.SetConfig(log.Config{CleanupDelete: true, Retention: time.Minute})
		if low, err := p.DeleteRecords(t.Context(), -1); low != 0 || err != nil {
			t.Errorf("delete records: %d, %v", low, err)
		}
		time.Sleep(time.Hour) // maintenance must leave it alone
		if hasFolder(disk, p) {
			t.Error("reading or maintenance created the folder")
		}
		mustAppend(t, p, Append{Batch: plainBatch(2), Acks: -1})
		if !hasFolder(disk, p) || p.IsUnfounded() || p.HighWatermark() != 2 || p.Leadership() != was ||
			p.Log().Config().Retention != time.Minute {
			t.Errorf("after an append: folder %v, unfounded %v, hw %d, %+v, %v",
				hasFolder(disk, p), p.IsUnfounded(), p.HighWatermark(), p.Leadership(), p.Log().Config().Retention)
		}
		if epoch, end := p.Log().EpochEnd(was.Epoch); epoch != was.Epoch || end != 2 {
			t.Errorf("epoch %d ends at %d", epoch, end)
		}
		events := make([]event.Event, 100)
		got, _ := ring.Read(0, events)
		if leaders := slices.DeleteFunc(events[:got], func(e event.Event) bool { return e.Kind != event.Leader }); len(leaders) != 1 {
			t.Errorf("the leader changed %d times, want once: %+v", len(leaders), leaders)
		}
	})
}

func checkEmpty(t *testing.T, l *log.Log) {
	t.Helper()
	if got, err := l.Read(nil, 0, 10, 1<<20, true); len(got) > 0 || err != nil {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
	if _, err := l.Read(nil, 1, 10, 1<<20, true); !errors.Is(err, log.ErrOutOfRange) {
		t.Errorf("read behind the end: %v", err)
	}
	for _, ts := range []int64{-100, 0, 5} {
		if _, _, _, ok, err := l.OffsetForTime(ts, 10); ok || err != nil {
			t.Errorf("offset for time %d: %v, %v", ts, ok, err)
		}
	}
	if _, _, _, ok, err := l.MaxTimestamp(10); ok || err != nil {
		t.Errorf("max timestamp: %v, %v", ok, err)
	}
	if list, err := l.Aborted(0, 10, nil); len(list) > 0 || err != nil {
		t.Errorf("aborted transactions: %v, %v", list, err)
	}
	if size, err := l.SizeBefore(0); size != 0 || err != nil || l.Size() != 0 || len(l.Producers()) != 0 {
		t.Errorf("size %d, %d before 0, %v, producers %v", l.Size(), size, err, l.Producers())
	}
	if epoch, end := l.EpochEnd(FirstLeaderEpoch); epoch != FirstLeaderEpoch || end != 0 {
		t.Errorf("epoch %d ends at %d", epoch, end)
	}
	if err := l.Append([]log.Entry{{Index: 1, Term: 1, Kind: log.KindNoop}}); !errors.Is(err, log.ErrClosed) {
		t.Errorf("append to a log without a directory: %v", err)
	}
}

// Concurrent first appends to partitions whose logs do not exist yet all succeed, at distinct consecutive offsets.
func TestFirstAppendsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		var all sync.WaitGroup
		const partitions, appends = 2 * maxConcurrentFoundings, 5
		offsets := make([][]int64, partitions)
		for i := range offsets {
			p := openUnused(t, n, int32(i))
			offsets[i] = make([]int64, appends)
			for k := range appends {
				all.Go(func() {
					got, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
					if err != nil {
						t.Error(err)
					}
					offsets[i][k] = got.BaseOffset
				})
			}
		}
		all.Wait()
		for i, got := range offsets {
			if slices.Sort(got); !slices.Equal(got, []int64{0, 1, 2, 3, 4}) {
				t.Errorf("partition %d: offsets %v", i, got)
			}
		}
	})
}

// The first write to a partition whose log does not exist yet may be a transactional batch, whose verification guard
// must survive the creation of the log, or a transaction marker.
func TestFirstAppendOfATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openUnused(t, n, 0)
		guard := p.GuardFrom(5, 0, 0)
		if _, err := p.Append(t.Context(), Append{Batch: txnBatch(5, 0, 0), Acks: -1, Guard: guard}); err != nil {
			t.Error(err)
		}
		unused := openUnused(t, n, 1)
		if err := unused.AppendMarker(t.Context(), log.Marker{ProducerID: 5, Commit: true}, nil); err != nil {
			t.Errorf("a marker in a partition that was never used: %v", err)
		}
	})
}

// With fsync=always, a power failure at any disk change while the first appends create a partition's log loses no
// acknowledged record, and the partition accepts appends after the restart.
func TestFoundingSurvivesPowerLoss(t *testing.T) {
	for _, mode := range []vfs.CrashMode{vfs.Lost, vfs.Partly, vfs.Torn} {
		for at := range 40 {
			acked := int64(-1)
			disk := vfs.NewMem()
			synctest.Test(t, func(t *testing.T) {
				n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Fsync: FsyncAlways})
				if err != nil {
					t.Fatal(err)
				}
				p := openUnused(t, n, 0)
				disk.CrashAfter(at, uint64(at))
				for range 3 {
					if got, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1}); err == nil {
						acked = got.BaseOffset
					}
				}
				_ = n.Close(t.Context()) // it may report the disk crash
			})
			disk.Crash(mode, uint64(at))
			synctest.Test(t, func(t *testing.T) {
				n := openNode(t, disk)
				defer closeNode(t, n)
				p := openUnused(t, n, 0)
				if err := p.WaitReady(t.Context()); err != nil || p.HighWatermark() <= acked {
					t.Errorf("mode %d, crash after %d changes: high watermark %d, but offset %d was acked; %v", mode, at, p.HighWatermark(), acked, err)
				}
				mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
			})
		}
	}
}

// After a restart, a partition that was never used still has no log. A used one whose directory is missing is
// recognized as having lost its records: it logs that, and starts in a higher leader epoch.
func TestUnusedOrLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, logged := vfs.NewMem(), new(bytes.Buffer)
		n := openNode(t, disk)
		openUnused(t, n, 0)
		used := openUnused(t, n, 1)
		mustAppend(t, used, Append{Batch: plainBatch(1), Acks: -1})
		epoch := used.Leadership().Epoch
		closeNode(t, n)
		if err := disk.RemoveAll(used.dir); err != nil {
			t.Fatal(err)
		}
		n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Logger: slog.New(slog.NewTextHandler(logged, nil))})
		if err != nil {
			t.Fatal(err)
		}
		defer closeNode(t, n)
		if p := openUnused(t, n, 0); !p.IsUnfounded() || logged.Len() > 0 {
			t.Errorf("a partition that was never used: unfounded %v, logged %s", p.IsUnfounded(), logged)
		}
		lost := openUnused(t, n, 1)
		if err := lost.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		if lost.IsUnfounded() || lost.Leadership().Epoch <= epoch || !strings.Contains(logged.String(), "starts with an empty log") {
			t.Errorf("a partition that lost its folder: unfounded %v, epoch %d after %d, logged %q",
				lost.IsUnfounded(), lost.Leadership().Epoch, epoch, logged)
		}
	})
}

// While the disk cannot create a partition's log, the first append is rejected with KAFKA_STORAGE_ERROR, and a later
// one succeeds. Deleting the partition after such a failure leaves no files.
func TestFoundingOnABadDisk(t *testing.T) {
	for _, rule := range []vfs.Rule{
		{Op: vfs.OpWrite, Pattern: "*.raft", Error: vfs.ENOSPC},
		{Op: vfs.OpSync, Pattern: slotFileName, Error: vfs.EIO},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewErr(vfs.NewMem())
			n := openNode(t, disk)
			defer closeNode(t, n)
			p := openUnused(t, n, 0)
			deleted := openUnused(t, n, 1)
			unused := openUnused(t, n, 2)
			disk.SetRules(rule)
			for _, one := range []*Partition{p, deleted} {
				_, err := one.Append(t.Context(), Append{Batch: plainBatch(1), Acks: 1})
				if !errors.Is(err, kerr.KafkaStorageError) || !errors.Is(err, ErrRefused) {
					t.Errorf("append: %v", err)
				}
			}
			disk.SetRules()
			for _, one := range []*Partition{deleted, unused} {
				if err := n.DeletePartition(t.Context(), one.ID()); err != nil || hasFolder(disk, one) {
					t.Errorf("delete: %v, folder left: %v", err, hasFolder(disk, one))
				}
			}
			if _, err := unused.Append(t.Context(), Append{Batch: plainBatch(1)}); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("append to a deleted partition: %v", err)
			}
			time.Sleep(time.Minute)
			if got := mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1}); got.BaseOffset != 0 {
				t.Errorf("offset %d", got.BaseOffset)
			}
		})
	}
}
