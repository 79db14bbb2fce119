package broker

import (
	"fmt"
	"math"
	"unicode/utf16"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/cluster"
)

// TopicRules check what a broker would accept in its topics and groups, using only its settings and without contacting it.
type TopicRules struct{ settings *settings.Broker }

// TopicRulesOf returns the rules by which a broker with these properties and no dynamic settings, as after a Reset,
// validates topics and groups.
func TopicRulesOf(properties map[string]string) (TopicRules, error) {
	s, err := settings.New(properties, nil, nil, nil)
	return TopicRules{s}, err
}

// MaxRequest returns the size of the largest request that the broker accepts, in bytes.
func (r TopicRules) MaxRequest() int {
	return int(min(int64(r.settings.RequestMaxBytes), memory.Current().MaxRequest(r.settings.QueuedMaxBytes)))
}

// DefaultPartitions returns the setting num.partitions.
func (r TopicRules) DefaultPartitions() int32 { return r.settings.NumPartitions }

// CheckGroup returns an error if a group could not have this name or these configs.
func (r TopicRules) CheckGroup(name string, configs map[string]string) error {
	if len(name) > math.MaxInt16 {
		return fmt.Errorf("the name of the group has %d bytes, but the limit is %d", len(name), math.MaxInt16)
	}
	return settings.CheckGroup(configs, r.settings)
}

// CheckOffsetMetadata returns an error if a group could not commit an offset with this metadata.
func (r TopicRules) CheckOffsetMetadata(metadata string) error {
	if len(metadata) > math.MaxInt16 {
		return fmt.Errorf("metadata has %d bytes, but offset.metadata.max.bytes can allow at most %d", len(metadata), math.MaxInt16)
	}
	if length, limit := len(utf16.Encode([]rune(metadata))), int(r.settings.OffsetMetadataMaxBytes); length > limit {
		return fmt.Errorf("metadata has %d characters, but offset.metadata.max.bytes is %d", length, limit)
	}
	return nil
}

// Limits returns the limits that topic t imposes on record batches that arrive at now, in Unix milliseconds. It returns
// an error if the topic's name or configs are invalid.
func (r TopicRules) Limits(t NewTopic, now int64) (record.Limits, error) {
	if err := cluster.CheckTopicName(t.Name); err != nil {
		return record.Limits{}, err
	}
	if err := settings.CheckTopic(t.Configs, r.settings); err != nil {
		return record.Limits{}, err
	}
	s, err := settings.ForTopic(t.Configs, r.settings)
	if err != nil {
		return record.Limits{}, err
	}
	return s.RecordLimits(now), nil
}
