package admin

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestStatusCountsWhatIsInTrouble(t *testing.T) {
	got, err := statusOf(kadm.Metadata{
		Cluster: "c", Controller: 2, Brokers: kadm.BrokerDetails{{NodeID: 1, Host: "a", Port: 9}, {NodeID: 2, Host: "b", Port: 9}},
		Topics: kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{
			0: {Topic: "orders", Partition: 0, Leader: 2, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}},
			1: {Topic: "orders", Partition: 1, Leader: -1, Replicas: []int32{3}, Err: kerr.LeaderNotAvailable},
			2: {Topic: "orders", Partition: 2, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{2, 1}},
		}}},
	})
	got.replicas = nil
	want := ClusterStatus{
		ClusterID: "c", Controller: 2, Partitions: 3, Leaderless: []string{"orders-1"}, UnderReplicated: []string{"orders-0", "orders-1"},
		Brokers: []clusterBroker{{ID: 1, Address: "a:9", Leaders: 1, Replicas: 2}, {ID: 2, Address: "b:9", Controller: true, Leaders: 1, Replicas: 2}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v, %v\nwant %+v", got, err, want)
	}
}

// addFenced and addQuorum extend the cluster status with the fenced brokers, and with each broker's role and lag in the
// metadata quorum.
func TestStatusTellsTheQuorum(t *testing.T) {
	s := ClusterStatus{Brokers: []clusterBroker{{ID: 1}, {ID: 3}}, replicas: map[int32]int{2: 4}}
	s.addFenced([]kmsg.DescribeClusterResponseBroker{{NodeID: 1}, {NodeID: 2, Host: "b", Port: 9, IsFenced: true}, {NodeID: 3}})
	s.addQuorum(kmsg.DescribeQuorumResponseTopicPartition{
		LeaderID:      3,
		CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 3, LogEndOffset: 10}, {ReplicaID: 2, LogEndOffset: -1}},
		Observers:     []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 1, LogEndOffset: 7}, {ReplicaID: 9}},
	})
	want := []clusterBroker{{ID: 1, Quorum: "observer", Lag: 3}, {ID: 2, Address: "b:9", Replicas: 4, Fenced: true, Quorum: "voter", Lag: -1}, {ID: 3, Quorum: "leader"}}
	if !reflect.DeepEqual(s.Brokers, want) {
		t.Errorf("got  %+v\nwant %+v", s.Brokers, want)
	}
}

// drainOf moves each replica of a broker to the least loaded broker that has no replica of the partition yet. It takes
// reassignments in progress into account, and fails if there are too few brokers.
func TestDrain(t *testing.T) {
	partition := func(i int32, replicas ...int32) kadm.PartitionDetail {
		return kadm.PartitionDetail{Topic: "orders", Partition: i, Replicas: replicas}
	}
	meta := kadm.Metadata{
		Brokers: kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}, {NodeID: 4}},
		Topics:  kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{0: partition(0, 3, 1), 1: partition(1, 1, 3), 2: partition(2, 1, 2)}}},
	}
	moves, held, err := drainOf(meta, nil, nil, 3)
	var want kadm.AlterPartitionAssignmentsReq
	want.Assign("orders", 0, []int32{4, 1})
	want.Assign("orders", 1, []int32{1, 2})
	if err != nil || held != 2 || !reflect.DeepEqual(moves, want) {
		t.Errorf("got  %v, %d, %v\nwant %v", moves, held, err, want)
	}
	// Partition 0 is already leaving broker 3. Partition 1 is moving from broker 2 to 3, so broker 2 can take it back.
	moving := kadm.Metadata{Brokers: meta.Brokers, Topics: kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{0: partition(0, 4, 1, 3), 1: partition(1, 3, 1, 4, 2)}}}}
	under := kadm.ListPartitionReassignmentsResponses{"orders": {
		0: {Replicas: []int32{4, 1, 3}, RemovingReplicas: []int32{3}},
		1: {Replicas: []int32{3, 1, 4, 2}, AddingReplicas: []int32{3}, RemovingReplicas: []int32{2}},
	}}
	moves, held, err = drainOf(moving, under, nil, 3)
	want = nil
	want.Assign("orders", 1, []int32{2, 1, 4})
	if err != nil || held != 2 || !reflect.DeepEqual(moves, want) {
		t.Errorf("while partitions move: got  %v, %d, %v\nwant %v", moves, held, err, want)
	}
	// The metadata is older than the reassignments: it lists neither broker 3 nor broker 2 as a replica.
	older := kadm.Metadata{Brokers: meta.Brokers, Topics: kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{0: partition(0, 1, 4), 1: partition(1, 1, 4)}}}}
	if again, held, err := drainOf(older, under, nil, 3); err != nil || held != 2 || !reflect.DeepEqual(again, moves) {
		t.Errorf("by metadata older than the moves: got  %v, %d, %v\nwant %v", again, held, err, moves)
	}
	meta.Brokers = meta.Brokers[:1]
	if _, held, err := drainOf(meta, nil, nil, 3); held != 2 || err == nil || !strings.Contains(err.Error(), "add a broker first") {
		t.Errorf("with one other broker: %d held, %v; want what to do", held, err)
	}
	if _, held, err := drainOf(meta, nil, nil, 9); held != 0 || err != nil {
		t.Errorf("a broker without replicas: %d held, %v", held, err)
	}
}

// Metadata that still lists the old and the new replica of a finished move does not make a drain add a replica.
func TestADrainKeepsTheReplicationFactor(t *testing.T) {
	var submitted kadm.AlterPartitionAssignmentsReq
	submitted.Assign("orders", 0, []int32{2})
	for _, c := range []struct {
		brokers  kadm.BrokerDetails
		replicas []int32
		moves    int
	}{
		{kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}, []int32{3}, 1},
		{kadm.BrokerDetails{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}}, []int32{2, 3}, 0},
		{kadm.BrokerDetails{{NodeID: 2}, {NodeID: 3}}, []int32{2, 3}, 0}, // nor fail for lack of a broker
	} {
		meta := kadm.Metadata{
			Brokers: c.brokers,
			Topics:  kadm.TopicDetails{"orders": {Partitions: kadm.PartitionDetails{0: {Topic: "orders", Replicas: c.replicas}}}},
		}
		moves, held, err := drainOf(meta, nil, submitted, 3)
		if err != nil || held != 1 || len(moves) != c.moves {
			t.Errorf("with the replicas %v: %v, %d held, %v; want %d moves", c.replicas, moves, held, err, c.moves)
		}
	}
}

func TestIsSameValue(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"0.5", "0.50"}: true, {"1.0", "1"}: true, {"true", "TRUE"}: true, {"compact,delete", "compact, delete"}: true,
		{"5000", "500"}: false, {"compact", "delete"}: false, {"0", ""}: false,
	} {
		if got := isSameValue(pair[0], pair[1]); got != want {
			t.Errorf("%q: %t, want %t", pair, got, want)
		}
	}
}

func TestARemovalMustLeaveAMajorityOfRunningVoters(t *testing.T) {
	for _, c := range []struct{ voters, running, want []int32 }{
		{[]int32{1, 2, 3}, []int32{1, 2, 3}, nil},
		{[]int32{1, 2, 3}, []int32{1, 3}, []int32{2}},
		{[]int32{1, 2, 3}, []int32{1, 2}, nil},    // broker 3 itself is down
		{[]int32{1, 2, 3}, []int32{1, 3, 4}, nil}, // broker 4 takes its vote
		{[]int32{1, 2, 4}, []int32{1, 3, 4}, nil}, // it has no vote
		{[]int32{1, 2, 3, 4, 5}, []int32{1, 2, 3, 4}, nil},
		{[]int32{1, 2, 3, 4, 5}, []int32{1, 2, 3, 6}, []int32{4, 5}},
		{[]int32{3}, []int32{3}, nil}, // the broker rejects that with its own reason
	} {
		if got := blockingVoters(c.voters, c.running, 3); !slices.Equal(got, c.want) {
			t.Errorf("voters %v, running %v: %v, want %v", c.voters, c.running, got, c.want)
		}
	}
}
