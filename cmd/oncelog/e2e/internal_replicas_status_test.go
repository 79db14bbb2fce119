package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
)

func TestClusterStatusPlansTheMissingReplicasOfAnInternalTopic(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--brokers", "3", "--topic", "orders:1", "--set", "offsets.topic.num.partitions=1")
	dev.run("", "group", "seek", "billing", "orders", "--to", "start")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(dev.Bootstrap, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	// reassign moves a partition, and returns the first status in which all replicas are in sync, and so many topics are short.
	reassign := func(topic string, partition int32, replicas []int32, short int) (s admin.ClusterStatus) {
		results, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(),
			kadm.AlterPartitionAssignmentsReq{topic: {partition: replicas}})
		if err != nil || results.Error() != nil {
			t.Fatal(err, results.Error())
		}
		var next admin.ClusterStatus
		untilLed(t, dev.process, &next, func() bool {
			s, next = next, admin.ClusterStatus{} // decoding keeps the fields that the output omits
			return len(s.TooFewReplicas) == short && len(s.UnderReplicated) == 0
		}, "cluster", "status")
		return s
	}
	plan := reassign("__consumer_offsets", 0, []int32{2}, 1).Reassignment.Partitions
	if len(plan) != 1 || len(plan[0].Replicas) != 3 || plan[0].Replicas[0] != 2 {
		t.Fatalf("the plan is %v, want two more replicas", plan)
	}
	first, _, _ := strings.Cut(dev.Bootstrap, ",")
	var out string
	for began := time.Now(); !strings.Contains(out, "too few replicas: __consumer_offsets (1 of 3)\n"); {
		if time.Since(began) > hangs {
			t.Fatalf("the topic is not named:\n%s", out)
		}
		out = dev.run("", "cluster", "status") // another broker may not have learned of the move yet
	}
	if !strings.Contains(out, "kafka-reassign-partitions --bootstrap-server "+first) {
		t.Errorf("no command adds the replicas:\n%s", out)
	}
	reassign(plan[0].Topic, plan[0].Partition, plan[0].Replicas, 0)
}
