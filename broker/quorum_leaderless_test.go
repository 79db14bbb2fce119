package broker_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestDescribeQuorumWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		for _, node := range []int32{1, 2} {
			if err := c.Kill(node); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // virtual time, in which broker 3 notices that the others are gone
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		resp, err := req.RequestWith(t.Context(), client(t, c.Servers[2]).SeedBrokers()[0])
		if err != nil {
			t.Fatal(err)
		}
		p := resp.Topics[0].Partitions[0]
		if p.ErrorCode != kerr.NotLeaderForPartition.Code || p.ErrorMessage == nil {
			t.Fatalf("got %+v, want NOT_LEADER_OR_FOLLOWER with a message", p)
		}
		if !strings.Contains(*p.ErrorMessage, "metadata") || strings.Contains(*p.ErrorMessage, "%!") {
			t.Errorf("the message is %q", *p.ErrorMessage)
		}
	})
}
