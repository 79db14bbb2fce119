package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// OffsetFetch: v1-10
//
// offsetFetch returns the committed offsets of the requested groups.
//
//   - A null topic list selects all offsets of a group. An unknown group has no offsets, which is no error.
//   - With RequireStable, a partition whose offset is in an open transaction gets UNSTABLE_OFFSET_COMMIT.
//   - A listing of all topics omits those that the client may not describe.
//
// Versions: v2 null topics, error of the whole; v5 leader epoch; v6 flexible; v7 RequireStable (KIP-447); v8 several groups (KIP-709); v9 member id and epoch (KIP-848); v10 topic ids (KIP-848).
func (b *core) offsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) error {
	defer b.recordLookups(ctx, req, resp)
	p := b.permissionsOf(ctx)
	if p == nil {
		return b.groups.OffsetFetch(ctx, req, resp)
	}
	if req.Version < 8 {
		return b.offsetFetchOfOne(ctx, p, req, resp)
	}
	refused := map[string][]kmsg.OffsetFetchResponseGroupTopic{} // by group
	req.Groups = access.Permitted(p, req.Groups,
		func(g *kmsg.OffsetFetchRequestGroup) error { return p.Require(acl.Describe, acl.Group, g.Group) },
		func(g *kmsg.OffsetFetchRequestGroup, err error) {
			one := protocol.Append(&resp.Groups)
			one.Group, one.ErrorCode = g.Group, protocol.Code(err)
		})
	for i := range req.Groups {
		g := &req.Groups[i]
		g.Topics = access.Permitted(p, g.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) error {
			return p.RequireTopic(acl.Describe, t.Topic, t.TopicID, req.Version >= 10)
		}, func(t *kmsg.OffsetFetchRequestGroupTopic, err error) {
			refused[g.Group] = append(refused[g.Group], refusedOffsets(t, err))
		})
	}
	err := b.groups.OffsetFetch(ctx, req, resp)
	for i := range resp.Groups {
		g := &resp.Groups[i]
		g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !b.mayDescribe(p, t.Topic, t.TopicID) })
		if g.ErrorCode == 0 {
			g.Topics = append(g.Topics, refused[g.Group]...)
			delete(refused, g.Group) // if the request repeats the group, these are the refusals of all its entries
		}
	}
	return err
}

// mayDescribe reports whether the client may describe a topic, given by name or id. An unknown id is allowed, because
// it reveals nothing.
func (b *core) mayDescribe(p *access.Permissions, name string, id [16]byte) bool {
	if t, ok := b.image().TopicByID(id); ok && name == "" {
		name = t.Name
	}
	return name == "" || p.May(acl.Describe, acl.Topic, name)
}

// offsetFetchOfOne handles OffsetFetch before v8, where a request names a single group, and applies the client's permissions p.
func (b *core) offsetFetchOfOne(
	ctx context.Context, p *access.Permissions, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse,
) error {
	missing := p.Require(acl.Describe, acl.Group, req.Group)
	if missing != nil && req.Version >= 2 {
		return missing
	}
	var refused []kmsg.OffsetFetchResponseTopic
	req.Topics = access.Permitted(p, req.Topics, func(t *kmsg.OffsetFetchRequestTopic) error {
		if missing != nil {
			return missing
		}
		return p.Require(acl.Describe, acl.Topic, t.Topic)
	}, func(t *kmsg.OffsetFetchRequestTopic, err error) {
		topic := protocol.Append(&refused)
		topic.Topic = t.Topic
		for _, partition := range t.Partitions {
			one := protocol.Append(&topic.Partitions)
			one.Partition, one.ErrorCode = partition, protocol.Code(err)
			one.Offset, one.Metadata = -1, new("")
		}
	})
	var err error
	if missing == nil {
		err = b.groups.OffsetFetch(ctx, req, resp)
	}
	resp.Topics = slices.DeleteFunc(resp.Topics,
		func(t kmsg.OffsetFetchResponseTopic) bool { return !p.May(acl.Describe, acl.Topic, t.Topic) })
	resp.Topics = append(resp.Topics, refused...)
	return err
}

func refusedOffsets(t *kmsg.OffsetFetchRequestGroupTopic, err error) kmsg.OffsetFetchResponseGroupTopic {
	topic := kmsg.NewOffsetFetchResponseGroupTopic()
	topic.Topic, topic.TopicID = t.Topic, t.TopicID
	for _, partition := range t.Partitions {
		one := protocol.Append(&topic.Partitions)
		one.Partition, one.ErrorCode = partition, protocol.Code(err)
		one.Offset, one.Metadata = -1, new("")
	}
	return topic
}
