package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/protocol"
)

// OffsetFetch returns the committed offsets of one group (v1-7) or several (v8+), for the requested partitions, or for
// all if the topic list is null. An unknown group has no offsets, which is not an error.
//
// Errors, per group: those of the shard, and of a member of the new protocol UnknownMemberID and
// StaleMemberEpoch (v9); per partition: UnstableOffsetCommit when
// RequireStable is set and a transaction is open there (KIP-447), UnknownTopicID (v10).
func (c *Coordinator) OffsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) error {
	if req.Version >= 8 {
		fetched := budget.Map(ctx, req.Groups, func(requested kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
			return c.fetchGroup(ctx, requested, req.RequireStable, req.Version >= 10)
		}, func(requested kmsg.OffsetFetchRequestGroup, err error) kmsg.OffsetFetchResponseGroup {
			return kmsg.OffsetFetchResponseGroup{Group: requested.Group, ErrorCode: protocol.Code(err)}
		})
		resp.Groups = append(resp.Groups, fetched...) // after the groups that the caller has already rejected
		return nil
	}
	requested := kmsg.NewOffsetFetchRequestGroup()
	requested.Group = req.Group
	if req.Topics != nil {
		requested.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
	}
	for i, t := range req.Topics {
		requested.Topics[i].Topic, requested.Topics[i].Partitions = t.Topic, t.Partitions
	}
	got := c.fetchGroup(ctx, requested, req.RequireStable, false)
	if got.ErrorCode != 0 && req.Version < 2 {
		got.Topics = failFetch(requested, got.ErrorCode) // version 1 has no top-level error code
	} else {
		resp.ErrorCode = got.ErrorCode
	}
	for _, t := range got.Topics {
		topic := kmsg.NewOffsetFetchResponseTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return nil
}

// failFetch returns response topics in which every requested partition has the error code.
func failFetch(requested kmsg.OffsetFetchRequestGroup, code int16) []kmsg.OffsetFetchResponseGroupTopic {
	var topics []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range requested.Topics {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		for _, index := range t.Partitions {
			p := noOffset(index)
			p.ErrorCode = code
			topic.Partitions = append(topic.Partitions, p)
		}
		topics = append(topics, topic)
	}
	return topics
}

// noOffset returns the response entry for a partition without a committed offset.
func noOffset(index int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition = index
	p.Offset = -1
	p.LeaderEpoch = -1
	p.Metadata = new("")
	return p
}

func (c *Coordinator) fetchGroup(
	ctx context.Context, requested kmsg.OffsetFetchRequestGroup, requireStable, byID bool,
) kmsg.OffsetFetchResponseGroup {
	result := kmsg.NewOffsetFetchResponseGroup()
	result.Group = requested.Group
	s, err := c.partitionOf(requested.Group)
	if err == nil {
		var refused error
		err = s.shard.Answer(ctx, func(v *view) {
			if g := v.consumers[requested.Group]; g != nil {
				if refused = g.CheckFetch(requested.MemberID, requested.MemberEpoch); refused != nil {
					return
				}
			}
			f := offsetFetch{c: c, v: v, group: requested.Group, requireStable: requireStable, byID: byID}
			if requested.Topics == nil {
				result.Topics = f.all()
			} else {
				result.Topics = f.some(requested.Topics)
			}
		})
		err = cmp.Or(err, refused)
	}
	if err != nil {
		result.ErrorCode = c.clientError(err).Code
	}
	return result
}

// An offsetFetch reads the offsets of one group, under the view lock.
type offsetFetch struct {
	c             *Coordinator
	v             *view
	group         string
	requireStable bool
	byID          bool
}

// some returns the committed offsets of the requested partitions, in request order.
func (f offsetFetch) some(requested []kmsg.OffsetFetchRequestGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	topics := make([]kmsg.OffsetFetchResponseGroupTopic, 0, len(requested))
	for _, t := range requested {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic, topic.TopicID = t.Topic, t.TopicID
		name, known := t.Topic, true
		if f.byID {
			name, _, known = f.c.config.Topics.ByID(t.TopicID)
		}
		topic.Partitions = make([]kmsg.OffsetFetchResponseGroupTopicPartition, 0, len(t.Partitions))
		for _, index := range t.Partitions {
			p := noOffset(index)
			if known {
				p = f.one(partition{name, index}, t.TopicID)
			} else {
				p.ErrorCode = kerr.UnknownTopicID.Code
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		topics = append(topics, topic)
	}
	return topics
}

// all returns all committed offsets of the group, sorted by topic and partition.
func (f offsetFetch) all() []kmsg.OffsetFetchResponseGroupTopic {
	topics := []kmsg.OffsetFetchResponseGroupTopic{}
	partitions := make([]partition, 0, len(f.v.offsets.stable[f.group]))
	for p, o := range f.v.offsets.stable[f.group] {
		if !f.outdated(o, [16]byte{}) {
			partitions = append(partitions, p)
		}
	}
	slices.SortFunc(partitions, func(a, b partition) int {
		if n := strings.Compare(a.topic, b.topic); n != 0 {
			return n
		}
		return int(a.index) - int(b.index)
	})
	for _, p := range partitions {
		if n := len(topics); n == 0 || topics[n-1].Topic != p.topic {
			topic := kmsg.NewOffsetFetchResponseGroupTopic()
			topic.Topic = p.topic
			if f.byID {
				id, _, ok := f.c.config.Topics.ByName(p.topic)
				if !ok {
					continue // the topic has no id to identify it in the response
				}
				topic.TopicID = id
			}
			topics = append(topics, topic)
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, f.one(p, last.TopicID))
	}
	return topics
}

// one returns the response entry with the committed offset of one partition. id is the topic id, or zero if the request
// names the topic.
func (f offsetFetch) one(p partition, id [16]byte) kmsg.OffsetFetchResponseGroupTopicPartition {
	result := noOffset(p.index)
	current := func(pending committed) bool { return !f.outdated(pending, [16]byte{}) }
	if f.requireStable && slices.ContainsFunc(f.v.offsets.pendingOf(f.group, p), current) {
		result.ErrorCode = kerr.UnstableOffsetCommit.Code
		return result
	}
	o, ok := f.v.offsets.stable[f.group][p]
	if !ok || f.outdated(o, id) {
		return result
	}
	result.Offset = o.offset
	result.LeaderEpoch = o.leaderEpoch
	result.Metadata = &o.metadata
	return result
}

// outdated reports whether an offset was committed for an earlier topic of the same name. The second argument is the
// requested topic id. If it is zero, the offset is valid unless its topic is known to be deleted, because this node's
// metadata may be stale.
func (f offsetFetch) outdated(o committed, requested [16]byte) bool {
	var none [16]byte
	if o.topicID == none {
		return false
	}
	return requested != none && requested != o.topicID || f.c.config.Topics.Deleted(o.topicID)
}
