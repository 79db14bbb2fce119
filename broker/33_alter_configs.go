package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

// AlterConfigs: v0-2
//
//   - The given configs replace all configs of a topic or broker: any that are not named revert to their defaults.
//     IncrementalAlterConfigs supersedes this request, but older clients and tools know only this one.
//   - The changes are in effect before the broker responds.
//
// Versions: v2 flexible. Source: ConfigAdminManager, ConfigurationControlManager.legacyAlterConfigs.
func (b *core) alterConfigs(ctx context.Context, req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse) error {
	ctx, cancel := context.WithTimeout(ctx, alterConfigsTime)
	defer cancel()
	permissions := b.permissionsOf(ctx)
	named := countNames(req.Resources, func(r *kmsg.AlterConfigsRequestResource) cluster.Resource {
		return configResource(r.ResourceType, r.ResourceName)
	})
	for _, r := range req.Resources {
		result := protocol.Append(&resp.Resources)
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		target, err := b.alterableResource(permissions, r.ResourceType, r.ResourceName, named)
		if err = cmp.Or(err, checkChanges(ctx, len(req.Resources))); err == nil {
			err = b.replaceConfigs(ctx, target, r, req.ValidateOnly)
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// replaceConfigs replaces all dynamic configs of target with those in r, and waits until this node has applied the
// change. If validateOnly is set, nothing is changed.
func (b *core) replaceConfigs(ctx context.Context, target cluster.Resource, r kmsg.AlterConfigsRequestResource, validateOnly bool) error {
	values, change := make(map[string]string, len(r.Configs)), make(map[string]*string, len(r.Configs))
	for _, c := range r.Configs {
		if c.Value == nil {
			return kafkaerr.New(kerr.InvalidRequest, "Null value not supported for : %s", c.Name)
		}
		if _, twice := values[c.Name]; twice {
			return kafkaerr.New(kerr.InvalidRequest, "configuration %s is named twice", c.Name)
		}
		if c.Name == "" && target.Type == cluster.BrokerResource {
			return kafkaerr.New(kerr.InvalidRequest, "configuration without a name")
		}
		values[c.Name] = *c.Value
		change[c.Name] = c.Value
	}
	if err := b.checkRequested(target, values); err != nil {
		return err
	}
	if err := b.endpoints.CheckChange(target, change, b.settings(), b.cfg.providers()); err != nil {
		return err
	}
	if err := b.metadata.ReplaceConfigs(ctx, target, values, validateOnly); err != nil {
		return err
	}
	return b.topics.awaitNewestMetadata(ctx)
}
