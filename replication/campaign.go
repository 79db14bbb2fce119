package replication

import (
	"slices"
	"sync"
)

// A campaign is the state of this replica's newest attempt to win an election. It counts the same votes as Raft, because Raft
// does not report a lost election: the loser remains a candidate for minutes.
type campaign struct {
	mu          sync.Mutex // guards the fields below
	term        uint64     // 0 if Raft is not collecting votes
	voters      []int32
	votes       map[int32]bool // the newest response of each voter that has responded; false if the request failed
	unavailable []int32        // voters that were busy or did not respond at the last status query
	ballot      *ballot        // of the newest term; nil if there has been none
}

// begin records that the replica self has voted for itself in term, and is about to ask the other voters.
func (c *campaign) begin(term uint64, self int32, voters []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.term, c.voters = term, voters
	c.votes, c.unavailable = map[int32]bool{self: true}, nil
}

// end records that Raft no longer counts the votes of the campaign.
func (c *campaign) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.term = 0
}

// recordVote records whether a voter has granted its vote in term.
func (c *campaign) recordVote(term uint64, voter int32, granted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term == c.term {
		c.votes[voter] = granted
	}
}

// setUnavailable records which voters cannot respond to a vote request at the moment.
func (c *campaign) setUnavailable(voters []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unavailable = voters
}

// canWin reports whether the campaign has a majority, or can still get one from voters that are available. leaderTerm is the
// newest term that is known to have a leader.
//
// The other replicas wait for a campaign that can win. They must not wait for one that depends on a voter whose disk hangs, if
// they are a majority without that voter. Such a campaign is not canceled, so it still wins if the vote arrives first.
func (c *campaign) canWin(leaderTerm uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.term > leaderTerm && isMajority(c.voters, func(voter int32) bool {
		if granted, responded := c.votes[voter]; responded {
			return granted
		}
		return !slices.Contains(c.unavailable, voter)
	})
}

// isCampaigning reports whether this replica is collecting votes, and can win.
func (t *groupTransport) isCampaigning() bool { return t.campaign.canWin(t.newestLeaderTerm.Load()) }
