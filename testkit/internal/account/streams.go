package account

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// findHiddenTopics sets p.hidden to the changelogs and repartition topics of Kafka Streams, except those that are named, and those
// with more than ordinary writes of Streams.
func (p *period) findHiddenTopics(readings []*reading, written []*writes) {
	p.hidden = map[string]*writes{}
	applications := p.streamsGroups(readings)
	isOtherClient := func(client string) bool { return !library.IsStreamThread(client) }
	for _, w := range written {
		owns := func(application string) bool { return library.IsStreamsTopicOf(application, w.topic) }
		isInternal := (protocol.IsChangelog(w.topic) || protocol.IsRepartition(w.topic)) && slices.ContainsFunc(applications, owns)
		isUnusual := len(w.failed.kinds) > 0 || w.truncated > 0 || w.wasReplaced || slices.ContainsFunc(w.clients.names, isOtherClient)
		if isInternal && !isUnusual && !p.isNamed(topicSubject(w.topic)) {
			p.hidden[w.topic] = w
		}
	}
}

// streamsGroups returns the groups in which the events or the fetches show Kafka Streams. A name can occur twice.
func (p *period) streamsGroups(readings []*reading) (groups []string) {
	for _, group := range p.History.GroupNames() {
		if slices.ContainsFunc(p.History.Group(group).Changes, func(e *history.Event) bool { return library.IsStreamThread(e.Client) }) {
			groups = append(groups, group)
		}
	}
	for _, r := range readings {
		if r.group != "" && slices.ContainsFunc(r.ranges, func(one *readers.Range) bool { return library.IsStreamThread(one.Client) }) {
			groups = append(groups, r.group)
		}
	}
	return groups
}

// onlyRestores reports whether r is the consumer with which Kafka Streams restores its state, and has read only hidden topics.
func (p *period) onlyRestores(r *reading) bool {
	for topic := range r.topics {
		if p.hidden[topic] == nil {
			return false
		}
	}
	return r.group == "" && strings.HasSuffix(r.client, "-restore-consumer")
}
