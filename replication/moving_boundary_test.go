package replication

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
)

// deleteAll appends n batches from the given sequence on, deletes all records, and returns the log's new boundary.
func deleteAll(t *testing.T, lead *Partition, first, n int32) log.Boundary {
	t.Helper()
	fill(t, lead, first, n, -1)
	if _, err := lead.DeleteRecords(t.Context(), -1); err != nil {
		t.Fatal(err)
	}
	return lead.Log().Boundary()
}

// A snapshot cannot be opened if the boundary has moved since Raft listed it.
func TestBoundaryMovesBeforeItsSnapshotIsOpened(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		listed := deleteAll(t, lead, 0, 5)
		deleteAll(t, lead, 5, 5)
		if meta, _, err := lead.group.Load().snapshots.Open(boundaryName(listed.Index, listed.Term)); err == nil {
			t.Errorf("the snapshot of index %d opens as %+v", listed.Index, meta)
		}
	})
}

// If the boundary has reached the first entry of an append, the append counts as rejected. The follower does not get the
// boundary's placeholder, and Raft sends it a snapshot next.
func TestBoundaryMovesIntoAnAppend(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		b, g := deleteAll(t, lead, 0, 5), lead.group.Load()
		request := &raft.AppendEntriesRequest{Term: b.Term, PrevLogEntry: b.Index - 1, PrevLogTerm: b.Term, Entries: []*raft.Log{{}}}
		if err := g.store.GetLog(b.Index, request.Entries[0]); err != nil {
			t.Fatal(err)
		}
		c.isolate(3)
		var response raft.AppendEntriesResponse
		if err := g.transport.appendOnce(serverID(3), request, &response); err != nil || response.Success || !response.NoRetryBackoff {
			t.Errorf("%+v, %v; want a rejection without a request", response, err)
		}
	})
}

// An entry that is deleted between its commit and its application leaves the replica online.
func TestBoundaryMovesPastAnEntryBeforeItIsApplied(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		b, o := deleteAll(t, lead, 0, 5), &lead.proposer
		pass(0)
		o.mu.Lock()
		o.watermark = watermark{}
		o.mu.Unlock()
		if w, err := lead.group.Load().state.watermark(&raft.Log{Index: b.Index - 1, Term: b.Term}); err != nil || w.highWatermark != 5 {
			t.Errorf("%+v, %v; want high watermark 5", w, err)
		}
	})
}

// An only voter commits a log start when it stores it, and applies it later. The last stable offset then rises past an open
// transaction whose first record is deleted, although the high watermark stays.
func TestLogStartRaisesTheLastStableOffsetOfAnOnlyVoter(t *testing.T) {
	ledBy1(t, false, []int32{1, 2}, func(t *testing.T, c *cluster) {
		lead := c.partition(1)
		c.grow(t, 3)
		defer c.stop(3)
		if err := errors.Join(lead.AddObserver(t.Context(), 3), lead.RemoveMember(t.Context(), 2)); err != nil {
			t.Fatal(err)
		}
		mustAppend(t, lead, Append{Batch: txnBatch(1, 0, 0), Acks: -1, Guard: lead.Guard(1)})
		deleteAll(t, lead, 0, 2)
		if lso := lead.LastStableOffset(); lso != 3 {
			t.Errorf("last stable offset %d, want the log start 3", lso)
		}
	})
}
