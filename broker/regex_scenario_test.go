package broker_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// subscribe joins a new consumer group that subscribes to a regular expression, for the scenario command "match". It
// returns the assigned non-internal topics, sorted and separated by spaces, or "no topic", or the name of the error.
func subscribe(t *testing.T, c *kgo.Client, expression string) string {
	s := groupScenario{T: t, c: c}
	_, names := s.topicIDs()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.SubscribedTopicRegex = "match "+expression, "a", &expression
	req.RebalanceTimeoutMillis, req.Topics = 30_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp := answered(t, c, req, new(kmsg.ConsumerGroupHeartbeatResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	time.Sleep(300 * time.Millisecond) // the topics are resolved after the response; in a bubble this takes no time
	again := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	again.Group, again.MemberID, again.MemberEpoch = req.Group, req.MemberID, resp.MemberEpoch
	resp = answered(t, c, again, new(kmsg.ConsumerGroupHeartbeatResponse))
	var topics []string
	if resp.Assignment != nil {
		for _, topic := range resp.Assignment.Topics {
			if name := names[topic.TopicID]; !strings.HasPrefix(name, "__") {
				topics = append(topics, name)
			}
		}
	}
	slices.Sort(topics)
	if len(topics) == 0 {
		return "no topic"
	}
	return strings.Join(topics, " ")
}
