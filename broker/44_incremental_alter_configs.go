package broker

import (
	"cmp"
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// IncrementalAlterConfigs: v0-1
//
//   - The request sets, deletes, appends to or subtracts from single configs of topics, brokers and groups (KIP-339).
//     Each resource changes atomically.
//   - The changes are in effect before the broker responds.
//
// Versions: v1 flexible. Source: ConfigAdminManager, ConfigurationControlManager.
func (b *core) incrementalAlterConfigs(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) error {
	ctx, cancel := context.WithTimeout(ctx, alterConfigsTime)
	defer cancel()
	permissions := b.permissionsOf(ctx)
	named := countNames(req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) cluster.Resource {
		return configResource(r.ResourceType, r.ResourceName)
	})
	for _, r := range req.Resources {
		result := protocol.Append(&resp.Resources)
		result.ResourceType, result.ResourceName = r.ResourceType, r.ResourceName
		target, err := b.alterableResource(permissions, r.ResourceType, r.ResourceName, named)
		if err = cmp.Or(err, checkChanges(ctx, len(req.Resources))); err == nil {
			err = b.alterResource(ctx, target, r.Configs, req.ValidateOnly)
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// alterResource applies incremental config operations to one topic, broker or group, and waits until this node has
// applied the change. If validateOnly is set, nothing is changed.
func (b *core) alterResource(
	ctx context.Context, target cluster.Resource, configs []kmsg.IncrementalAlterConfigsRequestResourceConfig, validateOnly bool,
) error {
	ops, change := make([]cluster.ConfigOp, len(configs)), make(map[string]*string, len(configs))
	requested := map[string]string{}
	for i, c := range configs {
		if c.Value != nil && c.Op == kmsg.IncrementalAlterConfigOpSet {
			requested[c.Name] = *c.Value
		} else if c.Value != nil && c.Op == kmsg.IncrementalAlterConfigOpAppend {
			requested[c.Name] = strings.TrimRight(*c.Value, ",") // Java's String.split drops the empty elements at the end
			if target.Type == cluster.TopicResource && c.Name == "cleanup.policy" && strings.TrimSpace(*c.Value) == "" {
				requested[c.Name] = "," // but a blank value is one empty element
			}
		}
		switch c.Op { // the controller validates the result of appending and subtracting
		case kmsg.IncrementalAlterConfigOpSet:
			change[c.Name] = c.Value
		case kmsg.IncrementalAlterConfigOpDelete:
			change[c.Name] = nil
		}
		ops[i] = cluster.ConfigOp{Name: c.Name, Kind: cluster.ConfigOpKind(c.Op), Value: c.Value}
	}
	if err := b.checkRequested(target, requested); err != nil {
		return err
	}
	if err := b.endpoints.CheckChange(target, change, b.settings(), b.cfg.providers()); err != nil {
		return err
	}
	if err := b.metadata.AlterConfigs(ctx, target, ops, validateOnly); err != nil {
		return err
	}
	return b.topics.awaitNewestMetadata(ctx)
}

// checkRequested returns an error if a request must not set values for target, although they would be valid as stored ones.
func (b *core) checkRequested(target cluster.Resource, values map[string]string) error {
	stored, _ := b.image().Configs(target)
	return b.settings().CheckRequested(target, values, stored)
}

func configResource(kind kmsg.ConfigResourceType, name string) cluster.Resource {
	return cluster.Resource{Type: cluster.ResourceType(kind), Name: name}
}

// alterableResource returns the resource with the given kind and name, and an error unless the client may alter its
// configs on this broker. named holds how often each resource occurs in the request; duplicates are rejected.
func (b *core) alterableResource(
	p *access.Permissions, kind kmsg.ConfigResourceType, name string, named map[cluster.Resource]int,
) (cluster.Resource, error) {
	r := configResource(kind, name)
	if err := p.RequireConfigs(acl.AlterConfigs, kind, name); err != nil {
		return r, err
	}
	switch {
	case named[r] > 1:
		return r, kafkaerr.New(kerr.InvalidRequest, "Each resource must appear at most once.")
	case kind == kmsg.ConfigResourceTypeTopic && name == "":
		return r, kafkaerr.New(kerr.InvalidRequest, "Default topic resources are not allowed.")
	case kind == kmsg.ConfigResourceTypeTopic:
		return r, cluster.CheckTopicName(name)
	case kind == kmsg.ConfigResourceTypeBroker && name != "":
		return r, b.checkThisNode(name, "Node", "")
	case kind == kmsg.ConfigResourceTypeBroker:
		return r, nil
	case kind == kmsg.ConfigResourceTypeGroupConfig && name == "":
		return r, kafkaerr.New(kerr.InvalidRequest, "Default group resources are not allowed.")
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		return r, nil
	}
	return r, kafkaerr.New(kerr.InvalidRequest, "Unknown resource type %v", kind)
}
