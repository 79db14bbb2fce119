package account

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// maxOffsets limits the commits that are listed for one partition.
const maxOffsets = 8

// addCommits adds the commits of a group to r, with their times and topics.
func (p *period) addCommits(r *reading) {
	g := p.History.Group(r.group)
	for _, id := range slices.SortedFunc(maps.Keys(g.Commits), comparePartitions) {
		commits := changedCommits(inPeriod(p, g.Commits[id]))
		if len(commits) == 0 || !p.selects(id.Topic) {
			continue
		}
		r.commits = append(r.commits, commits)
		r.extend(commits[0].At)
		r.extend(history.Newest(commits).At)
		if r.topics[id.Topic] == nil {
			r.topics[id.Topic] = &deliveries{mayBeMore: !p.hasFetches(r.group, id.Topic)}
		}
	}
	if len(r.topics) > 0 || len(p.Scope.Topics) == 0 {
		p.addFailedCommits(r)
	}
}

func (p *period) addFailedCommits(r *reading) {
	g := p.History.Group(r.group)
	for _, e := range inPeriod(p, g.Rejections) {
		if e.IsCommit() {
			r.failed.add(e.Event, errorOutcome(e))
		}
	}
	for _, e := range inPeriod(p, g.DroppedCommits) {
		r.failed.add(e, dropped)
	}
	if r.idle = max(r.idle, r.failed.last); r.failed.first != 0 {
		r.mention(r.failed.first)
	}
}

// commitsText returns a phrase such as "committed offsets 1, 2, 3".
func (p *period) commitsText(r *reading) string {
	var places []string
	for _, commits := range r.commits {
		places = append(places, offsetsText(commits)+" in "+commits[0].Place())
	}
	text := strings.Join(places, " and ")
	switch {
	case len(places) == 0 && p.hasChanges:
		return "committed nothing"
	case len(places) == 0:
		return "has no commit among the events that are left"
	case len(places) > maxNames:
		text = strings.Join(places[:maxNames], ", ") + " and in " + phrase.Count(len(places)-maxNames, "more partition")
	case len(places) == 1 && len(r.topics) == 1 && len(p.partitions[r.commits[0][0].Topic]) <= 1:
		text = offsetsText(r.commits[0])
	}
	if !p.hasChanges {
		return "last committed " + text
	}
	return "committed " + text
}

// stepBackText returns a clause about a commit that went back and that commitsText may not list, or "".
func (r *reading) stepBackText() string {
	for i, commits := range r.commits {
		if from, to := history.LastStepBack(commits); to != nil && (len(commits) > maxOffsets || i >= maxNames) {
			return fmt.Sprintf("its offset of %s went back from %d to %d", to.Place(), from.Offset, to.Offset)
		}
	}
	return ""
}

func comparePartitions(a, b history.PartitionID) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// changedCommits leaves out the commits that repeat the one before, as those of a timer do.
func changedCommits(commits []*history.Commit) []*history.Commit {
	return slices.CompactFunc(slices.Clone(commits), func(a, b *history.Commit) bool {
		return a.Offset == b.Offset && a.Transaction == b.Transaction
	})
}

// offsetsText returns a phrase such as "offsets 1, 2, 3".
func offsetsText(commits []*history.Commit) string {
	if len(commits) == 1 {
		return "offset " + offsetText(commits[0])
	}
	const head, tail = 3, 3
	var texts []string
	for i, c := range commits {
		if isListed := len(commits) <= maxOffsets || i < head || i >= len(commits)-tail; isListed {
			texts = append(texts, offsetText(c))
		} else if i == head {
			texts = append(texts, "...")
		}
	}
	return "offsets " + strings.Join(texts, ", ")
}

func offsetText(c *history.Commit) string {
	switch t := c.Transaction; {
	case c.Offset < 0:
		return "(deleted)"
	case t != nil && t.Aborted:
		return fmt.Sprint(c.Offset, " (aborted)")
	case t != nil && !t.Committed:
		return fmt.Sprint(c.Offset, " (pending)")
	}
	return fmt.Sprint(c.Offset)
}

// acknowledgments has the words for what a share group did with records, by the action of the event.
var acknowledgments = map[string]string{
	event.Accept: "accepted %d", event.Release: "released %d", event.Reject: "rejected %d", event.Expire: "let the locks of %d expire",
}

// addAcknowledgments adds the acknowledgments of a share group to r, with their times. Other groups have none.
func (p *period) addAcknowledgments(r *reading) {
	var all []*history.Event
	for topic := range r.topics {
		for _, partition := range p.partitions[topic] {
			one := p.part(history.PartitionID{Topic: topic, Partition: partition})
			all = append(all, inPeriod(p, one.Deliveries)...)
			r.mayLackAcknowledgments = r.mayLackAcknowledgments || !one.hasWrites // brokers discard both together
		}
	}
	for _, e := range p.deletedDeliveries[r.group] {
		if r.topics[e.Topic] == nil || !slices.Contains(p.partitions[e.Topic], e.Partition) {
			all = append(all, e)
		}
	}
	for _, e := range slices.SortedFunc(slices.Values(all), (*history.Event).Compare) {
		if format := acknowledgments[e.Action]; format != "" && e.Group == r.group {
			r.acknowledged.add(format, e.LastOffset-e.Offset+1)
			r.extend(e.At)
		}
	}
}

// acknowledgmentsText returns a phrase such as "accepted 2 and released 1" for a share group.
func (r *reading) acknowledgmentsText() string {
	text := list(r.acknowledged.phrases(func(format string, n int64) string { return fmt.Sprintf(format, n) }))
	switch {
	case !r.mayLackAcknowledgments:
		return cmp.Or(text, "acknowledged nothing")
	case text == "":
		return "has no acknowledgment among the events that are left"
	}
	return text + " or more"
}
