package conformance

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicCreateCases = []Case{{
	ID:          "topic/create/1",
	Title:       "CreateTopics returns topic_id, num_partitions, replication_factor and configs; a repeat returns TOPIC_ALREADY_EXISTS",
	Requirement: "KIP-525, KIP-516; CreateTopics 7",
	Needs:       []Need{api(keyCreateTopics, 7)},
	Run: func(t *T) {
		tp := &topic{name: t.name("topic")}
		result := t.createTopic(tp.name, 3, 1, "retention.ms", "3600000")
		t.mustCode("CreateTopics", result.ErrorCode, codeNone)
		t.equal("partitions and replicas", fmt.Sprint(result.NumPartitions, result.ReplicationFactor), "3 1")
		t.equal("has an id", result.TopicID != [16]byte{}, true)
		t.record("configs", result.Configs != nil, "not null", fmt.Sprint(len(result.Configs)))
		retention := "not listed"
		for _, c := range result.Configs {
			if c.Name == "retention.ms" {
				retention = text(c.Value)
			}
		}
		t.equal("retention.ms", retention, "3600000")
		t.until("metadata", func() (string, bool) { return t.located(tp, 3) })
		t.equal("id in the metadata", tp.id, result.TopicID)
		t.code("CreateTopics once more", t.createTopic(tp.name, 3, 1).ErrorCode, codeTopicExists)
	},
}, {
	ID:          "topic/create/2",
	Title:       "CreateTopics rejects an invalid name, num_partitions, replication_factor or config",
	Requirement: "Topic.validate, ReplicationControlManager.createTopic",
	Run: func(t *T) {
		for _, name := range []string{"", ".", "..", "../../etc/x", "a b", "nul\x00", strings.Repeat("n", 250)} {
			t.code(fmt.Sprintf("name %.20q", name), t.createTopic(name, 1, 1).ErrorCode, codeInvalidTopic)
		}
		t.code("0 partitions", t.createTopic(t.name("topic"), 0, 1).ErrorCode, codeInvalidPartitions)
		t.code("-7 partitions", t.createTopic(t.name("topic"), -7, 1).ErrorCode, codeInvalidPartitions)
		t.code("99 replicas", t.createTopic(t.name("topic"), 1, 99).ErrorCode, codeInvalidReplication)
		config := t.createTopic(t.name("topic"), 1, 1, "no.such.config", "1")
		t.code("an unknown config", config.ErrorCode, codeInvalidConfig)
	},
}, {
	ID:          "topic/create/3",
	Title:       "CreatePartitions adds partitions, and returns INVALID_PARTITIONS unless the count increases",
	Requirement: "KIP-195",
	Needs:       []Need{api(keyCreatePartitions, 0)},
	Run: func(t *T) {
		tp := t.newTopic(2)
		t.fill(tp.at(1), 1)
		t.code("to 1", t.createPartitions(tp.name, 1), codeInvalidPartitions)
		t.code("to 2, as it is", t.createPartitions(tp.name, 2), codeInvalidPartitions)
		t.code("to 4", t.createPartitions(tp.name, 4), codeNone)
		t.until("metadata", func() (string, bool) { return t.located(tp, 4) })
		t.fill(tp.at(3), 2)
		t.equal("high watermark of the new one", t.highWatermark(tp.at(3)), 2)
		t.equal("high watermark of an old one", t.highWatermark(tp.at(1)), 1)
		t.code("of an unknown topic", t.createPartitions(t.name("ghost"), 4), codeUnknownTopicOrPartition)
	},
}, {
	ID:          "topic/create/4",
	Title:       "CreateTopics creates nothing with validate_only; a name listed twice gets INVALID_REQUEST, and the others are created",
	Requirement: "KIP-4, KIP-464; ReplicationControlManager.createTopics, ControllerApis.createTopics",
	Needs:       []Need{api(keyCreateTopics, 5)},
	Run: func(t *T) {
		create := func(only bool, names ...string) map[string]kmsg.CreateTopicsResponseTopic {
			var all []kmsg.CreateTopicsRequestTopic
			for _, name := range names {
				all = append(all, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1})
			}
			responses := map[string]kmsg.CreateTopicsResponseTopic{}
			for _, one := range t.createTopics(only, all...) {
				responses[one.Topic] = one
			}
			return responses
		}
		name, other := t.name("topic"), t.name("topic")
		judged := create(true, name)[name]
		t.code("to be judged", judged.ErrorCode, codeNone)
		t.record("partitions and replicas, by default", judged.NumPartitions > 0 && judged.ReplicationFactor > 0, "1 or more",
			fmt.Sprint(judged.NumPartitions, judged.ReplicationFactor))
		t.code("metadata", t.metadata(t.any(), name).ErrorCode, codeUnknownTopicOrPartition)
		twice := create(false, name, other, name)
		t.code("named twice", twice[name].ErrorCode, codeInvalidRequest)
		t.code("named once", twice[other].ErrorCode, codeNone)
		t.untilCode("metadata of the one", codeNone, func() int16 { return t.metadata(t.any(), other).ErrorCode })
		t.code("metadata of the other", t.metadata(t.any(), name).ErrorCode, codeUnknownTopicOrPartition)
		t.code("to be judged, though it is there", create(true, other)[other].ErrorCode, codeTopicExists)
	},
}, {
	ID:          "topic/create/5",
	Title:       "one CreateTopics can create names that differ only in '.' and '_'; a later one returns INVALID_TOPIC_EXCEPTION",
	Requirement: "Topic.hasCollision; ReplicationControlManager.validateNewTopicNames",
	Level:       Should,
	Run: func(t *T) {
		create := func(names ...string) (codes []int16) {
			var all []kmsg.CreateTopicsRequestTopic
			for _, name := range names {
				all = append(all, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
			}
			for _, one := range t.createTopics(false, all...) {
				codes = append(codes, one.ErrorCode)
			}
			return codes
		}
		name := t.name("topic")
		t.equal("together", fmt.Sprint(create(name+".a.b", name+"_a_b")), "[0 0]")
		t.equal("a third one later", fmt.Sprint(create(name+".a_b")), fmt.Sprint([]int16{codeInvalidTopic}))
	},
}, {
	ID:          "topic/create/6",
	Title:       "CreateTopics returns TOPIC_ALREADY_EXISTS for an existing topic, which keeps its records",
	Requirement: "ReplicationControlManager.createTopics",
	Needs:       []Need{api(keyCreateTopics, 0)},
	Run: func(t *T) {
		log := t.oneLog()
		t.fill(log, 1)
		t.code("CreateTopics once more", t.createTopic(log.topic.name, 1, 1).ErrorCode, codeTopicExists)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}}

// createPartitions sends CreatePartitions to raise a topic's partition count to count, and returns the error code.
func (t *T) createPartitions(name string, count int32) int16 {
	req := newest(t, kmsg.NewPtrCreatePartitionsRequest(), -1)
	req.TimeoutMillis = 10000
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: count}}
	resp := admin[*kmsg.CreatePartitionsResponse](t, req)
	return single(t, resp.Topics).ErrorCode
}
