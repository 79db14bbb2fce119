package log

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// After a flush fails to sync a sealed segment, the next flush fails too instead of recording the segment as durable,
// and the log is readable after a power failure. The append fuzz found that synced batches were lost here.
func TestFailedFlushIsNotNotedByTheNext(t *testing.T) {
	disk := newDisk()
	faulty := vfs.NewErr(disk)
	l := mustOpen(t, faulty, Config{SegmentBytes: 500})
	put(t, l, plain(3, 100))
	faulty.SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: "*.index", Error: vfs.EIO})
	put(t, l, plain(3, 100)) // rolls; the background flush, or the one below, fails
	first := l.flush(false)
	faulty.SetRules()
	if err := l.flush(true); err == nil || !errors.Is(err, ErrFailed) && first == nil {
		t.Errorf("flush after a failed one: %v (that said %v)", err, first)
	}
	disk.Crash(vfs.Lost, 1)
	again := mustOpen(t, disk, Config{})
	if _, err := again.Read(nil, 0, again.EndOffset(), 1<<20, true); err != nil {
		t.Errorf("read after a power cut: %v", err)
	}
}

// A slowError is an error whose Error method takes a second.
type slowError struct{}

func (slowError) Error() string {
	time.Sleep(time.Second)
	return "disk full"
}

// If the rollback of a failed append, which can remove segments, fails too, a waiting flush returns ErrFailed and the
// log opens after a power failure. It would not if the flush recorded a removed segment as synced. The append fuzz
// found this.
func TestFailedTruncationIsNotNotedAsFlushed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newDisk()
		faulty := vfs.NewErr(disk)
		l := mustOpen(t, faulty, Config{SegmentBytes: 500})
		put(t, l, plain(3, 100))
		// The second roll fails after an hour, and the rollback of the first one an hour later.
		faulty.SetRules(vfs.Rule{Op: vfs.OpTruncate, Pattern: "*.log", After: 1, Error: slowError{}, Delay: time.Hour})
		var flushed sync.WaitGroup
		flushed.Go(func() {
			time.Sleep(90 * time.Minute)
			if err := l.flush(false); !errors.Is(err, ErrFailed) {
				t.Errorf("flush after the log failed: %v", err)
			}
		})
		var entries []Entry
		for i := range uint64(2) {
			entries = append(entries, Entry{Index: l.LastIndex() + 1 + i, Term: 1, Kind: KindBatch, Data: plain(3, 100), LeaderAppend: true})
		}
		if err := l.Append(entries); !errors.Is(err, slowError{}) {
			t.Errorf("append on a full disk: %v", err)
		}
		flushed.Wait()
		disk.Crash(vfs.Lost, 1)
		mustOpen(t, disk, Config{})
	})
}

// If an append fails to sync the Raft index file, a concurrent Log.Sync fails too, although Linux reports the error
// only once. Otherwise the next Open would not rewrite the unsynced data, and a power failure would damage the log.
func TestFlushAfterAnAppendFailedToSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newDisk()
		faulty := vfs.NewErr(disk)
		l := mustOpen(t, faulty, Config{})
		putKind(t, l, 1, KindConfiguration, make([]byte, 500))
		for range 20 {
			put(t, l, plain(3, 100))
		}
		putKind(t, l, 2, KindNoop, nil)
		faulty.SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: "*.raftdata", Times: 1, Delay: time.Second},
			vfs.Rule{Op: vfs.OpSync, Pattern: "*.raft", Times: 1, Error: vfs.EIO})
		var flushed sync.WaitGroup
		flushed.Go(func() {
			if err := l.Sync(); err == nil {
				t.Error("a sync succeeds after another one of the same file has failed")
			}
		})
		synctest.Wait()
		if err := l.Append([]Entry{{Index: l.LastIndex() + 1, Term: 2, Kind: KindVoid}}); !errors.Is(err, vfs.EIO) {
			t.Errorf("append whose sync fails: %v", err)
		}
		flushed.Wait()
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		again := mustOpen(t, faulty, Config{})
		end := again.EndOffset()
		if err := again.Sync(); err != nil {
			t.Error(err)
		}
		disk.Crash(vfs.Lost, 1)
		if got := mustOpen(t, disk, Config{}).EndOffset(); got != end {
			t.Errorf("the log ends at %d after a power failure, at %d before", got, end)
		}
	})
}
