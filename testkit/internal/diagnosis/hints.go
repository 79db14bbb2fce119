package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// hintRules lists the rules for mistakes that a broker cannot tell from everyday use. See WithHints.
var hintRules = []func(*facts) finding{newTopic, changingGroupID}

// WithHints returns a copy of d for a person who suspects this group. If d has no findings, the copy states facts that
// many healthy groups have too, with advice under a condition.
func (d Diagnosis) WithHints() *Diagnosis {
	if !d.HasFindings() {
		d.findings = d.hints
	}
	return &d
}

// newTopic finds a topic that a pattern may not have found yet. A classic member resolves its pattern by itself, so the
// broker sees only the result: a topic with a similar name that got its first record after the last rebalance.
func newTopic(f *facts) finding {
	if f.Type != progress.Classic || !f.isSettled() || f.stabilized == 0 {
		return finding{}
	}
	subscribed := f.subscribed()
	for _, topic := range f.topicNames() {
		isSimilar := slices.ContainsFunc(subscribed, func(other string) bool { return firstWord(other) == firstWord(topic) })
		if isSimilar && f.firstWrites[topic] > f.stabilized && !slices.Contains(subscribed, topic) {
			return finding{
				text:   fmt.Sprintf("it does not subscribe to %s, whose first record came after the last rebalance", topic),
				do:     "if it subscribes to a pattern that matches this topic, " + refreshMetadata,
				remark: true,
			}
		}
	}
	return finding{}
}

// firstWord returns a topic's name up to its first separator or digit.
func firstWord(topic string) string {
	if i := strings.IndexAny(topic, "._-0123456789"); i > 0 {
		return topic[:i]
	}
	return topic
}

// changingGroupID finds a program that may take a new group id for each run: groups that had ended were sent the same records.
func changingGroupID(f *facts) finding {
	for _, p := range slices.SortedFunc(maps.Keys(f.deliveries), progress.Place.Compare) {
		if earlier := f.deliveries[p].earlierGroups; len(earlier) > 0 {
			return finding{
				text:   fmt.Sprintf("it began %s with records that earlier groups were sent too (%s)", p, namesText(earlier)),
				do:     "if these are runs of one program, give it a fixed group.id: a new group has no committed offsets",
				remark: true,
			}
		}
	}
	return finding{}
}

// earlierGroups returns the groups that were sent the first offset of r, and whose consumers had ended before r began.
func earlierGroups(all []*readers.Reader, r *readers.Range) (groups []string) {
	for _, reader := range all {
		overlaps := slices.ContainsFunc(reader.Ranges, func(o *readers.Range) bool { return o.Closed == 0 || o.Closed >= r.Began.At })
		if reader.Group != "" && !overlaps && len(readers.Containing(reader.Ranges, r.First)) > 0 {
			groups = append(groups, reader.Group)
		}
	}
	return groups
}
