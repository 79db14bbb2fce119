package history

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// isClear reports whether e marks the end of a clear, which deletes the records of all topics.
func isClear(e *Event) bool { return e.Kind == event.Broker && e.State == "clear" }

// isCleared reports whether e has the offsets that a clear has deleted in one partition.
func isCleared(e *Event) bool { return e.Kind == event.Broker && e.State == "cleared" }

// SinceClear returns since, or the start of the newest clear if that is later.
func (h *History) SinceClear(since time.Time) time.Time {
	if last := Newest(h.brokers.clears); last != nil && time.Unix(0, last.Began()).After(since) {
		return time.Unix(0, last.Began())
	}
	return since
}

// ClearedBy returns the event of the clear that has deleted an offset of p, or nil. It ignores deleted topics of the same name.
func (p *Partition) ClearedBy(offset int64) *Event {
	return Last(After(p.clears, p.recreated), func(e *Event) bool { return e.Overlaps(offset, offset) })
}

// ClearedEnd returns the offset after the records that clears have deleted from the offset from on, or from if there are none.
func (p *Partition) ClearedEnd(from int64) int64 {
	for _, e := range After(p.clears, p.recreated) {
		if e.Overlaps(from, from) {
			from = e.LastOffset + 1
		}
	}
	return from
}

// HasCleared reports whether from is below to, and clears have deleted all offsets in [from, to).
func (p *Partition) HasCleared(from, to int64) bool { return from < to && p.ClearedEnd(from) >= to }

// AsksForCleared reports whether r is a fetch from an offset that a clear has deleted. Its event names no partition, so its
// offset and the log start offset must both fit.
func (h *History) AsksForCleared(r *Rejection) bool {
	var offset, start int64
	if _, err := fmt.Sscanf(r.Reason, "offset %d is out of range (%d", &offset, &start); err != nil {
		return false
	}
	return offset < start && Last(Before(h.brokers.cleared, r.Event), func(e *Event) bool { return e.LastOffset+1 == start }) != nil
}
