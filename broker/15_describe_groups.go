package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// DescribeGroups: v0-6
//
// describeGroups returns the state, protocol and members of the requested classic groups.
//
//   - An unknown group is reported as Dead: without an error before v6, and with GROUP_ID_NOT_FOUND from v6.
//
// Versions: v3 authorized operations (KIP-430); v4 static members (KIP-345); v5 flexible; v6 error message (KIP-1043).
func (b *core) describeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) error {
	p := b.permissionsOf(ctx)
	var refused []kmsg.DescribeGroupsResponseGroup
	req.Groups = access.Permitted(p, req.Groups, func(name *string) error { return p.Require(acl.Describe, acl.Group, *name) },
		func(name *string, err error) {
			one := protocol.Append(&refused)
			one.Group, one.ErrorCode = *name, protocol.Code(err)
		})
	err := b.groups.DescribeGroups(ctx, req, resp)
	for i := range resp.Groups {
		if g := &resp.Groups[i]; req.IncludeAuthorizedOperations && g.ErrorCode == 0 {
			g.AuthorizedOperations = p.Operations(acl.Group, g.Group)
		}
	}
	b.reportFetchers(ctx, req, resp)
	resp.Groups = append(resp.Groups, refused...)
	return err
}
