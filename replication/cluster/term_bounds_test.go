package cluster

import (
	"maps"
	"testing"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// The bounds at an offset reflect exactly the commands before it.
func TestTermBounds(t *testing.T) {
	m := start(t, shardtest.New(), Config{NodeID: 1})
	defer stop(t, m)
	wanted := map[int64]map[replication.PartitionID]uint64{0: nil, m.Image().Offset: nil}
	id := create(t, m, "a", 1).ID
	expect := func(err error, bounds ...uint64) {
		t.Helper()
		wantErr(t, err, nil)
		want := map[replication.PartitionID]uint64{}
		for i, bound := range bounds {
			want[replication.PartitionID{TopicID: id, Partition: int32(i)}] = bound
		}
		wanted[m.Image().Offset] = want
	}
	register := func() error {
		_, err := m.RegisterBroker(t.Context(), Broker{ID: 1})
		return err
	}
	expect(nil, 1000)
	expect(register(), 2000)
	expect(m.AddPartitions(t.Context(), id, 2, nil, false), 2000, 1000)
	expect(m.Recover(t.Context(), id, 1, Recovery{Generation: 1, Survivor: 1, Term: 5007}), 2000, 6007)
	expect(register(), 3000, 7007)
	expect(m.Recover(t.Context(), id, 0, Recovery{Generation: 1, Survivor: 1, Term: maxTerm}), maxTerm, 7007)
	expect(m.DeleteTopic(t.Context(), id))
	for offset, want := range wanted {
		if got, err := m.TermBounds(offset); err != nil || !maps.Equal(got, want) {
			t.Errorf("at offset %d: %v, %v; want %v", offset, got, err, want)
		}
	}
}
