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
	a.addContinued(h, since)
	return a
}

// addContinued adds the topics of the transactions that began before since, and have ended or got a rejection afterwards. Only
// then can their earlier records turn out to be lost.
func (a *Activity) addContinued(h *History, since time.Time) {
	epochs := map[[2]int64]bool{}
	epochOf := func(e *Event) [2]int64 { return [2]int64{e.ProducerID, int64(e.ProducerEpoch)} }
	isNew := func(e *Event) bool { return !time.Unix(0, e.At).Before(since) }
	for _, t := range h.Transactions {
		if isNew(t.last) {
			epochs[epochOf(t.Begin)] = true
		}
	}
	for _, attempt := range h.Attempts {
		if epochs[epochOf(attempt.Event)] {
			a.topics[attempt.Topic] = true
		}
	}
	for _, r := range h.Rejections {
		if r.Aborted != nil && isNew(r.Event) {
			for _, b := range r.Aborted.Batches {
				a.topics[b.Topic] = true
			}
		}
	}
}

// HasPartition reports whether a batch was appended to a partition.
func (a *Activity) HasPartition(id PartitionID) bool { return a == nil || a.written[id] }

// HasTopic reports whether a client has tried to write to a topic, or has gone on with a transaction that can lack records there.
func (a *Activity) HasTopic(name string) bool { return a == nil || a.topics[name] }

// HasGroup reports whether a client has joined or left a group, committed for it, or was rejected by it.
func (a *Activity) HasGroup(name string) bool { return a == nil || a.groups[name] }
