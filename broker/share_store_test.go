package broker_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/share/delivery"
)

// shareKey creates a topic, and returns the key of its partition 0 in the group workers.
func shareKey(t *testing.T, s *brokertest.Server, admin *kadm.Client, topic string) delivery.Key {
	t.Helper()
	if err := s.EnsureTopic(t.Context(), topic, 1); err != nil {
		t.Fatal(err)
	}
	topics, err := admin.ListTopics(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	return delivery.Key{Group: "workers", Topic: topics[topic].ID}
}

// findShareCoordinator returns the node id of the share coordinator of key and the response's error, using
// FindCoordinator as Kafka's brokers do.
func findShareCoordinator(t *testing.T, c *kgo.Client, key string) (int32, error) {
	t.Helper()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKeys = 2, []string{key}
	reply, err := c.SeedBrokers()[0].Request(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	found := reply.(*kmsg.FindCoordinatorResponse).Coordinators[0]
	return found.NodeID, kerr.ErrorForCode(found.ErrorCode)
}

// Every broker can write and read share group state, wherever the share coordinator is, and the state survives the
// coordinator's failure. The state topic does not exist before the first share group.
func TestShareStateOutlivesItsCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client := client(t, c.Servers[0])
		admin := kadm.NewClient(client)
		key := shareKey(t, c.Servers[0], admin, "orders")
		if s, err := c.Servers[1].ShareStore().Summary(t.Context(), key); err != nil || s.Start != -1 {
			t.Errorf("before the first share group: %v, %v", s, err)
		}
		if topics, err := admin.ListTopicsWithInternal(t.Context()); err != nil || len(topics) != 1 {
			t.Errorf("topics %v, %v; want orders alone", topics.Names(), err)
		}
		if err := c.Servers[0].ShareStore().Initialize(t.Context(), key, 1, 0); err != nil {
			t.Fatal(err)
		}
		want, err := c.Servers[1].ShareStore().Read(t.Context(), key, 5)
		if err != nil {
			t.Fatal(err)
		}
		want.Complete = 1
		for round := range int64(2) {
			for i, s := range c.Servers {
				if s == nil {
					continue
				}
				offset := 10*round + 2*int64(i)
				b := delivery.Batch{First: offset, Last: offset, State: delivery.Acknowledged, Deliveries: 1}
				u := delivery.Update{Created: want.Created, StateEpoch: 1, LeaderEpoch: 5, Start: 0, Complete: 1, Batches: []delivery.Batch{b}}
				if err := s.ShareStore().Write(t.Context(), key, u); err != nil {
					t.Fatalf("broker %d, round %d: %v", i+1, round, err)
				}
				want.Batches = append(want.Batches, b)
			}
			if round > 0 {
				break
			}
			coordinator, err := findShareCoordinator(t, client, key.String())
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Kill(coordinator); err != nil {
				t.Fatal(err)
			}
		}
		for _, s := range c.Servers {
			if s == nil {
				continue
			}
			got, err := s.ShareStore().Read(t.Context(), key, 5)
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("broker %d: %v (-want +got)\n%s", s.NodeID(), err, diff)
			}
		}
	})
}

// The first ShareGroupHeartbeat in a cluster waits no longer than the creation of the share state topic takes, and then
// returns the member's partitions without an error.
func TestFirstShareGroupWaitsForItsTopic(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			many := map[string]string{"share.coordinator.state.topic.num.partitions": "50"}
			c := brokertest.StartCluster(t, brokers, brokertest.Options{Properties: many})
			client := client(t, c.Servers[0])
			key := shareKey(t, c.Servers[0], kadm.NewClient(client), "orders")
			if _, err := kadm.NewClient(client).FetchOffsets(t.Context(), key.Group); err != nil { // makes sure that the group coordinator exists
				t.Fatal(err)
			}
			began := time.Now()
			if err := c.Servers[0].EnsureTopic(t.Context(), "beside", 50); err != nil {
				t.Fatal(err)
			}
			usual := time.Since(began)
			joins := kmsg.NewPtrShareGroupHeartbeatRequest()
			joins.GroupID, joins.MemberID = key.Group, "anna"
			joins.SubscribedTopicNames = []string{"orders"}
			began = time.Now()
			joined, err := joins.RequestWith(t.Context(), client)
			took := time.Since(began)
			if err != nil || joined.ErrorCode != 0 || joined.Assignment == nil || len(joined.Assignment.TopicPartitions) != 1 {
				t.Errorf("%d brokers: %v, %+v; want the partition of orders", brokers, err, joined)
			}
			if took > usual+100*time.Millisecond {
				t.Errorf("%d brokers: the first member waited %v, but a topic like that takes %v", brokers, took, usual)
			}
		})
	}
}

// When the share coordinator is cut off from the other brokers, their writes reach its successor, and a read on the old
// coordinator fails with COORDINATOR_NOT_AVAILABLE.
func TestShareStateOfACoordinatorThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client := client(t, c.Servers[0])
		key := shareKey(t, c.Servers[0], kadm.NewClient(client), "orders")
		if err := c.Servers[0].ShareStore().Initialize(t.Context(), key, 1, 0); err != nil {
			t.Fatal(err)
		}
		known, err := c.Servers[0].ShareStore().Read(t.Context(), key, 5)
		if err != nil {
			t.Fatal(err)
		}
		coordinator, err := findShareCoordinator(t, client, key.String())
		if err != nil {
			t.Fatal(err)
		}
		old := c.Servers[coordinator-1]
		others := slices.DeleteFunc(slices.Clone(c.Servers), func(s *brokertest.Server) bool { return s == old })
		for _, s := range others {
			c.Network.Cut(brokertest.HostName(coordinator), brokertest.HostName(s.NodeID()))
			c.Network.Cut(brokertest.HostName(s.NodeID()), brokertest.HostName(coordinator))
		}
		for i, s := range others {
			u := delivery.Update{Created: known.Created, StateEpoch: 1, LeaderEpoch: 5, Start: int64(i + 1)}
			if err := s.ShareStore().Write(t.Context(), key, u); err != nil {
				t.Errorf("broker %d: %v", s.NodeID(), err)
			}
		}
		if got, err := old.ShareStore().Read(t.Context(), key, 5); !errors.Is(err, kerr.CoordinatorNotAvailable) {
			t.Errorf("the old coordinator answers %+v, %v", got, err)
		}
		c.Network.HealAll()
	})
}

// Reading share group state on a broker that finds no share coordinator fails with COORDINATOR_NOT_AVAILABLE after
// share.coordinator.write.timeout.ms.
func TestShareStateWithoutCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Properties: map[string]string{"share.coordinator.write.timeout.ms": "3000"}})
		key := shareKey(t, c.Servers[0], kadm.NewClient(client(t, c.Servers[0])), "orders")
		if err := c.Servers[0].ShareStore().Initialize(t.Context(), key, 1, 0); err != nil {
			t.Fatal(err)
		}
		for _, node := range []int32{2, 3} {
			if err := c.Kill(node); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // a leader without a majority resigns
		began := time.Now()
		_, err := c.Servers[0].ShareStore().Read(t.Context(), key, 1)
		// The last attempt may still be running when the timeout expires.
		if took := time.Since(began); !errors.Is(err, kerr.CoordinatorNotAvailable) || took < 3*time.Second || took > 4*time.Second {
			t.Errorf("%v after %v, want COORDINATOR_NOT_AVAILABLE after 3s to 4s", err, took)
		}
	})
}

// The topic __share_group_state is trimmed to the newest snapshot, and the state survives a restart.
func TestOldShareStateIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		often := map[string]string{"share.coordinator.snapshot.update.records.per.snapshot": "10"}
		s := brokertest.Start(t, brokertest.Options{Properties: often})
		admin := kadm.NewClient(client(t, s))
		key := shareKey(t, s, admin, "orders")
		if err := s.ShareStore().Initialize(t.Context(), key, 1, 0); err != nil {
			t.Fatal(err)
		}
		known, err := s.ShareStore().Read(t.Context(), key, 1)
		if err != nil {
			t.Fatal(err)
		}
		for i := range int64(100) {
			u := delivery.Update{Created: known.Created, StateEpoch: 1, LeaderEpoch: 1, Start: i}
			if err := s.ShareStore().Write(t.Context(), key, u); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(6 * time.Minute)
		starts, err := admin.ListStartOffsets(t.Context(), "__share_group_state")
		if err != nil {
			t.Fatal(err)
		}
		if start, _ := starts.Lookup("__share_group_state", 0); start.Offset != 99 {
			t.Errorf("the log starts at %d, want the newest snapshot at 99", start.Offset)
		}
		s = again(t, s)
		if state, err := s.ShareStore().Summary(t.Context(), key); err != nil || state.Start != 99 {
			t.Errorf("after a restart: %+v, %v; want start 99", state, err)
		}
	})
}

// If __share_group_state is deleted, all share group state is lost, and initializing a state recreates the topic.
func TestShareStateIsRecreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		admin := kadm.NewClient(client(t, s))
		key := shareKey(t, s, admin, "orders")
		for _, start := range []int64{7, 8} {
			if err := s.ShareStore().Initialize(t.Context(), key, 1, start); err != nil {
				t.Fatal(err)
			}
			if got, err := s.ShareStore().Read(t.Context(), key, 2); err != nil || got.Start != start {
				t.Errorf("%+v, %v; want start %d", got, err, start)
			}
			deleted, err := admin.DeleteTopics(t.Context(), "__share_group_state")
			if err != nil || deleted.Error() != nil {
				t.Fatal(err, deleted.Error())
			}
			if got, err := s.ShareStore().Summary(t.Context(), key); err != nil || got.Start != -1 {
				t.Errorf("after the topic was deleted: %+v, %v", got, err)
			}
		}
	})
}

func TestFindShareCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		older := kversion.Stable()
		older.SetMaxKeyVersion(int16(kmsg.FindCoordinator), 5)
		clients := map[int]*kgo.Client{5: client(t, s, kgo.MaxVersions(older)), 6: client(t, s)}
		id := "AAECAwQFBgcICQoLDA0ODw"
		for _, one := range []struct {
			version int
			key     string
			want    error
		}{
			{6, "workers:" + id + ":0", nil},
			{6, "team:workers:" + id + ":0", nil},
			{5, "workers:" + id + ":0", kerr.InvalidRequest},
			{6, " :" + id + ":0", kerr.InvalidRequest},
			{6, "workers:" + id + ":first", kerr.InvalidRequest},
			{6, "workers:orders:0", kerr.InvalidRequest},
			{6, "workers", kerr.InvalidRequest},
		} {
			if _, err := findShareCoordinator(t, clients[one.version], one.key); !errors.Is(err, one.want) {
				t.Errorf("%s, version %d: %v, want %v", one.key, one.version, err, one.want)
			}
		}
	})
}

// A share group whose state topic was deleted gets no more records, and continues once its offsets are reset.
func TestShareGroupWhoseStateIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, brokertest.Options{})
		producer := client(t, s)
		send(t, producer, "a", "b")
		resetShareGroup(t, producer, 0)
		worker := func() *kgo.Client { return client(t, s, kgo.ConsumeTopics("orders"), kgo.ShareGroup("workers")) }
		read := func(c *kgo.Client) (values []string) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			for _, r := range c.PollFetches(ctx).Records() {
				r.Ack(kgo.AckAccept)
				values = append(values, string(r.Value))
			}
			_ = c.FlushAcks(ctx) // a rejection shows in the next read
			return values
		}
		first := worker()
		if got := read(first); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("got %q", got)
		}
		if deleted, err := kadm.NewClient(producer).DeleteTopics(t.Context(), "__share_group_state"); err != nil || deleted.Error() != nil {
			t.Fatal(err, deleted.Error())
		}
		send(t, producer, "c")
		read(first) // the leader has the state in memory, but can no longer store a change of it
		if got := read(first); len(got) > 0 {
			t.Errorf("a group without a state gets %q", got)
		}
		first.Close()
		resetShareGroup(t, producer, 2)
		if got := read(worker()); !slices.Equal(got, []string{"c"}) {
			t.Errorf("after the offsets were reset: %q", got)
		}
	})
}

// resetShareGroup sets the start offset of the group workers on partition 0 of orders.
func resetShareGroup(t *testing.T, c *kgo.Client, offset int64) {
	t.Helper()
	r := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	r.GroupID = "workers"
	topic, partition := kmsg.NewAlterShareGroupOffsetsRequestTopic(), kmsg.NewAlterShareGroupOffsetsRequestTopicPartition()
	topic.Topic, partition.StartOffset = "orders", offset
	topic.Partitions = append(topic.Partitions, partition)
	r.Topics = append(r.Topics, topic)
	resp, err := r.RequestWith(t.Context(), c)
	if err == nil {
		err = errors.Join(kerr.ErrorForCode(resp.ErrorCode), kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	}
	if err != nil {
		t.Fatal(err)
	}
}
