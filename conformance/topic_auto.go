package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicAutoCases = []Case{{
	ID:          "topic/auto/1",
	Title:       "Metadata v4+ creates a missing topic only with allow_auto_topic_creation; older versions always create it",
	Requirement: "KIP-204, auto.create.topics.enable; MetadataRequest.allowAutoTopicCreation",
	Level:       Observed,
	Run: func(t *T) {
		name := t.name("topic")
		for range 2 {
			t.code("not allowed", t.mayCreate(-1, name, false).ErrorCode, codeUnknownTopicOrPartition)
		}
		for version, name := range map[int16]string{-1: name, 3: t.name("topic")} {
			t.topics = append(t.topics, &topic{name: name})
			t.until("the topic is there", func() (string, bool) {
				one := t.mayCreate(version, name, true)
				return fmt.Sprint(codeName(one.ErrorCode), len(one.Partitions)), one.ErrorCode == codeNone && len(one.Partitions) > 0
			})
		}
		t.code("a name that cannot be", t.mayCreate(-1, "a b", true).ErrorCode, codeInvalidTopic)
	},
}, {
	ID:          "topic/auto/2",
	Title:       "the Metadata request that auto-creates a topic returns UNKNOWN_TOPIC_OR_PARTITION, also for a topic just deleted",
	Requirement: "auto.create.topics.enable; AutoTopicCreationManager.createTopics",
	Level:       Should,
	Needs:       []Need{api(keyDeleteTopics, 0)},
	Run: func(t *T) {
		tp := t.newTopic(1)
		t.code("DeleteTopics", t.deleteTopic(tp), codeNone)
		t.gone(tp)
		for what, name := range map[string]string{"a deleted topic": tp.name, "a new topic": t.name("topic")} {
			t.topics = append(t.topics, &topic{name: name})
			t.code("first answer for "+what, t.mayCreate(-1, name, true).ErrorCode, codeUnknownTopicOrPartition)
			t.untilCode("the topic is there", codeNone, func() int16 { return t.mayCreate(-1, name, true).ErrorCode })
		}
	},
}}

// mayCreate requests the metadata of a topic at the given version, with AllowAutoTopicCreation set to allow, and
// returns the topic's result.
func (t *T) mayCreate(version int16, name string, allow bool) kmsg.MetadataResponseTopic {
	req := newest(t, kmsg.NewPtrMetadataRequest(), version)
	req.AllowAutoTopicCreation = allow
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	resp := rpc[*kmsg.MetadataResponse](t, t.any(), req)
	return single(t, resp.Topics)
}
