package replication

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/replication/transport"
)

// catchUpBound is the time in which a follower that is back gets all entries, if disks and links take no time.
const catchUpBound = 150 * time.Millisecond

// A lag describes what node 2 misses. Node 1 leads, and cannot commit without node 2 once the uncommitted batches begin.
type lag struct {
	replicas    int
	prompt      bool          // as the metadata's group
	hangs       bool          // its disk hangs; otherwise its replica is closed
	committed   int           // batches that the others commit without it
	deleted     bool          // those are deleted, so that it needs a snapshot
	uncommitted int           // batches that follow them
	size        int           // bytes of each batch
	absence     time.Duration // from the last batch to its return
	writesLater bool          // one more write follows its return
}

func randomLag(rng *rand.Rand) lag {
	pick := func(choices ...int) int { return choices[rng.IntN(len(choices))] }
	l := lag{
		replicas:    pick(3, 5),
		prompt:      rng.IntN(3) == 0,
		hangs:       rng.IntN(2) == 0,
		committed:   pick(0, 3, 100),
		deleted:     rng.IntN(3) == 0,
		uncommitted: pick(1, maxAppendEntries, maxAppendEntries+2, 5*maxAppendEntries, 2*maxCatchUpEntries) + rng.IntN(3),
		size:        10,
		absence:     time.Duration(pick(0, 30, 400, 2500)) * time.Millisecond,
		writesLater: rng.IntN(2) == 0,
	}
	if rng.IntN(6) == 0 { // few entries, but too many bytes for one append
		l.committed = min(l.committed, 3)
		l.uncommitted = 9
		l.size = maxSendBytes() / 2
	}
	return l
}

// cause makes node 2 lag, and returns a function that brings it back.
func (l lag) cause(t *testing.T, f *fleet, leader *Partition) (end func()) {
	if l.hangs {
		f.slowDisks(time.Hour, 2)
		end = func() { f.slowDisks(0, 2) }
	} else {
		if err := f.nodes[2].ClosePartition(context.Background(), f.specs[0].ID); err != nil {
			t.Fatal(err)
		}
		end = func() { f.openAll(2) }
	}
	for range l.committed {
		mustAppend(t, leader, Append{Batch: sizedBatch(l.size), Acks: -1})
	}
	if l.deleted {
		if _, err := leader.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
	}
	for _, node := range f.members[l.replicas/2+1:] {
		f.stop(node)
	}
	for range l.uncommitted {
		mustAppend(t, leader, Append{Batch: sizedBatch(l.size), Acks: 1})
	}
	time.Sleep(l.absence)
	return end
}

// timeToCommit returns the time until leader has committed its whole log, or a minute.
func timeToCommit(leader *Partition) time.Duration {
	began := time.Now()
	synctest.Wait()
	for leader.HighWatermark() < leader.EndOffset() && time.Since(began) < time.Minute {
		time.Sleep(5 * time.Millisecond)
		synctest.Wait()
	}
	return time.Since(began)
}

func (l lag) check(t *testing.T) {
	inSettledFleet(t, l.replicas, 0, func(t *testing.T, f *fleet) {
		f.specs = []Spec{{ID: PartitionID{TopicID: [16]byte{9}}, Topic: "orders", Voters: f.members, Replicas: f.members, Prompt: l.prompt}}
		for _, node := range f.members {
			f.openAll(node)
		}
		leader := f.write(0)
		time.Sleep(3 * time.Second)
		end := l.cause(t, f, leader)
		synctest.Wait()
		if leader.HighWatermark() == leader.EndOffset() {
			t.Error("the leader commits without node 2")
		}
		end()
		if l.writesLater {
			mustAppend(t, leader, Append{Batch: plainBatch(1), Acks: 1})
		}
		if took := timeToCommit(leader); took > catchUpBound {
			t.Errorf("committed after %v, want at most %v", took, catchUpBound)
		}
		wantEqual(t, f.groupOn(2).partition, leader)
	})
}

func TestANeededFollowerGetsItsEntriesAtOnce(t *testing.T) {
	rng := rand.New(rand.NewPCG(testseed.Get(t), 0))
	cases := 200
	if testing.Short() {
		cases = 25
	}
	for range cases {
		l := randomLag(rng)
		t.Run(fmt.Sprintf("%+v", l), l.check)
	}
}

// Raft would wait twice as long after each failed request, up to 10 s.
func TestFailedRequestsDoNotDelayANeededFollower(t *testing.T) {
	for _, snapshot := range []bool{false, true} {
		for _, length := range []time.Duration{time.Second, 11 * time.Second, 43 * time.Second, 48 * time.Second} {
			t.Run(fmt.Sprintf("snapshot %v for %v", snapshot, length), func(t *testing.T) {
				inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
					c.letPass(func(_, to int32, request any) bool {
						a, isAppend := request.(*raft.AppendEntriesRequest)
						_, isInstall := request.(*transport.Install)
						return to != 2 || !isInstall && (!isAppend || len(a.Entries) == 0)
					})
					fill(t, lead, 0, 5, -1)
					for i := int32(5); snapshot && i < 7; i++ { // the second replaces a snapshot that has failed
						fill(t, lead, i, 1, -1)
						if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
							t.Fatal(err)
						}
						time.Sleep(3 * time.Second)
					}
					c.stop(3)
					mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: 1})
					time.Sleep(length)
					c.heal()
					if took, bound := timeToCommit(lead), time.Second+catchUpBound; took > bound {
						t.Errorf("committed after %v, want at most %v", took, bound)
					}
				})
			})
		}
	}
}

// Raft would take one round trip for each entry that a former leader must replace.
func TestAFormerLeaderIsSoonOfUse(t *testing.T) {
	const oneWay = 5 * time.Millisecond
	for _, replaced := range []int32{1, 2, 100, 700} {
		inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
			former := f.groupOn(1).partition
			f.isolate(1, true, true)
			fill(t, former, 0, replaced, 1)
			f.stop(1)
			leader := f.write(0)
			fill(t, leader, 0, replaced, -1)
			other := 5 - leader.node.cfg.NodeID
			f.stop(leader.node.cfg.NodeID) // the next leader begins its search at the end of its log
			f.heal(1)
			f.network.Slow(hostOf(1), hostOf(other), oneWay)
			f.network.Slow(hostOf(other), hostOf(1), oneWay)
			f.start(1)
			if took := f.timeToWrite(time.Minute); took > 2*time.Second {
				t.Errorf("%d entries to replace: acknowledged after %v, want at most 2s", replaced, took)
			}
			wantEqual(t, f.groupOn(1).partition, f.groupOn(other).partition)
		})
	}
}
