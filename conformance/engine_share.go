package conformance

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroups is what rules about share groups need (KIP-932).
func shareGroups(more ...Need) []Need {
	return append([]Need{
		api(keyShareGroupHeartbeat, 1), api(keyShareFetch, 1), api(keyShareAcknowledge, 1), {Feature: "share.version", Level: 1},
	}, more...)
}

// shareGroup is the name of a share group that reads its topics from the beginning. It may have more
// configs, as name, value pairs. A broker that does not have one of them ends the case without a verdict.
func (t *T) shareGroup(configs ...string) string {
	group := t.newShareGroup()
	// Kafka 4.3 waits for a second before it assigns partitions anew, unless this says otherwise. Older
	// versions do not wait, and refuse a config that they do not have.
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

// newShareGroup is the name of a share group with the configs of the broker. It is deleted before its topics: after them,
// Kafka may need half a minute for that.
func (t *T) newShareGroup() string {
	group := t.newGroup()
	t.undo = append(t.undo, func(w *T) { w.observe("clean up a share group", codeName(w.deleteGroup(group))) })
	return group
}

// configureGroup sets a config of a group, waits until all brokers have it, and takes it back after the case.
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

// alterGroup sets a config of a group, or deletes it for nil.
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
	resp := ask[*kmsg.IncrementalAlterConfigsResponse](t, t.any(), req)
	return single(t, resp.Resources).ErrorCode
}

// shortestLock is the shortest time for which a group of this broker can lock records.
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

// newShareConsumer is a member that has not joined. Brokers refuse ids that are longer than a UUID.
func (t *T) newShareConsumer(group string, topics ...*topic) *shareConsumer {
	var id [16]byte
	rand.Read(id[:]) // it never fails
	name := fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	return &shareConsumer{heartbeats: heartbeats{t: t, group: group, id: name, topics: topics}}
}

// request builds a heartbeat. One that joins names the consumer's topics.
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

// send sends a heartbeat and follows its answer.
func (c *shareConsumer) send(req *kmsg.ShareGroupHeartbeatRequest) int16 {
	return c.t.coordinate(groupCoordinator, c.group, func(node int32) int16 {
		resp := ask[*kmsg.ShareGroupHeartbeatResponse](c.t, node, req)
		if resp.ErrorCode != codeNone {
			return resp.ErrorCode
		}
		var assigned []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic
		if resp.Assignment != nil {
			for _, one := range resp.Assignment.TopicPartitions {
				assigned = append(assigned, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic(one))
			}
		}
		c.answered(resp.MemberEpoch, resp.Assignment != nil, assigned)
		return codeNone
	})
}

// join joins, and waits until the consumer has so many partitions. It leaves after the case.
func (c *shareConsumer) join(partitions int) *shareConsumer {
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

// awaitPartitions sends heartbeats until the consumer has so many partitions.
func (c *shareConsumer) awaitPartitions(partitions int) {
	// The first share group of a broker waits until there is a topic for the state of such groups.
	c.t.untilWithin(3*patience, "the member has "+plural(partitions, "partition"), func() (string, bool) {
		if len(c.has) != partitions {
			c.t.mustCode("heartbeat", c.beat(), codeNone)
		}
		return fmt.Sprint(c.has), len(c.has) == partitions
	})
}

// shareConsumer is a member that has joined and got all partitions of its topic.
func (t *T) shareConsumer(group string, topic *topic) *shareConsumer {
	return t.newShareConsumer(group, topic).join(len(topic.leaders))
}

// sharedByOne is a new partition with one batch, whose records the only member of a share group has got.
func (t *T) sharedByOne(records int, configs ...string) (log partition, c *shareConsumer) {
	log = t.oneLog()
	group := t.shareGroup(configs...)
	t.store(log, records)
	c = t.shareConsumer(group, log.topic)
	t.equal("records", c.take(log, shareFetch{}), fmt.Sprintf("0-%d (delivery 1)", records-1))
	return log, c
}

// sharedByTwo is a new partition with five records, which the first of two members of a share group has got.
func (t *T) sharedByTwo() (log partition, first, second *shareConsumer) {
	log = t.oneLog()
	group := t.shareGroup()
	t.store(log, 5)
	first, second = t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
	t.equal("records of the first member", first.take(log, shareFetch{}), "0-4 (delivery 1)")
	return log, first, second
}

// beat sends a heartbeat in which nothing has changed.
func (c *shareConsumer) beat() int16 { return c.send(c.request(c.epoch)) }

// leave leaves the group. The share session goes on.
func (c *shareConsumer) leave() int16 { return c.send(c.request(leaveEpoch)) }

// store appends batches with so many records each. Each value is the offset that the record gets.
func (t *T) store(p partition, sizes ...int) {
	for _, size := range sizes {
		end := t.highWatermark(p)
		var values []string
		for i := range size {
			values = append(values, fmt.Sprint(end+int64(i)))
		}
		t.mustCode("Produce", t.produce(p, call{}, plain(values...)).ErrorCode, codeNone)
	}
}

// describeShareGroup describes one share group.
func (t *T) describeShareGroup(group string) kmsg.ShareGroupDescribeResponseGroup {
	req := newest(t, kmsg.NewPtrShareGroupDescribeRequest(), 1)
	req.GroupIDs = []string{group}
	var g kmsg.ShareGroupDescribeResponseGroup
	t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := ask[*kmsg.ShareGroupDescribeResponse](t, node, req)
		g = single(t, resp.Groups)
		return g.ErrorCode
	})
	return g
}
