package replication

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// crash simulates a machine crash of a node, and discards data from its disk according to mode.
func (f *fleet) crash(id int32, mode vfs.CrashMode) {
	f.t.Helper()
	f.disks[id].CrashAfter(0, 1) // the node must not write to the disk after the crash
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := f.nodes[id].Close(ctx); err != nil && !isDiskError(err) {
		f.t.Errorf("close of node %d: %v", id, err)
	}
	f.disks[id].Crash(mode, 1)
	delete(f.nodes, id)
}

func (f *fleet) empty(id int32) {
	f.crash(id, vfs.Killed)
	f.disks[id] = vfs.NewMem()
}

// leads returns the id of the node that is the ready leader of partition i, or 0 if there is none.
func (f *fleet) leads(i int) int32 {
	for id, n := range f.nodes {
		if n.Partition(f.specs[i].ID).Leadership().Ready {
			return id
		}
	}
	return 0
}

func (f *fleet) hadUncleanShutdown(id int32) bool {
	return f.nodes[id].Partition(f.specs[0].ID).isStillForgetful()
}

func (p *Partition) isStillForgetful() bool { return p.group.Load().transport.forgetful.Load() != nil }

func (f *fleet) uncleanVotes() (n int64) {
	for _, node := range f.nodes {
		n += node.UncleanVotes()
	}
	return n
}

// inLag runs test on three nodes with one partition, after the leader (lead) and one follower (holder) have
// acknowledged records that the other, cut-off follower (behind) lacks.
func inLag(t *testing.T, test func(t *testing.T, f *fleet, lead, holder, behind int32)) {
	t.Helper()
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		f.existed = true
		lead := f.write(0).node.cfg.NodeID
		time.Sleep(3 * time.Second)
		holder, behind := lead%3+1, (lead+1)%3+1
		f.isolate(behind, true, true)
		for range 9 {
			f.write(0)
		}
		test(t, f, lead, holder, behind)
	})
}

// If two of three replicas acknowledge records, and one of them loses them while the other is down, no leader is
// elected: the first must not vote for the third, which never had them. Once the other returns, no record is lost, and
// the first votes again.
func TestNoVoteAfterUncleanShutdown(t *testing.T) {
	for name, forget := range sweep.Map("power cut", map[string]func(f *fleet, id int32){
		"power cut":    func(f *fleet, id int32) { f.crash(id, vfs.Lost) },
		"emptied disk": (*fleet).empty,
		"power cut after a run that opened nothing": func(f *fleet, id int32) {
			f.crash(id, vfs.Killed)
			f.late = true
			f.start(id)
			f.stop(id)
			f.late = false
			f.disks[id].Crash(vfs.Lost, 1)
		},
		"killed behind": func(f *fleet, id int32) { f.crash(id, vfs.Lost); f.start(id); f.crash(id, vfs.Killed) },
	}) {
		t.Run(name, func(t *testing.T) {
			inLag(t, func(t *testing.T, f *fleet, lead, holder, behind int32) {
				f.crash(lead, vfs.Killed)
				forget(f, holder)
				f.heal(behind)
				f.start(holder)
				time.Sleep(45 * time.Second) // long enough for Raft's own timers too
				if now := f.leads(0); now != 0 {
					t.Fatalf("node %d was elected, and the records that nodes %d and %d acknowledged are lost", now, lead, holder)
				}
				if !f.hadUncleanShutdown(holder) || f.uncleanVotes() != 0 {
					t.Errorf("node %d: forgetful %v, %d forgiven", holder, f.hadUncleanShutdown(holder), f.uncleanVotes())
				}
				f.start(lead)
				if p := f.write(0); p.HighWatermark() < 11 {
					t.Errorf("high watermark %d, want the 10 records that were acknowledged and one more", p.HighWatermark())
				}
				time.Sleep(5 * time.Second)
				if f.hadUncleanShutdown(holder) {
					t.Fatalf("node %d was brought up and is still forgetful", holder)
				}
				// Its vote counts again, now and after a restart.
				f.crash(holder, vfs.Killed)
				f.start(holder)
				if f.hadUncleanShutdown(holder) {
					t.Errorf("node %d is forgetful again", holder)
				}
				f.crash(lead, vfs.Killed)
				if p := f.write(0); p.HighWatermark() < 12 {
					t.Errorf("high watermark %d, want 12", p.HighWatermark())
				}
			})
		})
	}
}

// After a killed process or a clean shutdown of the machine, a replica takes part in elections immediately, so a new
// leader with all acknowledged records is elected while the old one is down.
func TestReplicaWithACompleteLogVotes(t *testing.T) {
	for name, restart := range map[string]func(f *fleet, id int32){
		"killed":  func(f *fleet, id int32) { f.crash(id, vfs.Killed) },
		"stopped": func(f *fleet, id int32) { f.stop(id); f.disks[id].Crash(vfs.Lost, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			inLag(t, func(t *testing.T, f *fleet, lead, holder, behind int32) {
				f.crash(lead, vfs.Killed)
				restart(f, holder)
				f.heal(behind)
				f.start(holder)
				if p := f.write(0); p.HighWatermark() != 11 {
					t.Errorf("node %d leads, high watermark %d, want 11: node %d held all that was acknowledged",
						p.node.cfg.NodeID, p.HighWatermark(), holder)
				}
			})
		})
	}
}

// If a majority of the voters has lost power or its disks, they vote once all have responded, and the partition accepts
// an append within a second. The acknowledged records survive if one replica still has them.
func TestMajorityVotesAfterUncleanShutdowns(t *testing.T) {
	for _, c := range []struct {
		name      string
		forget    func(f *fleet, id int32)
		who       func(lead, holder, behind int32) []int32
		kept      bool // the acknowledged records survive
		forgiving bool
	}{
		{
			"all lose power", func(f *fleet, id int32) { f.crash(id, vfs.Lost) },
			func(l, h, b int32) []int32 { return []int32{l, h, b} }, false, true,
		},
		{"two lose power", func(f *fleet, id int32) { f.crash(id, vfs.Lost) }, func(l, h, b int32) []int32 { return []int32{h, b} }, true, true},
		{"two disks are emptied", (*fleet).empty, func(l, h, b int32) []int32 { return []int32{h, b} }, true, true},
		{"all disks are emptied", (*fleet).empty, func(l, h, b int32) []int32 { return []int32{l, h, b} }, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			inLag(t, func(t *testing.T, f *fleet, lead, holder, behind int32) {
				forgetting := c.who(lead, holder, behind)
				if !slices.Contains(forgetting, lead) {
					f.crash(lead, vfs.Killed)
				}
				for _, id := range forgetting {
					c.forget(f, id)
				}
				f.heal(behind)
				for _, id := range []int32{1, 2, 3} {
					f.start(id)
				}
				began := time.Now()
				p := f.write(0)
				took := time.Since(began)
				if took > time.Second {
					t.Errorf("the next append was acked after %v", took)
				}
				if c.kept && p.HighWatermark() != 11 {
					t.Errorf("high watermark %d, want 11: node %d held all", p.HighWatermark(), lead)
				}
				if n := f.uncleanVotes(); (n > 0) != c.forgiving {
					t.Errorf("%d replicas were forgiven", n)
				}
				time.Sleep(5 * time.Second)
				for _, id := range []int32{1, 2, 3} {
					if f.hadUncleanShutdown(id) {
						t.Errorf("node %d is still forgetful", id)
					}
				}
			})
		})
	}
}
