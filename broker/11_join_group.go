package broker

import (
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/phrase"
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
func (b *core) joinGroup(ctx context.Context, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) error {
	if err := b.permissionsOf(ctx).Require(acl.Read, acl.Group, req.Group); err != nil {
		return err
	}
	if len(req.Protocols) > maxProtocols {
		return kafkaerr.New(kerr.PolicyViolation, "a member may have at most %d protocols, not %d", maxProtocols, len(req.Protocols))
	}
	if repeatsAllProtocols(req.Protocols) {
		b.server.LogLimited(slog.LevelWarn, "member refused, because it lists each of its assignors more than once",
			"group", phrase.Shorten(req.Group, kafkaerr.MaxShownName))
		return kerr.InconsistentGroupProtocol
	}
	b.noteMemberChange(ctx)
	b.noteApplication(ctx, req.Group)
	arrived := fetching.Now()
	err := b.groups.JoinGroup(ctx, memberClient(ctx), req, resp)
	if err == nil && resp.ErrorCode == 0 {
		b.noteMember(ctx, req.Group, resp.MemberID, arrived)
	}
	return err
}

// repeatsAllProtocols reports whether a member has protocols, and lists none of them exactly once. Kafka counts each entry as
// a member that supports the protocol, finds no protocol for the group, and never responds. Source: ClassicGroup.candidateProtocols.
func repeatsAllProtocols(protocols []kmsg.JoinGroupRequestProtocol) bool {
	named := countNames(protocols, func(p *kmsg.JoinGroupRequestProtocol) string { return p.Name })
	return len(protocols) > 0 && !slices.ContainsFunc(protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return named[p.Name] == 1 })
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
