package settings

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
)

// Short names for the DescribeConfigs entry of one setting, and for one possible source of its value.
type (
	Entry         = kmsg.DescribeConfigsResponseResourceConfig
	configSynonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
)

// A Filter is the set of config names that a client has requested. An empty filter selects all.
type Filter map[string]bool

// Selects reports whether the client has requested the named config.
func (f Filter) Selects(name string) bool { return len(f) == 0 || f[name] }

// describe returns the DescribeConfigs entries for the keys of t that the filter only selects. Each value comes from
// configs, the topic's or group's own configs, which are reported with the source own; else from the broker's settings;
// else from the default.
func (t keyTable[S]) describe(configs map[string]string, own kmsg.ConfigSource, s *Broker, only Filter) (all []Entry) {
	for i := range t.keys {
		k := &t.keys[i]
		if k.internal || !only.Selects(k.name) {
			continue
		}
		found := fallbacks(k.synonyms, s)
		if own == kmsg.ConfigSourceGroupConfig && len(k.synonyms) == 0 { // Source: ConfigHelper.createGroupConfigEntry
			found = []configSynonym{source(k.name, k.def, kmsg.ConfigSourceDefaultConfig)}
		}
		if value, ok := configs[k.name]; ok {
			found = slices.Insert(found, 0, source(k.name, k.normalize(value), own))
		}
		all = append(all, describeKey(k, found, false))
	}
	return all
}

// DescribeTopic returns the DescribeConfigs entries of a topic with the given configs, restricted by the filter only. A
// config that the topic does not set gets its value from the broker's settings.
func DescribeTopic(configs map[string]string, s *Broker, only Filter) []Entry {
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

// fallbacks returns the values that the broker's settings and defaults have for the given synonyms, in order of
// precedence and each in its own unit. As in Kafka, entries that precede the first value of synonyms[0] are omitted: if
// only log.retention.hours is set, it takes effect, but retention.ms is reported without it and as a default. Source:
// ConfigHelper.configSynonyms.
func fallbacks(synonyms []synonym, s *Broker) []configSynonym {
	var found []configSynonym
	for _, layer := range s.layers() {
		for _, fallback := range synonyms {
			if value, ok := layer.values[fallback.name]; ok {
				found = append(found, source(fallback.name, value, layer.source))
			}
		}
	}
	for _, fallback := range synonyms {
		if b := brokerKeys.byName[fallback.name]; !b.null && !b.unlisted {
			found = append(found, source(b.name, b.def, kmsg.ConfigSourceDefaultConfig))
		}
	}
	for len(found) > 0 && found[0].Name != synonyms[0].name {
		found = found[1:]
	}
	return found
}

// DescribeBroker returns the DescribeConfigs entries for those of this broker's settings that the filter only selects.
// Internal and unlisted settings are included only if they are set. Source: ConfigHelperUtils.createResponseConfig.
func DescribeBroker(s *Broker, only Filter) []Entry {
	var all []Entry
	for i := range brokerKeys.keys {
		k := &brokerKeys.keys[i]
		if _, _, isSet := s.lookup(k.name); (k.internal || k.unlisted) && !isSet || !only.Selects(k.name) {
			continue
		}
		all = append(all, describeKey(k, fallbacks(inUnits(k.name), s), !k.dynamic))
	}
	for _, layer := range s.layers() {
		for _, name := range otherNames(layer.values) {
			if only.Selects(name) && !slices.ContainsFunc(all, func(c Entry) bool { return c.Name == name }) {
				all = append(all, describeOther(name, layer.values[name], layer.source))
			}
		}
	}
	return all
}

// inUnits returns the broker setting name, followed by the settings that express the same value in larger units.
// Source: DynamicBrokerConfig.brokerConfigSynonyms.
func inUnits(name string) []synonym {
	for i := range topicKeys.keys {
		units := topicKeys.keys[i].synonyms
		if at := slices.IndexFunc(units, func(s synonym) bool { return s.name == name }); at >= 0 {
			return units[at:]
		}
	}
	return same(name)
}

// otherNames returns the sorted keys of values that are not in the table of broker settings: listener-specific settings
// and unknown ones.
func otherNames(values map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool { return brokerKeys.byName[name] != nil })
}

// describeOther returns the DescribeConfigs entry for a setting that is not in brokerKeys. A listener-specific setting
// is described normally. For an unknown setting the value is hidden, as in Kafka, because it may be a plug-in's secret.
func describeOther(name, value string, from kmsg.ConfigSource) Entry {
	if k := brokerKey(name); k != nil {
		own := *k
		own.name, own.null = name, true
		return describeKey(&own, []configSynonym{source(name, value, from)}, !k.dynamic)
	}
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.Source, c.ReadOnly, c.IsSensitive = name, from, true, true
	hidden := source(name, "", from)
	hidden.Value = nil
	c.ConfigSynonyms = append(c.ConfigSynonyms, hidden)
	return c
}

// DescribeAllBrokers returns the DescribeConfigs entries for the dynamic settings that were set as cluster-wide defaults.
func DescribeAllBrokers(s *Broker) []Entry {
	var all []Entry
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

// source returns a synonym entry with a setting's name, value and source. It truncates values that are too long for a
// response, which the stored metadata can contain.
func source(name, value string, from kmsg.ConfigSource) configSynonym {
	s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
	value = phrase.Shorten(value, math.MaxInt16-64)
	s.Name, s.Value, s.Source = name, &value, from
	return s
}

// describeKey returns the DescribeConfigs entry for k. found lists the sources of its value in order of precedence; if
// it is empty, the default applies. Sensitive values are hidden.
func describeKey[S any](k *key[S], found []configSynonym, readOnly bool) Entry {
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

// DescribeGroup returns the DescribeConfigs entries of a group with the given configs, restricted by the filter only.
func DescribeGroup(configs map[string]string, s *Broker, only Filter) []Entry {
	return groupKeys.describe(configs, kmsg.ConfigSourceGroupConfig, s, only)
}

// topicOrder is the order in which Kafka 4.4 describes the configs of a topic, which is that of a hash table.
// CreateTopics sorts them by name instead. Tools such as kafka-topics --describe show parts of this order.
var topicOrder = []string{
	"compression.type", DeadLetterEnable, "remote.log.delete.on.disable", "leader.replication.throttled.replicas",
	"remote.storage.enable", "min.insync.replicas", "segment.jitter.ms", "remote.log.copy.disable", "local.retention.ms",
	"cleanup.policy", "flush.ms", "follower.replication.throttled.replicas", "compression.lz4.level", "segment.bytes",
	"retention.ms", "compression.gzip.level", "flush.messages", "compression.zstd.level", "max.compaction.lag.ms",
	"file.delete.delay.ms", "max.message.bytes", "min.compaction.lag.ms", "message.timestamp.type", "local.retention.bytes",
	"preallocate", "index.interval.bytes", "min.cleanable.dirty.ratio", "unclean.leader.election.enable", "retention.bytes",
	"delete.retention.ms", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "segment.ms",
	"segment.index.bytes",
}

// topicRanks returns the position of each name in topicOrder, counted from 1.
var topicRanks = sync.OnceValue(func() map[string]int {
	ranks := map[string]int{}
	for i, name := range topicOrder {
		ranks[name] = i + 1
	}
	return ranks
})

// SortTopicEntries sorts the entries of a topic as Kafka's DescribeConfigs does.
func SortTopicEntries(all []Entry) {
	slices.SortFunc(all, func(a, b Entry) int {
		return cmp.Compare(topicRanks()[a.Name], topicRanks()[b.Name])
	})
}

// InheritedSource returns the source of the broker setting from which a topic inherits the named config, which must exist. ok is
// false if the config's own default applies.
func (s *Broker) InheritedSource(name string) (source kmsg.ConfigSource, ok bool) {
	_, source, ok = s.topicDefault(topicKeys.byName[name])
	return source, ok
}
