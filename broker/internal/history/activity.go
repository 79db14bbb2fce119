package history

import (
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// An Activity holds what clients have used since some time. If that is not known, it is nil, and everything counts as used.
type Activity struct {
	written map[PartitionID]bool
	topics  map[string]bool
	groups  map[string]bool
}

// ActivitySince returns what clients have used since a time, or nil if the events of some broker begin later.
func (h *History) ActivitySince(since time.Time) *Activity {
	if h.WritesSince() == nil {
		return nil
	}
	for _, oldest := range h.brokers.covered {
		if time.Unix(0, oldest.At).After(since) {
			return nil
		}
	}
	a := &Activity{map[PartitionID]bool{}, map[string]bool{}, map[string]bool{}}
	for e := range h.all {
		if time.Unix(0, e.At).Before(since) {
			continue
		}
		if e.Kind == event.Append {
			a.written[e.PartitionID()], a.topics[e.Topic] = true, true
		}
		for _, attempt := range attemptsOf(e) {
			a.topics[attempt.Topic] = true
		}
		if e.Client != "" && e.Action != event.Expire { // a member of an earlier time can expire now
			a.groups[e.Group] = true
		}
	}
	return a
}

// HasPartition reports whether a batch was appended to a partition.
func (a *Activity) HasPartition(id PartitionID) bool { return a == nil || a.written[id] }

// HasTopic reports whether a client has tried to write to a topic.
func (a *Activity) HasTopic(name string) bool { return a == nil || a.topics[name] }

// HasGroup reports whether a client has joined or left a group, committed for it, or was rejected by it.
func (a *Activity) HasGroup(name string) bool { return a == nil || a.groups[name] }
