package replication

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// sendTimeoutNow hands the local Raft instance a TimeoutNow request, which makes this replica start an election
// immediately, without a pre-vote. It blocks until the request is queued or the transport stops.
func (t *groupTransport) sendTimeoutNow() {
	select {
	case t.consumer <- raft.RPC{Command: newTimeoutNow(), RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.stop:
	}
}

func newTimeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
}

// tryEnqueue hands a locally created request to Raft without blocking, and reports whether Raft's queue accepted it.
func (t *groupTransport) tryEnqueue(command any) bool {
	select {
	case t.consumer <- raft.RPC{Command: command, RespChan: make(chan raft.RPCResponse, 1)}:
		return true
	default:
		return false
	}
}

// recordVote wraps the wait for Raft's response to a vote request, and records a granted vote for awaitsCandidate.
func (t *groupTransport) recordVote(wait transport.Wait) transport.Wait {
	return func(ctx context.Context) (any, error) {
		response, err := wait(ctx)
		if vote, ok := response.(*raft.RequestVoteResponse); ok && vote.Granted {
			t.votedAt.mark()
			raise(&t.votedTerm, vote.Term)
		}
		return response, err
	}
}

// awaitsCandidate reports whether this replica has just voted in an election whose winner it does not know yet. Its own
// campaign would end that election. Raft resets its election timer after a vote for the same reason.
func (t *groupTransport) awaitsCandidate() bool {
	return t.votedTerm.Load() > t.newestLeaderTerm.Load() && t.votedAt.within(rankDelay)
}

// A campaign tracks the responses to this replica's vote requests.
type campaign struct {
	mu          sync.Mutex // guards the fields below
	outstanding int
	ended       time.Time // when the last response arrived; zero while any is outstanding
	ballot      *ballot   // of the newest term; nil if there has been none
}

// reset clears the time at which the last election's vote requests completed, so that hasEnded returns false until
// those of another one complete.
func (c *campaign) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = time.Time{}
}

func (c *campaign) requestSent() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outstanding++
	c.ended = time.Time{}
}

func (c *campaign) requestDone() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.outstanding--; c.outstanding == 0 {
		c.ended = time.Now()
	}
}

// tallyTime is how long Raft may take to count the votes after the last response.
const tallyTime = 50 * time.Millisecond

// hasEnded reports whether all vote requests completed at least tallyTime before now. A candidate that is not the
// leader by then has lost.
func (c *campaign) hasEnded(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.ended.IsZero() && now.Sub(c.ended) >= tallyTime
}
