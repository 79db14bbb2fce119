package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ConsumerGroupHeartbeat: v0-1
//
// consumerGroupHeartbeat lets a member join, stay in or leave a KIP-848 consumer group, and returns its assignment.
//
//   - Epoch 0 joins, -1 leaves, and -2 leaves as a static member that will return.
//   - UNSUPPORTED_VERSION while the protocol is off.
//
// Versions: v1 regular expressions, and member ids made by the client (KIP-848, KIP-1082).
func (b *core) consumerGroupHeartbeat(ctx context.Context, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) error {
	if err := b.requireConsumerProtocol(); err != nil {
		return err
	}
	p := b.permissionsOf(ctx)
	if err := p.Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	for _, topic := range req.SubscribedTopicNames {
		if err := p.Require(acl.Describe, acl.Topic, topic); err != nil {
			return err
		}
	}
	if req.MemberEpoch <= 0 || req.Topics != nil {
		b.noteMemberChange(ctx)
	}
	arrived := fetching.Now()
	err := b.groups.ConsumerGroupHeartbeat(ctx, memberClient(ctx), req, resp)
	member := protocol.ValueOr(resp.MemberID, req.MemberID)
	switch {
	case req.MemberEpoch < 0:
		b.fetches.fetchers.NoteLeave(req.Group, req.MemberID)
	case req.MemberEpoch > 0:
		b.noteMember(ctx, req.Group, req.MemberID, fetching.Stamp{})
	case err == nil && resp.ErrorCode == 0:
		b.noteMember(ctx, req.Group, member, arrived)
	}
	if resp.Assignment != nil {
		b.noteMemberChange(ctx)
		b.noteAssignment(ctx, req.Group, member, arrived, func() []fetching.Partition { return b.consumerPartitions(resp.Assignment) })
	}
	return err
}

// requireConsumerProtocol returns UNSUPPORTED_VERSION if the feature group.version or the broker's settings turn KIP-848 off.
func (b *core) requireConsumerProtocol() error {
	if b.image().Feature(cluster.GroupVersion) < 1 || !b.settings().AllowsConsumerProtocol() {
		return kerr.UnsupportedVersion
	}
	return nil
}
