package account

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/broker/internal/readers"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// maxOffsets limits the commits that are listed for one partition.
const maxOffsets = 8

// commitsText returns a phrase such as "committed offsets 1, 2, 3", and clauses about commits that failed or went back.
// It adds their times and topics to r.
func (p *period) commitsText(r *reading) (text string, remarks []string) {
	if r.group == "" {
		return "", nil
	}
	if slices.ContainsFunc(r.ranges, func(one *readers.Range) bool { return one.Share }) {
		return p.acknowledgmentsText(r), nil
	}
	g := p.History.Group(r.group)
	var places []string
	var only string
	for _, id := range slices.SortedFunc(maps.Keys(g.Commits), comparePartitions) {
		commits := changedCommits(inPeriod(p, g.Commits[id]))
		if len(commits) == 0 || !p.selects(id.Topic) {
			continue
		}
		r.extend(commits[0].At)
		r.extend(history.Newest(commits).At)
		if r.topics[id.Topic] == nil {
			r.topics[id.Topic] = &deliveries{mayBeMore: !p.hasFetches(id.Topic)}
		}
		only = offsetsText(commits)
		places = append(places, only+" in "+commits[0].Place())
		if from, to := history.LastStepBack(commits); to != nil && (len(commits) > maxOffsets || len(places) > maxNames) {
			remarks = append(remarks, fmt.Sprintf("its offset of %s went back from %d to %d", to.Place(), from.Offset, to.Offset))
		}
	}
	remarks = append(remarks[:min(len(remarks), 1)], p.failedCommits(r).phrases(p.hasChanges)...)
	return p.placesText(r, places, only), remarks
}

// placesText joins the commits of all partitions. only has those of the last one, without its name.
func (p *period) placesText(r *reading, places []string, only string) string {
	switch {
	case len(places) == 0 && p.hasChanges:
		return "committed nothing"
	case len(places) == 0:
		return "has no commit among the events that are left"
	case len(places) > maxNames:
		only = strings.Join(places[:maxNames], ", ") + " and in " + protocol.Count(len(places)-maxNames, "more partition")
	case len(places) > 1 || len(r.topics) > 1 || len(p.partitions[slices.Collect(maps.Keys(r.topics))[0]]) > 1:
		only = strings.Join(places, " and ")
	}
	if !p.hasChanges {
		return "last committed " + only
	}
	return "committed " + only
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

func (p *period) failedCommits(r *reading) *failures {
	g, failed := p.History.Group(r.group), &failures{noun: "commit"}
	if len(r.topics) == 0 && len(p.Scope.Topics) > 0 {
		return failed
	}
	for _, e := range inPeriod(p, g.Rejections) {
		if e.API == kmsg.OffsetCommit.Int16() || e.API == kmsg.TxnOffsetCommit.Int16() {
			failed.add(e.Event, errorOutcome(e))
		}
	}
	for _, e := range inPeriod(p, g.DroppedCommits) {
		failed.add(e, dropped)
	}
	if r.idle = max(r.idle, failed.last); failed.first != 0 {
		r.mention(failed.first)
	}
	return failed
}

// acknowledgments has the words for what a share group did with records, by the action of the event.
var acknowledgments = map[string]string{
	event.Accept: "accepted %d", event.Release: "released %d", event.Reject: "rejected %d", event.Expire: "let the locks of %d expire",
}

// acknowledgmentsText returns a phrase such as "accepted 2 and released 1" for a share group.
func (p *period) acknowledgmentsText(r *reading) string {
	var all []*history.Event
	exact := true
	for topic := range r.topics {
		for _, partition := range p.partitions[topic] {
			one := p.part(history.PartitionID{Topic: topic, Partition: partition})
			all, exact = append(all, inPeriod(p, one.Deliveries)...), exact && one.hasWrites // brokers discard both together
		}
	}
	var counts tally
	for _, e := range slices.SortedFunc(slices.Values(all), (*history.Event).Compare) {
		if format := acknowledgments[e.Action]; format != "" && e.Group == r.group {
			counts.add(format, e.LastOffset-e.Offset+1)
			r.extend(e.At)
		}
	}
	text := list(counts.phrases(func(format string, n int64) string { return fmt.Sprintf(format, n) }))
	switch {
	case exact:
		return cmp.Or(text, "acknowledged nothing")
	case text == "":
		return "has no acknowledgment among the events that are left"
	}
	return text + " or more"
}
