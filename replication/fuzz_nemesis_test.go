package replication

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// temper randomizes the timing of a fuzz run: the network may have a delay, and the log store may be slow enough for
// proposals to queue up. A sole voter appends without Raft, except in one of viaRaftEvery runs. faulty, if not nil,
// substitutes a deliberately broken proposal tracker.
func (f *fuzz) temper(faulty func(*proposer) proposalTracker) {
	f.faulty = faulty != nil
	f.delay.Store(int64(f.intn(2) * f.intn(2000)))
	slow := f.intn(2) == 0
	f.cfg.faultyTracker = func(o *proposer) proposalTracker {
		var l proposalTracker = o
		if f.seed%viaRaftEvery == 0 {
			o.p.keepsRaft.Store(true)
		}
		if faulty != nil {
			l = faulty(o)
		}
		return slowTracker{l, o, f, slow}
	}
}

// keepLittle makes retention delete all but the newest segments, so that a replica that was offline falls behind the
// leader's first entry and needs a snapshot.
func (f *fuzz) keepLittle() {
	f.spec.Log.SegmentBytes, f.spec.Log.RetentionBytes = 1<<10, int64(1+f.intn(8))<<10
	f.cfg.RetentionCheckInterval = time.Duration(20+f.intn(200)) * time.Millisecond
}

// slowTracker delays Raft's goroutine before it stores a proposal, and may force an election at that moment, while the
// rest of the round is still in Raft's queue.
type slowTracker struct {
	proposalTracker
	o    *proposer
	f    *fuzz
	slow bool
}

func (l slowTracker) claimProposal(term, ticket, storeTerm uint64) *proposal {
	ambushed := l.f.ambush.CompareAndSwap(true, false)
	if l.slow && l.f.chance(2) {
		time.Sleep(time.Duration(l.f.intn(30)) * time.Millisecond)
	}
	if ambushed {
		l.f.campaign(l.o.p.node.cfg.NodeID)
	}
	q := l.proposalTracker.claimProposal(term, ticket, storeTerm)
	l.f.checkInvariants(l.o.p)
	return q
}

// In one of badDisksEvery runs, about half of the faults are disk failures.
const badDisksEvery = 4

// nemesis injects 40 random faults into the cluster, one after the other: elections, network cuts, leadership
// transfers, restarts and disk errors.
func (f *fuzz) nemesis() {
	faults := 10
	if f.seed%badDisksEvery == 1 {
		faults = 18
	}
	f.campaign(1)
	for range 40 {
		time.Sleep(time.Duration(f.intn(150)) * time.Millisecond)
		id := f.anyone()
		switch f.intn(faults) {
		case 0, 1, 2, 3:
			f.count.kicks++
			f.campaign(id)
		case 4, 5:
			f.isolate(id)
		case 6:
			f.transfer(id)
		case 7:
			f.reopen(id)
		case 8:
			f.ambushLeader()
		default:
			f.breakDisk(id)
		}
	}
}

// isolate temporarily cuts a node off in one direction or both, and starts an election meanwhile.
func (f *fuzz) isolate(id int32) {
	f.count.cuts++
	way := f.intn(3)
	for _, other := range f.members {
		if other != id {
			f.setCut(id, other, way != 1)
			f.setCut(other, id, way != 2)
		}
	}
	time.Sleep(time.Duration(f.intn(200)) * time.Millisecond)
	f.campaign(f.anyone())
	time.Sleep(time.Duration(f.intn(300)) * time.Millisecond)
	if f.chance(10) {
		time.Sleep(7 * time.Second) // longer than the lease
	}
	f.heal()
}

func (f *fuzz) transfer(to int32) {
	if p := f.leader(); p != nil && p.node.cfg.NodeID != to {
		ctx, cancel := context.WithTimeout(f.ctx, 2*time.Second)
		defer cancel()
		if err := p.Transfer(ctx, to); err == nil {
			f.count.transfers++
		}
	}
}

// breakDisk makes some writes, syncs or truncations of a node fail for a while.
func (f *fuzz) breakDisk(id int32) {
	f.count.diskErrors++
	rule := vfs.Rule{
		Op: []vfs.Op{vfs.OpWrite, vfs.OpWrite, vfs.OpSync, vfs.OpTruncate}[f.intn(4)], After: f.intn(10), Times: f.intn(4),
		Error: vfs.ENOSPC, Short: f.intn(100),
	}
	f.disk[id].SetRules(rule)
	time.Sleep(time.Duration(f.intn(300)) * time.Millisecond)
	if f.chance(50) {
		f.campaign(f.anyone())
	}
	time.Sleep(time.Duration(f.intn(300)) * time.Millisecond)
	f.disk[id].SetRules()
}

// reopen restarts a node. With fsync=always it simulates a power failure instead of a clean shutdown.
func (f *fuzz) reopen(id int32) {
	f.count.reopened++
	if f.cfg.Fsync == FsyncAlways {
		f.mem[id].CrashAfter(0, f.seed) // before the node stops, so that it cannot write to the disk after the crash
		f.stop(id)
		f.mem[id].Crash([]vfs.CrashMode{vfs.Lost, vfs.Partly, vfs.Torn}[f.intn(3)], f.seed)
		f.count.powerCuts++
	} else {
		f.stop(id)
	}
	time.Sleep(time.Duration(f.intn(200)) * time.Millisecond)
	if f.chance(70) {
		f.campaign(f.anyone())
	}
	if err := f.start(id); err != nil && !isDiskError(err) {
		f.violation("node %d does not start: %v", id, err)
	}
}

// ambushLeader arranges an election for the moment when the leader next stores a proposal, so that the proposals
// submitted with it are still in Raft's queue when the term ends. It then sleeps for up to 100 ms.
func (f *fuzz) ambushLeader() {
	f.count.kicks++
	f.ambush.Store(true)
	time.Sleep(time.Duration(f.intn(100)) * time.Millisecond)
}
