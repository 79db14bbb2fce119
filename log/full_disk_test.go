package log

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/log/vfs"
)

// If the disk fills at any write of the recovery of a killed log, and again during a second attempt, Open fails with a
// full-disk error and leaves no temporary file. With free space, the log then opens with all its content.
func TestOpenOnAFullDisk(t *testing.T) {
	points := 0
	for n, c := range filmWorkload(t) {
		if n%17 > 0 && !sweepAll() {
			continue
		}
		c.mode, c.at = vfs.Killed, n
		for _, rewrite := range []bool{false, true} {
			for writes, full := 0, true; full; writes++ {
				disk := c.disk.Clone()
				disk.Crash(vfs.Killed, uint64(n))
				faulty := vfs.NewErr(disk)
				open := func(after int) (*Log, error) {
					faulty.SetRules(vfs.Rule{Op: vfs.OpWrite, After: after, Error: vfs.ENOSPC, Short: 20})
					defer faulty.SetRules()
					return Open(filepath.FromSlash(testDir), crashConfig, Options{FS: faulty, RewriteUnsynced: rewrite})
				}
				for _, after := range []int{writes, writes / 2} {
					l, err := open(after)
					if err == nil { // it needs no more writes
						full = full && after != writes
						// Its background writes may have hit the full disk.
						if err := l.Close(); err != nil && !vfs.IsFull(err) {
							t.Fatal(err)
						}
						continue
					}
					if !vfs.IsFull(err) {
						t.Fatalf("%s, change %d: open on a full disk: %v", c.step, n, err)
					}
					checkNothingHalf(t, disk)
				}
				l, err := open(1 << 30)
				if err != nil {
					t.Fatalf("%s, change %d, full after %d writes: open with room again: %v", c.step, n, writes, err)
				}
				l.tasks.Wait()
				c.judge(t, l)
				checkUsable(t, l)
				if err := l.Close(); err != nil {
					t.Error(err)
				}
				if points++; t.Failed() {
					t.Fatalf("%s, change %d, full after %d writes, rewrite %v", c.step, n, writes, rewrite)
				}
			}
		}
	}
	t.Logf("the disk was full at %d writes", points)
}

// checkNothingHalf checks that no temporary file is left in the test log's directory.
func checkNothingHalf(t *testing.T, disk vfs.FS) {
	t.Helper()
	entries, err := disk.ReadDir(filepath.FromSlash(testDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), tempSuffix) {
			t.Errorf("%s is left", entry.Name())
		}
	}
}

// A log that is synced after each append needs no free space to be opened after a kill, regardless of its size.
func TestOpenAfterAKillNeedsNoRoom(t *testing.T) {
	for _, batches := range []int{1, 100, 20_000} {
		t.Run(fmt.Sprintf("batches=%d", batches), func(t *testing.T) {
			disk := newDisk()
			l, err := Open(filepath.FromSlash(testDir), Config{}, Options{FS: disk})
			if err != nil {
				t.Fatal(err)
			}
			putKind(t, l, 1, KindConfiguration, []byte("a"))
			putKind(t, l, 1, KindNoop, nil)
			for range batches {
				put(t, l, plain(1, 100))
				if err := l.Sync(); err != nil {
					t.Fatal(err)
				}
			}
			want := contents(t, l)
			disk.Crash(vfs.Killed, 1)
			_ = l.Close() // the process was killed
			disk.SetFree(0)
			before := disk.Used()
			opened, err := Open(filepath.FromSlash(testDir), Config{}, Options{FS: disk, RewriteUnsynced: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := contents(t, opened); len(got) != len(want) || got[len(got)-1] != want[len(want)-1] {
				t.Errorf("%d entries, want %d", len(got), len(want))
			}
			if used := disk.Used(); used > before {
				t.Errorf("the start took %d bytes", used-before)
			}
			disk.SetFree(-1)
			disk.Crash(vfs.Lost, 2)
			_ = opened.Close() // the power was cut
			opened = mustOpen(t, disk, Config{})
			if got := contents(t, opened); len(got) != len(want) {
				t.Errorf("%d entries after a power cut, want %d", len(got), len(want))
			}
		})
	}
}

// A log accepts batches until the disk is full, even if there is less space than it would preallocate.
func TestAppendUsesAllFreeSpace(t *testing.T) {
	const batchSize, slack = 10_000, 32 << 10 // slack covers one batch, and the last block of each file
	for _, preallocate := range []bool{false, true} {
		for free := int64(40_000); free < 5<<20; free = free * 3 / 2 {
			t.Run(fmt.Sprintf("preallocate=%v free=%d", preallocate, free), func(t *testing.T) {
				disk := newDisk()
				l := mustOpen(t, disk, Config{Preallocate: preallocate})
				putKind(t, l, 1, KindNoop, nil)
				for round := range 2 {
					capacity := disk.Used() + free
					disk.SetFree(free)
					var err error
					for err == nil {
						err = l.Append([]Entry{{Index: l.LastIndex() + 1, Term: 1, Kind: KindBatch, Data: plain(1, batchSize), LeaderAppend: true}})
					}
					if left := capacity - disk.Used(); !vfs.IsFull(err) || left > slack {
						t.Errorf("round %d: %v, with %d bytes free", round, err, left)
					}
				}
				disk.SetFree(-1)
				checkUsable(t, l)
			})
		}
	}
}
