package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicConfigCases = []Case{{
	ID:          "topic/config/1",
	Title:       "IncrementalAlterConfigs sets and deletes a topic config, and DescribeConfigs returns its value and config_source",
	Requirement: "KIP-226, KIP-339; DescribeConfigs, IncrementalAlterConfigs",
	Needs:       []Need{api(keyDescribeConfigs, 1), {Key: int16(kmsg.IncrementalAlterConfigs)}},
	Run: func(t *T) {
		tp := t.newTopic(1, "max.message.bytes", "5000")
		value, source := t.topicConfig(tp, "max.message.bytes")
		t.equal("value set at creation", value, "5000")
		t.equal("its source", source, kmsg.ConfigSourceDynamicTopicConfig)
		_, source = t.topicConfig(tp, "retention.ms")
		t.equal("source of a default", source, kmsg.ConfigSourceDefaultConfig)
		t.code("set", t.alterConfig(tp, "retention.ms", kmsg.IncrementalAlterConfigOpSet, "12345678"), codeNone)
		t.untilConfig("the new value", tp, "retention.ms", "12345678")
		t.code("delete", t.alterConfig(tp, "retention.ms", kmsg.IncrementalAlterConfigOpDelete, ""), codeNone)
		t.untilEqual("source after the deletion", kmsg.ConfigSourceDefaultConfig, func() any {
			_, source := t.topicConfig(tp, "retention.ms")
			return source
		})
		t.code("a value that is no number", t.alterConfig(tp, "retention.ms", kmsg.IncrementalAlterConfigOpSet, "soon"), codeInvalidConfig)
		t.code("a config nobody knows", t.alterConfig(tp, "no.such.config", kmsg.IncrementalAlterConfigOpSet, "1"), codeInvalidConfig)
	},
}, {
	ID:          "topic/config/2",
	Title:       "ListConfigResources filters by resource_types, and returns UNSUPPORTED_VERSION for an unknown type",
	Requirement: "KIP-1142; ListConfigResources 1",
	Needs:       []Need{{Key: int16(kmsg.ListConfigResources), Version: 1}},
	Run: func(t *T) {
		tp := t.newTopic(1)
		list := func(types ...kmsg.ConfigResourceType) (found []string, code int16) {
			req := newest(t, kmsg.NewPtrListConfigResourcesRequest(), -1)
			for _, one := range types {
				req.ResourceTypes = append(req.ResourceTypes, int8(one))
			}
			resp := rpc[*kmsg.ListConfigResourcesResponse](t, t.any(), req)
			for _, one := range resp.ConfigResources {
				found = append(found, fmt.Sprintf("%v %s", kmsg.ConfigResourceType(one.Type), one.Name))
			}
			slices.Sort(found)
			return found, resp.ErrorCode
		}
		topic := fmt.Sprintf("%v %s", kmsg.ConfigResourceTypeTopic, tp.name)
		broker := fmt.Sprintf("%v %d", kmsg.ConfigResourceTypeBroker, t.any())
		logger := fmt.Sprintf("%v %d", kmsg.ConfigResourceTypeBrokerLogger, t.any())
		found, code := list(kmsg.ConfigResourceTypeTopic)
		t.code("topics", code, codeNone)
		t.equal("the topic among topics", slices.Contains(found, topic), true)
		t.equal("a broker among topics", slices.Contains(found, broker), false)
		found, code = list()
		t.code("all", code, codeNone)
		t.equal("the topic among all", slices.Contains(found, topic), true)
		t.equal("the broker among all", slices.Contains(found, broker), true)
		t.equal("its loggers among all", slices.Contains(found, logger), true)
		found, code = list(kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceType(99))
		t.code("a type that nobody knows", code, codeUnsupportedVersion)
		t.equal("what it lists", len(found), 0)
	},
}, {
	ID:          "topic/config/6",
	Title:       "IncrementalAlterConfigs appends to and subtracts from list configs, and returns INVALID_CONFIG for other configs",
	Requirement: "KIP-339; ConfigurationControlManager.incrementalAlterConfigResource",
	Needs:       []Need{api(keyDescribeConfigs, 1), {Key: int16(kmsg.IncrementalAlterConfigs)}},
	Run: func(t *T) {
		tp := t.newTopic(1)
		change := func(op kmsg.IncrementalAlterConfigOp, value, want string) {
			t.code("change by "+value, t.alterConfigs(false, setting{tp.name, "cleanup.policy", op, value})[0], codeNone)
			t.untilConfig("cleanup.policy "+want, tp, "cleanup.policy", want)
		}
		change(kmsg.IncrementalAlterConfigOpAppend, "compact", "delete,compact")
		change(kmsg.IncrementalAlterConfigOpAppend, "delete", "delete,compact")
		change(kmsg.IncrementalAlterConfigOpSubtract, "delete", "compact")
		change(kmsg.IncrementalAlterConfigOpSubtract, "delete", "compact")
		change(kmsg.IncrementalAlterConfigOpSubtract, "compact", "")
		change(kmsg.IncrementalAlterConfigOpAppend, "compact,delete", "compact,delete")
		t.code("an element that is none", t.alterConfigs(false, setting{tp.name, "cleanup.policy", kmsg.IncrementalAlterConfigOpAppend, "shred"})[0], codeInvalidConfig)
		t.code("append to a number", t.alterConfigs(false, setting{tp.name, "retention.ms", kmsg.IncrementalAlterConfigOpAppend, "1"})[0], codeInvalidConfig)
		t.code("subtract from a number", t.alterConfigs(false, setting{tp.name, "retention.ms", kmsg.IncrementalAlterConfigOpSubtract, "1"})[0], codeInvalidConfig)
	},
}, {
	ID:          "topic/config/3",
	Title:       "IncrementalAlterConfigs changes nothing with validate_only or for a rejected resource, but applies the others",
	Requirement: "KIP-339; ConfigAdminManager, LogConfig.validate",
	Needs:       []Need{api(keyDescribeConfigs, 1), {Key: int16(kmsg.IncrementalAlterConfigs)}},
	Run: func(t *T) {
		set := kmsg.IncrementalAlterConfigOpSet
		tp, other := t.newTopic(1), t.newTopic(1)
		t.code("to be judged", t.alterConfigs(true, setting{tp.name, "retention.ms", set, "5"})[0], codeNone)
		t.code("to be judged, wrong", t.alterConfigs(true, setting{tp.name, "retention.ms", set, "x"})[0], codeInvalidConfig)
		t.code("out of bounds", t.alterConfigs(false, setting{tp.name, "retention.ms", set, "-2"})[0], codeInvalidConfig)
		t.code("a config twice", t.alterConfigs(false, setting{tp.name, "retention.ms", set, "5"}, setting{tp.name, "retention.ms", set, "6"})[0], codeInvalidRequest)
		t.code("one of two wrong", t.alterConfigs(false, setting{tp.name, "retention.ms", set, "5"}, setting{tp.name, "segment.ms", set, "0"})[0], codeInvalidConfig)
		t.code("two that contradict each other", t.alterConfigs(false,
			setting{tp.name, "min.compaction.lag.ms", set, "6"}, setting{tp.name, "max.compaction.lag.ms", set, "5"})[0], codeInvalidConfig)
		t.code("no topic is named", t.alterConfigs(false, setting{"", "retention.ms", set, "5"})[0], codeInvalidRequest)
		both := t.alterConfigs(false, setting{other.name, "retention.ms", set, "77"}, setting{t.name("nobody"), "retention.ms", set, "5"})
		if t.equal("topics answered", len(both), 2) {
			t.code("a topic beside one that is not there", both[0], codeNone)
			t.code("a topic that is not there", both[1], codeUnknownTopicOrPartition)
		}
		t.untilConfig("the change of the other topic", other, "retention.ms", "77")
		_, source := t.topicConfig(tp, "retention.ms")
		t.record("retention.ms is not the topic's own", source != kmsg.ConfigSourceDynamicTopicConfig, "another source", source.String())
	},
}, {
	ID:          "topic/config/4",
	Title:       "AlterConfigs replaces all dynamic configs of a topic with those in the request",
	Requirement: "KIP-133; ConfigurationControlManager.legacyAlterConfigs",
	Needs:       []Need{api(keyDescribeConfigs, 1), {Key: int16(kmsg.AlterConfigs)}},
	Run: func(t *T) {
		tp := t.newTopic(1, "retention.ms", "5000000", "max.message.bytes", "5000")
		t.code("replace", t.replaceConfigs(tp, "segment.ms", "6000000"), codeNone)
		t.untilEqual("the new config", "6000000 from "+kmsg.ConfigSourceDynamicTopicConfig.String(), func() any {
			value, source := t.topicConfig(tp, "segment.ms")
			return value + " from " + source.String()
		})
		for _, name := range []string{"retention.ms", "max.message.bytes"} {
			_, source := t.topicConfig(tp, name)
			t.record(name+" is not the topic's own", source != kmsg.ConfigSourceDynamicTopicConfig, "another source", source.String())
		}
		t.code("a wrong value", t.replaceConfigs(tp, "retention.ms", "soon"), codeInvalidConfig)
		t.code("a config nobody knows", t.replaceConfigs(tp, "no.such.config", "1"), codeInvalidConfig)
		value, _ := t.topicConfig(tp, "segment.ms")
		t.equal("after refusals", value, "6000000")
		t.code("replace by nothing", t.replaceConfigs(tp), codeNone)
		t.untilEqual("segment.ms is still the topic's own", false, func() any {
			_, source := t.topicConfig(tp, "segment.ms")
			return source == kmsg.ConfigSourceDynamicTopicConfig
		})
	},
}, {
	ID:          "topic/config/5",
	Title:       "changes to a topic's message.timestamp.*, max.message.bytes and compression.type apply to later Produce requests",
	Requirement: "KIP-32, KIP-937; message.timestamp.type, message.timestamp.before.max.ms, max.message.bytes, compression.type",
	Needs:       []Need{{Key: int16(kmsg.IncrementalAlterConfigs)}},
	Run: func(t *T) {
		t.races() // the number of batches until a config takes effect varies
		log := t.oneLog()
		old := plain("a value of some length")
		old.timestamp = time.Now().Add(-time.Minute).UnixMilli()
		append := func() kmsg.ProduceResponseTopicPartition { return t.produce(log, call{}, old) }
		change := func(name, value string, holds func(kmsg.ProduceResponseTopicPartition) bool) {
			if holds(append()) {
				t.fatalf(name+" before its change", "not in force", "in force")
			}
			t.code("set "+name, t.alterConfig(log.topic, name, kmsg.IncrementalAlterConfigOpSet, value), codeNone)
			t.until(name+" "+value, func() (string, bool) {
				got := append()
				return fmt.Sprintf("code %d, time %d", got.ErrorCode, got.LogAppendTime), holds(got)
			})
			t.code("delete "+name, t.alterConfig(log.topic, name, kmsg.IncrementalAlterConfigOpDelete, ""), codeNone)
			t.until(name+" as before", func() (string, bool) {
				got := append()
				return fmt.Sprintf("code %d, time %d", got.ErrorCode, got.LogAppendTime), got.ErrorCode == codeNone && !holds(got)
			})
		}
		code := func(want int16) func(kmsg.ProduceResponseTopicPartition) bool {
			return func(got kmsg.ProduceResponseTopicPartition) bool { return got.ErrorCode == want }
		}
		change("message.timestamp.type", "LogAppendTime", func(got kmsg.ProduceResponseTopicPartition) bool { return got.LogAppendTime > old.timestamp })
		change("message.timestamp.before.max.ms", "30000", code(codeInvalidTimestamp))
		change("max.message.bytes", "70", code(codeMessageTooLarge))
		change("compression.type", "lz4", func(got kmsg.ProduceResponseTopicPartition) bool {
			all := t.log(log)
			return all[len(all)-1].codec() == 3
		})
	},
}, {
	ID:          "topic/config/7",
	Title:       "DescribeConfigs returns all of a broker's configs for null configuration_keys, and INVALID_REQUEST for another broker",
	Requirement: "KIP-133, KIP-226; ConfigHelper.describeConfigs",
	Needs:       []Need{api(keyDescribeConfigs, 1)},
	Run: func(t *T) {
		describe := func(kind kmsg.ConfigResourceType, name string, configs []string) kmsg.DescribeConfigsResponseResource {
			return t.describeConfigs(true, kind, name, configs)
		}
		own := fmt.Sprint(t.any())
		all := describe(kmsg.ConfigResourceTypeBroker, own, nil)
		t.code("of the broker", all.ErrorCode, codeNone)
		t.record("configs for null", len(all.Configs) > 20, "more than 20", fmt.Sprint(len(all.Configs) > 20))
		one := describe(kmsg.ConfigResourceTypeBroker, own, []string{"message.max.bytes"})
		if t.equal("configs of a list of one", len(one.Configs), 1) {
			c := one.Configs[0]
			t.equal("its name and value", c.Name+" "+text(c.Value), "message.max.bytes 1048588")
			t.record("its synonyms", len(c.ConfigSynonyms) > 0, "1 or more", fmt.Sprint(len(c.ConfigSynonyms)))
		}
		t.equal("configs of an empty list", len(describe(kmsg.ConfigResourceTypeBroker, own, []string{}).Configs) > 20, true)
		t.code("of a broker that does not answer", describe(kmsg.ConfigResourceTypeBroker, "4711", nil).ErrorCode, codeInvalidRequest)
		t.code("of a broker with no number", describe(kmsg.ConfigResourceTypeBroker, "one", nil).ErrorCode, codeInvalidRequest)
		t.code("of an unknown topic", describe(kmsg.ConfigResourceTypeTopic, t.name("topic"), nil).ErrorCode, codeUnknownTopicOrPartition)
	},
}}

// topicConfig returns the value and the source of one config of a topic.
func (t *T) topicConfig(tp *topic, name string) (value string, source kmsg.ConfigSource) {
	found := t.describeConfigs(false, kmsg.ConfigResourceTypeTopic, tp.name, []string{name})
	t.mustCode("DescribeConfigs", found.ErrorCode, codeNone)
	c := single(t, found.Configs)
	return text(c.Value), c.Source
}

// untilConfig waits until the named config of a topic has the value want. what labels the check.
func (t *T) untilConfig(what string, tp *topic, name, want string) {
	t.untilEqual(what, want, func() any {
		value, _ := t.topicConfig(tp, name)
		return value
	})
}

// describeConfigs sends DescribeConfigs for one resource to any broker and returns its result. A nil configs requests all configs.
func (t *T) describeConfigs(synonyms bool, kind kmsg.ConfigResourceType, name string, configs []string) kmsg.DescribeConfigsResponseResource {
	return t.describeConfigsAt(t.any(), synonyms, kind, name, configs)
}

// describeConfigsAt sends DescribeConfigs for one resource to the given node and returns its result. A nil configs
// requests all configs.
func (t *T) describeConfigsAt(
	node int32, synonyms bool, kind kmsg.ConfigResourceType, name string, configs []string,
) kmsg.DescribeConfigsResponseResource {
	req := newest(t, kmsg.NewPtrDescribeConfigsRequest(), -1)
	req.IncludeSynonyms = synonyms
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: configs}}
	resp := rpc[*kmsg.DescribeConfigsResponse](t, node, req)
	return single(t, resp.Resources)
}

// alterConfig applies op to one config of a topic with IncrementalAlterConfigs, and returns the error code.
func (t *T) alterConfig(tp *topic, name string, op kmsg.IncrementalAlterConfigOp, value string) int16 {
	return t.alterConfigs(false, setting{tp.name, name, op, value})[0]
}

// A setting is one operation on a config of a topic.
type setting struct {
	topic, name string
	op          kmsg.IncrementalAlterConfigOp
	value       string
}

// alterConfigs sends the settings in one IncrementalAlterConfigs request and returns the error code of each topic, in
// the order in which the settings name them.
func (t *T) alterConfigs(validateOnly bool, settings ...setting) (codes []int16) {
	req := newest(t, kmsg.NewPtrIncrementalAlterConfigsRequest(), -1)
	req.ValidateOnly = validateOnly
	for _, s := range settings {
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.name, Op: s.op}
		if s.op != kmsg.IncrementalAlterConfigOpDelete {
			c.Value = &s.value
		}
		if n := len(req.Resources); n == 0 || req.Resources[n-1].ResourceName != s.topic {
			one := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: s.topic}
			req.Resources = append(req.Resources, one)
		}
		last := &req.Resources[len(req.Resources)-1]
		last.Configs = append(last.Configs, c)
	}
	resp := rpc[*kmsg.IncrementalAlterConfigsResponse](t, t.any(), req)
	for _, resource := range req.Resources {
		for _, result := range resp.Resources {
			if result.ResourceName == resource.ResourceName {
				codes = append(codes, result.ErrorCode)
			}
		}
	}
	if len(codes) == 0 {
		t.fatalf("IncrementalAlterConfigs", "an answer for each topic", "%d resources", len(resp.Resources))
	}
	return codes
}

// replaceConfigs replaces all configs of a topic with the given name, value pairs, using AlterConfigs, and returns the error code.
func (t *T) replaceConfigs(tp *topic, configs ...string) int16 {
	req := newest(t, kmsg.NewPtrAlterConfigsRequest(), -1)
	one := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: tp.name}
	for i := 0; i+1 < len(configs); i += 2 {
		one.Configs = append(one.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: configs[i], Value: &configs[i+1]})
	}
	req.Resources = append(req.Resources, one)
	resp := rpc[*kmsg.AlterConfigsResponse](t, t.any(), req)
	return single(t, resp.Resources).ErrorCode
}

// brokerConfig returns the value of the named config of the broker node. It skips the case if the broker does not
// describe that config.
func (t *T) brokerConfig(node int32, name string) string {
	found := t.describeConfigsAt(node, false, kmsg.ConfigResourceTypeBroker, fmt.Sprint(node), []string{name})
	t.mustCode("DescribeConfigs", found.ErrorCode, codeNone)
	if len(found.Configs) == 0 {
		t.skipf("needs %s, which the broker does not tell", name)
	}
	return text(found.Configs[0].Value)
}
