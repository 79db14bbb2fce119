package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The member epochs that a member of the new protocol sends to join and to leave.
const (
	joinEpoch        int32 = 0
	leaveEpoch       int32 = -1
	leaveStaticEpoch int32 = -2
)

// A consumer is one member of a group of the new protocol (KIP-848).
type consumer struct {
	heartbeats
	instance *string
}

// heartbeats holds the state that a member of the new protocol or of a share group sends in its heartbeats and learns
// from the responses.
type heartbeats struct {
	t      *T
	group  string
	id     string
	epoch  int32
	topics []*topic    // the subscribed topics
	has    []partition // the assigned partitions, sorted
}

// applyResponse stores the member epoch from a heartbeat response and, if isNew is set, replaces the member's
// partitions with assigned.
func (h *heartbeats) applyResponse(epoch int32, isNew bool, assigned []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic) {
	h.epoch = epoch
	if !isNew {
		return
	}
	h.has = nil
	for _, one := range assigned {
		h.has = append(h.has, h.t.subscribed(h.topics, one.TopicID, one.Partitions)...)
	}
	sortPartitions(h.has)
}

// newConsumer returns a KIP-848 group member that subscribes to topics and has not joined yet. A non-empty instance
// makes it static.
func (t *T) newConsumer(group, instance string, topics ...*topic) *consumer {
	c := &consumer{t: t, group: group, id: t.name("member"), topics: topics}
	if instance != "" {
		c.instance = &instance
	}
	t.consumers = append(t.consumers, c)
	return c
}

// request builds a ConsumerGroupHeartbeat with the given member epoch. For joinEpoch it includes the subscription and
// the rebalance timeout.
func (c *consumer) request(epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	req := newest(c.t, kmsg.NewPtrConsumerGroupHeartbeatRequest(), 1)
	req.Group = c.group
	req.MemberID = c.id
	req.InstanceID = c.instance
	req.MemberEpoch = epoch
	if epoch == joinEpoch {
		req.RebalanceTimeoutMillis = 60000
		req.SubscribedTopicNames = []string{}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, tp := range c.topics {
			req.SubscribedTopicNames = append(req.SubscribedTopicNames, tp.name)
		}
	}
	return req
}

// send sends req to the group's coordinator and returns the error code. On success it updates the consumer's epoch and assignment.
func (c *consumer) send(req *kmsg.ConsumerGroupHeartbeatRequest) int16 {
	return c.t.coordinate(groupCoordinator, c.group, func(node int32) int16 {
		resp := rpc[*kmsg.ConsumerGroupHeartbeatResponse](c.t, node, req)
		if resp.ErrorCode != codeNone {
			return resp.ErrorCode
		}
		var assigned []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic
		if resp.Assignment != nil {
			assigned = resp.Assignment.Topics
		}
		c.applyResponse(resp.MemberEpoch, resp.Assignment != nil, assigned)
		return codeNone
	})
}

// subscribed converts one topic id of an assignment and its partition indexes to partitions. It ends the case if the id
// is not among topics, the member's subscription.
func (t *T) subscribed(topics []*topic, id [16]byte, indexes []int32) (all []partition) {
	at := slices.IndexFunc(topics, func(tp *topic) bool { return tp.id == id })
	if at < 0 {
		t.fatalf("assignment", "topics of the subscription", "topic id %x", id)
	}
	for _, index := range indexes {
		all = append(all, topics[at].at(index))
	}
	return all
}

func sortPartitions(all []partition) {
	slices.SortFunc(all, func(a, b partition) int { return strings.Compare(a.String(), b.String()) })
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic.name, p.index) }

// join sends the heartbeat that joins the group, ends the case if it fails, and returns c.
func (c *consumer) join() *consumer {
	defer c.t.step()()
	c.t.mustCode("join of "+c.id, c.send(c.request(joinEpoch)), codeNone)
	return c
}

// alone joins as the only member of the group and sends heartbeats until c owns the given number of partitions, because
// a coordinator may learn of a new topic late. It returns c.
func (c *consumer) alone(partitions int) *consumer {
	defer c.t.step()()
	c.t.balanced(partitions, c.join())
	return c
}

// beat sends a heartbeat without changes and returns the error code.
func (c *consumer) beat() int16 { return c.send(c.request(c.epoch)) }

// owned returns the consumer's assigned partitions in the form of a heartbeat request's topic list.
func (c *consumer) owned() []kmsg.ConsumerGroupHeartbeatRequestTopic {
	owned := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, tp := range c.topics {
		one := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		one.TopicID = tp.id
		for _, p := range c.has {
			if p.topic == tp {
				one.Partitions = append(one.Partitions, p.index)
			}
		}
		if len(one.Partitions) > 0 {
			owned = append(owned, one)
		}
	}
	return owned
}

// confirm sends a heartbeat that reports the assigned partitions as owned, which acknowledges that all others are
// revoked. It returns the error code.
func (c *consumer) confirm() int16 {
	req := c.request(c.epoch)
	req.Topics = c.owned()
	return c.send(req)
}

// leave sends the heartbeat that leaves the group permanently, and returns the error code.
func (c *consumer) leave() int16 { return c.send(c.request(leaveEpoch)) }

// as returns a classic member with the consumer's identity and with epoch as its generation, for use in offset commits.
func (c *consumer) as(epoch int32) *member {
	return &member{t: c.t, group: c.group, id: c.id, instance: c.instance, generation: epoch}
}

// balanced sends heartbeats for all the consumers until they have the same epoch and every one owns the number of
// partitions given by each.
func (t *T) balanced(each int, all ...*consumer) {
	defer t.step()()
	t.until(fmt.Sprintf("each consumer has %d partitions", each), func() (string, bool) {
		var seen []string
		done := true
		for _, c := range all {
			t.mustCode("heartbeat of "+c.id, c.confirm(), codeNone)
			seen = append(seen, fmt.Sprintf("%s has %v in epoch %d", c.id, c.has, c.epoch))
			done = done && len(c.has) == each && c.epoch == all[0].epoch
		}
		return strings.Join(seen, ", "), done
	})
}

// describeConsumers returns the ConsumerGroupDescribe result for a group, with its members sorted by id.
func (t *T) describeConsumers(group string) kmsg.ConsumerGroupDescribeResponseGroup {
	req := newest(t, kmsg.NewPtrConsumerGroupDescribeRequest(), 1)
	req.Groups = []string{group}
	var g kmsg.ConsumerGroupDescribeResponseGroup
	t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.ConsumerGroupDescribeResponse](t, node, req)
		g = single(t, resp.Groups)
		return g.ErrorCode
	})
	slices.SortFunc(g.Members, func(a, b kmsg.ConsumerGroupDescribeResponseGroupMember) int {
		return strings.Compare(a.MemberID, b.MemberID)
	})
	return g
}

// partitionsOf counts the partitions of an assignment.
func partitionsOf(a kmsg.Assignment) (n int) {
	for _, t := range a.TopicPartitions {
		n += len(t.Partitions)
	}
	return n
}

// releaseConsumers sends a leave heartbeat for each consumer that is still in its group after a case, so that the
// groups can be deleted.
func (t *T) releaseConsumers(all []*consumer) {
	for _, c := range all {
		if c.epoch > joinEpoch {
			gone := *c
			gone.t = t
			t.observe("clean up "+c.id, codeName(gone.leave()))
		}
	}
}
