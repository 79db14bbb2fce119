package brokertest_test

import (
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// queueBehindFetch sends a Fetch that waits for the topic orders, and behind it a Metadata request that may create that topic.
// padding is the size of a further request between them.
func queueBehindFetch(t *testing.T, c *brokertest.Cluster, padding int) net.Conn {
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
	filler := &kmsg.DescribeGroupsRequest{Groups: make([]string, padding/2)}
	metadata := &kmsg.MetadataRequest{Version: 4, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	conn, err := s.Dial(t.Context(), "tcp", s.Address())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	for i, r := range []kmsg.Request{fetch, filler, metadata} {
		if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, r, int32(i))); err != nil {
			t.Fatal(err)
		}
	}
	<-time.After(time.Millisecond)
	return conn
}

func TestResetDiscardsTheRequestsOfAClosedClient(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		for _, padding := range []int{0, 3000} {
			for _, closes := range []bool{true, false} {
				conn := queueBehindFetch(t, c, padding)
				if closes { // only the sending side, because the in-memory network fails a write to a closed connection at once
					if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
						t.Fatal(err)
					}
				}
				if err := c.Reset(t.Context()); err != nil {
					t.Fatal(err)
				}
				<-time.After(5 * time.Second)
				topics, err := kadm.NewClient(clusterClient(t, c)).ListTopics(t.Context())
				if err != nil || topics.Has("orders") == closes {
					t.Errorf("closed %v, padding %d: the topics are %v, %v", closes, padding, topics.Names(), err)
				}
				reset(t, c)
			}
		}
	})
}
