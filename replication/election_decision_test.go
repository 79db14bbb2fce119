package replication

import "testing"

// For each set of responses from voters 1 and 3, decideElection returns the expected decision for the replica on node
// 2: who leads, or whether it should campaign and after how many others.
func TestDecideElection(t *testing.T) {
	open := func(leader int32, index uint64) replicaStatus {
		return replicaStatus{open: true, canVote: true, leader: leader, epoch: 3, lastTerm: 3, lastIndex: index}
	}
	leads := func(epoch int32) replicaStatus {
		return replicaStatus{open: true, canVote: true, leader: 1, epoch: epoch, ready: true, lastTerm: 3, lastIndex: 5}
	}
	busy, campaigning := open(-1, 5), open(-1, 5)
	busy.busy, campaigning.campaigning = true, true
	none := electionDecision{leader: -1, epoch: -1}
	for name, c := range map[string]struct {
		believed int32
		words    map[int32]replicaStatus
		dead     int32
		want     electionDecision
	}{
		"a leader's own answer counts": {
			-1, map[int32]replicaStatus{1: leads(4), 3: open(-1, 5)}, 0, electionDecision{leader: 1, epoch: 4},
		},
		"a leader that does not serve yet is waited for": {-1, map[int32]replicaStatus{1: open(1, 5), 3: open(-1, 5)}, 0, none},
		"nobody else has it open":                        {-1, map[int32]replicaStatus{1: {leader: -1}, 3: {leader: -1}}, 0, none},
		"nobody answers":                                 {-1, nil, 0, none},
		"a majority knows none": {
			-1, map[int32]replicaStatus{3: open(-1, 5)}, 1, electionDecision{leader: -1, epoch: -1, campaign: true},
		},
		"another knows a leader that says nothing": {-1, map[int32]replicaStatus{3: open(1, 5)}, 0, none},
		"another knows a leader that denies it": {
			-1, map[int32]replicaStatus{1: open(-1, 4), 3: open(1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true},
		},
		"another takes this one for the leader": {
			-1, map[int32]replicaStatus{3: open(2, 5)}, 1, electionDecision{leader: -1, epoch: -1, campaign: true},
		},
		"the leader denies it": {
			1, map[int32]replicaStatus{1: open(-1, 4), 3: open(1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true, leaderDenies: true},
		},
		"the leader has closed it": {
			1, map[int32]replicaStatus{1: {leader: -1}, 3: open(1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true, leaderDenies: true, rank: 1},
		},
		"the preferred stands first": {
			-1, map[int32]replicaStatus{1: open(-1, 5), 3: open(-1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true, rank: 1},
		},
		"the preferred has not said what it holds": {
			-1, map[int32]replicaStatus{3: open(-1, 5)}, 0, electionDecision{leader: -1, epoch: -1, campaign: true, rank: 1},
		},
		"the preferred is behind": {
			-1, map[int32]replicaStatus{1: open(-1, 4), 3: open(-1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true},
		},
		"another gives no vote": {
			-1, map[int32]replicaStatus{3: {open: true, leader: -1, lastTerm: 3, lastIndex: 5}}, 1, none,
		},
		"who may not vote does not stand": {
			-1, map[int32]replicaStatus{1: {open: true, leader: -1, lastTerm: 3, lastIndex: 6}, 3: open(-1, 5)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true},
		},
		"the majority needs a busy voter": {-1, map[int32]replicaStatus{3: busy}, 1, none},
		"a busy voter is not needed, but may be starting its campaign": {
			-1, map[int32]replicaStatus{1: busy, 3: open(-1, 5)}, 0, electionDecision{leader: -1, epoch: -1, campaign: true, rank: 1},
		},
		"a candidate can still win": {-1, map[int32]replicaStatus{1: open(-1, 5), 3: campaigning}, 0, none},
		"who holds more stands first": {
			-1, map[int32]replicaStatus{1: open(-1, 5), 3: open(-1, 6)}, 0,
			electionDecision{leader: -1, epoch: -1, campaign: true, rank: 2},
		},
		"the majority needs a voter that holds more": {-1, map[int32]replicaStatus{3: open(-1, 6)}, 1, none},
	} {
		q := &groupStatus{voters: []int32{1, 2, 3}, replies: c.words, own: open(-1, 5), leader: c.believed}
		if got := q.decideElection(2, func(node int32) bool { return node != c.dead }); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
