package broker

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/budget"
	"github.com/oncelog/oncelog/replication/cluster"
)

// What is answered of one setting, and of one place where its value may come from.
type (
	configAnswer  = kmsg.DescribeConfigsResponseResourceConfig
	configSynonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
)

// DescribeConfigs: v1-4
//
//   - Topics, brokers and groups; each value with its source and, if asked for, the
//     places it may come from, strongest first.
//   - The broker "" stands for what AlterConfigs set for all brokers.
//   - Sensitive values are null.
//
// Versions: v1 source and synonyms (KIP-226); v3 type and documentation
// (KIP-569); v4 flexible. Source: ConfigHelper.
func (b *Broker) describeConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) error {
	permissions := b.permissionsOf(ctx)
	resp.Resources = budget.Map(ctx, req.Resources, func(asked kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
		if err := permissions.configs(acl.DescribeConfigs, asked.ResourceType, asked.ResourceName); err != nil {
			return resourceResult(asked, err)
		}
		configs, err := b.describeResource(asked)
		result := resourceResult(asked, err)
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
	return nil
}

// resourceResult returns the result for a resource, without its configs.
func resourceResult(asked kmsg.DescribeConfigsRequestResource, err error) kmsg.DescribeConfigsResponseResource {
	result := kmsg.NewDescribeConfigsResponseResource()
	result.ResourceType, result.ResourceName = asked.ResourceType, asked.ResourceName
	result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	return result
}

// A configFilter is the set of configs that a client asks for. An empty one selects all.
type configFilter map[string]bool

func (f configFilter) selects(name string) bool { return len(f) == 0 || f[name] }

// describeResource lists the settings of a topic, a broker or a group that the client asks for.
func (b *Broker) describeResource(asked kmsg.DescribeConfigsRequestResource) ([]configAnswer, error) {
	only := configFilter{}
	for _, name := range asked.ConfigNames {
		only[name] = true
	}
	switch asked.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if err := cluster.CheckTopicName(asked.ResourceName); err != nil {
			return nil, err
		}
		t, ok := b.image().Topic(asked.ResourceName)
		if !ok {
			return nil, errUnknownTopic
		}
		all := describeTopic(t.Configs, b.settings(), only)
		slices.SortFunc(all, func(a, b configAnswer) int {
			return cmp.Compare(topicRanks()[a.Name], topicRanks()[b.Name])
		})
		return all, nil
	case kmsg.ConfigResourceTypeBroker:
		if asked.ResourceName == "" {
			return slices.DeleteFunc(describeAllBrokers(b.settings()), func(c configAnswer) bool { return !only.selects(c.Name) }), nil
		}
		if err := b.thisNode(asked.ResourceName, "Broker", " or empty string"); err != nil {
			return nil, err
		}
		return describeBroker(b.settings(), only), nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if asked.ResourceName == "" {
			return nil, refuse(kerr.InvalidRequest, "Group name must not be empty")
		}
		configs, _ := b.image().Configs(cluster.Resource{Type: cluster.GroupResource, Name: asked.ResourceName})
		return groupKeys.describe(configs, kmsg.ConfigSourceGroupConfig, b.settings(), only), nil
	}
	return nil, refuse(kerr.InvalidRequest, "Unsupported resource type: %v", asked.ResourceType)
}

// thisNode checks that a broker resource is named by this node's id. Kafka's words
// differ between describing and altering.
func (b *Broker) thisNode(name, what, otherwise string) error {
	if _, err := strconv.ParseInt(name, 10, 32); err != nil {
		return refuse(kerr.InvalidRequest, "%s id must be an integer, but it is: %s", what, name)
	}
	if name != strconv.Itoa(int(b.nodeID())) {
		return refuse(kerr.InvalidRequest, "Unexpected broker id, expected %d%s, but received %s", b.nodeID(), otherwise, name)
	}
	return nil
}

// topicOrder is the order in which Kafka 4.4 describes the settings of a topic,
// that of a hash table; CreateTopics tells them by name. Tools keep parts of the
// order: kafka-topics --describe.
var topicOrder = []string{
	"compression.type", deadLetterEnable,
	"remote.log.delete.on.disable", "leader.replication.throttled.replicas", "remote.storage.enable", "min.insync.replicas",
	"segment.jitter.ms", "remote.log.copy.disable", "local.retention.ms", "cleanup.policy", "flush.ms", "follower.replication.throttled.replicas",
	"compression.lz4.level", "segment.bytes", "retention.ms", "compression.gzip.level", "flush.messages", "compression.zstd.level",
	"max.compaction.lag.ms", "file.delete.delay.ms", "max.message.bytes", "min.compaction.lag.ms", "message.timestamp.type", "local.retention.bytes",
	"preallocate", "index.interval.bytes", "min.cleanable.dirty.ratio", "unclean.leader.election.enable", "retention.bytes", "delete.retention.ms",
	"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "segment.ms", "segment.index.bytes",
}

// topicRanks returns the position of each name in topicOrder, counted from 1.
var topicRanks = sync.OnceValue(func() map[string]int {
	ranks := map[string]int{}
	for i, name := range topicOrder {
		ranks[name] = i + 1
	}
	return ranks
})

// describe lists the settings of a topic or a group: its own configs, what the broker's
// settings give, the defaults.
func (t keyTable[S]) describe(configs map[string]string, own kmsg.ConfigSource, s *settings, only configFilter) (all []configAnswer) {
	for i := range t.keys {
		k := &t.keys[i]
		if k.internal || !only.selects(k.name) {
			continue
		}
		found := fallbacks(k.synonyms, s)
		if own == kmsg.ConfigSourceGroupConfig && len(k.synonyms) == 0 { // Source: ConfigHelper.createGroupConfigEntry
			found = []configSynonym{source(k.name, k.def, kmsg.ConfigSourceDefaultConfig)}
		}
		if value, ok := configs[k.name]; ok {
			found = slices.Insert(found, 0, source(k.name, k.plain(value), own))
		}
		all = append(all, describeKey(k, found, false))
	}
	return all
}

// describeTopic describes the configs of a topic. A config that the topic does not set has the value that the broker's
// settings give it.
func describeTopic(configs map[string]string, s *settings, only configFilter) []configAnswer {
	all := topicKeys.describe(configs, kmsg.ConfigSourceDynamicTopicConfig, s, only)
	for i := range all {
		c := &all[i]
		if _, ok := configs[c.Name]; ok {
			continue
		}
		if value, _, ok := s.topicDefault(topicKeys.byName[c.Name]); ok {
			c.Value = &value
		}
	}
	return all
}

// fallbacks lists where a setting's synonyms have values, strongest first, each
// in its own unit. As in Kafka nothing is told of those that come before
// the first synonym: log.retention.hours alone is in force, but
// retention.ms is told without it and as a default. Source: ConfigHelper.configSynonyms.
func fallbacks(synonyms []synonym, s *settings) []configSynonym {
	var found []configSynonym
	for _, layer := range s.layers() {
		for _, fallback := range synonyms {
			if value, ok := layer.values[fallback.name]; ok {
				found = append(found, source(fallback.name, value, layer.source))
			}
		}
	}
	for _, fallback := range synonyms {
		if b := brokerKeys.byName[fallback.name]; !b.null {
			found = append(found, source(b.name, b.def, kmsg.ConfigSourceDefaultConfig))
		}
	}
	for len(found) > 0 && found[0].Name != synonyms[0].name {
		found = found[1:]
	}
	return found
}

// describeBroker lists this broker's settings.
func describeBroker(s *settings, only configFilter) []configAnswer {
	var all []configAnswer
	for i := range brokerKeys.keys {
		k := &brokerKeys.keys[i]
		if k.internal || !only.selects(k.name) {
			continue
		}
		all = append(all, describeKey(k, fallbacks(inUnits(k.name), s), !k.dynamic))
	}
	for _, layer := range s.layers() {
		for _, name := range otherNames(layer.values) {
			if only.selects(name) && !slices.ContainsFunc(all, func(c configAnswer) bool { return c.Name == name }) {
				all = append(all, describeOther(name, layer.values[name], layer.source))
			}
		}
	}
	return all
}

// inUnits lists a broker setting and those that say the same in a larger unit,
// from this one on. Source: DynamicBrokerConfig.brokerConfigSynonyms.
func inUnits(name string) []synonym {
	for i := range topicKeys.keys {
		units := topicKeys.keys[i].synonyms
		if at := slices.IndexFunc(units, func(s synonym) bool { return s.name == name }); at >= 0 {
			return units[at:]
		}
	}
	return same(name)
}

// otherNames lists, in order, the settings without a row of their own: those of one
// listener, and those that this broker does not know.
func otherNames(values map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool { return brokerKeys.byName[name] != nil })
}

// describeOther tells a setting of one listener. Of others it tells that they were set: they
// may be secrets of a plug-in, as in Kafka.
func describeOther(name, value string, from kmsg.ConfigSource) configAnswer {
	if k := brokerKey(name); k != nil {
		own := *k
		own.name, own.null = name, true
		return describeKey(&own, []configSynonym{source(name, value, from)}, !k.dynamic)
	}
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Source, c.ReadOnly, c.IsSensitive = name, from, true, true
	told := source(name, "", from)
	told.Value = nil
	c.ConfigSynonyms = append(c.ConfigSynonyms, told)
	return c
}

// describeAllBrokers lists what was set for all brokers together.
func describeAllBrokers(s *settings) []configAnswer {
	var all []configAnswer
	for i := range brokerKeys.keys {
		k := &brokerKeys.keys[i]
		if value, ok := s.dynamicDefault[k.name]; ok {
			found := source(k.name, value, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
			all = append(all, describeKey(k, []configSynonym{found}, false))
		}
	}
	for _, name := range otherNames(s.dynamicDefault) {
		all = append(all, describeOther(name, s.dynamicDefault[name], kmsg.ConfigSourceDynamicDefaultBrokerConfig))
	}
	return all
}

// source says where a value comes from. An earlier release stored values that are
// longer than an answer can hold: of these it tells the beginning.
func source(name, value string, from kmsg.ConfigSource) configSynonym {
	s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
	value = protocol.Shorten(value, math.MaxInt16-64)
	s.Name, s.Value, s.Source = name, &value, from
	return s
}

// describeKey describes a setting by the places it may come from, of which the
// first is in force.
func describeKey[S any](k *key[S], found []configSynonym, readOnly bool) configAnswer {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.ReadOnly, c.IsSensitive = k.name, readOnly, k.sensitive
	c.ConfigType, c.Documentation = k.typ, &k.doc
	c.Source = kmsg.ConfigSourceDefaultConfig
	if k.sensitive {
		for i := range found {
			found[i].Value = nil
		}
	}
	if !k.null && !k.sensitive {
		c.Value = &k.def
	}
	if len(found) > 0 {
		c.Value, c.Source = found[0].Value, found[0].Source
	}
	c.ConfigSynonyms = found
	return c
}
