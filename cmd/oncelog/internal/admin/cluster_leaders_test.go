package admin

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// confirmPartition corrects stale metadata: it takes the leader and the in-sync replicas from the newest leader's own
// response, and drops the replicas whose brokers do not respond or know no leader.
func TestStatusCountsOnlyConfirmedReplicas(t *testing.T) {
	all := []int32{1, 2, 3}
	view := func(leader, epoch int32, inSync ...int32) map[partitionName]kmsg.MetadataResponseTopicPartition {
		return map[partitionName]kmsg.MetadataResponseTopicPartition{{"t", 0}: {Leader: leader, LeaderEpoch: epoch, ISR: inSync}}
	}
	well := view(1, 4, all...)
	for _, c := range []struct {
		name   string
		views  brokerViews
		leader int32
		inSync []int32
	}{
		{"all agree", brokerViews{1: well, 2: well, 3: well}, 1, all},
		{"the leader knows better", brokerViews{1: view(1, 4, 1, 3), 2: well, 3: well}, 1, []int32{1, 3}},
		{"a follower is still starting", brokerViews{1: well, 3: well}, 1, []int32{1, 3}},
		{"a follower has not reached the leader", brokerViews{1: well, 2: view(-1, -1), 3: well}, 1, []int32{1, 3}},
		{"the leader does not respond", brokerViews{2: well, 3: well}, 1, nil},
		{"the leader denies it", brokerViews{1: view(-1, -1), 2: well, 3: well}, -1, nil},
		{"there is a newer leader", brokerViews{1: well, 2: view(2, 5, 2, 3), 3: well}, 2, []int32{2, 3}},
	} {
		got := confirmPartition(kadm.PartitionDetail{Topic: "t", Leader: 1, Replicas: all, ISR: all}, c.views, c.views)
		if got.Leader != c.leader || !slices.Equal(got.ISR, c.inSync) {
			t.Errorf("%s: leader %d, in sync %v; want %d, %v", c.name, got.Leader, got.ISR, c.leader, c.inSync)
		}
	}
}
