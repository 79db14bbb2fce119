package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
)

// ShareGroupHeartbeat: v1
//
// shareGroupHeartbeat lets a member join, stay in or leave a share group, and returns its assignment.
//
//   - Epoch 0 joins, -1 leaves.
//   - A member that joins gets its partitions immediately. In Kafka and in the strict mode, it gets those that are new to
//     the group with a later heartbeat.
//   - UNSUPPORTED_VERSION until share.version 1 is finalized.
//
// Versions: v1 is the first stable one (KIP-932).
func (b *core) shareGroupHeartbeat(
	ctx context.Context, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse,
) error {
	p := b.permissionsOf(ctx)
	if _, _, err := b.shareMember(p, &req.GroupID, &req.MemberID); err != nil {
		return err
	}
	for _, topic := range req.SubscribedTopicNames {
		if err := p.Require(acl.Describe, acl.Topic, topic); err != nil {
			return err
		}
	}
	return b.groups.ShareGroupHeartbeat(ctx, memberClient(ctx), req, resp)
}
