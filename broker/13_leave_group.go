package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
)

// LeaveGroup: v0-5
//
// leaveGroup removes members from a classic group. It requires Read on the group.
//
// Versions: v3 several members, by instance id too (KIP-345); v4 flexible; v5 reasons (KIP-800).
func (b *core) leaveGroup(ctx context.Context, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	b.noteMemberChange(ctx)
	b.fetches.fetchers.NoteLeave(req.Group, req.MemberID) // before version 3
	for _, m := range req.Members {
		b.fetches.fetchers.NoteLeave(req.Group, m.MemberID)
	}
	return b.groups.LeaveGroup(ctx, req, resp)
}
