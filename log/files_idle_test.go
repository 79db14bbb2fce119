package log

import (
	"io/fs"
	"math"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// Tests abandon logs in simulated crashes. Their idle files must not change which files the logs of other tests keep open.
func init() { processIdleFiles.limit = math.MaxInt64 }

// An openCountFS counts its open files.
type openCountFS struct {
	vfs.FS
	open *atomic.Int64
}

func (c openCountFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	file, err := c.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	c.open.Add(1)
	return openCountFile{file, c.open}, nil
}

type openCountFile struct {
	vfs.File
	open *atomic.Int64
}

func (f openCountFile) Close() error {
	f.open.Add(-1)
	return f.File.Close()
}

// A log keeps two files open, also after rolls and after a recovery. Readers of all logs add at most the shared budget.
func TestOpenFilesAreBounded(t *testing.T) {
	const logs, segments = 4, 12
	var open atomic.Int64
	wantOpen := func(when string, want int64) {
		t.Helper()
		if got := open.Load(); got != want {
			t.Fatalf("%s: %d files are open, want %d", when, got, want)
		}
	}
	budget := &idleBudget{limit: maxIdlePerLog + 3}
	var all []*Log
	for i := range int64(logs) {
		disk := openCountFS{newDisk(), &open}
		l := mustOpen(t, disk, Config{SegmentBytes: 200})
		for range segments {
			put(t, l, plain(1, 100))
		}
		l.tasks.Wait()
		wantOpen("after rolls", 2*(i+1))
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		l = mustOpen(t, disk, Config{SegmentBytes: 200})
		wantOpen("after a recovery", 2*(i+1))
		l.handles.budget = budget
		all = append(all, l)
	}
	for i, l := range all {
		for offset := range int64(segments) {
			view := l.View(segments)
			if read, _, err := view.ReadCommitted(nil, nil, offset, segments, 1, true); err != nil || len(read) == 0 {
				t.Fatalf("offset %d: %d bytes, error %v", offset, len(read), err)
			}
		}
		wantOpen("after reads", 2*logs+min(int64(i+1)*maxIdlePerLog, budget.limit))
	}
	for _, l := range all {
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	wantOpen("after Close", 0)
	if used := budget.used.Load(); used != 0 {
		t.Errorf("closed logs use %d of the budget", used)
	}
}

// An append to the active segment and its sync need no free file descriptor.
func TestSyncNeedsNoFreeFile(t *testing.T) {
	disk := vfs.NewErr(newDisk())
	l := mustOpen(t, disk, Config{})
	for range 2 {
		put(t, l, plain(1, 100))
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
		l.handles.closeIdle()
		disk.SetRules(vfs.Rule{Op: vfs.OpOpen, Error: syscall.EMFILE})
	}
	disk.SetRules()
}

// A roll waits while the other logs of its broker hold all permits.
func TestRollsOfABrokerAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		permits := NewPermits()
		l, err := Open(filepath.FromSlash(testDir), Config{SegmentBytes: 200}, Options{FS: newDisk(), Permits: permits})
		if err != nil {
			t.Fatal(err)
		}
		put(t, l, plain(1, 100))
		for range cap(permits.rolls) {
			permits.rolls.acquire()
		}
		began := time.Now()
		time.AfterFunc(time.Second, permits.rolls.release)
		put(t, l, plain(1, 100))
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("the roll has waited %v, want 1s", waited)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestPermitsOfFiveBrokersFitTheReserve(t *testing.T) {
	for _, limit := range []uint64{256, 1024, 10_240, 1 << 20, math.MaxUint64} {
		reserve := int64(min(limit/8, 10_000))
		if need := 5*filesPerPermit*permitCount(limit) + idleLimit(limit); need > reserve {
			t.Errorf("limit %d: permits and idle files need %d files, want at most %d", limit, need, reserve)
		}
	}
}
