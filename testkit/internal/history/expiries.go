package history

import (
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
)

// CoversProducer reports whether h has each change of the transactional id of the request e since it could have got that producer id.
// If so, an expiry has its event, however far the clock was moved.
func (h *History) CoversProducer(e *Event) bool {
	transitions := Before(entry(h.producers, e.TransactionalID).transitions, e)
	return slices.ContainsFunc(transitions, func(t *Event) bool { return t.ProducerID == e.ProducerID }) || h.beginsEmpty()
}

// KnowsTransactionalID reports whether h has a change of the transactional id of the request e before that request.
func (h *History) KnowsTransactionalID(e *Event) bool {
	return len(Before(entry(h.producers, e.TransactionalID).transitions, e)) > 0
}

// beginsEmpty reports whether h reaches back to the first start of the cluster, at which its leader had no metadata.
func (h *History) beginsEmpty() bool {
	first := First(h.Partition(PartitionID{Topic: "__cluster_metadata"}).Leaders, func(e *Event) bool { return e.Leader == e.Node })
	for e := range h.all {
		if first != nil && e.Kind == event.Advance && e.Topic == first.Topic && e.Node == first.Node {
			return e.LeaderEpoch == first.LeaderEpoch && e.LogEndOffset == 0
		}
	}
	return false
}
