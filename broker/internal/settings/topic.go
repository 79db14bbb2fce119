package settings

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/log"
)

// Topic holds the effective settings of one topic, with all defaults resolved. A negative duration or size
// means "no limit".
type Topic struct {
	Log                log.Config // as configured; LogConfig converts them for the log
	cleanupPolicy      []string
	compressionType    string
	timestampAfterMax  time.Duration
	timestampBeforeMax time.Duration
	timestampType      string
	MinInSyncReplicas  int16
	retention          time.Duration
	internalSegment    int32
	gzipLevel          int32
	lz4Level           int32
	zstdLevel          int32
	UncleanElection    bool
	TakesDeadLetters   bool
}

const (
	typeBoolean = kmsg.ConfigTypeBoolean
	typeString  = kmsg.ConfigTypeString
	typeInt     = kmsg.ConfigTypeInt
	typeShort   = kmsg.ConfigTypeShort
	typeLong    = kmsg.ConfigTypeLong
	typeDouble  = kmsg.ConfigTypeDouble
	typeList    = kmsg.ConfigTypeList
	typeSecret  = kmsg.ConfigTypePassword

	maxLong = "9223372036854775807"
)

// same returns synonyms for the named broker settings, which have the same unit as the config that falls back to them.
func same(names ...string) []synonym {
	list := make([]synonym, len(names))
	for i, name := range names {
		list[i].name = name
	}
	return list
}

// topicKeys defines the topic configs of Kafka 4.4 with its defaults
// (org.apache.kafka.storage.internals.log.LogConfig), sorted by name.
var topicKeys = newKeyTable([]key[Topic]{
	{name: "cleanup.policy", typ: typeList, def: "delete", synonyms: same("log.cleanup.policy"), check: listOf("compact", "delete"),
		bind: func(s *Topic) any { return &s.cleanupPolicy },
		doc: "How old records are removed: delete removes old segments by age and size, compact keeps only the newest record " +
			"of each key. You can set both, or none to keep everything."},
	{name: "compression.gzip.level", typ: typeInt, def: "-1", synonyms: same("compression.gzip.level"), check: gzipLevel,
		bind: func(s *Topic) any { return &s.gzipLevel },
		doc:  "The level if the broker itself compresses with gzip: 1 to 9, or -1 for the library's default."},
	{name: "compression.lz4.level", typ: typeInt, def: "9", synonyms: same("compression.lz4.level"), check: between(1, 17),
		bind: func(s *Topic) any { return &s.lz4Level },
		doc: "The level if the broker itself compresses with lz4: 1 to 17. " +
			"9 selects the fast compressor, and the levels above 9 are all the same."},
	{name: "compression.type", typ: typeString, def: "producer", synonyms: same("compression.type"),
		check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		bind:  func(s *Topic) any { return &s.compressionType },
		doc:   "How the broker compresses records. With producer, it stores each batch as the producer sent it."},
	{name: "compression.zstd.level", typ: typeInt, def: "3", synonyms: same("compression.zstd.level"), check: between(-131072, 22),
		bind: func(s *Topic) any { return &s.zstdLevel },
		doc: "The level if the broker itself compresses with zstd: -131072 to 22. " +
			"The broker has four levels, and uses the nearest one."},
	{name: "delete.retention.ms", typ: typeLong, def: "86400000", synonyms: same("log.cleaner.delete.retention.ms"), check: atLeast(0),
		bind: func(s *Topic) any { return &s.Log.DeleteRetention },
		doc:  "How long compaction keeps a delete marker, so that consumers that started at offset 0 can read it."},
	{name: DeadLetterEnable, typ: typeBoolean, def: "false",
		bind: func(s *Topic) any { return &s.TakesDeadLetters },
		doc:  "Whether share groups can use the topic as their dead-letter topic."},
	{name: "file.delete.delay.ms", typ: typeLong, def: "60000", synonyms: same("log.segment.delete.delay.ms"), check: atLeast(0),
		doc: "Has no effect. The broker deletes old files at once; a read that is in progress can still finish."},
	{name: "flush.messages", typ: typeLong, def: maxLong, synonyms: same("log.flush.interval.messages"), check: atLeast(1),
		bind: func(s *Topic) any { return &s.Log.FlushMessages },
		doc:  "The broker forces the log to the disk after this number of records."},
	{name: "flush.ms", typ: typeLong, def: maxLong, synonyms: same("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),
		check: atLeast(0),
		bind:  func(s *Topic) any { return &s.Log.FlushInterval },
		doc:   "The broker forces the log to the disk after this time. With 0, it does so for every write."},
	{name: "follower.replication.throttled.replicas", typ: typeList, def: "", wholeList: true, emptyElements: true, checkIfNew: completePairs,
		check: throttled("follower.replication.throttled.replicas"), doc: "Has no effect: replication is not throttled."},
	{name: "index.interval.bytes", typ: typeInt, def: "4096", synonyms: same("log.index.interval.bytes"), check: atLeast(0),
		bind: func(s *Topic) any { return &s.Log.IndexIntervalBytes },
		doc:  "The number of bytes between two entries of the offset index."},
	{name: "internal.segment.bytes", typ: typeInt, null: true, internal: true,
		bind: func(s *Topic) any { return &s.internalSegment },
		doc:  "Like segment.bytes, but without a lower limit, for tests."},
	{name: "leader.replication.throttled.replicas", typ: typeList, def: "", wholeList: true, emptyElements: true, checkIfNew: completePairs,
		check: throttled("leader.replication.throttled.replicas"), doc: "Has no effect: replication is not throttled."},
	{name: "local.retention.bytes", typ: typeLong, def: "-2", synonyms: same("log.local.retention.bytes"), check: atLeast(-2),
		doc: "Has no effect: there is no tiered storage."},
	{name: "local.retention.ms", typ: typeLong, def: "-2", synonyms: same("log.local.retention.ms"), check: atLeast(-2),
		doc: "Has no effect: there is no tiered storage."},
	{name: "max.compaction.lag.ms", typ: typeLong, def: maxLong, synonyms: same("log.cleaner.max.compaction.lag.ms"), check: atLeast(1),
		bind: func(s *Topic) any { return &s.Log.MaxCompactionLag },
		doc:  "The longest time that a record can wait for compaction."},
	{name: "max.message.bytes", typ: typeInt, def: "1048588", synonyms: same("message.max.bytes"), check: atLeast(0),
		bind: func(s *Topic) any { return &s.Log.MaxMessageBytes },
		doc:  "The maximum size of a record batch, after compression."},
	{name: "message.timestamp.after.max.ms", typ: typeLong, def: "3600000", synonyms: same("log.message.timestamp.after.max.ms"),
		check: atLeast(0),
		bind:  func(s *Topic) any { return &s.timestampAfterMax },
		doc: "How far the timestamp of a record can be after the broker's time. " +
			"It does not apply with LogAppendTime, or to dead letters."},
	{name: "message.timestamp.before.max.ms", typ: typeLong, def: maxLong, synonyms: same("log.message.timestamp.before.max.ms"),
		check: atLeast(0),
		bind:  func(s *Topic) any { return &s.timestampBeforeMax },
		doc: "How far the timestamp of a record can be before the broker's time. " +
			"It does not apply with LogAppendTime, or to dead letters."},
	{name: "message.timestamp.type", typ: typeString, def: "CreateTime", synonyms: same("log.message.timestamp.type"),
		check: oneOf("CreateTime", "LogAppendTime"),
		bind:  func(s *Topic) any { return &s.timestampType },
		doc:   "Whether the timestamp of a record is the producer's time (CreateTime) or the time of the append (LogAppendTime)."},
	{name: "min.cleanable.dirty.ratio", typ: typeDouble, def: "0.5", synonyms: same("log.cleaner.min.cleanable.ratio"), check: fraction,
		bind: func(s *Topic) any { return &s.Log.MinCleanableRatio },
		doc:  "The share of a log that must be new before it is compacted again."},
	{name: "min.compaction.lag.ms", typ: typeLong, def: "0", synonyms: same("log.cleaner.min.compaction.lag.ms"), check: atLeast(0),
		bind: func(s *Topic) any { return &s.Log.MinCompactionLag },
		doc:  "The shortest time before a record is compacted."},
	{name: "min.insync.replicas", typ: typeInt, def: "1", synonyms: same("min.insync.replicas"), check: atLeast(1),
		bind: func(s *Topic) any { return &s.MinInSyncReplicas },
		doc: "How many replicas must have a batch before the broker acknowledges it with acks=all. If the topic has fewer " +
			"replicas, all of them must have it. " +
			"It is always at least a majority of the replicas. For the topics of coordinators, a change takes effect when the brokers " +
			"restart."},
	{name: "preallocate", typ: typeBoolean, def: "false", synonyms: same("log.preallocate"),
		bind: func(s *Topic) any { return &s.Log.Preallocate },
		doc:  "Whether the file of a new segment gets its full size at once."},
	{name: "remote.log.copy.disable", typ: typeBoolean, def: "false", doc: "Has no effect: there is no tiered storage."},
	{name: "remote.log.delete.on.disable", typ: typeBoolean, def: "false", doc: "Has no effect: there is no tiered storage."},
	{name: "remote.storage.enable", typ: typeBoolean, def: "false", doc: "Only false is possible: there is no tiered storage."},
	{name: "retention.bytes", typ: typeLong, def: "-1", synonyms: same("log.retention.bytes"),
		bind: func(s *Topic) any { return &s.Log.RetentionBytes },
		doc:  "The size of a partition above which its oldest segments are deleted. -1 means unlimited."},
	{name: "retention.ms", typ: typeLong, def: "604800000", check: atLeast(-1),
		synonyms: []synonym{
			{name: "log.retention.ms", scale: 1}, {name: "log.retention.minutes", scale: 60_000}, {name: "log.retention.hours", scale: 3_600_000},
		},
		bind: func(s *Topic) any { return &s.retention },
		doc:  "The age at which a segment is deleted. -1 means never."},
	{name: "segment.bytes", typ: typeInt, def: "1073741824", synonyms: same("log.segment.bytes"), check: atLeast(1 << 20),
		bind: func(s *Topic) any { return &s.Log.SegmentBytes },
		doc: "The size at which a new segment starts. " +
			"A larger batch is accepted; Kafka rejects it (RECORD_LIST_TOO_LARGE)."},
	{name: "segment.index.bytes", typ: typeInt, def: "10485760", synonyms: same("log.index.size.max.bytes"), check: atLeast(4),
		bind: func(s *Topic) any { return &s.Log.IndexMaxBytes },
		doc: "The size of the index at which a new segment starts. " +
			"Kafka accepts 8 too, but then cannot write to the topic; oncelog can."},
	{name: "segment.jitter.ms", typ: typeLong, def: "0", check: atLeast(0),
		synonyms: []synonym{{name: "log.roll.jitter.ms"}, {name: "log.roll.jitter.hours", scale: 3_600_000}},
		bind:     func(s *Topic) any { return &s.Log.SegmentJitter },
		doc:      "The maximum random time that is subtracted from segment.ms."},
	{name: "segment.ms", typ: typeLong, def: "604800000", check: atLeast(1),
		synonyms: []synonym{{name: "log.roll.ms"}, {name: "log.roll.hours", scale: 3_600_000}},
		bind:     func(s *Topic) any { return &s.Log.SegmentAge },
		doc:      "The age at which a new segment starts."},
	{name: "unclean.leader.election.enable", typ: typeBoolean, def: "false", synonyms: same("unclean.leader.election.enable"),
		bind: func(s *Topic) any { return &s.UncleanElection },
		doc: "Whether a partition without a majority of its replicas for nine seconds continues with one of the remaining " +
			"replicas. Records that this replica does not have are lost."},
})

// throttled returns a validator for the throttled-replicas config name, whose value is a list of partition:replica pairs, or '*'.
func throttled(name string) func(any) error {
	return func(v any) error {
		list := v.([]string)
		if len(list) == 1 && list[0] == "*" {
			return nil
		}
		for _, pair := range list {
			partition, replica, ok := strings.Cut(pair, ":")
			if !ok || strings.Trim(partition, "0123456789") != "" || strings.Trim(replica, "0123456789") != "" {
				return kafkaerr.New(kerr.InvalidConfig, "%s must be the literal '*' or a list of replicas in the following format: "+
					"[partitionId]:[brokerId],[partitionId]:[brokerId],...", name)
			}
		}
		return nil
	}
}

// CheckTopic validates a topic's configs before they are applied. The caller must reject null values.
//
// Errors: INVALID_CONFIG with the message of Kafka's ConfigDef and LogConfig.
func CheckTopic(configs map[string]string, broker *Broker) error {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		k := topicKeys.byName[name]
		if k == nil {
			return kafkaerr.New(kerr.InvalidConfig, "Unknown topic config name: %s", name)
		}
		v, err := k.parse(configs[name])
		if err != nil {
			return kafkaerr.New(kerr.InvalidConfig, "%v", err)
		}
		if name == "remote.storage.enable" && v == true {
			return kafkaerr.New(kerr.InvalidConfig,
				"Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
		}
	}
	s, err := ForTopic(configs, broker)
	if err != nil {
		return kafkaerr.New(kerr.InvalidConfig, "%v", err)
	}
	if s.Log.MinCompactionLag > s.Log.MaxCompactionLag {
		return kafkaerr.New(kerr.InvalidConfig, "conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)",
			s.Log.MinCompactionLag.Milliseconds(), s.Log.MaxCompactionLag.Milliseconds())
	}
	return nil
}

// ForTopic returns the effective settings of a topic with the given configs. Missing ones come from the broker's
// settings or the defaults.
func ForTopic(configs map[string]string, broker *Broker) (Topic, error) {
	values := make(map[string]string, len(topicKeys.keys))
	for i := range topicKeys.keys {
		k := &topicKeys.keys[i]
		if value, ok := configs[k.name]; ok {
			values[k.name] = value
		} else if value, _, ok := broker.topicDefault(k); ok {
			values[k.name] = value
		}
	}
	var s Topic
	if err := topicKeys.fill(&s, values); err != nil {
		return Topic{}, err
	}
	// The packages log and record take a size of 0 as unset. No batch fits into 1 byte either.
	if _, set := values["internal.segment.bytes"]; set && s.internalSegment >= 0 {
		s.Log.SegmentBytes = max(s.internalSegment, 1)
	}
	s.Log.MaxMessageBytes = max(s.Log.MaxMessageBytes, 1)
	return s, nil
}

// IsTopicConfig reports whether the broker has a topic config of this name.
func IsTopicConfig(name string) bool { return topicKeys.byName[name] != nil }
