package conformance

import (
	"fmt"
	"strconv"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
)

// shareGroups returns the prerequisites of cases about share groups (KIP-932), plus more.
func shareGroups(more ...Need) []Need {
	return append([]Need{
		api(keyShareGroupHeartbeat, 1), api(keyShareFetch, 1), api(keyShareAcknowledge, 1), {Feature: "share.version", Level: 1},
	}, more...)
}

// shareGroup returns the name of a new share group that is configured to read its topics from the beginning. configs
// are further name, value pairs; the case is skipped if the broker rejects one as invalid.
func (t *T) shareGroup(configs ...string) string {
	defer t.fixture()()
	group := t.newShareGroup()
	// Kafka 4.3 waits a second before it reassigns partitions, unless this is set. Older versions do not wait, and reject
	// the unknown config.
	t.configureGroup(group, "share.assignment.interval.ms", "0")
	t.mustCode("config of the group", t.configureGroup(group, "share.auto.offset.reset", "earliest"), codeNone)
	for i := 0; i+1 < len(configs); i += 2 {
		name, value := configs[i], configs[i+1]
		if t.configureGroup(group, name, value) == codeInvalidConfig {
			t.skipf("needs %s=%s for a group, which the broker refuses", name, value)
		}
	}
	return group
}

// newShareGroup returns the name of a new share group with the broker's default configs. The cleanup deletes the group
// before its topics, because afterwards Kafka may need half a minute for that.
func (t *T) newShareGroup() string {
	group := t.newGroup()
	t.undo = append(t.undo, func(w *T) { w.observe("clean up a share group", codeName(w.deleteGroup(group))) })
	return group
}

// configureGroup sets a config of a group and returns the error code. On success it waits until all brokers have the
// value, and removes the config after the case.
func (t *T) configureGroup(group, name, value string) int16 {
	code := t.alterGroup(group, name, &value)
	if code != codeNone {
		return code
	}
	t.undo = append(t.undo, func(w *T) { w.code("clean up "+name, w.alterGroup(group, name, nil), codeNone) })
	for _, node := range t.cluster.nodes() {
		t.untilEqual(name, value, func() any {
			found := t.describeConfigsAt(node, false, kmsg.ConfigResourceTypeGroupConfig, group, []string{name})
			return text(single(t, found.Configs).Value)
		})
	}
	return codeNone
}

// awaitConfigsApplied waits until the configs that all brokers describe are in effect. A broker of Kafka describes a
// change before it applies it, but shows the next change only afterwards. Source: BrokerMetadataPublisher.onMetadataUpdate.
func (t *T) awaitConfigsApplied() {
	t.quietly(func() {
		t.mustCode("config of another group", t.configureGroup(t.newGroup(), "share.auto.offset.reset", "earliest"), codeNone)
	})
}

// alterGroup sets a config of a group, or deletes it if value is nil, and returns the error code.
func (t *T) alterGroup(group, name string, value *string) int16 {
	config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: value, Op: kmsg.IncrementalAlterConfigOpSet}
	if value == nil {
		config.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	req := newest(t, kmsg.NewPtrIncrementalAlterConfigsRequest(), -1)
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{config},
	}}
	resp := rpc[*kmsg.IncrementalAlterConfigsResponse](t, t.any(), req)
	return single(t, resp.Resources).ErrorCode
}

// shortestLock returns the broker's minimum record lock duration for share groups. It skips the case if that is more than 30 s.
func (t *T) shortestLock() time.Duration {
	const name, longest = "group.share.min.record.lock.duration.ms", 30 * time.Second
	ms, err := strconv.Atoi(t.brokerConfig(t.any(), name))
	t.must(name, "a number", err)
	lock := time.Duration(ms) * time.Millisecond
	if lock > longest {
		t.skipf("needs locks that end within %v; %s is %d", longest, name, ms)
	}
	return lock
}

// A shareConsumer is one member of a share group, and its share session with one broker.
type shareConsumer struct {
	heartbeats
	conn    *conn // to the broker that it fetches from; the session ends with it
	session int32 // epoch of its next request in the session
}

// newShareConsumer returns a share group member that subscribes to topics and has not joined yet. Its id has the form
// of a UUID, because brokers reject longer ids.
func (t *T) newShareConsumer(group string, topics ...*topic) *shareConsumer {
	return &shareConsumer{t: t, group: group, id: uuid.New().String(), topics: topics}
}

// request builds a ShareGroupHeartbeat with the given member epoch. For joinEpoch it includes the subscribed topics.
func (c *shareConsumer) request(epoch int32) *kmsg.ShareGroupHeartbeatRequest {
	req := newest(c.t, kmsg.NewPtrShareGroupHeartbeatRequest(), 1)
	req.GroupID, req.MemberID = c.group, c.id
	req.MemberEpoch = epoch
	if epoch == joinEpoch {
		for _, tp := range c.topics {
			req.SubscribedTopicNames = append(req.SubscribedTopicNames, tp.name)
		}
	}
	return req
}

// send sends req to the group's coordinator and returns the error code. On success it updates the consumer's epoch and assignment.
func (c *shareConsumer) send(req *kmsg.ShareGroupHeartbeatRequest) int16 {
	return c.t.coordinate(groupCoordinator, c.group, func(node int32) int16 {
		resp := rpc[*kmsg.ShareGroupHeartbeatResponse](c.t, node, req)
		if resp.ErrorCode != codeNone {
			return resp.ErrorCode
		}
		var assigned []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic
		if resp.Assignment != nil {
			for _, one := range resp.Assignment.TopicPartitions {
				assigned = append(assigned, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic(one))
			}
		}
		c.applyResponse(resp.MemberEpoch, resp.Assignment != nil, assigned)
		return codeNone
	})
}

// join joins the group, waits until the given number of partitions is assigned to c, and returns c. The member leaves
// after the case.
func (c *shareConsumer) join(partitions int) *shareConsumer {
	defer c.t.step()()
	c.t.mustCode("join", c.send(c.request(joinEpoch)), codeNone)
	c.t.undo = append(c.t.undo, func(w *T) {
		if c.epoch > joinEpoch {
			gone := *c
			gone.t = w
			w.observe("clean up a member", codeName(gone.leave()))
		}
	})
	c.awaitPartitions(partitions)
	return c
}

// awaitPartitions sends heartbeats until the given number of partitions is assigned to the consumer.
func (c *shareConsumer) awaitPartitions(partitions int) {
	// A broker's first share group has to wait until the topic for share group state is created.
	c.t.untilWithin(3*waitTime, "the member has "+phrase.Count(partitions, "partition"), func() (string, bool) {
		if len(c.has) != partitions {
			c.t.mustCode("heartbeat", c.beat(), codeNone)
		}
		return fmt.Sprint(c.has), len(c.has) == partitions
	})
}

// shareConsumer creates a member of a share group, joins it, and waits until all partitions of topic are assigned to it.
func (t *T) shareConsumer(group string, topic *topic) *shareConsumer {
	return t.newShareConsumer(group, topic).join(len(topic.leaders))
}

// sharedByOne creates a partition with one batch of the given number of records, and a share group with configs whose
// only member has acquired them. It returns the partition and the member.
func (t *T) sharedByOne(records int, configs ...string) (log partition, c *shareConsumer) {
	log = t.oneLog()
	group := t.shareGroup(configs...)
	t.store(log, records)
	c = t.shareConsumer(group, log.topic)
	t.equal("records", c.take(log, shareFetch{}), fmt.Sprintf("0-%d (delivery 1)", records-1))
	return log, c
}

// sharedByTwo creates a partition with five records and a share group with two members, of which the first has acquired all five.
func (t *T) sharedByTwo() (log partition, first, second *shareConsumer) {
	log = t.oneLog()
	group := t.shareGroup()
	t.store(log, 5)
	first, second = t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
	t.equal("records of the first member", first.take(log, shareFetch{}), "0-4 (delivery 1)")
	return log, first, second
}

// beat sends a heartbeat without changes and returns the error code.
func (c *shareConsumer) beat() int16 { return c.send(c.request(c.epoch)) }

// leave sends the heartbeat that leaves the group, and returns the error code. The share session stays open.
func (c *shareConsumer) leave() int16 { return c.send(c.request(leaveEpoch)) }

// store produces one batch to p for each size, with that many records. Each record's value is its offset.
func (t *T) store(p partition, sizes ...int) {
	defer t.step()()
	for _, size := range sizes {
		end := t.highWatermark(p)
		var values []string
		for i := range size {
			values = append(values, fmt.Sprint(end+int64(i)))
		}
		t.mustCode("Produce", t.produce(p, call{}, plain(values...)).ErrorCode, codeNone)
	}
}

// describeShareGroup returns the ShareGroupDescribe result for one group.
func (t *T) describeShareGroup(group string) kmsg.ShareGroupDescribeResponseGroup {
	req := newest(t, kmsg.NewPtrShareGroupDescribeRequest(), 1)
	req.GroupIDs = []string{group}
	var g kmsg.ShareGroupDescribeResponseGroup
	t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.ShareGroupDescribeResponse](t, node, req)
		g = single(t, resp.Groups)
		return g.ErrorCode
	})
	return g
}
