package history

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// DeletedBy returns the latest time, in nanoseconds since 1970, at which a partition with records can have been deleted. It returns 0
// if that has not happened since the time from. isGone says that no partition has this name now.
func (h *History) DeletedBy(id PartitionID, isGone bool, from int64) int64 {
	p, until := entry(h.partitions, id), int64(math.MaxInt64)
	if !isGone {
		if p.recreated == nil {
			return 0
		}
		until = p.recreated.At
	}
	lastSign, writes := Newest(p.Leaders), p.Writes
	if !isGone {
		writes = Before(writes, p.recreated)
	}
	if len(writes) > 0 {
		lastSign = Newest(writes)
	} else if lastSign == nil || h.WritesSince() != nil && h.WritesSince().Before(lastSign) && p.CoversAllWrites() {
		return 0 // it has never had a record
	}
	if until < from || lastSign.Before(h.LastReset()) {
		return 0
	}
	from = max(from, lastSign.At)
	if e := Last(h.deletions, func(e *Event) bool { return e.At >= from && e.Began() <= until }); e != nil {
		return min(until, e.At)
	}
	if oldest := h.WritesSince(); oldest != nil && oldest.At <= from { // brokers discard both kinds of events together
		return 0
	}
	return until
}

// findDeletedTopics sets TopicDeleted and EndedByDeletion. The event of a deletion names no topic, and can follow its errors.
func (h *History) findDeletedTopics() {
	for e := range h.all {
		if e.Kind == event.Request && e.API == kmsg.DeleteTopics.Int16() {
			h.deletions = append(h.deletions, e)
		}
	}
	deletions := h.deletions
	ended := map[link]*Event{} // the last fetch of each connection that a deletion has ended
	for _, r := range h.Rejections {
		if r.Injected || r.Err() != kerr.UnknownTopicOrPartition && r.Err() != kerr.UnknownTopicID {
			continue
		}
		for len(deletions) > 1 && deletions[1].Began() <= r.At {
			deletions = deletions[1:]
		}
		if len(deletions) == 0 || deletions[0].Began() > r.At {
			continue
		}
		deletion, connection := deletions[0], link{r.Node, r.Conn}
		elected := Newest(Before(h.elections[r.Topic], r.Event))
		isFetch := r.API == kmsg.Fetch.Int16() || r.API == kmsg.ShareFetch.Int16() // consumers fetch only topics that have existed
		r.TopicDeleted = isFetch || elected != nil && elected.Before(deletion)
		if isFetch && r.Began() <= deletion.At {
			ended[connection] = r.Event
		}
		r.EndedByDeletion = ended[connection] != nil && r.Began()-ended[connection].At <= ResponseWindow
	}
}
