package replication

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log/vfs"
)

// The records that a group's only member appended without Raft all survive an election, in which Raft stores an entry
// of its own, and later appends follow them.
func TestElectionAfterAppendsWithoutRaft(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		for range 10 {
			mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		}
		g := p.group.Load()
		if raftEnd, end := g.raft.LastIndex(), g.log.LastIndex(); raftEnd >= end {
			t.Fatalf("raft knows of index %d, the log ends at %d: the appends went through Raft", raftEnd, end)
		}
		epoch := p.Leadership().Epoch
		g.campaign()
		synctest.Wait()
		if err := p.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		if l := p.Leadership(); p.EndOffset() != 11 || p.HighWatermark() != 11 || l.Epoch <= epoch {
			t.Errorf("log end %d, hw %d, %+v, want 11, 11 and an epoch above %d", p.EndOffset(), p.HighWatermark(), l, epoch)
		}
	})
}

// When appends to a group's only member run concurrently with elections, each acknowledged batch gets its own offset,
// and the log holds no others.
func TestElectionsAmongAppendsWithoutRaft(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		var all sync.WaitGroup
		var mu sync.Mutex
		acked := map[int64]bool{}
		for range 8 {
			all.Go(func() {
				for range 200 {
					done, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1})
					if errors.Is(err, kerr.NotLeaderForPartition) {
						if err := p.WaitReady(t.Context()); err != nil {
							t.Error(err)
						}
						continue
					}
					mu.Lock()
					if err != nil || acked[done.BaseOffset] {
						t.Errorf("offset %d twice, or %v", done.BaseOffset, err)
					}
					acked[done.BaseOffset] = true
					mu.Unlock()
				}
			})
		}
		for range 20 {
			p.group.Load().campaign()
			if err := p.WaitReady(t.Context()); err != nil {
				t.Error(err)
			}
		}
		all.Wait()
		if end := p.EndOffset(); int64(len(acked)) != end {
			t.Errorf("%d batches acknowledged, log end %d", len(acked), end)
		}
	})
}

// DeleteRecords on a group's only member is safe right after a restart, while Raft is still reading the older entries,
// and later appends succeed. Raft panics if an entry is missing.
func TestDeleteRecordsWhileRaftAppliesOldEntries(t *testing.T) {
	for range 20 { // the scheduler decides whether Raft is done first
		if deleteWhileRaftApplies(t) {
			return
		}
	}
	t.Fatal("Raft had always applied the entries before the records were deleted, so the test shows nothing")
}

// deleteWhileRaftApplies makes one attempt, and reports whether Raft was still reading when the records were deleted.
func deleteWhileRaftApplies(t *testing.T) (overlapped bool) {
	synctest.Test(t, func(t *testing.T) {
		const records = 2000 // more than the log keeps in memory
		mem := vfs.NewMem()
		disk := vfs.NewErr(mem)
		n := openNode(t, disk)
		p := openOne(t, n, 0)
		for range records {
			mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		}
		mem.Crash(vfs.Killed, 1)
		if err := n.Close(t.Context()); err == nil {
			t.Fatal("the node closed its files after it was killed")
		}

		disk.SetRules(vfs.Rule{Op: vfs.OpRead, Pattern: "*.raft", Delay: time.Millisecond})
		n = openNode(t, disk)
		defer closeNode(t, n)
		p = openOne(t, n, 0)
		if _, err := p.DeleteRecords(t.Context(), records); err != nil {
			t.Fatal(err)
		}
		g := p.group.Load()
		overlapped = g.raft.AppliedIndex() < g.log.Boundary().Index-1
		time.Sleep(time.Minute)
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		if p.StartOffset() != records || p.HighWatermark() != records+1 {
			t.Errorf("log start %d, high watermark %d, want %d and %d", p.StartOffset(), p.HighWatermark(), records, records+1)
		}
	})
	return overlapped
}
