package replication

import "slices"

// An electionDecision describes what a replica should do after it has queried the other voters about the leader.
type electionDecision struct {
	leader, epoch int32 // a node that responded that it is the ready leader; -1 if none did
	campaign      bool  // a majority has no leader and can elect one
	rank          int   // how many voters should campaign before this replica
	leaderDenies  bool  // the previously known leader responded that it does not lead
}

// decideElection determines from the voters' responses who leads a Raft group whose leader may be gone, or whether this
// replica (self) should campaign. expected reports which nodes are alive or may be starting. It has no side effects.
//
// Only a leader's own response proves that it leads. A replica campaigns only if a majority has the group open and
// knows no leader either, because its campaign skips Raft's pre-vote and would depose a healthy leader. It also waits for as long as
// an election is under way: a candidate can still win, or no majority remains without the voters that are busy.
func (q *groupStatus) decideElection(self int32, expected func(int32) bool) electionDecision {
	v := electionDecision{leader: -1, epoch: -1}
	claimed := false
	for node, w := range q.replies {
		if !w.open || w.leader != node {
			continue
		}
		claimed = true
		if w.ready && w.epoch > v.epoch && !w.stranger { // a leader sends nothing to a replica that was removed
			v.leader, v.epoch = node, w.epoch
		}
	}
	v.leaderDenies = q.deniesLeading(q.leader)
	if claimed || q.hasCandidate() || !q.own.canVoteNow() || !slices.Contains(q.voters, self) {
		return v
	}
	agree := 1
	for _, node := range q.voters {
		if q.wouldVote(q.replies[node], self) {
			agree++
		}
	}
	if v.campaign = agree > len(q.voters)/2; v.campaign {
		v.rank = q.electionRank(self, expected)
	}
	return v
}

// wouldVote reports whether the voter with the status w would vote for this replica (self) at once. A campaign that needs a voter
// with a more complete log cannot win, and its higher term would end the campaign of that voter.
func (q *groupStatus) wouldVote(w replicaStatus, self int32) bool {
	hasNoOtherLeader := w.leader < 0 || w.leader == self || q.deniesLeading(w.leader)
	return w.canVoteNow() && hasNoOtherLeader && w.position().compare(q.own.position()) <= 0
}

// hasCandidate reports whether this replica or one that has responded is collecting votes, and can win.
func (q *groupStatus) hasCandidate() bool {
	for _, w := range q.replies {
		if w.campaigning {
			return true
		}
	}
	return q.own.campaigning
}

// unavailableVoters returns the voters that have not responded, or could not vote immediately.
func (q *groupStatus) unavailableVoters() []int32 {
	return slices.DeleteFunc(slices.Clone(q.voters), func(node int32) bool { return q.replies[node].canVoteNow() })
}

// deniesLeading reports whether node has responded that it is not the leader.
func (q *groupStatus) deniesLeading(node int32) bool {
	w, responded := q.replies[node]
	return responded && (!w.open || w.leader != node)
}

// electionRank returns the number of voters that should campaign before this one: those with a more up-to-date log and,
// among those with an equal log or no response yet, the ones earlier in the voter list. Voters that may not vote, or
// for which expected returns false, are not counted.
func (q *groupStatus) electionRank(self int32, expected func(int32) bool) (electionRank int) {
	own := q.own
	place := slices.Index(q.voters, self)
	for i, node := range q.voters {
		if node == self || !expected(node) {
			continue
		}
		w := q.replies[node]
		equal := w.lastTerm == own.lastTerm && w.lastIndex == own.lastIndex
		switch {
		case w.open && !w.canVote:
		case w.open && (w.lastTerm > own.lastTerm || w.lastTerm == own.lastTerm && w.lastIndex > own.lastIndex):
			electionRank++
		case i < place && (!w.open || equal):
			electionRank++
		}
	}
	return electionRank
}
