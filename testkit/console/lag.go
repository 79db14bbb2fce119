package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
)

// shortLags returns, for each partition in logs that is not counted, the largest lag of any of groups that is positive and at most
// firstStretch offsets. So short a lag may consist only of transaction markers and aborted records.
func shortLags(groups []Group, logs map[TopicAndPart]*led) map[*led]int64 {
	wanted := map[*led]int64{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			l := logs[o.TopicAndPart]
			if !l.known() || l.counted || o.Committed < 0 {
				continue
			}
			if lag := l.HighWatermark - max(o.Committed, l.LogStartOffset); lag > 0 && lag <= firstStretch {
				wanted[l] = max(wanted[l], lag)
			}
		}
	}
	return wanted
}

// queryEnds fetches the batches of the last wanted[l] offsets of each partition l that the node leads, and stores them
// in its tail and Batches. A log that has not grown is not read again.
func (n *node) queryEnds(ctx context.Context, wanted map[*led]int64) error {
	for round := range fetchRounds {
		var behind []*led
		for _, l := range n.led {
			stretch := wanted[l]
			if stretch == 0 {
				continue
			}
			if t := l.tail; round == 0 && len(t.batches) > 0 && len(t.batches) < maxBatches && t.batches[0].Base > l.HighWatermark-stretch {
				*t = tail{} // it begins too late for a group that has moved back
			}
			if l.tail.begin(l.Partition, max(stretch>>(3*round), 1)) {
				behind = append(behind, l)
			}
		}
		if len(behind) == 0 {
			break
		}
		if _, err := n.fetch(ctx, behind); err != nil {
			return err
		}
	}
	for _, l := range n.led {
		if wanted[l] > 0 {
			l.Batches = l.tail.shown(l.LogStartOffset, maxBatches)
		}
	}
	return nil
}

func (v *survey) addGroups(groups []Group, logs map[TopicAndPart]*led) {
	slices.SortStableFunc(groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	groups = slices.CompactFunc(groups, func(a, b Group) bool { return a.ID == b.ID }) // two brokers list a group while it moves
	free := maxGroupPartitions
	for _, g := range groupsByRank(groups) {
		one := GroupOverview{Name: g.ID, Type: g.Type, State: g.State, Members: -1, Clients: g.Members}
		if g.Described {
			one.Members = len(g.Members)
		}
		switch {
		case !g.Fetched:
			one.Error = "its coordinator did not return its offsets"
		case g.ErrorCode != 0:
			one.Error = kerr.ErrorForCode(g.ErrorCode).Error()
		case free <= 0:
			one.Error = fmt.Sprintf("other groups have reached the console's limit of %d partitions", maxGroupPartitions)
		default:
			one.Offsets = v.partitionsOf(&g, logs)
			free -= len(one.Offsets)
		}
		summarizeGroup(&one)
		v.groups = append(v.groups, one)
	}
	slices.SortFunc(v.groups, func(a, b GroupOverview) int { return cmp.Compare(a.Name, b.Name) })
}

// partitionsOf returns the committed offset, lag and assigned clients of g for each partition of the topics in which it
// has offsets, assignments or subscriptions, sorted by topic and partition.
func (v *survey) partitionsOf(g *Group, logs map[TopicAndPart]*led) []GroupPartition {
	rows := map[TopicAndPart]*GroupPartition{}
	topics := map[string]bool{}
	row := func(at TopicAndPart) *GroupPartition {
		if rows[at] == nil {
			rows[at] = &GroupPartition{TopicAndPart: at, Committed: -1, Lag: -1, Start: -1, End: -1}
			topics[at.Topic] = true
		}
		return rows[at]
	}
	for _, o := range g.Offsets {
		row(o.TopicAndPart).Offset = o
	}
	for _, m := range g.Members {
		for _, at := range m.Assignment {
			row(at).Clients = append(row(at).Clients, m.ClientID)
		}
		for _, name := range m.Subscription {
			topics[name] = true
		}
	}
	for _, name := range slices.Collect(maps.Keys(topics)) {
		if t := v.topic(name); t != nil {
			for _, l := range t.Logs {
				row(TopicAndPart{Topic: name, Partition: l.Partition})
			}
		}
	}
	all := make([]GroupPartition, 0, len(rows))
	for at, p := range rows {
		measureLag(p, logs[at])
		p.ExactLag = p.ExactLag && p.Lag > 0 && g.Type != shareType
		all = append(all, *p)
	}
	slices.SortFunc(all, func(a, b GroupPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// measureLag computes the group's lag in the partition l, not counting known markers and aborted records, and sets Start,
// End, Lag, ExactLag, Skipped and Blocked. On entry, Lag is the broker's figure for a share group, or -1.
func measureLag(p *GroupPartition, l *led) {
	reported := p.Lag
	p.Lag = -1
	if !l.known() {
		return
	}
	p.Start, p.End = l.LogStartOffset, l.HighWatermark
	if p.Committed < 0 || p.Committed > p.End {
		return
	}
	next := max(p.Committed, p.Start)
	var first int64 // no committed record is before it
	if l.counted {
		first = skipCounted(p, l, next)
	} else {
		first = skipNewest(p, l, next)
	}
	p.Lag = p.End - next - p.Skipped
	if reported >= 0 && reported < p.Lag { // a share group is done with records after its start offset
		p.Lag, p.Skipped = reported, 0
	}
	p.Blocked = p.Lag > 0 && l.LastStableOffset >= 0 && first >= l.LastStableOffset
}

// skipCounted sets Skipped and ExactLag for the offsets from next on. It returns an offset before which they have no committed record.
func skipCounted(p *GroupPartition, l *led, next int64) (first int64) {
	left := l.ledger.between(next, p.End)
	p.Skipped, p.ExactLag = max(p.End-next-left.Committed-left.Open, 0), left.Exact
	if l.ledger.between(next, l.LastStableOffset).Committed == 0 {
		return max(next, l.LastStableOffset)
	}
	return next
}

// skipNewest is like skipCounted, but knows only the newest batches.
func skipNewest(p *GroupPartition, l *led, next int64) (first int64) {
	first = next
	for _, b := range l.Batches {
		if b.Last >= next && b.Last < p.End && (b.Control != "" || b.Outcome == aborted) {
			p.Skipped += b.Last + 1 - max(b.Base, next)
			if b.Base <= first {
				first = b.Last + 1
			}
		}
	}
	return first
}

// summarizeGroup sets the group's Progress and its totals Lag, ExactLag, Deleted and Uncommitted from Offsets and Error.
func summarizeGroup(g *GroupOverview) {
	g.Lag, g.Deleted = 0, 0
	g.Uncommitted = 0
	committed, exact := false, true
	for _, p := range g.Offsets {
		if p.Committed >= 0 {
			g.Deleted += max(p.Start-p.Committed, 0)
			exact = exact && (p.ExactLag || p.Lag == 0)
		}
		switch {
		case p.Committed >= 0 || p.End < 0:
			committed = committed || p.Committed >= 0
			g.Lag = addKnown(g.Lag, p.Lag)
		case p.End > p.Start && !protocol.IsChangelog(p.Topic):
			g.Uncommitted++
		}
	}
	switch {
	case g.Error != "" || committed && g.Lag < 0:
		g.Progress, g.Lag = "unknown", -1
	case !committed:
		g.Progress, g.Lag = "none", -1
	case g.Lag > 0:
		g.Progress = "behind"
	case g.Deleted > 0:
		g.Progress = "missed"
	case g.Uncommitted > 0:
		g.Progress = "partial"
	default:
		g.Progress = "current"
	}
	g.ExactLag = exact && g.Lag > 0
}
