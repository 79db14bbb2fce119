package log

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

// A Clock says how far the clock of the cluster is ahead of this machine's, because a test has moved it, and how far
// it was when the records of this partition were written. The zero value is a clock that nobody has moved.
//
// Clients stamp records with clocks of their own, which nobody moves. So what a timestamp means depends on when its record was
// written.
type Clock struct {
	Ahead time.Duration
	Moves []ClockMove // oldest first
}

// A ClockMove is one time at which the clock was moved.
type ClockMove struct {
	Ahead time.Duration // since then
	From  int64         // the first offset that was written since; -1: it is not known, and the timestamp decides
	At    int64         // when it was, by a clock that nobody moves; ms of the Unix epoch
}

// aheadOf is how far the clock was ahead when a record was written.
func (c *Clock) aheadOf(offset, timestamp int64) time.Duration {
	for _, m := range slices.Backward(c.Moves) {
		if offset >= m.From && (m.From >= 0 || timestamp > m.At) {
			return m.Ahead
		}
	}
	return 0
}

// written turns the timestamp of a record into the time of the moved clock. A record that the broker has stamped has that already.
func (c *Clock) written(offset, timestamp int64, byBroker bool) int64 {
	if byBroker {
		return timestamp
	}
	return timestamp + c.aheadOf(offset, timestamp).Milliseconds()
}

// newestWritten is when the newest record of a segment was written, by the moved clock, or a little later: the records behind the one
// with the largest timestamp count as no older than that.
func (l *Log) newestWritten(s *segment, c *Clock) int64 {
	if len(c.Moves) == 0 {
		return s.maxTimestamp
	}
	return c.written(s.next-1, s.maxTimestamp, l.isStampedByBroker(s))
}

// isStampedByBroker says whether the largest timestamp of a segment is the broker's (LogAppendTime).
func (l *Log) isStampedByBroker(s *segment) (stamped bool) {
	err := l.eachBatch(l.view.Load(), s, s.maxOffset, func(b record.Batch) (more bool, err error) {
		stamped = b.LogAppendTime()
		return false, nil
	})
	return err == nil && stamped // who reads the segment hears of the error
}

// expiredWithin finds the records at the start of a segment that had all expired by the end of a move of the clock. Kafka would have
// deleted their segment before the next record came. It returns the offset behind them, 0 if there are none.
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

// skippedBackoff is the time between two compactions during a move of the clock: Kafka's default of log.cleaner.backoff.ms. So segments
// that become due at about the same time are compacted together.
const skippedBackoff = 15 * time.Second

// takeSkippedRounds lists, oldest first, when a compaction may have become due while the clock was moved. The retention of a
// tombstone begins with its first compaction, so that must have its own time.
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
