package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

// A leader that was cut off still counts a replica that has moved away since, and has come back empty.
func TestAReplicaThatReturnsRefusesADeposedLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, deposed *Partition) {
		mustAppend(t, deposed, Append{Batch: plainBatch(1), Acks: -1})
		c.letPass(func(from, _ int32, _ any) bool { return from != 1 })
		answered := make(chan error, 1)
		go func() {
			_, err := deposed.Append(within(time.Minute), Append{Batch: plainBatch(1), Acks: -1})
			answered <- err
		}()
		synctest.Wait()
		if deposed.EndOffset() != 2 {
			t.Fatalf("node 1 has not stored the second record: its log ends at %d", deposed.EndOffset())
		}
		c.isolate(1)
		c.letPass(nil)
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
