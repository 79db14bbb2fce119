package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
)

// ListGroups: v0-5
//
//   - The response lists only the groups that this node coordinates, not all groups of the cluster.
//
// Versions: v3 flexible; v4 states (KIP-518); v5 types (KIP-848).
func (b *core) listGroups(ctx context.Context, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) error {
	err := b.groups.ListGroups(ctx, req, resp)
	if p := b.permissionsOf(ctx); !p.May(acl.Describe, acl.Cluster, acl.ClusterName) {
		resp.Groups = slices.DeleteFunc(resp.Groups,
			func(g kmsg.ListGroupsResponseGroup) bool { return !p.May(acl.Describe, acl.Group, g.Group) })
	}
	return err
}
