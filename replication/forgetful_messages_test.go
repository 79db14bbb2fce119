package replication

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
)

// These tests of forgetful replicas need control over single Raft messages.

// ledBy1 runs test in a synctest bubble on a cluster of the given voters, of which node 1 leads. If synced is true, the
// partition syncs every write, like the metadata's Raft group.
func ledBy1(t *testing.T, synced bool, voters []int32, test func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, Config{}, voters...)
		c.spec.Sync = synced
		if !synced { // only the metadata is synced, and it has no list of replicas
			c.spec.Replicas = voters
		}
		for _, id := range voters {
			if err := c.start(id); err != nil {
				t.Fatal(err)
			}
		}
		defer func() {
			c.heal()
			for _, id := range voters {
				c.stop(id)
			}
		}()
		c.spec.Existed = true // from the next start on
		c.elect(1)
		test(t, c)
	})
}

// crash stops a node, and discards data from its disk according to mode.
func (c *cluster) crash(id int32, mode vfs.CrashMode, seed uint64) {
	c.mem[id].CrashAfter(0, seed)
	c.stop(id)
	c.mem[id].Crash(mode, seed)
}

func (c *cluster) replaceDisk(id int32) {
	c.mem[id] = vfs.NewMem()
	c.disk[id] = vfs.NewErr(c.mem[id])
}

// reboot crashes a node and starts it again, optionally with a new disk.
func (c *cluster) reboot(id int32, mode vfs.CrashMode, newDisk bool) {
	c.crash(id, mode, 1)
	if newDisk {
		c.replaceDisk(id)
	}
	if err := c.start(id); err != nil {
		c.t.Error(err)
	}
}

// wins starts an election on a node, and reports whether it is the leader 15 s later.
func (c *cluster) wins(id int32) bool {
	c.campaign(id)
	time.Sleep(15 * time.Second)
	return c.partition(id).Leadership().Ready
}

// sendOnlyTo makes the test network deliver only AppendEntries requests from now on: those without entries, and those
// to node whose previous index is below before.
func (c *cluster) sendOnlyTo(node int32, before uint64) {
	c.letPass(func(_, to int32, req any) bool {
		a, ok := req.(*raft.AppendEntriesRequest)
		return ok && (len(a.Entries) == 0 || to == node && a.PrevLogEntry < before)
	})
}

// A record is not acknowledged if a follower confirms it and loses it in a power failure, and another follower confirms
// it later. That makes only two copies among five voters.
func TestLostConfirmationDoesNotCount(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3, 4, 5}, func(t *testing.T, c *cluster) {
		lead := c.partition(1)
		c.sendOnlyTo(2, 1000)
		fill(t, lead, 0, 100, 1) // more than fit in one append
		answered := make(chan error, 1)
		go func() {
			_, err := lead.Append(within(5*time.Minute), Append{Batch: plainBatch(1), Acks: -1})
			answered <- err
		}()
		time.Sleep(time.Minute)
		if end := c.partition(2).EndOffset(); end != 101 {
			t.Fatalf("node 2 ends at %d, want 101", end)
		}
		c.sendOnlyTo(2, 10)
		c.reboot(2, vfs.Lost, false)
		time.Sleep(2 * time.Minute)
		c.sendOnlyTo(3, 1000)
		if err := <-answered; err == nil {
			t.Errorf("offset 100 is acknowledged; node 2 ends at %d, and nodes 4 and 5 have nothing", c.partition(2).EndOffset())
		}
	})
}

// A follower that lost acknowledged records in a power failure, and has since received only a part of the leader's log,
// neither wins an election nor helps a replica without the records to win.
func TestForgetfulReplicaVotesOnlyWithTheLeadersWholeLog(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3, 4, 5}, func(t *testing.T, c *cluster) {
		c.isolate(4)
		c.isolate(5)
		fill(t, c.partition(1), 0, 100, -1)
		c.sendOnlyTo(2, 10)
		c.reboot(2, vfs.Lost, false)
		for _, id := range []int32{4, 5} {
			c.setCut(2, id, false)
			c.setCut(id, 2, false)
		}
		time.Sleep(time.Minute)
		if end := c.partition(2).EndOffset(); end == 0 || end >= 100 {
			t.Fatalf("node 2 ends at %d, want a part of the 100 records", end)
		}
		c.heal()
		c.isolate(1)
		c.isolate(3)
		if c.wins(2) || c.wins(4) {
			t.Errorf("100 records were acknowledged; the next leader ends at %d", c.leader().EndOffset())
		}
	})
}

// A voter that elects a new leader and then gets a new disk does not help the deposed leader to acknowledge a record or
// to win an election. The logs converge once all nodes are connected again.
func TestLostTermDoesNotElectASecondLeader(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		c.isolate(1)
		if !c.wins(2) {
			t.Fatal("node 2 does not lead")
		}
		mustAppend(t, c.partition(2), Append{Batch: batchOf(22, 0, 0, 1), Acks: -1})
		c.heal()
		c.isolate(2)
		c.reboot(3, vfs.Killed, true)
		c.partition(1).node.peerConnected(3)
		if _, err := c.partition(1).Append(within(25*time.Second), Append{Batch: batchOf(11, 0, 0, 1), Acks: -1}); err == nil {
			t.Error("the deposed node 1 acknowledges offset 0, as node 2 has done")
		}
		c.reboot(1, vfs.Killed, false)
		if c.wins(1) {
			t.Fatalf("node 1 leads in term %d without the record of node 2", c.partition(1).Leadership().Epoch)
		}
		c.heal()
		c.elect(2)
		wantSame(t, c, 1, c.partition(2))
		wantSame(t, c, 3, c.partition(2))
	})
}

// A replica on a new disk that has stored the term but no entries still refuses to vote after a restart, so a node
// without an acknowledged record cannot win. That also holds for a log that is always synced, like the metadata's.
func TestNewDiskIsRememberedAcrossARestart(t *testing.T) {
	for _, synced := range []bool{false, true} {
		t.Run(fmt.Sprint("synced ", synced), func(t *testing.T) {
			ledBy1(t, synced, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
				c.sendOnlyTo(2, 1000)
				mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1})
				c.sendOnlyTo(0, 0) // node 2 will store the term, and get no entries
				c.reboot(2, vfs.Killed, true)
				time.Sleep(30 * time.Second)
				if term := c.partition(2).LogInfo().Term; term < 2 {
					t.Fatalf("node 2 has stored term %d, want that of node 1", term)
				}
				c.isolate(1)
				c.letPass(nil)
				c.reboot(2, vfs.Killed, false)
				if c.wins(3) {
					t.Errorf("offset 0 was acknowledged; node 3 leads by the vote of the empty node 2, and ends at %d", c.partition(3).EndOffset())
				}
			})
		})
	}
}

// A vote that its voter has forgotten does not elect a leader. Node 3 votes for node 2, loses its disk, and helps the
// old leader to commit; node 2 must not win when node 4's vote then arrives.
func TestForgottenVoteElectsNoLeader(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3, 4, 5}, func(t *testing.T, c *cluster) {
		late := make(chan struct{})
		var held, replaced atomic.Bool
		c.letPass(func(from, to int32, req any) bool {
			if _, vote := req.(*raft.RequestVoteRequest); vote && to == 4 && !held.Swap(true) {
				<-late
			}
			return from == 2 && (to == 3 || to == 4) || from == 1 && (to == 5 || to == 3 && replaced.Load())
		})
		c.campaign(2)
		time.Sleep(100 * time.Millisecond)
		c.setCut(3, 2, true)
		c.reboot(3, vfs.Killed, true)
		replaced.Store(true)
		mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1}) // on 1, 3 and 5
		close(late)
		time.Sleep(time.Second)
		if c.partition(2).isElected() {
			t.Error("node 2 is elected without the record that node 1 has just acknowledged")
		}
	})
}

// After two of three replicas lose their logs, neither of them can win an election, even if they campaign first. The
// third wins with all its records.
func TestForgetfulReplicasVoteOnlyForTheMostCompleteLog(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		fill(t, c.partition(1), 0, 3, -1)
		c.reboot(1, vfs.Killed, false)
		c.reboot(2, vfs.Lost, false)
		c.reboot(3, vfs.Killed, true)
		time.Sleep(5 * time.Second)
		if c.wins(2) || c.wins(3) {
			t.Fatal("a replica without the records is elected")
		}
		if p := c.partition(1); !c.wins(1) || p.HighWatermark() != 3 {
			t.Errorf("node 1 has %+v and the high watermark %d, want that it leads with 3", p.Leadership(), p.HighWatermark())
		}
	})
}

// SetVoters fails on a deposed leader, and if a voter that is to stay is cut off. The controller deletes the old
// replicas when it returns nil, so the result must be confirmed.
func TestSetVotersNeedsAConfirmedResult(t *testing.T) {
	t.Run("a deposed leader", func(t *testing.T) {
		ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
			c.isolate(1)
			if !c.wins(2) || c.partition(2).SetVoters(within(time.Second), []int32{2}) != nil {
				t.Fatal("node 2 is not the only voter")
			}
			if c.partition(1).SetVoters(within(time.Second), []int32{1, 2, 3}) == nil {
				t.Errorf("node 1 says that the voters are [1 2 3]; they are %v", c.partition(2).Voters())
			}
		})
	})
	t.Run("a replica that stays is cut off", func(t *testing.T) {
		ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
			c.isolate(2)
			for call := range 3 {
				if c.partition(1).SetVoters(within(time.Second), []int32{1, 2}) == nil {
					t.Fatalf("call %d succeeds, and node 2 has heard nothing", call+1)
				}
			}
			mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1}) // node 3 still votes
		})
	})
}

// A follower whose leader lacks committed records keeps its log and goes offline, even after a restart, whether the
// leader sends entries or a snapshot. Such a leader can only result from a fault beyond the guarantees: here two nodes
// with new disks are started as if the partition were new.
func TestFollowerKeepsCommittedRecordsThatItsLeaderLacks(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("snapshot ", snapshot), func(t *testing.T) {
			ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
				fill(t, c.partition(1), 0, 300, -1)
				time.Sleep(5 * time.Second)
				c.isolate(3)
				c.spec.Existed = false
				c.reboot(1, vfs.Killed, true)
				c.reboot(2, vfs.Killed, true)
				c.elect(1)
				c.elect(2) // in a later term than node 3 knows
				for range 200 {
					mustAppend(t, c.partition(2), Append{Batch: plainBatch(1), Acks: -1})
				}
				if snapshot {
					if _, err := c.partition(2).DeleteRecords(t.Context(), -1); err != nil {
						t.Fatal(err)
					}
				}
				c.heal()
				for run := range 2 {
					time.Sleep(2 * time.Minute)
					if p := c.partition(3); p.EndOffset() != 300 || p.StartOffset() != 0 || !p.LogInfo().Offline {
						t.Fatalf("run %d: node 3 has offsets %d to %d and %+v; want 0 to 300, offline", run, p.StartOffset(), p.EndOffset(), p.LogInfo())
					}
					c.reboot(3, vfs.Killed, false)
				}
			})
		})
	}
}

// A sole voter that has unsynced records when two more voters join still knows all three after a power failure, and
// does not lead alone.
func TestGrownGroupKeepsItsMembersAfterAPowerFailure(t *testing.T) {
	ledBy1(t, false, []int32{1}, func(t *testing.T, c *cluster) {
		c.spec.Replicas = []int32{1, 2, 3}
		fill(t, c.partition(1), 0, 10, -1)
		for _, id := range []int32{2, 3} {
			c.grow(t, id)
			defer c.stop(id)
		}
		if err := c.partition(1).AddObserver(t.Context(), 2); err != nil { // this restarts Raft, which syncs the log
			t.Fatal(err)
		}
		fill(t, c.partition(1), 10, 10, -1)
		c.move(t, c.spec.Replicas)
		c.isolate(1)
		c.reboot(1, vfs.Lost, false)
		time.Sleep(time.Minute)
		if p := c.partition(1); len(p.Voters()) != 3 || p.Leadership().Ready {
			t.Errorf("node 1 has the voters %v and %+v; want three, and that it does not lead alone", p.Voters(), p.Leadership())
		}
	})
}

// Two voters accept appends again after one gets a new disk or both lose power. They do not wait for the target of a
// reassignment that is down and has never been a member.
func TestVotersDoNotWaitForTheTargetOfAMove(t *testing.T) {
	for name, forget := range map[string]func(c *cluster){
		"the follower gets a new disk": func(c *cluster) { c.reboot(2, vfs.Killed, true) },
		"both lose power": func(c *cluster) {
			c.reboot(1, vfs.Lost, false)
			c.reboot(2, vfs.Lost, false)
			time.Sleep(time.Second)
			c.elect(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			ledBy1(t, false, []int32{1, 2}, func(t *testing.T, c *cluster) {
				c.spec.Replicas = []int32{1, 3, 2}
				c.partition(1).SetPreferred(c.spec.Replicas)
				forget(c)
				if _, err := c.partition(1).Append(within(30*time.Second), Append{Batch: plainBatch(1), Acks: -1}); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A leader with all records can be elected after the old leader loses power while only it has stored the promotion of a
// non-voter. By its configuration, two of three voters have lost nothing. By their own configuration, they cannot elect
// a leader without it.
func TestLeaderAfterAPromotionThatOnlyAForgetfulReplicaHas(t *testing.T) {
	ledBy1(t, false, []int32{1, 2}, func(t *testing.T, c *cluster) {
		c.spec.Replicas = []int32{1, 2, 3}
		c.grow(t, 3)
		defer c.stop(3)
		if err := c.partition(1).AddObserver(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		fill(t, c.partition(1), 0, 10, -1)
		time.Sleep(5 * time.Second)
		c.isolate(1)
		if c.partition(1).AddVoter(within(time.Millisecond), 3) == nil {
			t.Fatal("a leader that is cut off has promoted node 3")
		}
		c.reboot(1, vfs.Lost, false)
		if voters := c.partition(1).Voters(); len(voters) != 3 {
			t.Fatalf("node 1 has the voters %v, so the test shows nothing", voters)
		}
		c.heal()
		time.Sleep(time.Minute)
		if !c.wins(2) && !c.wins(3) && !c.wins(1) || c.leader().HighWatermark() != 10 {
			t.Error("no replica can lead with all 10 records")
		}
	})
}
