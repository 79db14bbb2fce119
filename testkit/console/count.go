package console

import "github.com/oncelog/oncelog/protocol/record"

const (
	// maxCountedLog is the size in bytes of the largest log whose records a survey counts.
	maxCountedLog = 8 << 20
	// countBudget limits the bytes that one survey reads to count records. Each log costs at least minCountCost of it.
	countBudget, minCountCost = 16 << 20, 16 << 10
)

// A logVersion identifies the contents of a log. An append moves the end, a deletion the start, compaction changes the size, and
// truncation follows a change of the leader epoch.
type logVersion struct {
	place
	start, end, size int64
	leaderEpoch      int32
}

// countRecords sets the exact number of records of each small log whose leader runs in this process. It reads only logs that have
// changed since the last survey. Those that exceed the budget are left to a later survey.
func (v *surveyor) countRecords(logs map[TopicAndPart]*led) {
	counts, budget := map[logVersion]int64{}, int64(countBudget)
	for _, l := range logs {
		if !l.known() || l.size < 0 || l.size > maxCountedLog {
			continue
		}
		version := logVersion{l.place, l.LogStartOffset, l.HighWatermark, l.size, l.LeaderEpoch}
		count, ok := v.counts[version]
		if cost := max(l.size, minCountCost); !ok && version.start < version.end && cost <= budget {
			if replica := v.cfg.Inside.Replica(l.Leader, l.topic, l.partition); replica != nil {
				budget -= cost
				count, ok = countBetween(replica, version.start, version.end)
			}
		}
		if ok {
			counts[version], l.count, l.counted = count, count, true
		}
	}
	v.counts = counts
}

// countBetween adds up the records in the batch headers from offset start to end, without transaction markers. ok is false if the
// log cannot be read to the end, or if start is inside a batch from which compaction has removed records.
func countBetween(replica Copy, start, end int64) (count int64, ok bool) {
	for next := start; next < end; {
		raw, err := replica.Read(next, fetchBytes)
		if err != nil || len(raw) == 0 {
			return 0, false // the log was closed or has changed, and the console shows the upper bound
		}
		for len(raw) > 0 && next < end {
			b, err := record.Peek(raw)
			if err != nil || b.NextOffset() <= next || b.NextOffset() > end {
				return 0, false
			}
			deleted := max(start-b.BaseOffset(), 0)
			if hasGaps := int64(b.Count()) != b.NextOffset()-b.BaseOffset(); hasGaps && deleted > 0 {
				return 0, false
			}
			if !b.IsControl() {
				count += int64(b.Count()) - deleted
			}
			raw, next = raw[b.Size():], b.NextOffset()
		}
	}
	return count, true
}

// exactCount returns the number of records in the log, including aborted ones, or -1 if it is not known.
func (l *led) exactCount() int64 {
	switch {
	case l.counted:
		return l.count
	case l.known() && l.LogStartOffset >= l.HighWatermark:
		return 0
	}
	return -1
}
