package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// UpdateFeatures: v0-2
//
// updateFeatures raises or lowers the cluster's finalized feature levels.
//
//   - All changes are applied, or none. A change of transaction.version affects the coordinators' decisions from then on.
//   - share.version is raised to 2 only if all brokers run and support it.
//
// Versions: v1 upgrade type and validate only; v2 no result of each (KIP-1022).
func (b *core) updateFeatures(ctx context.Context, req *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.Alter); err != nil {
		return err
	}
	updates := make([]cluster.FeatureUpdate, len(req.FeatureUpdates))
	for i, u := range req.FeatureUpdates {
		updates[i] = cluster.FeatureUpdate{Name: u.Feature, Level: u.MaxVersionLevel, Type: u.UpgradeType}
		if req.Version == 0 {
			updates[i].Type = cluster.Upgrade
			if u.AllowDowngrade {
				updates[i].Type = cluster.SafeDowngrade
			}
		}
	}
	if err := b.metadata.UpdateFeatures(ctx, updates, req.ValidateOnly); err != nil || req.Version >= 2 {
		return err
	}
	for _, u := range req.FeatureUpdates {
		one := protocol.Append(&resp.Results)
		one.Feature = u.Feature
	}
	return nil
}
