package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// subscribed returns the existing topics to which a member subscribes, sorted. A classic group shows them only while it is stable.
func (f *facts) subscribed() (topics []string) {
	all := f.topicNames()
	for _, m := range f.Members {
		topics = append(topics, m.Subscribed(all)...)
	}
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// isSettled reports whether the group consists of consumers that have their final assignments.
func (f *facts) isSettled() bool { return f.State == progress.Stable && len(f.subscribed()) > 0 }

// missingTopic finds a subscription that can yield no records. Many programs start before their topics exist, so it is
// only a remark while the group has other topics.
func missingTopic(f *facts) finding {
	all, hasOthers := f.topicNames(), len(f.subscribed()) > 0
	for _, m := range f.Members {
		for _, topic := range m.Topics {
			if f.existing.Has(topic) || protocol.IsChangelog(topic) || protocol.IsRepartition(topic) { // an engine creates its own
				continue
			}
			text := fmt.Sprintf("%s subscribes to topic %s, which does not exist%s", f.memberText(&m), topic, phrase.DidYouMean(topic, all))
			return finding{text, "correct the name, or create the topic", hasOthers}
		}
		if m.Pattern != "" && len(m.Subscribed(all)) == 0 {
			text := fmt.Sprintf("%s subscribes to the pattern %s, which matches no topic", f.memberText(&m), m.Pattern)
			return finding{text, "check the pattern, which must match the whole name", hasOthers}
		}
	}
	return finding{}
}

// requestedTopic explains a group that does not exist: librdkafka and others join only once one of their topics exists.
// A request for metadata names no group, so the advice has a condition.
func requestedTopic(f *facts) finding {
	e := history.Last(f.recent(f.unknownTopics, 0), func(e *history.Event) bool { return e.Topic != "" && !f.existing.Has(e.Topic) })
	if e == nil {
		return finding{}
	}
	return finding{
		text: fmt.Sprintf("%s asked for topic %s, which does not exist%s", e.Who(), e.Topic, phrase.DidYouMean(e.Topic, f.topicNames())),
		do:   "if that is its consumer, correct the name or create the topic: some consumers join only once their topic exists",
	}
}

// createdTopic is requestedTopic for a misspelled topic that exists by now, usually because of that request. The request still
// gets an error, which can end a consumer before it joins.
func createdTopic(f *facts) finding {
	for _, e := range slices.Backward(f.recent(f.unknownTopics, 0)) {
		isUnused := f.existing.Has(e.Topic) && f.firstWrites[e.Topic] == 0 && !slices.Contains(f.topics, e.Topic)
		if similar := phrase.DidYouMean(e.Topic, f.topics); isUnused && similar != "" {
			return finding{
				text: fmt.Sprintf("%s asked for topic %s, which did not exist until then%s", e.Who(), e.Topic, similar),
				do:   "if that is its consumer, correct the name",
			}
		}
	}
	return finding{}
}

// missingRetry explains a group that does not exist by a client that has ended at the error for the topic that it created.
func missingRetry(f *facts) finding {
	e := history.Newest(f.recent(f.missingRetries, 0))
	if e == nil || createdTopic(f).text != "" {
		return finding{}
	}
	return finding{text: e.String(), do: CreateFirst(e.Topic)}
}

// CreateFirst returns the advice for a client that has not asked again for the topic that its request created.
func CreateFirst(topic string) string {
	return "if the program failed there, start it again, or create the topic first: start oncelog with --topic " + topic
}

// emptyTopic finds a misspelled topic that the consumer's own request has created.
func emptyTopic(f *facts) finding {
	subscribed := f.subscribed()
	others := slices.DeleteFunc(f.topicNames(), func(topic string) bool { return slices.Contains(subscribed, topic) })
	for _, topic := range f.topics {
		if f.hasRecords(func(p progress.Place) bool { return p.Topic == topic }) {
			continue
		}
		if similar := phrase.DidYouMean(topic, others); similar != "" && slices.Contains(subscribed, topic) {
			return finding{text: "nothing was ever written to " + topic + similar, remark: true}
		}
	}
	return finding{}
}

// hasRecords reports whether anything was written to one of the examined partitions that selects accepts.
func (f *facts) hasRecords(selects func(progress.Place) bool) bool {
	for p, end := range f.ends {
		if end > 0 && selects(p) {
			return true
		}
	}
	return false
}

// unsubscribedTopic finds records in a topic that the group has read earlier, or that a wait has named by mistake.
func unsubscribedTopic(f *facts) finding {
	if !f.isSettled() {
		return finding{}
	}
	subscribed := f.subscribed()
	for _, p := range f.Unread {
		if !slices.Contains(subscribed, p.Topic) && f.Owner(p) == nil {
			return finding{text: fmt.Sprintf("its members subscribe to %s, but not to %s", namesText(subscribed), p.Topic)}
		}
	}
	return finding{}
}

// unassigned returns the examined partitions of subscribed topics that no member has.
func (f *facts) unassigned() (free []progress.Place) {
	subscribed := f.subscribed()
	for _, p := range slices.SortedFunc(maps.Keys(f.ends), progress.Place.Compare) {
		if slices.Contains(subscribed, p.Topic) && f.Owner(p) == nil {
			free = append(free, p)
		}
	}
	return free
}

const refreshMetadata = "restart a member, or lower metadata.max.age.ms"

// unassignedPartitions finds partitions that the assignor has left out. In a classic group that is one of the clients,
// which may consider only its own topics, or have old metadata.
func unassignedPartitions(f *facts) finding {
	free := f.unassigned()
	if len(free) == 0 || !f.isSettled() {
		return finding{}
	}
	topic := free[0].Topic
	found := finding{text: "no member is assigned " + placesText(free), remark: !f.isBehind()}
	if f.Type != progress.Classic {
		found.text += " yet"
		return found
	}
	if i := slices.IndexFunc(f.Members, func(m progress.Member) bool { return !slices.Contains(m.Topics, topic) }); i >= 0 {
		found.text += fmt.Sprintf(", and its members subscribe to different topics: %s leaves out %s", f.memberText(&f.Members[i]), topic)
		found.do = "give consumers of different topics different group ids: some libraries assign only the topics of the group's leader"
		found.remark = false
		return found
	}
	found.do = "if the partitions are new, " + refreshMetadata
	return found
}

// unfetchedPartition finds a consumer that assigns partitions to itself, and leaves one out.
func unfetchedPartition(f *facts) finding {
	if len(f.Members)+len(f.assignments) > 0 || f.Type == progress.Share {
		return finding{}
	}
	places := slices.SortedFunc(maps.Keys(f.deliveries), progress.Place.Compare)
	i := slices.IndexFunc(places, func(p progress.Place) bool { return f.deliveries[p].hasRecords() })
	if i < 0 {
		return finding{}
	}
	client := f.deliveries[places[i]].ranges[0].Client
	for _, p := range f.Unread {
		if d := f.deliveries[p]; d.complete && len(d.ranges) == 0 && !d.clients[client] {
			return finding{
				text: fmt.Sprintf("%s has fetched %s without joining, but not %s", cmp.Or(client, "a client"), places[i], p),
				do:   "if it needs all partitions, assign them all, or subscribe to the topic",
			}
		}
	}
	return finding{}
}

// dividesPartitions reports whether it is of interest how the members divide the partitions. That does not explain a timeout,
// and the members of a share group can read the same partition.
func (f *facts) dividesPartitions() bool {
	if f.timedOut || f.Type == progress.Share || f.only != "" {
		return false
	}
	isAssigned := len(f.ends) > 0 && f.isSettled() && len(f.unassigned()) == 0
	return isAssigned && f.absent() == nil
}

// idleMembers finds members without partitions. They are often intended, as a reserve.
func idleMembers(f *facts) finding {
	var idle []progress.Member
	all, partitions := f.topicNames(), 0
	for _, m := range f.Members {
		before := partitions
		m.Assigned.Each(func(string, int32) { partitions++ })
		if partitions == before && len(m.Subscribed(all)) > 0 {
			idle = append(idle, m)
		}
	}
	if len(idle) == 0 || !f.dividesPartitions() {
		return finding{}
	}
	who := f.memberText(&idle[0]) + " gets"
	if len(idle) > 1 {
		who = fmt.Sprintf("%d members get", len(idle))
	}
	found := finding{
		text:   fmt.Sprintf("it has %d members for %s, and %s none", len(f.Members), phrase.Count(partitions, "partition"), who),
		do:     "to divide the work, add partitions; if each consumer needs all records, give each its own group id",
		remark: true,
	}
	if partitions >= len(f.Members) {
		found.do = "to divide the work, add partitions, or choose an assignor that balances across topics: range divides each topic by itself"
	}
	return found
}

// emptyPartitions finds a member that gets nothing because the producers write only to the partitions of others.
func emptyPartitions(f *facts) finding {
	if !f.dividesPartitions() || !f.hasRecords(func(p progress.Place) bool { return f.Owner(p) != nil }) {
		return finding{}
	}
	var found finding
	for _, m := range f.Members {
		if len(m.Assigned) == 0 || f.hasRecords(func(p progress.Place) bool { return m.Assigned.Lookup(p.Topic, p.Partition) }) {
			continue
		}
		own := finding{text: "nothing was written to the partitions of " + f.memberText(&m), remark: true}
		if f.hasRecords(func(p progress.Place) bool { return len(m.Assigned[p.Topic]) > 0 }) { // keys spread records only within a topic
			own.do = "to spread the records, use more keys: records with one key, or a short run without keys, go to one partition"
			return own
		}
		found = cmp.Or(found, own)
	}
	return found
}
