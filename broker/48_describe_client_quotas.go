package broker

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DescribeClientQuotas: v0-1
//
//   - The response lists the quotas of the entities that match all components of the filter. A strict filter also
//     requires that they have no other entity types.
//   - A filter without components that is not strict matches all entities.
//
// Versions: v1 flexible. Source: org.apache.kafka.image.ClientQuotasImage.describe.
func (b *core) describeClientQuotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest, resp *kmsg.DescribeClientQuotasResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.DescribeConfigs); err != nil {
		return err
	}
	if err := checkQuotaFilter(req.Components); err != nil {
		return err
	}
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // not null, which would indicate an error
	for _, q := range b.image().Quotas() {
		if !quotaMatches(q.Entity, req.Components, req.Strict) {
			continue
		}
		entry := protocol.Append(&resp.Entries)
		for _, typ := range slices.Sorted(maps.Keys(q.Entity)) {
			part := protocol.Append(&entry.Entity)
			part.Type, part.Name = typ, q.Entity[typ]
		}
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			value := protocol.Append(&entry.Values)
			value.Key, value.Value = key, q.Values[key]
		}
	}
	return nil
}

// checkQuotaFilter validates the components of a DescribeClientQuotas filter.
//
// Errors: INVALID_REQUEST; UNSUPPORTED_VERSION for an unknown entity type.
func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	seen := map[string]bool{}
	for _, c := range components {
		switch {
		case c.EntityType == "":
			return kafkaerr.New(kerr.InvalidRequest, "Invalid empty entity type.")
		case seen[c.EntityType]:
			return kafkaerr.New(kerr.InvalidRequest, "Entity type %s cannot appear more than once in the filter.", c.EntityType)
		case !slices.Contains([]string{cluster.QuotaUser, cluster.QuotaClientID, cluster.QuotaIP}, c.EntityType):
			return kafkaerr.New(kerr.UnsupportedVersion, "Unsupported entity type %s", c.EntityType)
		}
		seen[c.EntityType] = true
		switch c.MatchType {
		case kmsg.QuotasMatchTypeExact:
			if c.Match == nil {
				return kafkaerr.New(kerr.InvalidRequest, "Request specified MATCH_TYPE_EXACT, but set match string to null.")
			}
		case kmsg.QuotasMatchTypeDefault, kmsg.QuotasMatchTypeAny:
			if c.Match != nil {
				name := map[kmsg.QuotasMatchType]string{kmsg.QuotasMatchTypeDefault: "DEFAULT", kmsg.QuotasMatchTypeAny: "SPECIFIED"}[c.MatchType]
				return kafkaerr.New(kerr.InvalidRequest, "Request specified MATCH_TYPE_%s, but also specified a match string.", name)
			}
		default:
			return kafkaerr.New(kerr.InvalidRequest, "Unknown match type %d", c.MatchType)
		}
	}
	if seen[cluster.QuotaIP] && len(seen) > 1 {
		return kafkaerr.New(kerr.InvalidRequest,
			"Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.")
	}
	return nil
}

// quotaMatches reports whether entity matches all components of a filter. If strict is set, the entity must have no other types.
func quotaMatches(entity cluster.QuotaEntity, components []kmsg.DescribeClientQuotasRequestComponent, strict bool) bool {
	if strict && len(entity) != len(components) {
		return false
	}
	for _, c := range components {
		name, ok := entity[c.EntityType]
		switch {
		case !ok:
			return false
		case c.MatchType == kmsg.QuotasMatchTypeDefault && name != nil:
			return false
		case c.MatchType == kmsg.QuotasMatchTypeExact && (name == nil || *name != *c.Match):
			return false
		}
	}
	return true
}
