package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// errNoAuthorizer is the error that Kafka returns without authorizer.class.name: there are no ACLs, and every client
// may do everything.
var errNoAuthorizer = kafkaerr.New(kerr.SecurityDisabled, "No Authorizer is configured on the broker")

// DescribeACLs: v1-3
//
//   - The response lists the ACLs that match the filter, grouped by resource. A filter with an unknown code matches none.
//
// Errors: SECURITY_DISABLED. Versions: v1 prefixed patterns (KIP-290); v2 flexible. Source: AclApis.
func (b *core) describeACLs(ctx context.Context, req *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) error {
	if err := b.administersACLs(ctx, acl.Describe); err != nil {
		return err
	}
	filter := aclFilter(kmsg.DeleteACLsRequestFilter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, ResourcePatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType,
	})
	rules, _ := b.image().ACLs()
	var last acl.Rule
	for _, r := range rules {
		if !filter.Selects(r) {
			continue
		}
		if r.Resource != last.Resource || r.Name != last.Name || r.Pattern != last.Pattern {
			one := protocol.Append(&resp.Resources)
			one.ResourceType, one.ResourceName, one.ResourcePatternType = kmsg.ACLResourceType(r.Resource), r.Name, kmsg.ACLResourcePatternType(r.Pattern)
		}
		entry := protocol.Append(&resp.Resources[len(resp.Resources)-1].ACLs)
		entry.Principal, entry.Host = r.Principal, r.Host
		entry.Operation, entry.PermissionType = kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
		last = r
	}
	return nil
}

// administersACLs returns an error unless an authorizer is configured and the client may perform op on the cluster.
func (b *core) administersACLs(ctx context.Context, op acl.Operation) error {
	if b.authorizer == nil {
		return errNoAuthorizer
	}
	return b.permissionsOf(ctx).RequireCluster(op)
}

func aclFilter(f kmsg.DeleteACLsRequestFilter) acl.Filter {
	return acl.Filter{
		Resource: acl.ResourceType(f.ResourceType), Name: f.ResourceName, Pattern: acl.Pattern(f.ResourcePatternType),
		Principal: f.Principal, Host: f.Host, Operation: acl.Operation(f.Operation), Permission: acl.Permission(f.PermissionType),
	}
}
