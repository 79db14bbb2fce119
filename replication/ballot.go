package replication

import (
	"math"

	"github.com/hashicorp/raft"
)

// A vote counts only when its voter cannot forget it any more. A voter may lose its disk just
// after it voted, and learn the term from others before the candidate's request has reached
// them. It could then follow an older leader while its vote elects a new one (Michael et al.,
// "Recovering Shared Objects Without Stable Storage").
//
// So once a majority has granted its vote, the candidate asks these voters whether they still
// remember it, and gives Raft the second responses. By then a majority has stored the term, and a
// voter that forgets later learns it. The second request claims an empty log, for which Raft only
// repeats a vote that it has stored. With up to three voters, the first vote completes the majority.

// A ballot counts the first responses to the vote requests of one term. campaign.mu guards it.
type ballot struct {
	term        uint64
	needed      int           // votes of others that are missing for a majority
	outstanding int           // requests without a response
	decided     chan struct{} // closed when the majority is there or cannot be reached
	closed      bool
}

// ballotOf returns the ballot of a term, or nil if a later term has begun.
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

// count records a first response, and reports whether it is a vote of the first majority.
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

// hasMajority reports whether a majority has granted its vote.
func (c *campaign) hasMajority(b *ballot) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return b.needed <= 0
}

// RequestVote asks for a vote.
func (t *groupTransport) RequestVote(
	id raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	t.campaign.requestSent()
	defer t.campaign.requestAnswered()
	voters := t.countVoters()
	if voters <= 3 {
		return t.askForVote(id, args, resp)
	}
	b := t.campaign.ballotOf(args.Term, voters)
	if b == nil {
		return errTermOver
	}
	err := t.askForVote(id, args, resp)
	counts := t.campaign.count(b, resp.Granted)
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

// checkVoteRequest returns an error if this replica must refuse a request. A repeated one has no log to compare. A forgetful
// replica may grant it only in a term that began after its readmission, so the first request came in this run too.
func (t *groupTransport) checkVoteRequest(r *raft.RequestVoteRequest) error {
	candidate := logPosition{r.LastLogTerm, r.LastLogIndex}
	if r.LastLogIndex == 0 {
		candidate = logPosition{math.MaxUint64, math.MaxUint64}
	}
	return t.checkVote(r.Term, candidate)
}

// askForVote sends one vote request. It changes resp only if there is a response.
func (t *groupTransport) askForVote(id raft.ServerID, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.checkCampaign(args.Term); err != nil {
		return err
	}
	answer, err := request[raft.RequestVoteResponse](t, id, args)
	if err == nil {
		t.observeTerm(answer.Term)
	}
	return copyTo(resp)(answer, err)
}
