package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/budget"
)

// OffsetFetch returns the committed offsets of one group (v1-7) or several (v8+):
// of the partitions asked for, or of all when topics are null. An unknown group
// has none; that is no error.
//
// Errors, per group: those of the shard, and of a member of the new protocol UnknownMemberID and
// StaleMemberEpoch (v9); per partition: UnstableOffsetCommit when
// RequireStable is set and a transaction is open there (KIP-447), UnknownTopicID (v10).
func (c *Coordinator) OffsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) error {
	if req.Version >= 8 {
		fetched := budget.Map(ctx, req.Groups, func(asked kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
			return c.fetchGroup(ctx, asked, req.RequireStable, req.Version >= 10)
		}, func(asked kmsg.OffsetFetchRequestGroup, err error) kmsg.OffsetFetchResponseGroup {
			return kmsg.OffsetFetchResponseGroup{Group: asked.Group, ErrorCode: protocol.Code(err)}
		})
		resp.Groups = append(resp.Groups, fetched...) // after those that the caller has refused
		return ctx.Err()
	}
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group = req.Group
	if req.Topics != nil {
		asked.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(req.Topics))
	}
	for i, t := range req.Topics {
		asked.Topics[i].Topic, asked.Topics[i].Partitions = t.Topic, t.Partitions
	}
	got := c.fetchGroup(ctx, asked, req.RequireStable, false)
	if got.ErrorCode != 0 && req.Version < 2 {
		got.Topics = failFetch(asked, got.ErrorCode) // version 1 has no other place for it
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
	return ctx.Err()
}

// failFetch answers every requested partition with an error.
func failFetch(asked kmsg.OffsetFetchRequestGroup, code int16) []kmsg.OffsetFetchResponseGroupTopic {
	var topics []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range asked.Topics {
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

// noOffset is the answer for a partition without a committed offset.
func noOffset(index int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition = index
	p.Offset = -1
	p.LeaderEpoch = -1
	p.Metadata = new("")
	return p
}

func (c *Coordinator) fetchGroup(
	ctx context.Context, asked kmsg.OffsetFetchRequestGroup, requireStable, byID bool,
) kmsg.OffsetFetchResponseGroup {
	answer := kmsg.NewOffsetFetchResponseGroup()
	answer.Group = asked.Group
	s, err := c.partitionOf(asked.Group)
	if err == nil {
		var refused error
		err = s.shard.Answer(ctx, func(v *view) {
			if g := v.consumers[asked.Group]; g != nil {
				if refused = g.CheckFetch(asked.MemberID, asked.MemberEpoch); refused != nil {
					return
				}
			}
			f := offsetFetch{c: c, v: v, group: asked.Group, requireStable: requireStable, byID: byID}
			if asked.Topics == nil {
				answer.Topics = f.all()
			} else {
				answer.Topics = f.some(asked.Topics)
			}
		})
		err = cmp.Or(err, refused)
	}
	if err != nil {
		answer.ErrorCode = c.clientError(err).Code
	}
	return answer
}

// An offsetFetch reads the offsets of one group, under the view lock.
type offsetFetch struct {
	c             *Coordinator
	v             *view
	group         string
	requireStable bool
	byID          bool
}

// some answers the partitions asked for, in their order.
func (f offsetFetch) some(asked []kmsg.OffsetFetchRequestGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	topics := make([]kmsg.OffsetFetchResponseGroupTopic, 0, len(asked))
	for _, t := range asked {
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

// all answers every partition with a committed offset, in order of topic and partition.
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
					continue // the topic has no id to be named by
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

// one answers one partition of a topic; id is zero when it was asked by name.
func (f offsetFetch) one(p partition, id [16]byte) kmsg.OffsetFetchResponseGroupTopicPartition {
	answer := noOffset(p.index)
	if f.requireStable && f.v.offsets.isPending(f.group, p) {
		answer.ErrorCode = kerr.UnstableOffsetCommit.Code
		return answer
	}
	o, ok := f.v.offsets.stable[f.group][p]
	if !ok || f.outdated(o, id) {
		return answer
	}
	answer.Offset = o.offset
	answer.LeaderEpoch = o.leaderEpoch
	answer.Metadata = &o.metadata
	return answer
}

// outdated says that an offset was committed for an older topic of the same name. If the
// client asked by name, the offset counts unless its topic is known to be deleted: the
// metadata here may be behind.
func (f offsetFetch) outdated(o committed, asked [16]byte) bool {
	var none [16]byte
	if o.topicID == none {
		return false
	}
	return asked != none && asked != o.topicID || f.c.config.Topics.Deleted(o.topicID)
}
