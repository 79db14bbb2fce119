package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/acl"
)

// Heartbeat: v0-4
//
//   - A heartbeat keeps the member's session alive; REBALANCE_IN_PROGRESS requires the member to rejoin.
//   - It succeeds while the coordinator is loading.
//
// Versions: v3 static members (KIP-345); v4 flexible.
func (b *core) heartbeat(ctx context.Context, req *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	b.noteApplication(ctx, req.Group)
	b.noteMember(ctx, req.Group, req.MemberID, fetching.Stamp{})
	return b.groups.Heartbeat(ctx, req, resp)
}
