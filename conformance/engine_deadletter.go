package conformance

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
)

// The settings of dead-letter topics (KIP-1191).
const (
	deadLetterEnable     = "errors.deadletterqueue.group.enable"              // of a topic
	deadLetterName       = "errors.deadletterqueue.topic.name"                // of a group
	deadLetterCopy       = "errors.deadletterqueue.copy.record.enable"        // of a group
	deadLetterPrefix     = "errors.deadletterqueue.topic.name.prefix"         // of a broker
	deadLetterAutoCreate = "errors.deadletterqueue.auto.create.topics.enable" // of a broker
)

// headerPrefix is the prefix of all header names of a dead letter.
const headerPrefix = "__dlq.errors."

// shareGroups2 returns the prerequisites of cases about the share groups of Kafka 4.4 (share.version 2), together with more.
func shareGroups2(more ...Need) []Need {
	return shareGroups(append([]Need{{Feature: "share.version", Level: 2}, api(keyDescribeConfigs, 1)}, more...)...)
}

// deadLetterTopicName returns a new name with the prefix that the broker requires of dead-letter topics.
func (t *T) deadLetterTopicName() string {
	return t.brokerConfig(t.any(), deadLetterPrefix) + t.name("topic")
}

// deadLetterTopic creates a topic that accepts dead letters. Configs are name, value pairs.
func (t *T) deadLetterTopic(partitions int32, configs ...string) *topic {
	defer t.fixture()()
	tp := &topic{name: t.deadLetterTopicName()}
	t.makeTopic(tp, partitions, append([]string{deadLetterEnable, "true"}, configs...)...)
	return tp
}

// deadLetterGroup configures a new share group that reads from the beginning and has topic as its dead-letter topic,
// and returns the group's id. Configs are name, value pairs. It fails the case if the broker rejects one.
func (t *T) deadLetterGroup(topic string, configs ...string) string {
	defer t.step()()
	group := t.shareGroup()
	configs = append([]string{deadLetterName, topic}, configs...)
	for i := 0; i+1 < len(configs); i += 2 {
		t.mustCode(configs[i], t.configureGroup(group, configs[i], configs[i+1]), codeNone)
	}
	return group
}

// withDeadLetters creates a partition with one batch of the given number of records, a dead-letter topic, and a share
// group with configs whose only member has acquired the records. It returns the source partition, the dead-letter
// partition and the member.
func (t *T) withDeadLetters(records int, configs ...string) (log, dead partition, c *shareConsumer) {
	log, dead = t.oneLog(), t.deadLetterTopic(1).at(0)
	t.store(log, records)
	c = t.shareConsumer(t.deadLetterGroup(dead.topic.name, configs...), log.topic)
	t.equal("records", c.take(log, shareFetch{}), fmt.Sprintf("0-%d (delivery 1)", records-1))
	return log, dead, c
}

// reject acknowledges the offsets first through last as rejected. It ends the case if the broker returns an error.
func (c *shareConsumer) reject(p partition, first, last int64) {
	c.t.mustCode("reject", c.acknowledge(p, ack{first, last, []int8{typeReject}}), codeNone)
}

// A letter is a record of a dead-letter topic.
type letter struct {
	kmsg.Record
	timestamp int64
}

// header returns the value of the header named headerPrefix+name, or "(missing)".
func (l letter) header(name string) string {
	for _, h := range l.Headers {
		if h.Key == headerPrefix+name {
			return string(h.Value)
		}
	}
	return "(missing)"
}

// String returns the offset and the delivery count of the dead letter's original record, as in "1 (delivery 2)".
func (l letter) String() string {
	return fmt.Sprintf("%s (delivery %s)", l.header("offset"), l.header("delivery.count"))
}

// content formats the dead letter's key and value, as in `key "k", value null`.
func (l letter) content() string {
	quoted := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%q", b)
	}
	return "key " + quoted(l.Key) + ", value " + quoted(l.Value)
}

// headerNames returns the names of all headers, in order and separated by spaces.
func (l letter) headerNames() string {
	var names []string
	for _, h := range l.Headers {
		names = append(names, h.Key)
	}
	return strings.Join(names, " ")
}

// letters waits until the dead-letter partition dead has at least n records, and returns all of them. The broker may
// write dead letters after it has responded to the acknowledgement.
func (t *T) letters(dead partition, n int) (all []letter) {
	t.untilWithin(3*waitTime, phrase.Count(n, "dead letter"), func() (string, bool) {
		all = nil
		for _, b := range t.log(dead) {
			for _, r := range b.records {
				all = append(all, letter{r, b.FirstTimestamp + r.TimestampDelta64})
			}
		}
		return fmt.Sprint(all), len(all) >= n
	})
	return all
}

// awaitNoLag waits until a share group has finished all records of a partition.
func (t *T) awaitNoLag(group string, log partition) {
	t.untilEqual("the group's lag", 0, func() any { return t.shareOffset(group, log).Lag })
}
