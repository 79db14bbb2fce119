package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// DeleteShareGroupOffsets: v0
//
// deleteShareGroupOffsets deletes a share group's offsets for the requested topics.
//
//   - The group must have no members, and offsets are deleted for whole topics.
func (b *core) deleteShareGroupOffsets(
	ctx context.Context, req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse,
) error {
	if err := b.requireShareGroups(); err != nil {
		return err
	}
	p := b.permissionsOf(ctx)
	if err := p.Require(acl.Delete, acl.Group, req.GroupID); err != nil {
		return err
	}
	var refused []kmsg.DeleteShareGroupOffsetsResponseTopic
	mayRead := func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) error {
		return p.Require(acl.Read, acl.Topic, t.Topic)
	}
	req.Topics = access.Permitted(p, req.Topics, mayRead, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic, err error) {
		topic := protocol.Append(&refused)
		topic.Topic = t.Topic
		topic.ErrorCode, topic.ErrorMessage = protocol.Code(err), protocol.Message(err)
	})
	err := b.groups.DeleteShareGroupOffsets(ctx, req, resp)
	resp.Topics = append(resp.Topics, refused...)
	return err
}
