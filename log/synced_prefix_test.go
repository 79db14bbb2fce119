package log

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// prefixCases returns named workloads that end with an entry that changes the Raft members or the log start. None calls Sync.
func prefixCases() map[string][]crashStep {
	cases := map[string][]crashStep{}
	changes := map[string]Entry{
		"members":      {Kind: KindConfiguration, Data: []byte("a b")},
		"long members": {Kind: KindConfiguration, Data: members("a b")},
		"log start":    {Kind: KindLogStart, Data: LogStartPayload(2)},
	}
	histories := map[string]func(w *crashScript, change Entry){
		"after batches":    func(w *crashScript, change Entry) { w.add("change", change) },
		"in one append":    func(w *crashScript, change Entry) { w.add("change", w.plain("c=1"), w.plain("c=2"), change) },
		"twice":            func(w *crashScript, change Entry) { w.add("change", change, w.plain("c=1"), change) },
		"with a new term":  func(w *crashScript, change Entry) { w.add("change", Entry{Kind: KindNoop}, w.plain("c=1"), change) },
		"after a void row": func(w *crashScript, change Entry) { w.add("change", w.plain("c=1"), Entry{Kind: KindVoid}, change) },
		"after rolls": func(w *crashScript, change Entry) {
			w.fill(3)
			w.add("change", change)
		},
	}
	for kind, change := range changes {
		for name, history := range histories {
			w := &crashScript{}
			w.add("founding", Entry{Kind: KindNoop})
			w.add("data", w.plain("a=1"), w.plain("b=1", "b=2"))
			history(w, change)
			cases[kind+" "+name] = w.steps
		}
	}
	return cases
}

// filmSteps runs the steps on a new log. It returns the finished run, and copies of the disk before each disk change
// and after the last one.
func filmSteps(t *testing.T, steps []crashStep) (r *crashRun, disks []*vfs.Mem) {
	t.Helper()
	r = &crashRun{fs: newDisk()}
	r.log = mustOpen(t, r.fs, crashConfig)
	r.fs.Film(1, func(shoot func() *vfs.Mem) { disks = append(disks, shoot()) })
	for _, s := range steps {
		if err := s.run(r); err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
	}
	r.fs.Film(0, nil)
	return r, append(disks, r.fs.Clone())
}

// afterCrash simulates a crash on a copy of the disk, and returns the log opened on that copy, and the copy.
func afterCrash(t *testing.T, disk *vfs.Mem, mode vfs.CrashMode, seed int) (*Log, *vfs.Mem) {
	t.Helper()
	disk = disk.Clone()
	disk.Crash(mode, uint64(seed))
	return mustOpen(t, disk, crashConfig), disk
}

func TestChangeOfMembersOrLogStartIsDurableWhenAppendReturns(t *testing.T) {
	for name, steps := range prefixCases() {
		t.Run(name, func(t *testing.T) {
			r, disks := filmSteps(t, steps)
			want := contents(t, r.log)
			for seed, mode := range slices.Repeat(vfs.Modes, 4) {
				l, _ := afterCrash(t, disks[len(disks)-1], mode, seed)
				if got := contents(t, l); !slices.Equal(got, want) {
					t.Fatalf("mode %d, seed %d: %d entries are left, want %d", mode, seed, len(got), len(want))
				}
			}
		})
	}
}

// A change of the Raft members or the log start that Open finds after the process was killed at any write also survives
// a subsequent power failure, because it may be acknowledged.
func TestChangeOfMembersOrLogStartIsDurableWhenOpenReturns(t *testing.T) {
	for name, steps := range prefixCases() {
		t.Run(name, func(t *testing.T) {
			_, disks := filmSteps(t, steps)
			for n, disk := range disks {
				killed, disk := afterCrash(t, disk, vfs.Killed, n)
				var change uint64
				for _, row := range rowsOf(t, killed) {
					if row.Kind == KindConfiguration || row.Kind == KindLogStart {
						change = row.Index
					}
				}
				if l, _ := afterCrash(t, disk, vfs.Lost, n); l.LastIndex() < change {
					t.Fatalf("killed at write %d with a change at index %d; after a power failure the log ends at %d", n, change, l.LastIndex())
				}
			}
		})
	}
}

func TestLogStartIsNeverOnTheDiskWithoutTheRecordsBelowIt(t *testing.T) {
	for _, start := range []int64{1, 2, 3, 5, 6} {
		t.Run(fmt.Sprint(start), func(t *testing.T) {
			w := &crashScript{}
			w.add("founding", Entry{Kind: KindNoop})
			w.fill(3)
			w.add("data", w.plain("a=1"), w.plain("b=1", "b=2"))
			w.start("delete records", func(*crashRun) int64 { return start })
			_, disks := filmSteps(t, w.steps)
			for n, disk := range disks {
				for _, mode := range vfs.Modes {
					l, _ := afterCrash(t, disk, mode, n)
					got := l.StartOffset()
					if got > l.EndOffset() || got != start && (got != 0 || n == len(disks)-1) {
						t.Fatalf("mode %d, crash at write %d: the log is %d to %d", mode, n, got, l.EndOffset())
					}
				}
			}
		})
	}
}

func TestFoundingSyncsNothing(t *testing.T) {
	disk := newDisk()
	l := mustOpen(t, disk, Config{})
	putKind(t, l, 1, KindConfiguration, []byte("a"))
	putKind(t, l, 2, KindNoop, nil)
	after := disk.Clone()
	after.Crash(vfs.Lost, 1)
	if _, err := after.Stat(filepath.FromSlash(testDir)); err == nil {
		t.Error("the directory of a new partition was synced")
	}
}

// If a single voter loses entries that its applied file notes as applied, and writes others with the same indexes and
// term, the new entries do not count as applied after a restart.
func TestAppliedNoteOfLostEntriesIsNotUsedAgain(t *testing.T) {
	disk := newDisk()
	l := mustOpen(t, disk, crashConfig)
	putKind(t, l, 1, KindConfiguration, []byte("a"))
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	note := encodeApplied(Boundary{Index: 3, Term: 1, NextOffset: 2, Configuration: []byte("a"), ConfigurationIndex: 1})
	if err := replaceFile(disk, filepath.Join(l.dir, appliedFile), note); err != nil {
		t.Fatal(err)
	}
	l, disk = afterCrash(t, disk, vfs.Lost, 1)
	put(t, l, plain(2, 10))
	putKind(t, l, 1, KindConfiguration, []byte("a b c"))
	l, _ = afterCrash(t, disk, vfs.Lost, 1)
	if a := l.Applied(); a.Index != 0 {
		t.Errorf("index %d counts as applied, with the members %q", a.Index, a.Configuration)
	}
}
