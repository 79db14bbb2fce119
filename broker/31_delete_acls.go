package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// DeleteACLs: v1-3
//
//   - The broker deletes the ACLs that each filter matches, and returns them.
//
// Versions: v1 prefixed patterns (KIP-290); v2 flexible. Source: AclControlManager.
func (b *core) deleteACLs(ctx context.Context, req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) error {
	whole := cmp.Or(b.administersACLs(ctx, acl.Alter), checkChanges(ctx, len(req.Filters)))
	errs := make([]error, len(req.Filters))
	var filters []acl.Filter
	for i, f := range req.Filters {
		filter := aclFilter(f)
		if err := filter.Check(); whole == nil && err != nil {
			errs[i] = kafkaerr.New(kerr.InvalidRequest, "%v", err)
			continue
		}
		filters = append(filters, filter)
	}
	var removed [][]acl.Rule
	if whole == nil && len(filters) > 0 {
		removed, whole = b.metadata.RemoveACLs(ctx, filters)
		b.logUnexpected("ACLs were not deleted", whole)
	}
	for _, err := range errs {
		result := protocol.Append(&resp.Results)
		switch {
		case err != nil:
		case whole != nil:
			err = whole
		default:
			for _, r := range removed[0] {
				one := protocol.Append(&result.MatchingACLs)
				one.ResourceType, one.ResourceName = kmsg.ACLResourceType(r.Resource), r.Name
				one.ResourcePatternType = kmsg.ACLResourcePatternType(r.Pattern)
				one.Principal, one.Host = r.Principal, r.Host
				one.Operation, one.PermissionType = kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
			}
			removed = removed[1:]
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}
