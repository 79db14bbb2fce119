package replication

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// isolateWithAnAppend cuts the leader, node 1, off while an append waits for its commit. The returned channel receives
// the append's error.
func (c *cluster) isolateWithAnAppend(t *testing.T, lead *Partition) <-chan error {
	t.Helper()
	mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1})
	c.letPass(func(from, _ int32, _ any) bool { return from != 1 })
	answered := make(chan error, 1)
	go func() {
		_, err := lead.Append(within(time.Minute), Append{Batch: plainBatch(1), Acks: -1})
		answered <- err
	}()
	synctest.Wait()
	if lead.EndOffset() != 2 {
		t.Fatalf("node 1 has not stored the record: its log ends at %d", lead.EndOffset())
	}
	c.isolate(1)
	c.letPass(nil)
	return answered
}

// A deposed leader that was cut off cannot get an append acknowledged through a replica that has since been removed and
// has come back empty, although it still counts that replica as a voter.
func TestAReplicaThatReturnsRefusesADeposedLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, deposed *Partition) {
		answered := c.isolateWithAnAppend(t, deposed)
		c.elect(2)
		mustAppend(t, c.partition(2), Append{Batch: plainBatch(1), Acks: -1}) // at the same offset
		if err := c.nodes[3].RemoveReplica(t.Context(), c.spec.ID); err != nil {
			t.Fatal(err)
		}
		c.isolate(2)
		c.stop(3)
		joined := c.spec
		joined.Joins = true
		if err := c.startWith(3, joined); err != nil {
			t.Fatal(err)
		}
		c.setCut(1, 3, false)
		c.setCut(3, 1, false)
		if err := <-answered; err == nil {
			t.Error("node 1 has acknowledged a record at an offset where node 2 has committed another one")
		}
	})
}

func TestTheTermOfARemovedReplicaEndsWithItsTopic(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, _ *Partition) {
		if err := c.nodes[3].RemoveReplica(t.Context(), c.spec.ID); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			node          int32
			deleted, kept bool
		}{{3, false, true}, {3, true, false}, {2, true, true}} { // node 2 still has its log
			n := c.nodes[step.node]
			if err := n.ForgetTerms(func([16]byte) bool { return step.deleted }); err != nil || n.slots.has(c.spec.ID) != step.kept {
				t.Errorf("%+v: the slot is kept: %t, %v", step, n.slots.has(c.spec.ID), err)
			}
		}
	})
}

// afterAMove runs a test with a partition of 200 records whose only replica has moved from node 1 to node 2.
func afterAMove(t *testing.T, test func(t *testing.T, c *cluster, joined Spec)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, Config{}, 1)
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		defer func() {
			for _, id := range c.members {
				c.stop(id)
			}
		}()
		if err := c.partition(1).WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 200 {
			mustAppend(t, c.partition(1), Append{Batch: plainBatch(1), Acks: -1})
		}
		c.grow(t, 2)
		if err := c.partition(1).SetVoters(within(time.Minute), []int32{2}); !errors.Is(err, errNotLeader) {
			t.Fatalf("node 1 did not hand over: %v", err)
		}
		if err := errors.Join(c.partition(2).WaitReady(within(time.Minute)), c.partition(2).SetVoters(t.Context(), []int32{2})); err != nil {
			t.Fatal(err)
		}
		if err := c.nodes[1].RemoveReplica(t.Context(), c.spec.ID); err != nil {
			t.Fatal(err)
		}
		joined := c.spec
		joined.Joins = true
		test(t, c, joined)
	})
}

// letDetectorLook does for a minute what the failure detector of node id would: it starts an election whenever the node
// is the only voter and has stepped down.
func (c *cluster) letDetectorLook(id int32) {
	for range time.Minute / checkInterval {
		time.Sleep(checkInterval)
		if g := c.partition(id).group.Load(); g.isDeposedOnlyVoter() {
			g.campaign()
		}
	}
}

// A returning replica that restarts with a half-copied log does not become leader, although the entries copied so far
// name it as the only voter. It catches up afterwards.
func TestAReplicaThatRestartsWhileItCatchesUpDoesNotLead(t *testing.T) {
	afterAMove(t, func(t *testing.T, c *cluster, joined Spec) {
		c.letPass(func(_, _ int32, req any) bool {
			a, ok := req.(*raft.AppendEntriesRequest)
			return !ok || len(a.Entries) == 0 || a.PrevLogEntry == 0 || a.PrevLogEntry > 200
		})
		if _, err := c.nodes[1].OpenPartition(t.Context(), joined); err != nil {
			t.Fatal(err)
		}
		if err := c.partition(2).AddObserver(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		c.isolate(1)
		c.stop(1)
		if err := c.startWith(1, joined); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * peerTimeout)
		if p := c.partition(1); p.Leadership().Ready || p.EndOffset() == 0 || p.EndOffset() >= 200 {
			t.Fatalf("node 1 has %d of 200 records and %+v; want a part of them, and that it does not lead", p.EndOffset(), p.Leadership())
		}
		c.heal()
		c.letDetectorLook(2)
		if p := c.partition(1); p.HighWatermark() != 200 || p.isStillForgetful() {
			t.Errorf("node 1 has caught up to %d, and is forgetful: %t", p.HighWatermark(), p.isStillForgetful())
		}
	})
}

func TestTheOnlyVoterLeadsAgainAfterTheNewerTermOfAnObserver(t *testing.T) {
	afterAMove(t, func(t *testing.T, c *cluster, joined Spec) {
		if err := c.nodes[1].slots.save(c.nodes[1].slots.allocate(c.spec.ID), hardState{term: 50}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.nodes[1].OpenPartition(t.Context(), joined); err != nil {
			t.Fatal(err)
		}
		if err := c.partition(2).AddObserver(t.Context(), 1); err != nil && !errors.Is(err, errNotLeader) {
			t.Fatal(err)
		}
		c.letDetectorLook(2)
		if l := c.partition(2).Leadership(); !l.Ready || l.Epoch <= 50 {
			t.Errorf("node 2 has %+v, want that it leads in a term above 50", l)
		}
	})
}

// RemoveReplica on a cut-off leader returns within a second and fails the pending append. It must be quick, because the
// broker applies no further metadata in the meantime.
func TestADeposedLeaderIsRemovedAtOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, deposed *Partition) {
		answered := c.isolateWithAnAppend(t, deposed)
		began := time.Now()
		if err := c.nodes[1].RemoveReplica(t.Context(), c.spec.ID); err != nil || time.Since(began) > time.Second {
			t.Errorf("the removal took %v and ended with %v", time.Since(began), err)
		}
		if err := <-answered; err == nil {
			t.Error("the append was acknowledged")
		}
	})
}
