package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
)

// SyncGroup: v0-5
//
// syncGroup takes the assignment of a classic group from its leader and returns each member's part to that member.
//
//   - The leader's assignment is committed to __consumer_offsets before any member receives it.
//
// Versions: v3 static members (KIP-345); v4 flexible; v5 protocol type and name (KIP-559).
func (b *Broker) syncGroup(ctx context.Context, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	b.noteMemberChange(ctx)
	defer b.noteMemberChange(ctx)
	err := b.groups.SyncGroup(ctx, req, resp)
	if g, ok := b.groupRecorder(ctx, req.Group, req.MemberID); ok && err == nil {
		g.classicAssignment(resp.MemberAssignment)
	}
	return err
}
