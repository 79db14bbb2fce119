package replication

import (
	"math"

	"github.com/hashicorp/raft"
)

// A vote counts only once its voter can no longer forget it. A voter may lose its disk just after voting, and learn the
// term from replicas that the candidate's request has not reached yet. It could then follow an older leader while its
// vote elects a new one (Michael et al., "Recovering Shared Objects Without Stable Storage").
//
// So once a majority has granted its vote, the candidate asks these voters whether they still remember it, and passes
// the second responses to Raft. By then a majority has stored the term, and a voter that forgets it later will learn it
// again. The second request claims an empty log, for which Raft only repeats a vote that it has stored. With up to
// three voters, the first vote completes the majority.

// A ballot counts the first responses to the vote requests of one term. campaign.mu guards it.
type ballot struct {
	term        uint64
	needed      int           // votes of other voters still needed for a majority
	outstanding int           // requests without a response
	decided     chan struct{} // closed when a majority is reached or has become impossible
	closed      bool
}

// ballotOf returns the ballot (the tally of first vote responses) of a Raft term, or nil if a later term has begun. For
// a new term, it closes the previous ballot and creates one for the given number of voters.
func (c *campaign) ballotOf(term uint64, voters int) *ballot {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ballot != nil && c.ballot.term > term {
		return nil
	}
	if c.ballot == nil || c.ballot.term < term {
		c.ballot.decideLocked()
		c.ballot = &ballot{term: term, needed: voters / 2, outstanding: voters - 1, decided: make(chan struct{})}
	}
	return c.ballot
}

func (b *ballot) decideLocked() {
	if b != nil && !b.closed {
		b.closed = true
		close(b.decided)
	}
}

// count records a voter's first response in the vote tally b, and reports whether it is a granted vote that arrived
// before a majority was reached or became impossible.
func (c *campaign) count(b *ballot, granted bool) (counts bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts = granted && !b.closed
	b.outstanding--
	if granted {
		b.needed--
	}
	if b.needed <= 0 || b.needed > b.outstanding {
		b.decideLocked()
	}
	return counts
}

// hasMajority reports whether a majority of the voters has granted its vote in the tally b.
func (c *campaign) hasMajority(b *ballot) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return b.needed <= 0
}

// RequestVote implements raft.Transport by sending a vote request to the server id. With more than three voters, it
// waits until a majority has granted its vote and then repeats the request; only the second response counts, because a
// voter that lost its disk may have forgotten its vote.
func (t *groupTransport) RequestVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	defer func() { t.recordVote(id, args.Term, resp.Granted) }()
	voters := len(t.voters())
	if voters <= 3 {
		return t.askForVote(id, args, resp)
	}
	b := t.campaign.ballotOf(args.Term, voters)
	if b == nil {
		return errTermOver
	}
	err := t.askForVote(id, args, resp)
	counts := t.campaign.count(b, resp.Granted)
	t.recordVote(id, args.Term, counts)
	resp.Granted = false
	if !counts {
		return err
	}
	select {
	case <-b.decided:
	case <-t.stop:
		return errOffline
	}
	if !t.campaign.hasMajority(b) {
		return nil
	}
	again := *args
	again.LastLogIndex, again.LastLogTerm = 0, 0
	return t.askForVote(id, &again, resp)
}

// recordVote records in the campaign of term whether the server id has granted its vote.
func (t *groupTransport) recordVote(id raft.ServerID, term uint64, granted bool) {
	if node, ok := nodeOf(id); ok {
		t.campaign.recordVote(term, node, granted)
	}
}

// checkVoteRequest returns an error if this replica must reject a vote request. A request that a candidate repeats to
// confirm a vote (see ballot) has no log position to compare. A forgetful replica (one that may have lost its state)
// may grant it only in a term that began after it was allowed to vote again, so the first request also arrived since
// its start.
func (t *groupTransport) checkVoteRequest(r *raft.RequestVoteRequest) error {
	candidate := logPosition{r.LastLogTerm, r.LastLogIndex}
	if r.LastLogIndex == 0 {
		candidate = logPosition{math.MaxUint64, math.MaxUint64}
	}
	return t.checkVote(r.Term, candidate)
}

// askForVote sends one vote request to the server id, or returns an error if this replica may not be a candidate. It
// changes resp only if there is a response.
func (t *groupTransport) askForVote(id raft.ServerID, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.checkCampaign(args.Term); err != nil {
		return err
	}
	response, err := request[raft.RequestVoteResponse](t, id, args)
	if err == nil {
		t.observeTerm(response.Term)
	}
	return copyTo(resp)(response, err)
}
