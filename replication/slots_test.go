package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

func slotID(n int32) PartitionID { return PartitionID{TopicID: [16]byte{9}, Partition: n} }

func mustSlots(t *testing.T, disk vfs.FS) *slots {
	t.Helper()
	if err := errors.Join(disk.MkdirAll("data", 0o755), disk.SyncDir(".")); err != nil {
		t.Fatal(err)
	}
	s, err := openSlots(disk, "data", false)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func mustClaim(t *testing.T, s *slots, n int32) *slot {
	t.Helper()
	v, err := s.openSlot(slotID(n))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func mustPut(t *testing.T, s *slots, v *slot, b hardState) {
	t.Helper()
	if err := s.save(v, b); err != nil {
		t.Fatal(err)
	}
}

func TestSlotsKeepHardStates(t *testing.T) {
	disk := vfs.NewMem()
	s := mustSlots(t, disk)
	const groups = 300 // more than fit in the file's initial size
	for n := range int32(groups) {
		v := mustClaim(t, s, n)
		for term := uint64(1); term <= 3; term++ {
			mustPut(t, s, v, hardState{term: term, voteTerm: term, candidate: fmt.Sprint(n)})
		}
	}
	if err := s.close(true); err != nil {
		t.Fatal(err)
	}
	s = mustSlots(t, disk)
	for n := range int32(groups) {
		want := hardState{term: 3, voteTerm: 3, candidate: fmt.Sprint(n)}
		if got := mustClaim(t, s, n).value; got != want {
			t.Errorf("group %d: %+v, want %+v", n, got, want)
		}
	}
}

func TestSlotOfADeletedGroupIsUsedAgain(t *testing.T) {
	disk := vfs.NewMem()
	s := mustSlots(t, disk)
	first := mustClaim(t, s, 1)
	mustPut(t, s, first, hardState{term: 7})
	mustPut(t, s, mustClaim(t, s, 2), hardState{term: 8})
	if err := s.freeSlot(slotID(1)); err != nil {
		t.Fatal(err)
	}
	number := first.number
	if err := s.close(true); err != nil {
		t.Fatal(err)
	}
	s = mustSlots(t, disk)
	v := mustClaim(t, s, 3)
	if v.number != number || v.value != (hardState{}) {
		t.Errorf("slot %d with %+v, want slot %d, empty", v.number, v.value, number)
	}
	mustPut(t, s, v, hardState{term: 1})
	if err := s.close(true); err != nil {
		t.Fatal(err)
	}
	s = mustSlots(t, disk)
	for n, want := range map[int32]uint64{1: 0, 2: 8, 3: 1} {
		if got := mustClaim(t, s, n).value.term; got != want {
			t.Errorf("group %d: term %d, want %d", n, got, want)
		}
	}
}

// After a crash at any disk operation, the slot file yields the newest saved Raft term, or the one that was being written.
func TestSlotsSurviveACrash(t *testing.T) {
	for _, mode := range []vfs.CrashMode{vfs.Lost, vfs.Partly, vfs.Torn} {
		for at := range 40 {
			disk := vfs.NewMem()
			s := mustSlots(t, disk)
			v := mustClaim(t, s, 1)
			mustPut(t, s, v, hardState{term: 1})
			disk.CrashAfter(at, uint64(at))
			promised := uint64(1)
			for term := uint64(2); term < 12; term++ {
				if err := s.save(v, hardState{term: term, voteTerm: term, candidate: "x"}); err != nil {
					break
				}
				promised = term
			}
			disk.Crash(mode, uint64(at))
			again := mustSlots(t, disk)
			if got := mustClaim(t, again, 1).value.term; got != promised && got != promised+1 {
				t.Errorf("mode %d, crash after %d changes: term %d, promised %d", mode, at, got, promised)
			}
		}
	}
}

// A saved Raft term survives a crash after several failed writes or syncs of the slot file: a retry must not overwrite
// the copy that holds it. Found by the append fuzzer.
func TestSlotsSurviveFailedWrites(t *testing.T) {
	for _, mode := range []vfs.CrashMode{vfs.Killed, vfs.Lost, vfs.Partly, vfs.Torn} {
		for _, op := range []vfs.Op{vfs.OpWrite, vfs.OpSync} {
			for failures := range 4 {
				mem := vfs.NewMem()
				disk := vfs.NewErr(mem)
				s := mustSlots(t, disk)
				v := mustClaim(t, s, 1)
				mustPut(t, s, v, hardState{term: 5})
				disk.SetRules(vfs.Rule{Op: op, Error: vfs.EIO, Short: 40})
				for n := range failures {
					if err := s.save(v, hardState{term: uint64(6 + n)}); err == nil {
						t.Fatal("the disk does not fail")
					}
				}
				disk.SetRules()
				mem.Crash(mode, uint64(failures))
				again := mustClaim(t, mustSlots(t, disk), 1)
				if again.value.term < 5 {
					t.Errorf("mode %d, %d failed %ss: term %d, promised 5", mode, failures, op, again.value.term)
				}
			}
		}
	}
}

// A saved Raft term survives a power failure even if an earlier sync of the slot file failed, as when it grew. If the
// first write of a block fails, the operating system may lose the block and still report success for every later write
// and sync of it.
func TestSlotsInBlocksThatWereNeverWritten(t *testing.T) {
	for _, last := range []int32{0, 255, 256, 600} {
		mem := vfs.NewMem()
		disk := vfs.NewErr(mem)
		s := mustSlots(t, disk)
		disk.SetRules(vfs.Rule{Op: vfs.OpSync, Times: 1, Error: vfs.EIO})
		for n := range last + 1 {
			v, err := s.openSlot(slotID(n))
			if err != nil {
				v = mustClaim(t, s, n)
			}
			if n < last {
				continue
			}
			if err := s.save(v, hardState{term: 7}); err != nil {
				mustPut(t, s, v, hardState{term: 8})
			}
		}
		mem.Crash(vfs.Lost, 1)
		if got := mustClaim(t, mustSlots(t, mem), last).value.term; got < 7 {
			t.Errorf("slot %d: term %d, promised 7 or more", last, got)
		}
	}
}

// If a process is killed just after the sync of a new part of the slot file has failed, the Raft terms that it and the
// next process save survive a power failure. The blocks of that part may lose writes, so the next process uses none of
// them. Parts in use are written in place, so a full disk does not prevent a start.
func TestSlotsAfterAKillWhileTheFileGrows(t *testing.T) {
	for _, used := range []int32{0, 1, 256} {
		mem := vfs.NewMem()
		disk := vfs.NewErr(mem)
		failing := []vfs.Rule{{Op: vfs.OpSync, Times: 1, Error: vfs.EIO}, {Op: vfs.OpTruncate, Error: vfs.EIO}}
		var s *slots
		if used == 0 {
			if err := disk.MkdirAll("data", 0o755); err != nil {
				t.Fatal(err)
			}
			disk.SetRules(failing...)
			if _, err := openSlots(disk, "data", false); err == nil {
				t.Fatal("the sync of a new file does not fail")
			}
		} else {
			s = mustSlots(t, disk)
			for n := range used {
				mustPut(t, s, mustClaim(t, s, n), hardState{term: 7})
			}
			disk.SetRules(failing...)
			if v, err := s.openSlot(slotID(used)); err == nil && used == 256 {
				t.Fatalf("the file grew for slot %d, but its sync failed", v.number)
			}
		}
		mem.Crash(vfs.Killed, 1)
		disk.SetRules()
		again := mustSlots(t, disk)
		mustPut(t, again, mustClaim(t, again, 300), hardState{term: 9})
		mem.Crash(vfs.Lost, 1)
		again = mustSlots(t, mem)
		if got := mustClaim(t, again, 300).value.term; got != 9 {
			t.Errorf("%d slots in use: term %d, promised 9", used, got)
		}
		for n := range used {
			if got := mustClaim(t, again, n).value.term; got != 7 {
				t.Errorf("slot %d of %d: term %d, promised 7", n, used, got)
			}
		}
	}
}

func TestSlotsShareSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &slowSyncs{FS: vfs.NewMem()}
		s := mustSlots(t, disk)
		disk.syncs.Store(0)
		var writers sync.WaitGroup
		for n := range int32(64) {
			v := mustClaim(t, s, n)
			writers.Go(func() { mustPut(t, s, v, hardState{term: 1}) })
		}
		writers.Wait()
		if n := disk.syncs.Load(); n > 2 {
			t.Errorf("%d syncs for 64 ballots written at once, want 2 at most", n)
		}
	})
}

// slowSyncs is a file system that delays and counts syncs.
type slowSyncs struct {
	vfs.FS
	syncs atomic.Int64
}

func (s *slowSyncs) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := s.FS.OpenFile(name, flag, perm)
	return slowFile{f, s}, err
}

type slowFile struct {
	vfs.File
	s *slowSyncs
}

func (f slowFile) Sync() error {
	f.s.syncs.Add(1)
	time.Sleep(time.Millisecond)
	return f.File.Sync()
}

// Whichever byte of the slot file is corrupted, either the newest saved Raft term and vote are read or the file is
// rejected. A truncated file never yields an older state.
func TestDamagedSlots(t *testing.T) {
	disk := vfs.NewMem()
	s := mustSlots(t, disk)
	for n := range int32(3) {
		v := mustClaim(t, s, n)
		for term := range uint64(n) + 3 {
			mustPut(t, s, v, hardState{term: term + 1, voteTerm: term + 1, candidate: "abcd"})
		}
	}
	if err := s.close(true); err != nil {
		t.Fatal(err)
	}
	read, refused := 0, 0
	for at := range int64(slotHeader + 4*slotSize) {
		for _, cut := range []bool{false, true} {
			copied := disk.Clone()
			f, err := copied.OpenFile("data/"+slotFileName, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			b := make([]byte, 1)
			if _, err = f.ReadAt(b, at); err == nil && cut {
				err = f.Truncate(at)
			} else if err == nil {
				_, err = f.WriteAt([]byte{b[0] ^ 0x15}, at)
			}
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			again, err := openSlots(copied, "data", false)
			if err != nil {
				refused++
				continue
			}
			read++
			for n := range int32(3) {
				got, want := mustClaim(t, again, n).value, hardState{term: uint64(n) + 3, voteTerm: uint64(n) + 3, candidate: "abcd"}
				want.uncleanShutdown = !cut && at >= runRecordStart && at < runRecordEnd // how the previous run ended is unknown
				if got != want && !(cut && got == hardState{}) {
					t.Errorf("byte %d, cut %v: ballot of %d is %+v, want %+v", at, cut, n, got, want)
				}
			}
		}
	}
	t.Logf("%d damages: %d recovered, %d reported", read+refused, read, refused)
}

// openSlots marks all replicas as shut down uncleanly after a power failure, unless the node had stopped cleanly or
// synced every write; a mere kill marks none. The marks survive a second crash at any point of that start.
func TestUncleanShutdownIsDetected(t *testing.T) {
	for _, c := range []struct {
		name   string
		synced bool // the first run syncs every write
		clean  bool
		crash  vfs.CrashMode
		forgot bool
	}{
		{"killed", false, false, vfs.Killed, false},
		{"power cut", false, false, vfs.Lost, true},
		{"power cut, torn", false, false, vfs.Torn, true},
		{"power cut after a stop in order", false, true, vfs.Lost, false},
		{"power cut, all was synced", true, false, vfs.Lost, false},
		{"stopped", false, true, vfs.Killed, false},
	} {
		for changes := range 12 { // disk operations before the second run crashes
			disk := vfs.NewMem()
			if err := errors.Join(disk.MkdirAll("data", 0o755), disk.SyncDir(".")); err != nil {
				t.Fatal(err)
			}
			s, err := openSlots(disk, "data", c.synced)
			if err != nil {
				t.Fatal(err)
			}
			for n := range int32(5) {
				mustPut(t, s, mustClaim(t, s, n), hardState{term: 7})
			}
			if c.clean {
				if err := s.close(true); err != nil {
					t.Fatal(err)
				}
			}
			disk.Crash(c.crash, 1)
			disk.CrashAfter(changes, 1)
			second, err := openSlots(disk, "data", false)
			if err == nil {
				_ = second.close(false) // the disk may be gone by now
			}
			disk.Crash(vfs.Killed, 2)
			again := mustSlots(t, disk)
			for n := range int32(5) {
				if got, want := mustClaim(t, again, n).value, (hardState{term: 7, uncleanShutdown: c.forgot}); got != want {
					t.Errorf("%s, the second life ended after %d changes: ballot of %d is %+v, want %+v", c.name, changes, n, got, want)
				}
			}
		}
	}
}

// A group's only voter whose saved Raft term was lost by truncation of the slot file still leads in a higher epoch than
// before, and keeps its records.
func TestTermFollowsTheLogOfAnOnlyVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		n := openNode(t, fs)
		p := openOne(t, n, 0)
		if _, err := p.Append(t.Context(), Append{Batch: plainBatch(2), Acks: -1}); err != nil {
			t.Fatal(err)
		}
		epoch, name := p.Leadership().Epoch, n.slots.file.Name()
		closeNode(t, n)
		f, err := fs.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.Truncate(slotHeader), f.Close()); err != nil {
			t.Fatal(err)
		}
		n = openNode(t, fs)
		p = openOne(t, n, 0)
		if l := p.Leadership(); l.Leader != 1 || l.Epoch <= epoch || p.HighWatermark() != 2 {
			t.Errorf("leadership %+v after epoch %d, high watermark %d", l, epoch, p.HighWatermark())
		}
		closeNode(t, n)
	})
}
