package broker

import (
	"context"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/budget"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DescribeConfigs: v1-4
//
//   - Topics, brokers and groups can be described. Each value comes with its source and, on request, its synonyms in
//     order of precedence.
//   - The broker name "" selects the cluster-wide defaults that AlterConfigs has set.
//   - Sensitive values are null.
//
// Versions: v1 source and synonyms (KIP-226); v3 type and documentation
// (KIP-569); v4 flexible. Source: ConfigHelper.
func (b *core) describeConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) error {
	b.describeConfigsWith(ctx, req, resp, b.image().Topic)
	return nil
}

// A topicLookup returns the topic with the given name, and reports whether it exists.
type topicLookup func(name string) (*cluster.Topic, bool)

// describeConfigsWith is describeConfigs for the topics that lookup returns.
func (b *core) describeConfigsWith(ctx context.Context, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse, lookup topicLookup) {
	permissions := b.permissionsOf(ctx)
	resp.Resources = budget.Map(ctx, req.Resources, func(requested kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
		if err := permissions.RequireConfigs(acl.DescribeConfigs, requested.ResourceType, requested.ResourceName); err != nil {
			return resourceResult(requested, err)
		}
		configs, err := b.describeResource(requested, lookup)
		result := resourceResult(requested, err)
		result.Configs = slices.Clone(configs) // without spare capacity
		for i := range result.Configs {
			if !req.IncludeSynonyms {
				result.Configs[i].ConfigSynonyms = nil
			}
			if !req.IncludeDocumentation {
				result.Configs[i].Documentation = nil
			}
		}
		return result
	}, resourceResult)
}

// resourceResult returns a DescribeConfigs result that holds only the resource's type and name, and the code and message of err.
func resourceResult(requested kmsg.DescribeConfigsRequestResource, err error) kmsg.DescribeConfigsResponseResource {
	result := kmsg.NewDescribeConfigsResponseResource()
	result.ResourceType, result.ResourceName = requested.ResourceType, requested.ResourceName
	result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return result
}

// describeResource returns the requested configs of a topic, a broker or a group.
func (b *core) describeResource(requested kmsg.DescribeConfigsRequestResource, lookup topicLookup) ([]settings.Entry, error) {
	only := settings.Filter{}
	for _, name := range requested.ConfigNames {
		only[name] = true
	}
	switch requested.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if err := cluster.CheckTopicName(requested.ResourceName); err != nil {
			return nil, err
		}
		t, ok := lookup(requested.ResourceName)
		if !ok {
			return nil, errUnknownTopic
		}
		all := settings.DescribeTopic(t.Configs, b.settings(), only)
		settings.SortTopicEntries(all)
		return all, nil
	case kmsg.ConfigResourceTypeBroker:
		if requested.ResourceName == "" {
			return slices.DeleteFunc(settings.DescribeAllBrokers(b.settings()), func(c settings.Entry) bool { return !only.Selects(c.Name) }), nil
		}
		if err := b.checkThisNode(requested.ResourceName, "Broker", " or empty string"); err != nil {
			return nil, err
		}
		return settings.DescribeBroker(b.settings(), only), nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if requested.ResourceName == "" {
			return nil, kafkaerr.New(kerr.InvalidRequest, "Group name must not be empty")
		}
		configs, _ := b.image().Configs(cluster.Resource{Type: cluster.GroupResource, Name: requested.ResourceName})
		return settings.DescribeGroup(configs, b.settings(), only), nil
	}
	return nil, kafkaerr.New(kerr.InvalidRequest, "Unsupported resource type: %v", requested.ResourceType)
}

// checkThisNode returns INVALID_REQUEST unless name, the name of a broker resource, is this node's id. what and
// otherwise are inserted into the message, because Kafka's wording differs between describing and altering.
func (b *core) checkThisNode(name, what, otherwise string) error {
	if _, err := strconv.ParseInt(name, 10, 32); err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%s id must be an integer, but it is: %s", what, name)
	}
	if name != strconv.Itoa(int(b.nodeID())) {
		return kafkaerr.New(kerr.InvalidRequest, "Unexpected broker id, expected %d%s, but received %s", b.nodeID(), otherwise, name)
	}
	return nil
}
