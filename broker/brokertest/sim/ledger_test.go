//go:build synctests

package sim_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
)

// A partition identifies a partition by topic name and index.
type partition struct {
	topic string
	index int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func sorted[V any](all map[partition]V) []partition {
	return slices.SortedFunc(maps.Keys(all), func(a, b partition) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
	})
}

// A group is the ledger's view of the voters of a partition, or of the metadata.
type group struct {
	// sets holds the replicas from when the group was last seen without a move, and the target of each move since. The
	// voters are a mix of them.
	sets   [][]int32
	forgot []int32 // nodes that may have lost entries, and were not seen in sync since
	moved  bool    // a move was ever requested
	missed []int32 // replicas that missed the creation of the partition, and were not seen in sync since
	// interrupted holds those of missed that have lost power, perhaps between their first term and their first entry.
	// Such a replica cannot tell that it has lost nothing.
	interrupted []int32
}

// holders returns the sorted ids of the nodes that may be voters of the Raft group: its last known replicas and the
// targets of all reassignments since.
func (g group) holders() []int32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.sets...))))
}

func (g group) target() []int32 { return g.sets[len(g.sets)-1] }

// isSafe reports whether the durability guarantees still apply to the Raft group: the nodes that may have lost entries
// are fewer than a majority of its smallest possible set of voters.
func (g group) isSafe() bool {
	return !slices.ContainsFunc(g.sets, func(set []int32) bool { return len(g.forgot) > len(set)/2 })
}

// mayNeedUncleanElection reports whether the exception of guarantee 36 can apply: a move removes a voter, and the intact
// voters that remain are no majority. If the leader loses its log when only the removed voter has stored that change, no replica can win.
func (g group) mayNeedUncleanElection() bool {
	return slices.ContainsFunc(g.sets[1:], func(set []int32) bool {
		intact := slices.DeleteFunc(slices.Clone(set), func(node int32) bool { return slices.Contains(g.forgot, node) })
		return len(set) < len(g.holders()) && len(intact) <= len(set)/2
	})
}

// afterLoss returns a copy of g in which node, if it may be a voter, is marked as having lost log entries.
func (g group) afterLoss(node int32) group {
	if slices.Contains(g.holders(), node) && !slices.Contains(g.forgot, node) {
		g.forgot = append(slices.Clone(g.forgot), node)
	}
	return g
}

// afterMove returns a copy of g that adds to, the target of a requested reassignment, to its possible sets of voters.
func (g group) afterMove(to []int32) group {
	g.sets = append(slices.Clone(g.sets), to)
	g.moved = true
	return g
}

// atRest returns a copy of g whose only set of voters is replicas, for a partition that was seen with no reassignment
// in progress. Data losses of other nodes are dropped.
func (g group) atRest(replicas []int32) group {
	g.sets = [][]int32{replicas}
	g.forgot = slices.DeleteFunc(slices.Clone(g.forgot), func(node int32) bool { return !slices.Contains(replicas, node) })
	return g
}

// isHealthy reports whether node has lost no entries and is a voter of the Raft group however far its reassignments
// have progressed. After a move, a replica that has missed the creation must copy the log before it votes (guarantee 36).
func (g group) isHealthy(node int32) bool {
	if slices.Contains(g.missed, node) && (g.moved || slices.Contains(g.interrupted, node)) {
		return false
	}
	return !slices.Contains(g.forgot, node) && !slices.ContainsFunc(g.sets, func(set []int32) bool { return !slices.Contains(set, node) })
}

// hasMajority reports whether nodes include a majority of the Raft group's voters that have lost no entries, however
// far its reassignments have progressed.
func (g group) hasMajority(nodes []int32) bool {
	healthy := 0
	for _, node := range nodes {
		if g.isHealthy(node) {
			healthy++
		}
	}
	return healthy > len(g.holders())/2
}

// A ledger keeps a run within the conditions of the guarantees, and determines which partitions must make progress.
type ledger struct {
	metadata    group
	partitions  map[partition]group
	directories map[partition]string // of the partitions that were seen; the others were only requested
	epochs      map[partition]int32  // the lowest leader epoch that a settled cluster may report
	damaged     []int32              // nodes that have lost their disk or unsynced data since the cluster was last calm
	offset      int64                // of the metadata; a broker that has applied less may not know of the last move
	unsure      bool                 // a request for a move got no clear response, and may still take effect

	emptied []partition // all their copies were destroyed
}

// existing returns the partitions that a broker has reported, in order.
func (l *ledger) existing() []partition { return sorted(l.directories) }

// observe records the directories and leader epochs that a broker reports.
func (l *ledger) observe(states map[partition]state) {
	for p, s := range states {
		l.directories[p] = s.directory
		l.epochs[p] = max(l.epochs[p], s.epoch)
	}
}

// expect records that p is about to be created, and returns true. A damaged node cannot tell whether it had the partition
// before, so it counts as having lost it. If a majority of replicas is damaged, expect records nothing and returns false.
func (l *ledger) expect(p partition, replicas []int32) bool {
	g := group{sets: [][]int32{replicas}}
	for _, node := range l.damaged {
		g = g.afterLoss(node)
	}
	if g.isSafe() {
		l.partitions[p] = g
	}
	return g.isSafe()
}

// recovered records that all replicas were found to be complete.
func (l *ledger) recovered() {
	l.damaged, l.metadata.forgot = nil, nil
	for p, g := range l.partitions {
		g.forgot, g.missed = nil, nil
		l.partitions[p] = g
	}
}

// interrupt records a power failure of node for the partitions whose creation it has missed.
func (l *ledger) interrupt(node int32) {
	for p, g := range l.partitions {
		if slices.Contains(g.missed, node) {
			g.interrupted = append(slices.Clone(g.interrupted), node)
			l.partitions[p] = g
		}
	}
}

// lose records that node loses log entries of the given partitions, and of the metadata if metadata is true, and
// returns true. If a majority of some partition's or the metadata's voters would then have lost entries, or a move could
// need an unclean election, it records nothing and returns false.
func (l *ledger) lose(node int32, partitions []partition, metadata bool) bool {
	unsafe := func(p partition) bool {
		g := l.partitions[p].afterLoss(node)
		return !g.isSafe() || g.mayNeedUncleanElection()
	}
	if slices.ContainsFunc(partitions, unsafe) || metadata && !l.metadata.afterLoss(node).isSafe() {
		return false
	}
	for _, p := range partitions {
		l.partitions[p] = l.partitions[p].afterLoss(node)
	}
	if metadata {
		l.metadata = l.metadata.afterLoss(node)
	}
	return true
}

func TestOnlyAMinorityMayForget(t *testing.T) {
	for _, c := range []struct {
		sets [][]int32
		want int // of the nodes 1 to 5, in this order
	}{
		{[][]int32{{1}}, 0},
		{[][]int32{{1, 2}}, 1},
		{[][]int32{{1, 2, 3}}, 1},
		{[][]int32{{1, 2, 3, 4}}, 2},
		{[][]int32{{1, 2, 3, 4, 5}}, 2},
		{[][]int32{{3, 4, 5}}, 3},
		{[][]int32{{5}, {1, 2, 3}}, 0},
		{[][]int32{{1, 2, 3}, {1, 2}}, 0},
		{[][]int32{{1, 2}, {1, 2, 3}}, 1},
		{[][]int32{{1, 2, 3, 4, 5}, {3, 4, 5}}, 1},
	} {
		l := &ledger{partitions: map[partition]group{{}: {sets: c.sets}}}
		got := 0
		for got < 5 && l.lose(int32(got+1), []partition{{}}, false) {
			got++
		}
		if got != c.want {
			t.Errorf("replicas %v: %d nodes may forget, want %d", c.sets, got, c.want)
		}
	}
}

func TestOnlyIntactVotersAreAMajority(t *testing.T) {
	three := group{sets: [][]int32{{1, 2, 3}}}
	moving := three.afterMove([]int32{2, 3, 4})
	late := group{sets: three.sets, missed: []int32{3}}
	for name, c := range map[string]struct {
		group   group
		running []int32
		want    bool
	}{
		"two of three":            {three, []int32{1, 3}, true},
		"one of three":            {three, []int32{1, 4, 5}, false},
		"one of two has lost":     {three.afterLoss(3), []int32{1, 3}, false},
		"the third has lost":      {three.afterLoss(2), []int32{1, 3}, true},
		"one missed the creation": {late, []int32{1, 3}, true},
		"and then a move":         {late.afterMove([]int32{3, 2, 1}), []int32{1, 3}, false},
		"and then lost power":     {group{sets: late.sets, missed: late.missed, interrupted: []int32{3}}, []int32{1, 3}, false},
		"one may still copy":      {moving, []int32{2, 3, 4}, false},
		"the move has finished":   {moving.atRest([]int32{2, 3, 4}), []int32{3, 4}, true},
	} {
		if got := c.group.hasMajority(c.running); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
