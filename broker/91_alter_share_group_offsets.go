package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// AlterShareGroupOffsets: v0
//
// alterShareGroupOffsets sets a share group's start offsets for the requested partitions.
//
//   - The group must have no members. If it does not exist, it is created.
func (b *core) alterShareGroupOffsets(
	ctx context.Context, req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse,
) error {
	if err := b.requireShareGroups(); err != nil {
		return err
	}
	p := b.permissionsOf(ctx)
	if err := p.Require(acl.Read, acl.Group, req.GroupID); err != nil {
		return err
	}
	var refused []kmsg.AlterShareGroupOffsetsResponseTopic
	mayRead := func(t *kmsg.AlterShareGroupOffsetsRequestTopic) error { return p.Require(acl.Read, acl.Topic, t.Topic) }
	req.Topics = access.Permitted(p, req.Topics, mayRead, func(t *kmsg.AlterShareGroupOffsetsRequestTopic, err error) {
		topic := protocol.Append(&refused)
		topic.Topic = t.Topic
		for _, requested := range t.Partitions {
			one := protocol.Append(&topic.Partitions)
			one.Partition = requested.Partition
			one.ErrorCode, one.ErrorMessage = protocol.Code(err), protocol.Message(err)
		}
	})
	err := b.groups.AlterShareGroupOffsets(ctx, req, resp)
	resp.Topics = append(resp.Topics, refused...)
	return err
}
