package log

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

// A Clock describes how far a test has moved the cluster's clock ahead of this machine's, both now and when the records
// of this partition were written. The zero value is a clock that has never been moved.
//
// Clients timestamp records with their own clocks, which are not moved. The meaning of a timestamp therefore depends on
// when its record was written.
type Clock struct {
	Ahead time.Duration
	Moves []ClockMove // oldest first
}

// A ClockMove records one move of the clock.
type ClockMove struct {
	Ahead time.Duration // how far the clock was ahead after the move
	From  int64         // the first offset written after the move; -1 if unknown, and then timestamps decide
	At    int64         // the real time of the move, in ms since the Unix epoch
}

// aheadOf returns how far a test had moved the cluster's clock ahead of real time when the record with the given offset
// and timestamp was written.
func (c *Clock) aheadOf(offset, timestamp int64) time.Duration {
	for _, m := range slices.Backward(c.Moves) {
		if offset >= m.From && (m.From >= 0 || timestamp > m.At) {
			return m.Ahead
		}
	}
	return 0
}

// written returns when a record was written, in ms by the cluster's clock, which a test may have moved ahead: its
// timestamp plus the clock's lead at that time. If byBroker is true, the broker set the timestamp with that clock, and
// it is returned unchanged.
func (c *Clock) written(offset, timestamp int64, byBroker bool) int64 {
	if byBroker {
		return timestamp
	}
	return timestamp + c.aheadOf(offset, timestamp).Milliseconds()
}

// newestWritten returns when the newest record of a segment was written, in ms by the clock c, which a test may have
// moved ahead. The result may be slightly late: records after the one with the largest timestamp are treated as having
// that timestamp.
func (l *Log) newestWritten(s *segment, c *Clock) int64 {
	if len(c.Moves) == 0 {
		return s.maxTimestamp
	}
	return c.written(s.next-1, s.maxTimestamp, l.isStampedByBroker(s))
}

// isStampedByBroker reports whether the broker set the largest timestamp of a segment (LogAppendTime).
func (l *Log) isStampedByBroker(s *segment) (stamped bool) {
	err := l.eachBatch(l.view.Load(), s, s.maxOffset, func(b record.Batch) (more bool, err error) {
		stamped = b.LogAppendTime()
		return false, nil
	})
	return err == nil && stamped // a read of the segment will report the error
}

// expiredWithin returns the offset after the records at the start of s whose retention had all expired when a test
// moved the clock ahead, or 0 if there are none. Had that time really passed, Kafka would have deleted their segment
// before the next record arrived.
func (l *Log) expiredWithin(s *segment, cfg *Config, now time.Time) int64 {
	for _, m := range slices.Backward(cfg.Clock.Moves) {
		if m.From <= s.base || m.From >= s.next || cfg.Retention == Unlimited || s.maxTimestamp < 0 {
			continue
		}
		newest := s.maxTimestamp
		if l.isStampedByBroker(s) {
			newest = min(newest, m.At)
		}
		before := cfg.Clock.aheadOf(m.From-1, newest)
		ageAfterMove := time.Duration(max(m.At-newest, 0))*time.Millisecond + m.Ahead - before
		if ageAfterMove > cfg.Retention && now.Sub(time.UnixMilli(newest))-before > cfg.Retention {
			return m.From
		}
	}
	return 0
}

// skippedBackoff is the simulated time between two compactions during a clock move. It is Kafka's default for
// log.cleaner.backoff.ms, so segments that become due at about the same time are compacted together.
const skippedBackoff = 15 * time.Second

// takeSkippedRounds returns, oldest first, the limits for each compaction that may have become due in the time that a
// test skipped by moving the clock ahead, and resets the skipped time to zero. The retention of a tombstone starts at
// its first compaction, so each compaction needs its own value of Now.
func (l *Log) takeSkippedRounds(limits CompactLimits) (rounds []CompactLimits) {
	l.mu.Lock()
	cfg, skipped := l.cfg, l.skipped
	l.skipped = 0
	l.mu.Unlock()
	if skipped == 0 || len(cfg.Clock.Moves) == 0 {
		return nil
	}
	now := limits.Now.Add(cfg.Clock.Ahead)
	dueFor := []time.Duration{skipped}
	for _, s := range l.view.Load().sealed {
		dueFor = append(dueFor, l.age(s, &cfg.Clock, now)-cfg.MinCompactionLag)
		if cfg.MaxCompactionLag > 0 {
			dueFor = append(dueFor, l.firstBatchAge(s, &cfg.Clock, now)-cfg.MaxCompactionLag)
		}
	}
	slices.Sort(dueFor)
	// A segment that ends where the clock was moved was still the active one.
	limits.HighWatermark = min(limits.HighWatermark, cfg.Clock.Moves[len(cfg.Clock.Moves)-1].From-1)
	for _, ago := range slices.Backward(dueFor) {
		if ago <= skipped && ago > skippedBackoff {
			skipped = ago - skippedBackoff
			round := limits
			round.Now = limits.Now.Add(-skipped)
			rounds = append(rounds, round)
		}
	}
	return rounds
}
