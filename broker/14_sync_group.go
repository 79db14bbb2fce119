package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/acl"
)

// SyncGroup: v0-5
//
// syncGroup takes the assignment of a classic group from its leader and returns each member's part to that member.
//
//   - The leader's assignment is committed to __consumer_offsets before any member receives it.
//
// Versions: v3 static members (KIP-345); v4 flexible; v5 protocol type and name (KIP-559).
func (b *core) syncGroup(ctx context.Context, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	b.noteMemberChange(ctx)
	defer b.noteMemberChange(ctx)
	arrived := fetching.Now()
	err := b.groups.SyncGroup(ctx, req, resp)
	if err == nil && resp.ErrorCode == 0 {
		b.noteAssignment(ctx, req.Group, req.MemberID, arrived, func() []fetching.Partition { return classicPartitions(resp.MemberAssignment) })
	}
	return err
}
