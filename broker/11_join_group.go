package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// joinGroup: v0-9
//
//   - Answered at the end of the join phase; the leader gets the members.
//   - From v4 a dynamic member is given its id first (MEMBER_ID_REQUIRED, KIP-394).
//
// Versions: v1 rebalance timeout; v5 static members (KIP-345); v6 flexible; v7 protocol type; v8 reason (KIP-800); v9 skip assignment (KIP-814).
func (b *Broker) joinGroup(ctx context.Context, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) error {
	if err := b.permissionsOf(ctx).require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	b.noteMemberChange(ctx)
	arrived := fetching.Now()
	err := b.groups.JoinGroup(ctx, memberClient(ctx), req, resp)
	if err == nil && resp.ErrorCode == 0 {
		b.noteMember(ctx, req.Group, resp.MemberID, arrived)
	}
	return err
}

// memberClient is what a group remembers of the client.
func memberClient(ctx context.Context) group.ClientInfo {
	r := protocol.RequestFrom(ctx)
	info := group.ClientInfo{ID: r.ClientName()}
	if r.Conn != nil {
		info.Host = r.Conn.Host
	}
	return info
}
