package broker

import (
	"context"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// listedResources are the types of resources that may be listed, in the order
// of their numbers (KIP-1142).
var listedResources = []int8{
	int8(kmsg.ConfigResourceTypeTopic), int8(kmsg.ConfigResourceTypeBroker), int8(kmsg.ConfigResourceTypeBrokerLogger),
	int8(kmsg.ConfigResourceTypeClientMetrics), int8(kmsg.ConfigResourceTypeGroupConfig),
}

// ListConfigResources: v0-1
//
// listConfigResources returns the names of the configurable resources of the requested types.
//
//   - All topics and brokers are listed, but groups only if they have configs of their own.
//   - There are no client metrics resources, so none are listed.
//   - v0 requests client metrics; an empty list requests all types.
//
// Errors: UNSUPPORTED_VERSION for an unknown type. Versions: v1 types
// (KIP-1142). Source: KafkaApis.handleListConfigResources.
func (b *core) listConfigResources(ctx context.Context, req *kmsg.ListConfigResourcesRequest, resp *kmsg.ListConfigResourcesResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.DescribeConfigs); err != nil {
		return err
	}
	types := req.ResourceTypes
	switch {
	case req.Version == 0:
		types = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	case len(types) == 0:
		types = listedResources
	}
	for _, requested := range types {
		if !slices.Contains(listedResources, requested) {
			return kerr.UnsupportedVersion
		}
	}
	for _, requested := range listedResources {
		if !slices.Contains(types, requested) {
			continue
		}
		for _, name := range b.configResources(kmsg.ConfigResourceType(requested)) {
			one := protocol.Append(&resp.ConfigResources)
			one.Name, one.Type = name, requested
		}
	}
	return nil
}

// configResources returns the names of all config resources of one type.
func (b *core) configResources(of kmsg.ConfigResourceType) (names []string) {
	switch of {
	case kmsg.ConfigResourceTypeTopic:
		for _, t := range b.image().Topics() {
			names = append(names, t.Name)
		}
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for _, known := range b.image().Brokers() {
			names = append(names, strconv.Itoa(int(known.ID)))
		}
	case kmsg.ConfigResourceTypeGroupConfig:
		return b.image().ConfiguredGroups()
	}
	return names
}
