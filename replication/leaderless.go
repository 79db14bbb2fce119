package replication

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// These delays keep replicas from campaigning at the same moment. None of them ends an election.
const (
	rankDelay         = 300 * time.Millisecond // between the campaigns of a group's voters, by rank
	newGroupRankDelay = 5 * time.Second        // the same before the first leader, which should be the preferred one
	minElectionPause  = 100 * time.Millisecond // after an election without a winner; doubles each time
	maxElectionPause  = time.Second
)

// A leaderlessGroup is the detector's record of a group in which this replica knows no working leader.
type leaderlessGroup struct {
	since  time.Time
	warned bool

	term  uint64        // this replica's term when an election was last possible
	pause time.Duration // the average pause before an election in that term
	first time.Time     // when the voter of rank 0 may campaign; zero while no election is possible
}

// isDue reports whether the replica with the status own may campaign now, according to the decision v. Its delay begins when an
// election becomes possible, and begins again if that ends or the term changes.
func (l *leaderlessGroup) isDue(v electionDecision, own replicaStatus, now time.Time) bool {
	if !v.campaign {
		l.first = time.Time{}
		return false
	}
	if own.term != l.term {
		l.term, l.first = own.term, time.Time{}
		if own.term > own.lastTerm { // the newest term has had no leader that reached this replica
			l.pause = min(max(2*l.pause, minElectionPause), maxElectionPause)
		}
	}
	if l.first.IsZero() {
		l.first = now.Add(l.pause/2 + rand.N(l.pause+1))
	}
	step := rankDelay
	if own.lastIndex <= 1 {
		step = newGroupRankDelay
	}
	return !now.Before(l.first.Add(time.Duration(v.rank) * step))
}

// outageSpread is how much later than the first partition another may lose its leader, and still share its warning. The detector
// notices the partitions of one outage in several checks.
const outageSpread = time.Second

// warnOfLeaderless logs, once for each outage, the partitions for which this node has found no leader for waitWarningDelay.
// Partitions with the same reason share a line. A replica that may have lost entries has its own warning.
func (d *detector) warnOfLeaderless(statuses []*groupStatus) {
	self := d.node.cfg.NodeID
	var overdue []*groupStatus
	var longest time.Duration
	for _, q := range statuses {
		l := d.leaderless[q.partition.id]
		if l == nil || l.warned || q.own.forgetful || !slices.Contains(q.voters, self) {
			continue
		}
		if age := time.Since(l.since); age >= waitWarningDelay {
			overdue, longest = append(overdue, q), max(longest, age)
		}
	}
	if longest < waitWarningDelay+outageSpread {
		return
	}
	byReason := map[string][]string{}
	for _, q := range overdue {
		d.leaderless[q.partition.id].warned = true
		reason := q.whyLeaderless(self)
		byReason[reason] = append(byReason[reason], fmt.Sprintf("%s-%d", q.partition.topic, q.partition.id.Partition))
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		names := byReason[reason]
		d.node.cfg.Logger.Warn("this broker has found no leader", "for", waitWarningDelay,
			"partitions", len(names), "first", slices.Min(names), "reason", reason)
	}
}

// whyLeaderless describes what the responses in q show about each voter that is not ready to elect a leader.
func (q *groupStatus) whyLeaderless(self int32) string {
	var facts []string
	if q.group != nil && q.group.isHeld() {
		facts = append(facts, fmt.Sprintf("broker %d has not finished its start, so it cannot lead yet", self))
	}
	for _, node := range slices.Sorted(slices.Values(q.voters)) {
		w, responded := q.replies[node]
		if node == self {
			w, responded = q.own, true
		}
		if fact := obstacleOf(node, w, responded); fact != "" {
			facts = append(facts, fmt.Sprintf("broker %d %s", node, fact))
		}
	}
	if len(facts) == 0 {
		return "all voters respond, but no candidate has won a majority"
	}
	return strings.Join(facts, "; ")
}

// obstacleOf describes why the voter node, with the status w, is not ready to elect a leader. It returns "" if it is ready.
func obstacleOf(node int32, w replicaStatus, responded bool) string {
	switch {
	case !responded:
		return "does not respond"
	case !w.open:
		return "has not opened the partition"
	case w.offline:
		return "has taken its replica offline"
	case !w.canVote:
		return "may have lost records, and cannot vote yet"
	case w.leader == node:
		return "has won an election, but does not serve this replica yet"
	case w.busy:
		return "has not finished a vote or a write; its disk may be slow"
	case w.leader >= 0:
		return fmt.Sprintf("still follows broker %d", w.leader)
	}
	return ""
}
