package account

import (
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/testkit/internal/history"
)

// findDeletions sets p.deleted and p.deletedDeliveries. The brokers drop the history of fetches of a topic that is deleted.
func (p *period) findDeletions() {
	p.deleted, p.deletedDeliveries = map[string]int64{}, map[string][]*history.Event{}
	for _, id := range p.History.PartitionIDs() {
		if !p.selects(id.Topic) || strings.HasPrefix(id.Topic, "__") { // the brokers' own
			continue
		}
		if at := p.History.DeletedBy(id, p.isGone(id), p.from); at != 0 {
			p.deleted[id.Topic] = max(p.deleted[id.Topic], at)
			for _, e := range inPeriod(p, p.History.Partition(id).Deliveries) {
				p.deletedDeliveries[e.Group] = append(p.deletedDeliveries[e.Group], e)
			}
		}
	}
}

// isGone reports whether the brokers have listed their topics without a partition.
func (p *period) isGone(id history.PartitionID) bool {
	topic := p.Sources.Topics[id.Topic]
	return p.Sources.Topics != nil && (topic == nil || !slices.Contains(topic.Partitions, id.Partition))
}

// mayHaveReadDeleted reports whether a group can have been sent records of a topic in the period, before that topic was deleted.
// group is empty for a client without one.
func (p *period) mayHaveReadDeleted(group, topic string) bool {
	at := p.deleted[topic]
	if at == 0 {
		return false
	}
	changes := p.History.Group(group).Changes
	if group == "" || len(changes) == 0 || !p.hasChanges { // it can read without joining
		return true
	}
	last := history.Newest(history.During(changes, 0, at))
	if last == nil {
		return !p.History.CoversChangesSince(time.Unix(0, 0))
	}
	return last.At >= p.from || last.State != "Empty" && last.State != "Dead"
}
