package cluster

import (
	"math"
	"testing"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

func TestAResetRaisesTheFirstLeaderEpochAndTheBounds(t *testing.T) {
	m := start(t, shardtest.New(), Config{NodeID: 1})
	defer stop(t, m)
	for _, step := range []struct {
		highest, first int32
		bound          uint64
	}{
		{0, 2, 1000}, {2, 2, 1000}, {3, 103, 1101}, {103, 103, 1101}, {0, 103, 1101}, {5007, 5107, 6105}, {math.MaxInt32, maxTerm, maxTerm},
	} {
		wantErr(t, m.Reset(t.Context(), step.highest), nil)
		id := replication.PartitionID{TopicID: create(t, m, "a", 1).ID}
		bounds, err := m.TermBounds(m.Image().Offset)
		if first := m.Image().FirstLeaderEpoch(); first != step.first || bounds[id] != step.bound || err != nil {
			t.Errorf("after a reset at the epoch %d: first %d, bounds %v, %v; want %+v", step.highest, first, bounds, err, step)
		}
	}
}
