package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// OffsetDelete: v0
//
// offsetDelete deletes a group's committed offsets for the requested partitions.
//
//   - Offsets can be deleted only for topics that no member subscribes to; others get GROUP_SUBSCRIBED_TO_TOPIC (KIP-496).
func (b *core) offsetDelete(ctx context.Context, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) error {
	p := b.permissionsOf(ctx)
	if err := p.Require(acl.Delete, acl.Group, req.Group); err != nil {
		return err
	}
	var refused []kmsg.OffsetDeleteResponseTopic
	req.Topics = access.Permitted(p, req.Topics,
		func(t *kmsg.OffsetDeleteRequestTopic) error { return p.Require(acl.Read, acl.Topic, t.Topic) },
		func(t *kmsg.OffsetDeleteRequestTopic, err error) {
			topic := protocol.Append(&refused)
			topic.Topic = t.Topic
			for _, requested := range t.Partitions {
				one := protocol.Append(&topic.Partitions)
				one.Partition, one.ErrorCode = requested.Partition, protocol.Code(err)
			}
		})
	err := b.groups.OffsetDelete(ctx, req, resp)
	if resp.ErrorCode == 0 {
		resp.Topics = append(resp.Topics, refused...)
	}
	return err
}
