package leaders

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cluster responds as one whose topic Groups has one partition, unless epoch is 0.
type cluster struct {
	leader, epoch       int32
	isHidden, hasFenced bool
}

func (c *cluster) Request(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
	metadata, ok := request.(*kmsg.MetadataRequest)
	if !ok {
		return &kmsg.DescribeClusterResponse{Brokers: []kmsg.DescribeClusterResponseBroker{{NodeID: 3, IsFenced: c.hasFenced}}}, nil
	}
	topic := kmsg.MetadataResponseTopic{Topic: new(Groups)}
	switch {
	case c.epoch > 0 && !c.isHidden:
		topic.Partitions = []kmsg.MetadataResponseTopicPartition{{Leader: c.leader, LeaderEpoch: c.epoch}}
	case metadata.Topics == nil:
		return new(kmsg.MetadataResponse), nil
	case c.isHidden:
		topic.ErrorCode = kerr.TopicAuthorizationFailed.Code
	default:
		topic.ErrorCode = kerr.UnknownTopicOrPartition.Code
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{topic}}, nil
}

func TestListNamesWhatMayBeMissing(t *testing.T) {
	const none, lacks, changed = "<nil>", "__consumer_offsets-0 has no leader", "a leader of __consumer_offsets has changed meanwhile"
	led, hidden := cluster{leader: 3, epoch: 1}, cluster{leader: -1, epoch: 2, isHidden: true, hasFenced: true}
	for name, c := range map[string]struct {
		before, after cluster
		want          string
	}{
		"nothing changes":          {led, led, none},
		"the leader comes late":    {cluster{leader: -1, epoch: 1}, led, lacks},
		"the leader goes":          {led, cluster{leader: -1, epoch: 2}, changed},
		"the leader returns":       {led, cluster{leader: 3, epoch: 3}, changed},
		"there is no topic":        {cluster{hasFenced: true}, cluster{hasFenced: true}, none},
		"the topic is hidden":      {cluster{isHidden: true}, cluster{isHidden: true}, none},
		"so is the fenced replica": {hidden, hidden, "broker 3 is fenced, and this user may not describe __consumer_offsets"},
	} {
		state := c.before
		gap, err := List(t.Context(), &state, Groups, func() error {
			state = c.after
			return nil
		})
		if err != nil || fmt.Sprint(gap) != c.want {
			t.Errorf("%s: %v, %v; want %s", name, gap, err, c.want)
		}
	}
}
