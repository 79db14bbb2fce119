package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// AlterConfigs: v0-2
//
//   - A topic or a broker has the settings given and no others afterwards: what
//     is not named falls back to its default. IncrementalAlterConfigs took its
//     place; older clients and tools know only this one.
//   - What changed is in force before the answer.
//
// Versions: v2 flexible. Source: ConfigAdminManager, ConfigurationControlManager.legacyAlterConfigs.
func (b *Broker) alterConfigs(ctx context.Context, req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) error {
	permissions := b.permissionsOf(ctx)
	named := countNames(req.Resources, func(r *kmsg.AlterConfigsRequestResource) cluster.Resource {
		return configResource(r.ResourceType, r.ResourceName)
	})
	for _, r := range req.Resources {
		answer := protocol.Append(&resp.Resources)
		answer.ResourceType, answer.ResourceName = r.ResourceType, r.ResourceName
		target, err := b.alterableResource(permissions, r.ResourceType, r.ResourceName, named)
		if err = cmp.Or(err, checkChanges(ctx, len(req.Resources))); err == nil {
			err = b.replaceConfigs(ctx, target, r, req.ValidateOnly)
		}
		answer.ErrorCode, answer.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// replaceConfigs gives one topic or broker these settings and no others.
func (b *Broker) replaceConfigs(ctx context.Context, target cluster.Resource, r kmsg.AlterConfigsRequestResource, validateOnly bool) error {
	values, change := make(map[string]string, len(r.Configs)), make(map[string]*string, len(r.Configs))
	for _, c := range r.Configs {
		if c.Value == nil {
			return refuse(kerr.InvalidRequest, "Null value not supported for : %s", c.Name)
		}
		if _, twice := values[c.Name]; twice {
			return refuse(kerr.InvalidRequest, "configuration %s is named twice", c.Name)
		}
		if c.Name == "" && target.Type == cluster.BrokerResource {
			return refuse(kerr.InvalidRequest, "configuration without a name")
		}
		values[c.Name] = *c.Value
		change[c.Name] = c.Value
	}
	if err := b.checkEndpoints(target, change); err != nil {
		return err
	}
	if err := b.metadata.ReplaceConfigs(ctx, target, values, validateOnly); err != nil {
		return err
	}
	return b.topics.awaitNewestMetadata(ctx)
}
