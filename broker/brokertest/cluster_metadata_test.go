package brokertest_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// Metadata lists only live brokers, and names no dead broker as a leader.
func TestMetadataLeavesOutDeadBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		admin := kadm.NewClient(clusterClient(t, c))
		if _, err := admin.CreateTopic(t.Context(), 3, -1, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		for _, all := range []bool{true, false} {
			for node := int32(1); node <= 3; node++ {
				if c.Servers[node-1] == nil {
					continue
				}
				meta := metadataOf(t, c, node)
				if want := 3; all && len(meta.Brokers) != want {
					t.Errorf("node %d names the brokers %v, want %d", node, meta.Brokers.NodeIDs(), want)
				}
				if !all && slices.Contains(meta.Brokers.NodeIDs(), 2) {
					t.Errorf("node %d names broker 2, which is gone, among %v", node, meta.Brokers.NodeIDs())
				}
				for _, p := range meta.Topics["orders"].Partitions {
					if !slices.Contains(meta.Brokers.NodeIDs(), p.Leader) {
						t.Errorf("node %d: partition %d is led by %d, want one of %v", node, p.Partition, p.Leader, meta.Brokers.NodeIDs())
					}
				}
			}
			if all {
				if err := c.Kill(2); err != nil {
					t.Fatal(err)
				}
				time.Sleep(3 * time.Second)
			}
		}
	})
}

// A broker that is partitioned from the others still lists them, so that its clients can find the leaders.
func TestAnIsolatedBrokerNamesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		for range 3 {
			if got := metadataOf(t, c, 1).Brokers.NodeIDs(); len(got) != 3 {
				t.Errorf("it names the brokers %v, want all three", got)
			}
			cutOff(c, 1)
			time.Sleep(10 * time.Second)
		}
	})
}

// As soon as CreateTopics has responded, every broker knows the leaders, which are the first replicas. A restarted
// broker knows the leaders too.
func TestLeadersOfANewTopicAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		admin := kadm.NewClient(clusterClient(t, c))
		began := time.Now()
		for _, topic := range []string{"orders", "payments"} {
			if _, err := admin.CreateTopic(t.Context(), 30, -1, nil, topic); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 500*time.Millisecond { // each lost election adds some 60 ms; one that waits for raft's timeout takes seconds
			t.Errorf("two topics took %v, want 500ms", took)
		}
		known := func(when string, node int32) {
			t.Helper()
			for topic, detail := range metadataOf(t, c, node).Topics {
				if len(detail.Partitions) != 30 {
					t.Errorf("%s node %d knows %d partitions of %s, want 30", when, node, len(detail.Partitions), topic)
				}
				for _, p := range detail.Partitions {
					if p.Leader < 0 || when == "at first" && p.Leader != p.Replicas[0] {
						t.Errorf("%s node %d: %s-%d of %v is led by %d", when, node, topic, p.Partition, p.Replicas, p.Leader)
					}
				}
			}
		}
		for node := int32(1); node <= 3; node++ {
			known("at first", node)
		}
		for node := int32(1); node <= 3; node++ {
			if err := c.Kill(node); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if err := c.Start(t.Context(), node); err != nil {
				t.Fatal(err)
			}
			known("after its restart", node)
		}
	})
}

// A broker knows the leaders and coordinators even of partitions of which it has no replica.
func TestMetadataOfPartitionsElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 5, brokertest.Options{})
		client := clusterClient(t, c)
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 5, 3, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		kadm.NewClient(client).FindGroupCoordinators(t.Context(), "a") // creates the offsets topic
		time.Sleep(3 * time.Second)
		for node := int32(1); node <= 5; node++ {
			for _, p := range metadataOf(t, c, node).Topics["orders"].Partitions {
				if p.Err != nil || !slices.Contains(p.Replicas, p.Leader) || p.LeaderEpoch < 0 || len(p.ISR) != 3 {
					t.Errorf("node %d: partition %d of %v is led by %d in epoch %d, in sync %v, %v", node, p.Partition, p.Replicas, p.Leader, p.LeaderEpoch, p.ISR, p.Err)
				}
			}
			alone := clusterClient(t, c, kgo.SeedBrokers(c.Addresses()[node-1]))
			found := kadm.NewClient(alone).FindGroupCoordinators(t.Context(), "a", "b", "c")
			for _, one := range found {
				if one.Err != nil {
					t.Errorf("asked at node %d: coordinator of %s: %v, %s", node, one.Name, one.Err, one.ErrMessage)
				}
			}
		}
	})
}

// metadataOf requests the metadata from the given broker.
func metadataOf(t *testing.T, c *brokertest.Cluster, node int32) kadm.Metadata {
	t.Helper()
	client := clusterClient(t, c, kgo.SeedBrokers(c.Addresses()[node-1]))
	defer client.Close()
	meta, err := kadm.NewClient(client).Metadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return meta
}

// Each broker names the leader while the disk of the first replica fails: that broker itself, and broker 4, which has no replica.
func TestEachBrokerNamesTheLeaderBesideAnOfflineReplica(t *testing.T) {
	inScene(t, 4, []int32{1, 2, 3}, func(s *scene) {
		s.write("a", 1)
		s.Faults(1).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.EIO})
		leader := s.write("b", 1, 2, 3)
		named := func(node int32) int32 {
			time.Sleep(100 * time.Millisecond)
			resp, err := s.ask(node, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}})
			s.must(err)
			return resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader
		}
		time.Sleep(5 * time.Second) // from now on, the replica is opened every 2 s
		for range 10 {
			if got := named(4); got != leader {
				s.Errorf("broker 4 names the leader %d, want %d", got, leader)
			}
			if got := []int32{named(1), named(1)}; !slices.Contains(got, leader) { // a replica that has just opened knows none
				s.Errorf("broker 1 names the leaders %v, want %d", got, leader)
			}
		}
		s.Faults(1).SetRules()
		s.judge()
	})
}

// A broker whose replica of the transaction log is offline still finds the coordinator. It needs that for each transaction on the
// partitions that it leads.
func TestABrokerFindsTheCoordinatorBesideItsOfflineReplica(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		s.create(1, "__transaction_state", 2, 3, 1)
		s.Faults(1).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.EIO})
		begin := kmsg.NewPtrInitProducerIDRequest()
		begin.TransactionalID, begin.TransactionTimeoutMillis = new("tx"), 60_000
		resp, err := s.ask(2, begin)
		s.must(err)
		s.must(kerr.ErrorForCode(resp.(*kmsg.InitProducerIDResponse).ErrorCode))
		named := func() int32 {
			time.Sleep(100 * time.Millisecond)
			resp, err := s.ask(1, &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{"tx"}})
			s.must(err)
			return resp.(*kmsg.FindCoordinatorResponse).Coordinators[0].NodeID
		}
		time.Sleep(5 * time.Second) // from now on, the replica is opened every 2 s
		for range 10 {
			if got := []int32{named(), named()}; !slices.Contains(got, 2) { // a replica that has just opened knows none
				s.Errorf("broker 1 names the coordinators %v, want 2", got)
			}
		}
		s.Faults(1).SetRules()
	})
}

// A broker that has no connection to the controller keeps a change until it can send it. It has not timed out yet.
func TestAChangeWaitsForAConnectionToTheController(t *testing.T) {
	for killed := int32(1); killed <= 3; killed++ {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 3, brokertest.Options{})
			asked := clusterClient(t, c).Broker(int(killed%3 + 1))
			if _, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), asked); err != nil {
				t.Fatal(err)
			}
			if err := c.Kill(killed); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			request := kmsg.NewPtrCreateTopicsRequest()
			request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: 1, ReplicationFactor: 2}}
			response, err := request.RequestWith(t.Context(), asked)
			if err == nil {
				err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
			}
			if err != nil {
				t.Errorf("right after broker %d was killed: %v", killed, err)
			}
		})
	}
}
