package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var deadLetterTopicCases = []Case{{
	ID:          "deadletter/topic/1",
	Title:       "a dead letter's partition is the source partition modulo the dead-letter topic's partition count",
	Requirement: "KIP-1191; ShareGroupDLQStateManager.populateDLQTopicData",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		source, dead := t.together(4), t.deadLetterTopic(2)
		c := t.shareConsumer(t.deadLetterGroup(dead.name), source)
		for _, index := range []int32{3, 2} {
			log := source.at(index)
			t.store(log, 1)
			t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 1)")
			c.reject(log, 0, 0)
			l := single(t, t.letters(dead.at(index%2), 1))
			t.equal(fmt.Sprintf("source of the dead letter in partition %d", index%2), l.header("partition"), index)
		}
	},
}, {
	ID:          "deadletter/topic/2",
	Title:       "two groups can share a dead-letter topic, and each writes a dead letter of its own for the same record",
	Requirement: "KIP-1191; __dlq.errors.group",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		log, dead, first := t.withDeadLetters(1)
		first.reject(log, 0, 0)
		t.equal("group of the first dead letter", t.letters(dead, 1)[0].header("group"), first.group)
		second := t.shareConsumer(t.deadLetterGroup(dead.topic.name), log.topic)
		t.equal("records of the second group", second.take(log, shareFetch{}), "0-0 (delivery 1)")
		second.reject(log, 0, 0)
		t.equal("group of the second dead letter", t.letters(dead, 2)[1].header("group"), second.group)
	},
}, {
	ID:          "deadletter/topic/3",
	Title:       "a dead letter reaches a topic that another broker leads",
	Requirement: "KIP-1191; ShareGroupDLQStateManager",
	Needs:       shareGroups2(Need{Brokers: 3}),
	Run: func(t *T) {
		nodes := t.cluster.nodes()
		log, dead := t.assigned(nodes[:1]).at(0), &topic{name: t.deadLetterTopicName()}
		t.makeAssigned(dead, nodes[1:3])
		t.acceptDeadLetters(dead)
		t.store(log, 1)
		c := t.shareConsumer(t.deadLetterGroup(dead.name, deadLetterCopy, "true"), log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 1)")
		c.reject(log, 0, 0)
		t.equal("the dead letter", single(t, t.letters(dead.at(0), 1)).content(), `key null, value "0"`)
	},
}, {
	ID:          "deadletter/topic/4",
	Title:       "a topic without errors.deadletterqueue.group.enable gets no dead letters, and the rejection still succeeds",
	Requirement: "KIP-1191; ShareGroupDLQStateManager.validateDlqTopic",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		dead := &topic{name: t.deadLetterTopicName()}
		t.makeTopic(dead, 1)
		t.rejectInVain(dead.name)
		t.equal("records in the topic", t.highWatermark(dead.at(0)), 0)
	},
}, {
	ID:          "deadletter/topic/5",
	Title:       "a topic whose name lacks errors.deadletterqueue.topic.name.prefix gets no dead letters; the rejection succeeds",
	Requirement: "KIP-1191; errors.deadletterqueue.topic.name.prefix",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		prefix, dead := t.brokerConfig(t.any(), deadLetterPrefix), t.newTopic(1, deadLetterEnable, "true")
		if strings.HasPrefix(dead.name, prefix) {
			t.skipf("needs a %s that the suite's topics do not have; it is %q", deadLetterPrefix, prefix)
		}
		t.rejectInVain(dead.name)
		t.equal("records in the topic", t.highWatermark(dead.at(0)), 0)
	},
}, {
	ID:          "deadletter/topic/6",
	Title:       "by default the broker does not create a missing dead-letter topic, and the rejection still succeeds",
	Requirement: "KIP-1191; errors.deadletterqueue.auto.create.topics.enable",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		if t.brokerConfig(t.any(), deadLetterAutoCreate) != "false" {
			t.skipf("needs %s=false", deadLetterAutoCreate)
		}
		dead := &topic{name: t.deadLetterTopicName()}
		t.topics = append(t.topics, dead) // in case the broker creates it
		t.rejectInVain(dead.name)
		t.code("metadata of the topic", t.metadata(t.any(), dead.name).ErrorCode, codeUnknownTopicOrPartition)
	},
}}

// acceptDeadLetters makes an existing topic a dead-letter topic, and waits until all brokers have the setting.
func (t *T) acceptDeadLetters(tp *topic) {
	t.mustCode(deadLetterEnable, t.alterConfig(tp, deadLetterEnable, kmsg.IncrementalAlterConfigOpSet, "true"), codeNone)
	for _, node := range t.cluster.nodes() {
		t.untilEqual(deadLetterEnable, "true", func() any {
			found := t.describeConfigsAt(node, false, kmsg.ConfigResourceTypeTopic, tp.name, []string{deadLetterEnable})
			return text(single(t, found.Configs).Value)
		})
	}
}

// rejectInVain rejects a record in a new share group whose dead-letter topic cannot be used, and checks that the
// rejection succeeds and the group gets the next record. It then gives the broker a second for the dead letter that it
// must not write.
func (t *T) rejectInVain(deadLetterTopic string) {
	log := t.oneLog()
	t.store(log, 1)
	c := t.shareConsumer(t.deadLetterGroup(deadLetterTopic), log.topic)
	t.equal("records", c.take(log, shareFetch{}), "0-0 (delivery 1)")
	c.reject(log, 0, 0)
	t.store(log, 1)
	t.equal("records after another is written", c.take(log, shareFetch{}), "1-1 (delivery 1)")
	t.code("accept", c.accept(log, 1, 1), codeNone)
	t.equal("records a second later", c.fetch(log, shareFetch{wait: 1000}), "nothing")
	t.observe("the group's lag", fmt.Sprint(t.shareOffset(c.group, log).Lag))
}

var deadLetterConfigCases = []Case{{
	ID:          "deadletter/config/1",
	Title:       "the topic setting errors.deadletterqueue.group.enable is a boolean, and false by default",
	Requirement: "KIP-1191; LogConfig",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		tp := t.newTopic(1)
		value, source := t.topicConfig(tp, deadLetterEnable)
		t.equal("value and source", fmt.Sprint(value, " ", source), "false DEFAULT_CONFIG")
		t.code("another word", t.alterConfig(tp, deadLetterEnable, kmsg.IncrementalAlterConfigOpSet, "yes"), codeInvalidConfig)
		t.code("a new topic with another word", t.createTopic(t.name("topic"), 1, 1, deadLetterEnable, "yes").ErrorCode, codeInvalidConfig)
		t.acceptDeadLetters(tp)
	},
}, {
	ID:          "deadletter/config/2",
	Title:       "by default, errors.deadletterqueue.topic.name is empty and errors.deadletterqueue.copy.record.enable is false",
	Requirement: "KIP-1191; GroupConfig",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		group := t.newGroup()
		for _, one := range [][2]string{{deadLetterName, ""}, {deadLetterCopy, "false"}} {
			found := t.describeConfigs(false, kmsg.ConfigResourceTypeGroupConfig, group, []string{one[0]})
			t.mustCode("DescribeConfigs", found.ErrorCode, codeNone)
			c := single(t, found.Configs)
			t.equal(one[0], fmt.Sprintf("%q %v", text(c.Value), c.Source), fmt.Sprintf("%q DEFAULT_CONFIG", one[1]))
		}
		t.code("copying with another word than true or false", t.configureGroup(group, deadLetterCopy, "yes"), codeInvalidConfig)
	},
}, {
	ID:          "deadletter/config/3",
	Title:       "setting errors.deadletterqueue.topic.name returns INVALID_CONFIG for a leading __, but not for a missing topic",
	Requirement: "KIP-1191; GroupConfig.validate",
	Needs:       shareGroups2(),
	Run: func(t *T) {
		group := t.newGroup()
		t.code("a name with two underscores", t.configureGroup(group, deadLetterName, "__"+t.name("topic")), codeInvalidConfig)
		t.code("a topic that does not exist", t.configureGroup(group, deadLetterName, t.deadLetterTopicName()), codeNone)
		t.code("a name without the prefix", t.configureGroup(group, deadLetterName, t.name("topic")), codeNone)
		t.code("an empty name", t.configureGroup(group, deadLetterName, ""), codeNone)
	},
}, {
	ID:          "deadletter/config/4",
	Title:       "changing errors.deadletterqueue.topic.name of an active group applies to the records that are rejected afterwards",
	Requirement: "KIP-1191; ShareGroupConfigProvider",
	Needs:       shareGroups2(api(keyDescribeShareOffsets, 1)),
	Run: func(t *T) {
		dead := t.deadLetterTopic(1).at(0)
		log, c := t.sharedByOne(3)
		c.reject(log, 0, 0)
		t.mustCode("set the topic", t.configureGroup(c.group, deadLetterName, dead.topic.name), codeNone)
		t.awaitConfigsApplied()
		c.reject(log, 1, 1)
		t.letters(dead, 1)
		t.mustCode("set an empty name", t.configureGroup(c.group, deadLetterName, ""), codeNone)
		t.awaitConfigsApplied()
		c.reject(log, 2, 2)
		t.awaitNoLag(c.group, log)
		t.equal("dead letters", sorted(t.letters(dead, 1)), "1 (delivery 1)")
	},
}, {
	ID:          "deadletter/config/5",
	Title:       "each broker supports the finalized share.version; UpdateFeatures to an unknown level returns INVALID_UPDATE_VERSION",
	Requirement: "KIP-1191, KIP-584; ShareVersion.SV_2",
	Needs:       shareGroups2(api(keyUpdateFeatures, 1)),
	Run: func(t *T) {
		const feature = "share.version"
		level := t.cluster.features[feature]
		for _, node := range t.cluster.nodes() {
			supported := t.apiVersions(t.node(node), 4).SupportedFeatures
			t.equal("a broker supports the level", slices.ContainsFunc(supported, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
				return f.Name == feature && f.MinVersion <= level && level <= f.MaxVersion
			}), true)
		}
		t.code("validate the finalized level", t.validateUpgrade(feature, level), codeNone)
		t.code("validate level 1000", t.validateUpgrade(feature, 1000), codeInvalidUpdateVersion)
	},
}}

// validateUpgrade sends a validate-only UpdateFeatures request that raises feature to level, and returns the error
// code. It changes nothing.
func (t *T) validateUpgrade(feature string, level int16) int16 {
	req := newest(t, kmsg.NewPtrUpdateFeaturesRequest(), -1)
	req.ValidateOnly = true
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: feature, MaxVersionLevel: level, UpgradeType: 1}}
	resp := admin[*kmsg.UpdateFeaturesResponse](t, req)
	if resp.ErrorCode == codeNone && len(resp.Results) > 0 {
		return resp.Results[0].ErrorCode
	}
	return resp.ErrorCode
}
