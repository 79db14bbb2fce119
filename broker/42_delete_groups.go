package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// DeleteGroups: v0-3
//
// deleteGroups deletes the requested groups that the client may delete. Each distinct name gets one result.
//
// Versions: v2 flexible; v3 error message.
func (b *core) deleteGroups(ctx context.Context, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) error {
	p := b.permissionsOf(ctx)
	seen := map[string]bool{}
	req.Groups = slices.DeleteFunc(req.Groups, func(name string) bool {
		again := seen[name]
		seen[name] = true
		return again
	})
	var refused []kmsg.DeleteGroupsResponseGroup
	req.Groups = access.Permitted(p, req.Groups, func(name *string) error { return p.Require(acl.Delete, acl.Group, *name) },
		func(name *string, err error) {
			one := protocol.Append(&refused)
			one.Group, one.ErrorCode, one.ErrorMessage = *name, protocol.Code(err), protocol.Message(err)
		})
	err := b.groups.DeleteGroups(ctx, req, resp)
	resp.Groups = append(resp.Groups, refused...)
	return err
}
