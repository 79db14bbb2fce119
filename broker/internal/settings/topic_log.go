package settings

import (
	"cmp"
	"slices"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file converts a topic's settings to the forms that the packages log and record use.

// LogConfig returns the log configuration for a topic with these settings, taking some values from the broker's settings.
func (s *Topic) LogConfig(broker *Broker) log.Config {
	c := s.Log
	c.Retention = unlimited(s.retention)
	c.FlushInterval = unlimited(c.FlushInterval)
	if c.FlushInterval == 0 {
		c.FlushMessages = 1 // no record may wait for its sync
	}
	c.IndexIntervalBytes = max(c.IndexIntervalBytes, 1) // an entry for every batch; zero would select the default
	c.CleanupCompact = s.Compacted()
	c.CleanupDelete = slices.Contains(s.cleanupPolicy, "delete")
	c.CompactionKeys = int(broker.cleanerBuffer / bytesPerKey)
	c.ProducerExpiration = broker.producerIDExpiration
	if len(s.cleanupPolicy) == 0 { // keep everything
		c.CleanupDelete = true
		c.Retention = log.Unlimited
		c.RetentionBytes = log.Unlimited
	}
	switch {
	case c.RetentionBytes < 0:
		c.RetentionBytes = log.Unlimited
	case c.RetentionBytes == 0:
		c.RetentionBytes = log.Nothing
	}
	c.Retention = cmp.Or(c.Retention, time.Nanosecond) // expire immediately; zero would select the default
	c.MinCleanableRatio = cmp.Or(c.MinCleanableRatio, -1)
	c.DeleteRetention = cmp.Or(c.DeleteRetention, time.Nanosecond)
	return c
}

// bytesPerKey is the approximate memory that compaction needs for one key.
const bytesPerKey = 64

// unlimited returns log.Unlimited if d is negative or too large ever to elapse, and d otherwise.
func unlimited(d time.Duration) time.Duration {
	if d < 0 || d >= 1<<62 {
		return log.Unlimited
	}
	return d
}

// Compacted reports whether cleanup.policy includes compact, in which case records need keys.
func (s *Topic) Compacted() bool { return slices.Contains(s.cleanupPolicy, "compact") }

// RecordLimits returns the limits for validating a batch that arrives at now, in Unix milliseconds.
func (s *Topic) RecordLimits(now int64) record.Limits {
	return record.Limits{
		MaxBytes:        int(s.Log.MaxMessageBytes),
		Now:             now,
		TimestampBefore: timeLimit(s.timestampBeforeMax),
		TimestampAfter:  timeLimit(s.timestampAfterMax),
		LogAppendTime:   s.timestampType == "LogAppendTime",
		Compacted:       s.Compacted(),
	}
}

// RecordTarget returns the form in which a batch is stored: its codec, its maximum size and, for LogAppendTime topics,
// the timestamp now, in Unix milliseconds.
func (s *Topic) RecordTarget(now int64) record.Target {
	target := record.Target{Codec: codecs[s.compressionType], Level: s.level(), MaxBytes: int(s.Log.MaxMessageBytes)}
	if s.timestampType == "LogAppendTime" {
		target.LogAppendTime = now
	}
	return target
}

// timeLimit converts a timestamp limit to the form of record.Limits: a practically infinite d becomes 0, which means no
// limit, and 0 becomes 1 ns.
func timeLimit(d time.Duration) time.Duration {
	if d >= 1<<62 {
		return 0
	}
	return max(d, 1) // 1 ns allows no difference at all
}

// codecs maps the values of compression.type to codecs.
var codecs = map[string]int8{
	"uncompressed": record.CodecNone, "gzip": record.CodecGzip, "snappy": record.CodecSnappy, "lz4": record.CodecLZ4, "zstd": record.CodecZstd,
	"producer": record.KeepCodec,
}

// level returns the configured compression level for the topic's codec.
func (s *Topic) level() int {
	switch s.compressionType {
	case "gzip":
		return int(max(s.gzipLevel, record.DefaultLevel)) // Kafka's -1 means the default too
	case "lz4":
		return int(s.lz4Level)
	case "zstd":
		return int(s.zstdLevel)
	}
	return record.DefaultLevel
}
