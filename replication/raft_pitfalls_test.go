package replication

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
)

// A leader whose disk fails has the longest log and would win every election. It goes offline instead, another replica
// takes over immediately, and it follows once the disk works again.
func TestLeaderWithABrokenDisk(t *testing.T) {
	for _, fault := range []error{vfs.ENOSPC, vfs.EIO} {
		t.Run(fault.Error(), func(t *testing.T) {
			inFleet(t, 1, func(t *testing.T, f *fleet) {
				old := f.write(0)
				id := old.node.cfg.NodeID
				f.faults[id].SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: fault})
				began := time.Now()
				lead := f.write(0)
				if took := time.Since(began); lead == old || took > 100*time.Millisecond {
					t.Errorf("node %d acked after %v, want another than %d within 100ms", lead.node.cfg.NodeID, took, id)
				}
				for range 10 {
					f.write(0)
				}
				f.faults[id].SetRules()
				time.Sleep(30 * time.Second)
				if old.HighWatermark() != lead.HighWatermark() {
					t.Errorf("high watermark %d where the disk came back, %d on the leader", old.HighWatermark(), lead.HighWatermark())
				}
				wantEqual(t, old, lead)
			})
		})
	}
}

// A sender that is blocked on a full Raft pipeline gets errPipelineBroken at the first unsuccessful response, as do
// later senders. Raft stops reading the pipeline then, so replication to that follower would otherwise stop.
func TestBadAnswerReleasesTheSender(t *testing.T) {
	for _, c := range []struct {
		name     string
		response any
		err      error
	}{
		{"the log does not match", &raft.AppendEntriesResponse{Success: false}, nil},
		{"the connection ended", nil, errUnreachable},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := openNode(t, vfs.NewMem())
				defer closeNode(t, n)
				var links slowLinks
				p := openOne(t, n, 0)
				tr := newSlowTransport(p, &links)
				pipe, err := tr.AppendEntriesPipeline("2", "2")
				if err != nil {
					t.Fatal(err)
				}
				for range pipelineDepth {
					if _, err := pipe.AppendEntries(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{}); err != nil {
						t.Fatal(err)
					}
				}
				waits := make(chan error, 1)
				go func() {
					_, err := pipe.AppendEntries(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{})
					waits <- err
				}()
				synctest.Wait()
				links.respondWith(c.response, c.err) // the last response that Raft reads
				if err := <-waits; !errors.Is(err, errPipelineBroken) {
					t.Errorf("the sender that waited: %v, want %v", err, errPipelineBroken)
				}
				for range pipelineDepth - 1 {
					links.respondWith(&raft.AppendEntriesResponse{Success: true}, nil) // never read
				}
				if _, err := pipe.AppendEntries(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{}); !errors.Is(err, errPipelineBroken) {
					t.Errorf("the next: %v, want %v", err, errPipelineBroken)
				}
			})
		})
	}
}

// A replica that is stopping applies no committed entries, and applies all of them after its next start. While Raft
// shuts down, it may skip a batch of committed entries and still apply the next.
func TestStoppingReplicaAppliesNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		fill(t, lead, 0, 20, -1)
		time.Sleep(5 * time.Second)
		g := c.partition(3).group.Load()
		before := g.store.applied.Load()
		g.stopped.Store(true) // the first step of its shutdown
		if _, err := lead.DeleteRecords(t.Context(), 10); err != nil {
			t.Fatal(err)
		}
		fill(t, lead, 20, 20, -1)
		time.Sleep(5 * time.Second)
		if applied := g.store.applied.Load(); applied != before || g.log.LastIndex() != lead.Log().LastIndex() {
			t.Errorf("index %d of %d is applied while Raft stops, want %d", applied, g.log.LastIndex(), before)
		}
		c.stop(3)
		if err := c.start(3); err != nil {
			t.Fatal(err)
		}
		wantSame(t, c, 3, lead)
	})
}

// Replicas with different segment sizes agree on the records, log start and high watermark after DeleteRecords, a
// restart and an election, although their segment boundaries differ.
func TestReplicasRollSegmentsAnywhere(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		for i, id := range c.members {
			config := c.spec.Log
			config.SegmentBytes = int32(1<<10) << i
			c.partition(id).SetConfig(config)
		}
		for range 200 {
			mustAppend(t, lead, Append{Batch: plainBatch(3), Acks: -1})
		}
		time.Sleep(5 * time.Second)
		if _, err := lead.DeleteRecords(t.Context(), 250); err != nil {
			t.Fatal(err)
		}
		c.stop(2)
		if err := c.start(2); err != nil {
			t.Fatal(err)
		}
		c.elect(3)
		mustAppend(t, c.partition(3), Append{Batch: plainBatch(1), Acks: -1})
		time.Sleep(5 * time.Second)
		bases := map[int64]bool{}
		for _, id := range c.members {
			p := c.partition(id)
			if p.StartOffset() != 250 || p.HighWatermark() != 601 {
				t.Errorf("node %d: log from %d, high watermark %d; want 250, 601", id, p.StartOffset(), p.HighWatermark())
			}
			wantEqual(t, p, c.partition(3))
			bases[p.Log().Boundary().NextOffset] = true
		}
		if len(bases) < 2 {
			t.Errorf("all replicas begin in a segment of base offset %v: their segments were to differ", bases)
		}
	})
}

// Raft obeys a TimeoutNow in any state and any term, so one that was queued during an election ends the leadership that it gave.
func TestTimeoutNowDeposesALeader(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		g := c.partition(1).group.Load()
		before := g.raft.CurrentTerm()
		g.transport.sendTimeoutNow()
		time.Sleep(time.Second)
		if term := g.raft.CurrentTerm(); term != before+1 {
			t.Errorf("the term went from %d to %d, want a new election", before, term)
		}
	})
}

// While Raft stores a term or a vote, its term and its state show nothing of the election. Only the barrier in its queue does.
func TestRaftShowsNoElectionWhileItStoresAVote(t *testing.T) {
	for _, node := range []int32{2, 3} { // the candidate, and a voter
		ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
			c.stop(1)
			g := c.partition(node).group.Load()
			before := g.raft.CurrentTerm()
			c.disk[node].SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: slotFileName, Delay: time.Minute})
			c.campaign(2)
			time.Sleep(30 * time.Second)
			if w := c.partition(node).replicaStatus(g); w.term != before || !w.busy {
				t.Errorf("node %d has %+v, want it to be busy in term %d", node, w, before)
			}
			if g.campaignIfIdle(before) || c.partition(2).group.Load().campaignIfIdle(before) {
				t.Errorf("a second campaign has begun while node %d stores its vote", node)
			}
			c.disk[node].SetRules()
			time.Sleep(time.Second)
			if l := c.partition(2).Leadership(); !l.Ready || l.Epoch != int32(before)+1 {
				t.Errorf("node 2 has %+v, want it to lead in epoch %d", l, before+1)
			}
		})
	}
}

// Raft remains a candidate after all voters have rejected it, so only the campaign's own count shows the loss.
func TestRaftDoesNotReportALostElection(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		c.letPass(func(_, to int32, _ any) bool { return to != 3 })
		mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1})
		c.campaign(3)
		time.Sleep(time.Minute)
		if g := c.partition(3).group.Load(); g.raft.State() != raft.Candidate || g.transport.isCampaigning() {
			t.Errorf("node 3 is a %v; campaigning: %t; want a candidate that has lost", g.raft.State(), g.transport.isCampaigning())
		}
	})
}
