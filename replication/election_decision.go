package replication

import "slices"

// An electionDecision is what a replica does after it has asked the other voters about the
// leader.
type electionDecision struct {
	leader, epoch int32 // a node that answered that it leads and serves; -1: none did
	campaign      bool  // a majority has no leader and can elect one
	rank          int   // how many voters should campaign before this replica
	leaderDenies  bool  // the leader that this replica knew answered that it does not lead
}

// decideElection decides what to do about a group whose leader this replica suspects to be
// gone. expected says which nodes are alive or may be starting. It changes nothing.
//
// Only a leader's own answer proves that it leads. A replica campaigns only if a majority
// has the group open and knows no leader either: its campaign skips Raft's pre-vote and
// would depose a healthy leader.
func (q *groupStatus) decideElection(self int32, expected func(int32) bool) electionDecision {
	v := electionDecision{leader: -1, epoch: -1}
	claimed := false
	for node, w := range q.replies {
		if !w.open || w.leader != node {
			continue
		}
		claimed = true
		if w.ready && w.epoch > v.epoch && !w.stranger { // it sends nothing to a replica that was removed
			v.leader, v.epoch = node, w.epoch
		}
	}
	v.leaderDenies = q.deniesLeading(q.leader)
	if claimed || !q.own.canVote || !slices.Contains(q.voters, self) {
		return v
	}
	agree := 1
	for _, node := range q.voters {
		if w := q.replies[node]; w.canVote && (w.leader < 0 || w.leader == self || q.deniesLeading(w.leader)) {
			agree++
		}
	}
	if v.campaign = agree > len(q.voters)/2; v.campaign {
		v.rank = q.electionRank(self, expected)
	}
	return v
}

// deniesLeading says whether a node has answered that it does not lead.
func (q *groupStatus) deniesLeading(node int32) bool {
	w, said := q.replies[node]
	return said && (!w.open || w.leader != node)
}

// electionRank counts the voters that should campaign before this one: those with a longer
// log, and among those with an equal log, or without an answer yet, the preferred ones. A
// replica that may not vote does not campaign.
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
