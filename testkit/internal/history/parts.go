package history

import (
	"slices"
	"sort"
)

// SinceCreated returns the part of h that follows the deletion of an earlier partition with this name, or h if there was none.
// The lists of a part, its partitions, its groups and SendsOffsets leave out the earlier events. All else is that of h. A part
// shares its memory with h, so a caller can have one for each partition.
func (h *History) SinceCreated(id PartitionID) *History {
	first := h.Partition(id).recreated
	if first == nil {
		return h
	}
	part := *h
	part.first = first
	part.Batches, part.Attempts, part.Rejections = from(h.Batches, first), from(h.Attempts, first), from(h.Rejections, first)
	part.Fences, part.DeadLetters = from(h.Fences, first), from(h.DeadLetters, first)
	part.Transactions = transactionsFrom(h.Transactions, first)
	older := sort.Search(len(h.FailedFetches), func(i int) bool { return !h.FailedFetches[i].Events[0].Before(first) })
	part.FailedFetches = h.FailedFetches[older:]
	return &part
}

// SinceCreated returns p without the deleted partitions of its name.
func (p *Partition) SinceCreated() *Partition { return p.from(p.recreated) }

// from returns the elements of a list of the history that do not precede first.
func from[T ordered](list []T, first *Event) []T { return list[len(Before(list, first)):] }

// from returns p without the events before first, which may be nil.
func (p *Partition) from(first *Event) *Partition {
	if first == nil {
		return p
	}
	part := &Partition{
		Batches: from(p.Batches, first), Writes: from(p.Writes, first), Truncations: from(p.Truncations, first),
		Leaders: from(p.Leaders, first), Faults: from(p.Faults, first), Attempts: from(p.Attempts, first),
		Commits: from(p.Commits, first), ShareStarts: from(p.ShareStarts, first), Deliveries: from(p.Deliveries, first),
		clears: from(p.clears, first),
	}
	if !p.Ends.Before(first) {
		part.Ends = p.Ends
	}
	if len(Before(part.Batches, p.recreated)) > 0 {
		part.recreated = p.recreated
	}
	return part
}

// from returns g without the events before first, which may be nil.
func (g *Group) from(first *Event) *Group {
	if first == nil {
		return g
	}
	return &Group{
		Changes: from(g.Changes, first), Removals: from(g.Removals, first), Rebalances: from(g.Rebalances, first),
		Commits: g.commitsFrom(first), Rejections: from(g.Rejections, first), DroppedCommits: from(g.DroppedCommits, first),
	}
}

// laterCommits holds the commits of a group without the oldest ones.
type laterCommits struct {
	leftOut int
	commits map[PartitionID][]*Commit
}

// commitsFrom returns the commits that do not precede first. It keeps the last result, which fits all topics of a fixture.
func (g *Group) commitsFrom(first *Event) map[PartitionID][]*Commit {
	leftOut := len(Before(g.commits, first))
	if leftOut == 0 {
		return g.Commits
	}
	if g.later.leftOut != leftOut {
		g.later = laterCommits{leftOut, map[PartitionID][]*Commit{}}
		for id, commits := range g.Commits {
			if commits = from(commits, first); len(commits) > 0 {
				g.later.commits[id] = commits
			}
		}
	}
	return g.later.commits
}

// transactionsFrom returns the transactions that began at first or later, or went on then.
func transactionsFrom(all []*Transaction, first *Event) []*Transaction {
	older := sort.Search(len(all), func(i int) bool { return !all[i].Begin.Before(first) })
	var continued []*Transaction
	for _, t := range all[:older] {
		if !t.last.Before(first) {
			continued = append(continued, t)
		}
	}
	if len(continued) == 0 {
		return all[older:]
	}
	return slices.Concat(continued, all[older:])
}
