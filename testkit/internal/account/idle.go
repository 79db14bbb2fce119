package account

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// maxIdleTopics limits the topics that a shared line names.
const maxIdleTopics = 6

// withoutIdleGroups leaves out the groups that had nothing to read, unless they are named. It sets p.idleGroups, so that the line of
// their topics names them.
func (p *period) withoutIdleGroups(all []*reading, written []*writes) (others []*reading) {
	isEmpty := map[string]bool{}
	for _, w := range written {
		isEmpty[w.topic] = w.first == 0 && w.exact
	}
	p.idleGroups = map[string][]string{}
	for _, r := range all {
		if r.group == "" || p.isNamed(groupSubject(r.group)) || !p.isIdle(r, isEmpty) {
			others = append(others, r)
			continue
		}
		for topic := range r.topics {
			p.idleGroups[topic] = append(p.idleGroups[topic], r.group)
		}
	}
	return others
}

// isIdle reports whether all that is known of the group r is that it has waited for records of empty topics.
func (p *period) isIdle(r *reading, isEmpty map[string]bool) bool {
	for topic, d := range r.topics {
		if !isEmpty[topic] || d.count > 0 || d.mayBeMore {
			return false
		}
	}
	hasMoved := func(commits []*history.Commit) bool { // a timer also commits the position of a consumer that gets nothing
		isPosition := func(one *readers.Range) bool { return one.End == commits[0].Offset }
		return len(commits) > 1 || commits[0].Transaction != nil || !slices.ContainsFunc(r.ranges, isPosition)
	}
	isUnusual := func(ending string) bool { return ending != stillConnected && ending != left }
	hasActed := slices.ContainsFunc(r.commits, hasMoved) || len(r.failed.kinds)+len(r.acknowledged.names) > 0
	return len(r.topics) > 0 && p.hasChanges && !hasActed && !slices.ContainsFunc(r.endings, isUnusual)
}

// idleLines returns a line for each named topic without writes, and one for the others. text describes their writes.
func (p *period) idleLines(topics []string, text string) (lines []Line) {
	own := func(topic string) Line {
		return Line{AboutTopic, topicSubject(topic), text + p.idleGroupsText(topic), span{last: p.createdAt(topic)}}
	}
	var others []string
	for _, topic := range topics {
		if p.isNamed(topicSubject(topic)) {
			lines = append(lines, own(topic))
		} else {
			others = append(others, topic)
		}
	}
	switch len(others) {
	case 0:
		return lines
	case 1:
		return append(lines, own(others[0]))
	}
	return append(lines, p.sharedLine(others, text))
}

// sharedLine returns one line for several topics. It names those with groups first, and then the newest.
func (p *period) sharedLine(topics []string, text string) Line {
	hasGroups := func(topic string) int { return min(len(p.idleGroups[topic]), 1) }
	topics = slices.SortedStableFunc(slices.Values(topics), func(a, b string) int {
		return cmp.Or(hasGroups(b)-hasGroups(a), cmp.Compare(p.createdAt(b), p.createdAt(a)))
	})
	var names []string
	for _, topic := range topics[:min(len(topics), maxIdleTopics)] {
		names = append(names, topic+p.idleGroupsText(topic))
	}
	slices.Sort(names)
	listed := list(names)
	if more := len(topics) - len(names); more > 0 {
		listed = phrase.AndMore(strings.Join(names, ", "), more)
	}
	return Line{AboutTopic, phrase.Count(len(topics), "topic"), text + ": " + listed, span{last: p.createdAt(topics[0])}}
}

// idleGroupsText returns a suffix such as " (assigned to group g)", or "".
func (p *period) idleGroupsText(topic string) string {
	switch groups := p.idleGroups[topic]; len(groups) {
	case 0:
		return ""
	case 1:
		return " (assigned to group " + groups[0] + ")"
	default:
		return " (assigned to groups " + someOf(groups) + ")"
	}
}

// createdAt returns when a topic got its first leader, or 0 if that is not known.
func (p *period) createdAt(topic string) int64 {
	if leaders := p.History.Partition(history.PartitionID{Topic: topic}).Leaders; len(leaders) > 0 {
		return leaders[0].At
	}
	return 0
}
