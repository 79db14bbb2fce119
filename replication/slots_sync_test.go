package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// A vote is written while a sync for another group runs. That sync fails, and the operating system marks the vote's
// page as clean, too. The next sync succeeds, but the vote is not on the disk.
func TestVoteWrittenDuringASyncThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		disk := vfs.NewErr(mem)
		s := mustSlots(t, disk)
		first, second := mustClaim(t, s, 0), mustClaim(t, s, 1)
		disk.SetRules(vfs.Rule{Op: vfs.OpSync, Times: 1, Delay: time.Second, Error: vfs.EIO})
		failed := make(chan error)
		go func() { failed <- s.save(first, hardState{term: 7}) }()
		synctest.Wait()
		vote := hardState{term: 7, voteTerm: 7, candidate: "abcd"}
		err := s.save(second, vote)
		if <-failed == nil {
			t.Fatal("the first sync does not fail")
		}
		if err != nil {
			mustPut(t, s, second, vote)
		}
		mem.Crash(vfs.Lost, 1)
		if got := mustClaim(t, mustSlots(t, mem), 1).value; got.voteTerm != 7 {
			t.Errorf("after a power failure the slot holds %+v, the vote of term 7 was given", got)
		}
	})
}

// A run with fsync=always does not vouch for data that a killed run left unsynced.
func TestFsyncAlwaysAfterAKill(t *testing.T) {
	disk := vfs.NewMem()
	s := mustSlots(t, disk)
	mustPut(t, s, mustClaim(t, s, 0), hardState{term: 7})
	disk.Crash(vfs.Killed, 1)
	if _, err := openSlots(disk, "data", true); err != nil {
		t.Fatal(err)
	}
	disk.Crash(vfs.Lost, 1)
	if got := mustClaim(t, mustSlots(t, disk), 0).value; !got.uncleanShutdown {
		t.Errorf("%+v after a power failure: the log may lack what the first run acknowledged", got)
	}
}
