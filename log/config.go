package log

import (
	"cmp"
	"math"
	"time"
)

// A Config holds the topic settings that apply to a partition's log. The zero value of each field selects Kafka's
// default; Unlimited disables a limit.
type Config struct {
	SegmentBytes       int32         // default 1 GiB (segment.bytes)
	SegmentAge         time.Duration // default 7 days (segment.ms)
	SegmentJitter      time.Duration // the maximum random reduction of SegmentAge; default none (segment.jitter.ms)
	IndexIntervalBytes int32         // default 4096 (index.interval.bytes)
	IndexMaxBytes      int32         // default 10 MiB (segment.index.bytes)
	Preallocate        bool          // allocate the whole segment in advance, instead of in steps (preallocate)

	CleanupCompact bool          // cleanup.policy contains compact
	CleanupDelete  bool          // cleanup.policy contains delete; the default if both are false
	Retention      time.Duration // default 7 days; Unlimited keeps records forever (retention.ms)
	RetentionBytes int64         // 0 or Unlimited for no limit, Nothing for a size of 0 (retention.bytes)

	MinCompactionLag  time.Duration // default none (min.compaction.lag.ms)
	MaxCompactionLag  time.Duration // 0 or Unlimited for none (max.compaction.lag.ms)
	DeleteRetention   time.Duration // default 24 h (delete.retention.ms)
	MinCleanableRatio float64       // default 0.5; if negative, any dirty data is compacted (min.cleanable.dirty.ratio)
	CompactionKeys    int           // maximum keys in memory per compaction; default 2 Mi (log.cleaner.dedupe.buffer.size)

	ProducerExpiration time.Duration // default 24 h (producer.id.expiration.ms)
	MaxMessageBytes    int32         // default 1 MiB + 12 (max.message.bytes)
	FlushMessages      int64         // 0 or Unlimited leaves flushing to the OS (flush.messages)
	FlushInterval      time.Duration // 0 or Unlimited leaves flushing to the OS (flush.ms)

	Clock Clock // determines the age of records

	maxReplayed int // default 16,384; Close seals an active segment with more rows, because the next Open reads them all
}

const (
	// Unlimited disables a limit, as -1 does in Kafka's settings.
	Unlimited = -1
	// Nothing stands for a size of 0 in a field where 0 selects the default.
	Nothing = -2
)

// withDefaults returns a copy of c with every zero field set to its default, which is Kafka's where Kafka has one.
func (c Config) withDefaults() Config {
	setDefault(&c.SegmentBytes, 1<<30)
	setDefault(&c.SegmentAge, 7*24*time.Hour)
	setDefault(&c.IndexIntervalBytes, 4096)
	setDefault(&c.IndexMaxBytes, 10<<20)
	setDefault(&c.Retention, 7*24*time.Hour)
	setDefault(&c.RetentionBytes, Unlimited)
	setDefault(&c.DeleteRetention, 24*time.Hour)
	setDefault(&c.MinCleanableRatio, 0.5)
	setDefault(&c.ProducerExpiration, 24*time.Hour)
	setDefault(&c.MaxMessageBytes, 1<<20+12)
	setDefault(&c.CompactionKeys, 2<<20)
	setDefault(&c.maxReplayed, 16<<10)
	if c.RetentionBytes == Nothing {
		c.RetentionBytes = 0
	}
	if !c.CleanupCompact {
		c.CleanupDelete = true
	}
	c.MinCleanableRatio = math.Max(c.MinCleanableRatio, 0)
	return c
}

func setDefault[T comparable](field *T, value T) { *field = cmp.Or(*field, value) }
