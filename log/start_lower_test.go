package log

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

const lostStart = 9

// endsBelowItsStart returns a disk that has kept a DeleteRecords and lost batches below it: the log start
// is lostStart, and only the first kept records exist. It also returns the entries of the complete log.
func endsBelowItsStart(t *testing.T, kept int64) (*vfs.Mem, []Entry) {
	t.Helper()
	disk, left := newDisk(), newDisk()
	l := mustOpen(t, disk, crashConfig)
	entries := []Entry{{Kind: KindConfiguration, Data: []byte("a"), Term: 1}, {Kind: KindNoop, Term: 2}}
	for n := range lostStart + 1 {
		entries = append(entries, Entry{Kind: KindBatch, Data: data(7, 0, int32(n), 1, 200, true), Term: 2, LeaderAppend: true})
	}
	for i := range entries {
		entries[i].Index = uint64(i + 1)
		if err := l.Append(entries[i : i+1]); err != nil {
			t.Fatal(err)
		}
		entries[i].LeaderAppend = false
		if l.EndOffset() == kept {
			if err := l.Sync(); err != nil {
				t.Fatal(err)
			}
			l.tasks.Wait()
			left = disk.Clone()
		}
	}
	if err := replaceFile(left, filepath.Join(l.dir, metaFile), meta{start: lostStart}.encode()); err != nil {
		t.Fatal(err)
	}
	return left, entries
}

// eachRepair opens the log on disk, which repairs a log start above the log end. It then calls check with the log as
// reopened after each kind of crash during and after that repair. only makes the replica the only member of its Raft
// group.
func eachRepair(t *testing.T, disk *vfs.Mem, only bool, check func(t *testing.T, l *Log, reopen func() *Log)) {
	open := func(disk *vfs.Mem) *Log {
		options := Options{FS: disk, OnlyMember: "b"}
		if only {
			options.OnlyMember = "a"
		}
		l, err := Open(filepath.FromSlash(testDir), crashConfig, options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := l.Close(); err != nil {
				t.Error(err)
			}
		})
		checkInvariants(t, l)
		return l
	}
	var moments []*vfs.Mem
	disk.Film(1, func(shoot func() *vfs.Mem) { moments = append(moments, shoot()) })
	open(disk).tasks.Wait()
	disk.Film(0, nil)
	for n, moment := range append(moments, disk) {
		for _, mode := range vfs.Modes {
			crashed := moment.Clone()
			crashed.Crash(mode, uint64(n))
			check(t, open(crashed), func() *Log { return open(crashed.Clone()) })
			if t.Failed() {
				t.Fatalf("mode %d, crash at write %d of the repair", mode, n)
			}
		}
	}
}

func TestOnlyMemberThatEndsBelowItsStartBeginsAnewThere(t *testing.T) {
	for _, kept := range []int64{0, 1, 5} {
		t.Run(fmt.Sprint(kept), func(t *testing.T) {
			disk, _ := endsBelowItsStart(t, kept)
			eachRepair(t, disk, true, func(t *testing.T, l *Log, reopen func() *Log) {
				if l.StartOffset() != lostStart || l.EndOffset() != lostStart || string(l.Applied().Configuration) != "a" {
					t.Errorf("the log is %d to %d with the members %q", l.StartOffset(), l.EndOffset(), l.Applied().Configuration)
				}
				checkUsable(t, l)
				if l = reopen(); l.StartOffset() != lostStart || l.LastStableOffset(l.EndOffset()) != lostStart+1 {
					t.Errorf("reopened, the log is %d to %d, and stable below %d", l.StartOffset(), l.EndOffset(), l.LastStableOffset(l.EndOffset()))
				}
			})
		})
	}
}

func TestReplicaThatEndsBelowItsStartKeepsItsOffsets(t *testing.T) {
	for _, kept := range []int64{0, 1, 5} {
		t.Run(fmt.Sprint(kept, " as a follower"), func(t *testing.T) {
			disk, entries := endsBelowItsStart(t, kept)
			eachRepair(t, disk, false, func(t *testing.T, l *Log, reopen func() *Log) {
				if err := l.Append(slices.Clone(entries[l.LastIndex():])); err != nil {
					t.Errorf("the leader's entries: %v", err)
				}
				l.tasks.Wait()
				for _, l := range []*Log{l, reopen()} {
					if l.StartOffset() != kept || len(batchesOf(t, l)) != int(lostStart+1-kept) || l.EpochFor(kept) != 2 {
						t.Errorf("the log is %d to %d, with the epochs %v", l.StartOffset(), l.EndOffset(), l.Epochs())
					}
				}
			})
		})
		t.Run(fmt.Sprint(kept, " as the leader"), func(t *testing.T) {
			disk, _ := endsBelowItsStart(t, kept)
			eachRepair(t, disk, false, func(t *testing.T, l *Log, _ func() *Log) { checkUsable(t, l) })
		})
	}
}

// TruncateSuffix below the log start, as after an unclean election, lowers the log start to the new log end. The log
// stays usable after a crash at any point.
func TestTruncationBelowTheLogStartLowersIt(t *testing.T) {
	disk := newDisk()
	l := mustOpen(t, disk, crashConfig)
	putKind(t, l, 1, KindNoop, nil)
	for range 5 {
		put(t, l, plain(1, 10))
	}
	if err := l.ApplyStart(4, 5, 6); err != nil {
		t.Fatal(err)
	}
	var moments []*vfs.Mem
	disk.Film(1, func(shoot func() *vfs.Mem) { moments = append(moments, shoot()) })
	if err := l.TruncateSuffix(4); err != nil {
		t.Fatal(err)
	}
	disk.Film(0, nil)
	if l.StartOffset() != 2 || l.EpochFor(2) != 1 {
		t.Errorf("the log is %d to %d, with the epochs %v", l.StartOffset(), l.EndOffset(), l.Epochs())
	}
	for n, moment := range append(moments, disk) {
		for _, mode := range vfs.Modes {
			crashed, _ := afterCrash(t, moment, mode, n)
			checkUsable(t, crashed)
		}
	}
	checkUsable(t, l)
}
