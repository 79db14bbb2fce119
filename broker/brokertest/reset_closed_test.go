package brokertest_test

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// queueBehindFetch sends a Fetch that waits for the topic orders, and behind it a Metadata request that may create that topic.
func queueBehindFetch(t *testing.T, c *brokertest.Cluster) net.Conn {
	s := c.Servers[len(c.Servers)-1] // the first one performs the reset
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{s.NodeID()}}},
	}}
	if created, err := create.RequestWith(t.Context(), clusterClient(t, c)); err != nil || created.Topics[0].ErrorCode != 0 {
		t.Fatalf("%+v, %v", created, err)
	}
	fetch, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	fetch.Version, fetch.MinBytes, fetch.MaxWaitMillis = 4, 1, 60000
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	metadata := &kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	conn, err := s.Dial(t.Context(), "tcp", s.Address())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	for i, r := range []kmsg.Request{fetch, metadata} {
		if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, r, int32(i))); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(10 * time.Millisecond)
	return conn
}

func TestResetDiscardsOnlyTheRequestsOfAClosedClient(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		for _, closes := range []string{"before", "after", "never"} {
			conn := queueBehindFetch(t, c)
			closeIf := func(when string) { // only the sending side, because the in-memory network fails a write to a closed one at once
				if closes == when {
					if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
						t.Fatal(err)
					}
				}
				synctest.Wait()
			}
			closeIf("before")
			if err := c.Reset(t.Context()); err != nil {
				t.Fatal(err)
			}
			closeIf("after")
			<-time.After(5 * time.Second)
			topics, err := kadm.NewClient(clusterClient(t, c)).ListTopics(t.Context())
			if err != nil || topics.Has("orders") == (closes == "before") {
				t.Errorf("the client closes %s the reset: the topics are %v, %v", closes, topics.Names(), err)
			}
			reset(t, c)
		}
	})
}
