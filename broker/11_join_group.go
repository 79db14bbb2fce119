package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/fetching"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// maxProtocols limits the protocols of a member, because the coordinator compares each with those of all other members.
const maxProtocols = 100

// JoinGroup: v0-9
//
// joinGroup adds a member to a classic group, or lets it rejoin for a rebalance.
//
//   - The broker responds at the end of the join phase; the group's leader receives the member list.
//   - From v4 a dynamic member is given its id first (MEMBER_ID_REQUIRED, KIP-394).
//
// Versions: v1 rebalance timeout; v5 static members (KIP-345); v6 flexible; v7 protocol type; v8 reason (KIP-800); v9 skip assignment (KIP-814).
func (b *Broker) joinGroup(ctx context.Context, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	if len(req.Protocols) > maxProtocols {
		return kafkaerr.New(kerr.PolicyViolation, "a member may have at most %d protocols, not %d", maxProtocols, len(req.Protocols))
	}
	b.noteMemberChange(ctx)
	arrived := fetching.Now()
	err := b.groups.JoinGroup(ctx, memberClient(ctx), req, resp)
	if err == nil && resp.ErrorCode == 0 {
		b.noteMember(ctx, req.Group, resp.MemberID, arrived)
	}
	return err
}

// memberClient returns the client id and host of the request in ctx, which a group stores for its member.
func memberClient(ctx context.Context) group.ClientInfo {
	r := protocol.RequestFrom(ctx)
	info := group.ClientInfo{ID: r.ClientName()}
	if r.Conn != nil {
		info.Host = r.Conn.Host
	}
	return info
}
