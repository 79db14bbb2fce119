package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// A Raft vote whose save succeeds survives a power failure, even if it was first written while another group's sync of
// the same file failed. That sync marks the vote's page as clean, so the next one succeeds without writing it.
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

// If a node is killed, restarts with fsync=always and then loses power, its replicas are marked as shut down uncleanly,
// because the killed process may have left unsynced data.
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
