package replication

import (
	"testing"
	"testing/synctest"
	"time"
)

// A replica that gets a heartbeat just after it has opened knows its leader, and so sends it no query. The leader must
// still repeat the append that the replica's node has refused. With manual elections, replicas never send that query.
func TestAHeartbeatShowsThatAFollowerHasOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, Config{}, 1, 2, 3)
		other := c.spec
		other.ID.Partition++
		for id, spec := range map[int32]Spec{1: c.spec, 2: c.spec, 3: other} {
			if err := c.startWith(id, spec); err != nil {
				t.Fatal(err)
			}
			defer c.stop(id)
		}
		c.campaign(1)
		time.Sleep(time.Second)
		follower, err := c.node(3).OpenPartition(t.Context(), c.spec)
		if err != nil || c.leader() == nil {
			t.Fatalf("open the follower: %v; the leader is %v", err, c.leader())
		}
		leader := c.leader().group.Load()
		leader.verifyLeadership()
		time.Sleep(100 * time.Millisecond)
		if got, want := follower.group.Load().log.LastIndex(), leader.log.LastIndex(); got != want {
			t.Errorf("after a heartbeat, the follower has %d of %d entries", got, want)
		}
	})
}
