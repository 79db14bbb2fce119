package replication

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A new metadata Raft group of three can still elect a leader if its first candidate is killed and restarted at any
// disk write of its election.
func TestFirstLeaderMayBeKilledAtAnyWrite(t *testing.T) {
	for _, writes := range sweep.Range(3, 14) {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, Config{}, 1, 2, 3)
				c.spec.Sync, c.spec.Existed = true, true
				for _, id := range c.members {
					if err := c.start(id); err != nil {
						t.Fatal(err)
					}
					defer c.stop(id)
				}
				time.Sleep(2 * time.Second)
				c.mem[1].CrashAfter(writes, 1)
				c.campaign(1)
				time.Sleep(50 * time.Millisecond)
				c.reboot(1, vfs.Killed, false)
				time.Sleep(5 * time.Second)
				for range 3 {
					if c.wins(1) || c.wins(2) || c.wins(3) {
						return
					}
				}
				p := c.partition(1)
				t.Errorf("all founders run and none can lead; node 1: %+v", p.replicaStatus(p.group.Load()))
			})
		})
	}
}

// In a Raft group of five, node 2 is not elected by the votes of nodes 3 and 4 if they lose their disks one after the
// other, each after voting, while the old leader still acknowledges a batch.
func TestTwoForgottenVotesElectNoLeader(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3, 4, 5}, func(t *testing.T, c *cluster) {
		first4, second3 := make(chan struct{}), make(chan struct{})
		var to3, to4 atomic.Int32
		c.letPass(func(from, to int32, req any) bool {
			if _, vote := req.(*raft.RequestVoteRequest); vote {
				if to == 4 && to4.Add(1) == 1 {
					<-first4
				}
				if to == 3 && to3.Add(1) == 2 {
					<-second3
				}
				return to == 3 || to == 4
			}
			return from == 1 && to != 2 && to != 4
		})
		replace := func(id int32) {
			c.setCut(id, 2, true)
			c.reboot(id, vfs.Killed, true)
			c.partition(1).node.peerConnected(id)
			began := time.Now()
			for c.partition(id).isStillForgetful() && time.Since(began) < time.Minute {
				time.Sleep(10 * time.Millisecond)
			}
			c.setCut(id, 2, false)
		}
		c.campaign(2)
		time.Sleep(10 * time.Millisecond)
		replace(3)
		close(first4)
		time.Sleep(10 * time.Millisecond)
		c.letPass(func(from, to int32, _ any) bool { return from == 1 && to != 2 && to != 3 })
		replace(4)
		_, err := c.partition(1).Append(within(3*time.Second), Append{Batch: plainBatch(1), Acks: -1}) // on 1, 4 and 5
		close(second3)
		time.Sleep(time.Second)
		if err != nil {
			t.Fatalf("node 1 acknowledges nothing: %v", err)
		}
		if c.partition(2).isElected() {
			t.Errorf("node 2 is elected and ends at %d; node 1 has acknowledged offset 0", c.partition(2).EndOffset())
		}
	})
}

// A replica with the complete log wins an election among four voters when two of them have no log at all, so that one
// of those must grant and confirm its vote.
func TestEmptyReplicaRepeatsItsVote(t *testing.T) {
	afterAMove(t, func(t *testing.T, c *cluster, joined Spec) {
		c.grow(t, 3)
		c.grow(t, 4)
		c.move(t, c.members)
		joined.Replicas = c.members
		c.spec = joined
		c.reboot(2, vfs.Killed, false)
		c.reboot(3, vfs.Killed, true)
		c.reboot(4, vfs.Killed, true)
		time.Sleep(5 * time.Second)
		if !c.wins(2) {
			t.Error("the complete log does not win")
		}
	})
}
