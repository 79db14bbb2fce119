package brokertest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// storedEpoch writes a record to t-0, and returns the leader epoch with which it is stored.
func storedEpoch(t *testing.T, c *brokertest.Cluster) int32 {
	t.Helper()
	produceOne(t, clusterClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner())), "a")
	records, err := c.Records(t.Context(), "t", 1)
	if err != nil {
		t.Fatal(err)
	}
	return records[len(records)-1].LeaderEpoch
}

func restartAll(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	for node := range int32(len(c.Servers)) {
		mustSucceed(t, c.Kill(node+1))
	}
	mustSucceed(t, c.StartAll(t.Context()))
}

// librdkafka ignores the metadata of a topic whose leader epoch has fallen, even if the topic is a new one.
func TestLeaderEpochsRiseAcrossAReset(t *testing.T) {
	for _, step := range []struct {
		name     string
		brokers  int
		rule     string
		restarts bool
	}{
		{"kill of the only broker", 1, "kill topic=t for=1s", false},
		{"kill of the only broker, and a restart", 1, "kill topic=t for=1s", true},
		{"kill", 3, "kill topic=t for=5s", false},
		{"kill, and a restart", 3, "kill topic=t for=5s", true},
		{"isolate", 3, "isolate topic=t for=15s", false},
		{"isolate until the reset", 3, "isolate topic=t", false},
	} {
		t.Run(step.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := brokertest.StartCluster(t, step.brokers, brokertest.Options{})
				seen := int32(0)
				for round := range 3 {
					newTopic(t, c)
					listed := listedEpoch(t, c) // the only broker has no files for it yet
					first := storedEpoch(t, c)
					if listed <= seen || first != listed {
						t.Fatalf("round %d: t is listed with the epoch %d, and stores %d; want one above %d", round, listed, first, seen)
					}
					c.Fault(t, step.rule)
					time.Sleep(20 * time.Second)
					if seen = listedEpoch(t, c); seen <= first {
						t.Fatalf("round %d: the fault has left the epoch at %d", round, seen)
					}
					mustSucceed(t, c.Reset(t.Context()), c.StartAll(t.Context())) // which renews c.Servers
					if step.restarts {
						restartAll(t, c)
					}
				}
			})
		})
	}
}

// listedEpoch returns the highest leader epoch of t-0 that a broker lists.
func listedEpoch(t *testing.T, c *brokertest.Cluster) (highest int32) {
	t.Helper()
	for _, address := range c.Addresses() {
		request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
		response, err := request.RequestWith(t.Context(), clusterClient(t, c, kgo.SeedBrokers(address)).SeedBrokers()[0])
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range response.Topics[0].Partitions { // none at a broker that has just returned
			highest = max(highest, p.LeaderEpoch)
		}
	}
	return highest
}

func TestAResetCoversTheEpochsOfAStoppedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Properties: map[string]string{
			"default.replication.factor": "1", "min.insync.replicas": "1",
		}})
		newTopic(t, c)
		storedEpoch(t, c)
		only := c.Servers[0].Leader(t.Context(), "t", 0)
		mustSucceed(t, c.Kill(only), c.Start(t.Context(), only))
		seen := storedEpoch(t, c)
		mustSucceed(t, c.Kill(only))
		time.Sleep(5 * time.Second) // it may have been the controller
		mustSucceed(t, c.Reset(t.Context()), c.StartAll(t.Context()))
		newTopic(t, c)
		if now := storedEpoch(t, c); now <= seen {
			t.Errorf("the epoch is %d after the reset, and was %d before", now, seen)
		}
	})
}

// Clients that stay connected then need not look for a new leader. A deletion lets the epoch fall, as it does on Kafka.
func TestOnlyAResetAfterAnElectionRaisesTheFirstEpoch(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		newTopic(t, c)
		first := storedEpoch(t, c)
		reset(t, c)
		newTopic(t, c)
		if now := storedEpoch(t, c); now != first {
			t.Errorf("a reset has moved the epoch from %d to %d", first, now)
		}
		restartAll(t, c)
		if now := storedEpoch(t, c); now <= first {
			t.Fatalf("a restart has left the epoch at %d", now)
		}
		if _, err := kadm.NewClient(clusterClient(t, c)).DeleteTopic(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		newTopic(t, c)
		if now := storedEpoch(t, c); now != first {
			t.Errorf("a deletion has moved the epoch from %d to %d", first, now)
		}
	})
}
