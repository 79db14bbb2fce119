package replication

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A follower that returns within replica.lag.time.max.ms stays out of sync until it has the records that it missed.
func TestReturnedFollowerIsInSyncOnceItHasCaughtUp(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		checkRefused := func(when string) {
			_, err := lead.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: -1, MinInSync: 3})
			if in := lead.InSync(); !errors.Is(err, kerr.NotEnoughReplicas) || !slices.Equal(in, []int32{1, 2}) {
				t.Errorf("%s: %v with %v in sync, want NOT_ENOUGH_REPLICAS with [1 2]", when, err, in)
			}
		}
		c.isolate(3)
		checkRefused("while it is away")
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1, MinInSync: 2})
		time.Sleep(time.Second)

		c.letPass(func(_, to int32, _ any) bool { return to != 3 })
		c.setCut(1, 3, false)
		c.setCut(3, 1, false)
		c.node(1).peerConnected(3)
		checkRefused("before it has caught up")

		c.heal()
		time.Sleep(3 * time.Second)
		mustAppend(t, lead, Append{Batch: plainBatch(1), Acks: -1, MinInSync: 3})
		if end := lead.HighWatermark(); end != 2 {
			t.Errorf("high watermark %d, want 2: refused records are not stored", end)
		}
	})
}
