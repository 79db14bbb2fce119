package replication

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/log"
)

// A logPosition identifies the last entry of a log.
type logPosition struct{ term, index uint64 }

// compare returns -1, 0 or +1 if a is less, equally or more up to date than b by Raft's rule: term first, then index.
func (a logPosition) compare(b logPosition) int {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index))
}

// lastPosition returns the position of a log's last entry. The term is read first, so a
// concurrent write cannot make the log seem more complete than it is.
func lastPosition(l *log.Log) logPosition {
	term := l.LastTerm()
	return logPosition{term, l.LastIndex()}
}

// A quorumKind is the reason why a forgetful replica may trust the responses of the others.
type quorumKind uint8

const (
	// noQuorum means that a replica that has not responded may know a later term or hold a longer log.
	noQuorum quorumKind = iota
	// intactMajority means that a majority of the other voters is intact and has responded. One of them was part of every
	// majority that this replica was part of.
	intactMajority
	// allVoters means that too few voters are intact, but all have responded. A new cluster needs that too, because a voter that has not
	// responded may have the data of an earlier start.
	allVoters
)

// A readmissionDecision summarizes the responses of the other replicas for a forgetful one.
type readmissionDecision struct {
	quorum     quorumKind
	term       uint64      // the highest term of this replica and the voters that responded
	end        uint64      // last index of that term's leader; 0 if it has not responded
	best       logPosition // the most complete log of a voter that responded
	mayBeLost  bool        // a majority of the voters is forgetful, so no log is certain to be complete
	isNewGroup bool        // no response shows that the group has had a leader or an election before the current ones
	missing    []int32     // replicas that have not responded
}

// decideReadmission decides whether the responses of the other replicas suffice for the replica self, which may have
// lost entries, to rejoin its Raft group. The result says why they suffice, if they do, and gives the highest term and
// the most complete log among them. replicas lists the replicas in the cluster's metadata, and is nil for the metadata
// group itself. It has no side effects.
func (q *groupStatus) decideReadmission(self int32, replicas []int32) readmissionDecision {
	all := map[int32]replicaStatus{self: q.own}
	for node, w := range q.replies {
		if w.open && !w.offline {
			all[node] = w
		}
	}
	voters := newestVoters(all, replicas)
	d := readmissionDecision{term: q.own.term}
	var best replicaStatus
	responded, intact := 0, 0
	awaited := voters
	for _, node := range voters {
		w, ok := all[node]
		if !ok {
			continue
		}
		responded++
		if !w.forgetful {
			intact++
		}
		if w.beganEmpty { // it may have lost a change of members that only a new replica has
			awaited = union(voters, replicas)
		}
		d.term = max(d.term, w.term)
		if order := w.position().compare(best.position()); order > 0 || order == 0 && !w.copying {
			best = w
		}
	}
	d.best, d.mayBeLost = best.position(), responded-intact > len(voters)/2
	d.missing = slices.DeleteFunc(slices.Clone(awaited), func(node int32) bool { return all[node].open })
	leader, led := leaderAmong(all, d.term)
	if led {
		d.term, d.end = leader.term, leader.lastIndex
	}
	d.isNewGroup = !slices.ContainsFunc(voters, func(node int32) bool { return all[node].showsEarlierElection() }) && q.own.term <= 1
	halfRemoved := !led && hasHalfRemovedVoter(all, voters, d.best)
	switch {
	case intact > len(voters)/2 && len(d.missing) == 0 && (halfRemoved || !led && !best.copying && !intactCanElect(all)):
		d.quorum = allVoters // the intact voters have all committed entries, but missed a change of voters and need this vote
	case halfRemoved && intact <= len(voters)/2: // it may be the only one with a committed entry
	case intact > len(voters)/2:
		d.quorum = intactMajority
	case 2*intact == len(voters) && led && leader.settled && slices.Contains(voters, self):
		d.quorum = intactMajority // half could miss a majority of the next or the previous voters, but this leader rules those out
	case best.lastIndex == 0 || best.copying: // a half-copied log names the voters of long ago
	case replicas == nil && best.lastIndex == 1 && !areAllFounders(all): // the cluster exists, and an election would found a second one
	case len(d.missing) == 0:
		d.quorum = allVoters
	}
	return d
}

// areAllFounders reports whether each replica in all has written the first entry itself, and has no other.
func areAllFounders(all map[int32]replicaStatus) bool {
	for _, w := range all {
		if w.lastIndex != 1 || w.copying {
			return false
		}
	}
	return true
}

// letsVote reports whether the decision lets the replica vote before it has caught up, because there is neither a majority
// without losses nor a leader.
func (d readmissionDecision) letsVote() bool {
	return d.quorum != noQuorum && d.quorum != intactMajority && d.end == 0
}

// isUnclean reports whether the decision lets the replica vote although it may have lost entries of an earlier leader.
func (d readmissionDecision) isUnclean() bool { return d.letsVote() && !d.isNewGroup }

// showsEarlierElection reports whether a replica's status shows an election from before its start. The term of a forgetful replica
// that may vote again shows none, because the group's first election can have raised it. That replica has reported any loss itself.
func (w replicaStatus) showsEarlierElection() bool {
	votesAgain := w.forgetful && w.canVote
	return w.lastTerm > 1 || w.term > 1 && !votesAgain
}

// above returns the decision for a replica that may have lost terms up to lostTerm with its disk. If a majority is
// forgetful, no response may show the newest term, and a leader among them may have been replaced long ago.
func (d readmissionDecision) above(lostTerm uint64) readmissionDecision {
	if d.quorum == allVoters && d.mayBeLost && d.term < lostTerm {
		d.term, d.end, d.isNewGroup = lostTerm, 0, d.isNewGroup && lostTerm <= 1
	}
	return d
}

// hasHalfRemovedVoter reports whether a replica has stored its own removal, which the voters have not received: its log
// is ahead of best, the most complete log of a voter. It neither campaigns nor votes for their shorter logs, yet they
// still count it as a voter.
func hasHalfRemovedVoter(all map[int32]replicaStatus, voters []int32, best logPosition) bool {
	for node, w := range all {
		countsIt := func(voter int32) bool { return slices.Contains(all[voter].voters, node) }
		if !slices.Contains(voters, node) && w.position().compare(best) > 0 && slices.ContainsFunc(voters, countsIt) {
			return true
		}
	}
	return false
}

// intactCanElect reports whether one of the intact replicas in all (those that have lost no entries) can win an
// election with only the votes of intact replicas. Each replica counts the voters of its own log, which may lack the
// newest change.
func intactCanElect(all map[int32]replicaStatus) bool {
	for node, candidate := range all {
		votes := 0
		for _, voter := range candidate.voters {
			if w := all[voter]; w.open && !w.forgetful && w.position().compare(candidate.position()) <= 0 {
				votes++
			}
		}
		if !candidate.forgetful && slices.Contains(candidate.voters, node) && votes > len(candidate.voters)/2 {
			return true
		}
	}
	return false
}

// newestVoters returns the voters according to the most complete log in all, because a replica that may have lost
// entries cannot rely on its own list. If no log names any voters, it returns replicas.
func newestVoters(all map[int32]replicaStatus, replicas []int32) []int32 {
	newest := replicaStatus{voters: replicas}
	for _, node := range slices.Sorted(maps.Keys(all)) {
		if w := all[node]; len(w.voters) > 0 && w.position().compare(newest.position()) > 0 {
			newest = w
		}
	}
	return newest.voters
}

// leaderAmong returns the status of the replica that leads in the highest term, if that term
// is at least the given one.
func leaderAmong(all map[int32]replicaStatus, term uint64) (leader replicaStatus, ok bool) {
	for node, w := range all {
		if w.leader == node && w.term >= max(term, leader.term) {
			leader, ok = w, true
		}
	}
	return leader, ok
}

// union returns the nodes of all lists, sorted and without duplicates.
func union(lists ...[]int32) []int32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// apply returns a copy of r, the state of a replica that may have lost entries, updated by a decision that reached a
// quorum: the learned term, its leader's last index and, if there is neither a majority without losses nor a leader,
// the conditions under which the replica may vote.
func (r readmission) apply(d readmissionDecision) readmission {
	if r.term == 0 {
		r.term = d.term
	}
	if r.end == 0 && d.term == r.term {
		r.end = d.end
	}
	if d.letsVote() {
		r.voteAbove, r.voteFloor = max(r.voteAbove, r.term), d.best
	}
	return r
}
