package replication

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// Raft takes its requests from a queue, one at a time, and stores a term or a vote before it takes the next. It obeys a TimeoutNow
// whenever it reaches it, in any state and any term. So a TimeoutNow that waits behind a vote ends the election of that vote.
//
// A replica therefore campaigns only if Raft is idle. To make that visible, each request that can begin an election or a vote is
// followed by a barrier: a request without an effect, which stays in the queue until Raft has finished the one before it.

var errStarting = errors.New("the broker has not finished its start")

// HoldElections keeps this node's replicas from becoming leaders until release is called, because a starting broker
// could not serve their clients. They still vote and follow. The partition except is not affected, and neither is one
// that has no other voter.
func (n *Node) HoldElections(except PartitionID) (release func()) {
	n.electsOnly.Store(&except)
	return func() {
		n.electsOnly.Store(nil)
		n.detector.wake()
	}
}

// isHeld reports whether HoldElections applies to this replica.
func (g *group) isHeld() bool {
	only := g.partition.node.electsOnly.Load()
	return only != nil && *only != g.partition.id && !g.store.isOnlyVoter.Load()
}

// An electionQueue orders the requests of elections in Raft's queue.
type electionQueue struct {
	mu      sync.Mutex            // held while a request and its barrier are queued; guards started
	started chan raft.RPCResponse // receives the response to the barrier of this replica's last TimeoutNow; nil if there is none
}

// isStartingLocked reports whether Raft has a TimeoutNow for which it has not yet stored its term and vote.
func (e *electionQueue) isStartingLocked() bool { return e.started != nil && len(e.started) == 0 }

// isBusy reports whether Raft has requests that it has not finished, so that it could not vote immediately.
func (t *groupTransport) isBusy() bool {
	t.elections.mu.Lock()
	defer t.elections.mu.Unlock()
	return len(t.consumer) > 0
}

// enqueueVoteRequest queues another replica's vote request and its barrier, and returns a function that waits for the response.
func (t *groupTransport) enqueueVoteRequest(request *raft.RequestVoteRequest) transport.Wait {
	t.elections.mu.Lock()
	defer t.elections.mu.Unlock()
	wait := t.enqueueRequest(request)
	t.tryEnqueue(t.newBarrier()) // a full queue is busy without it
	return wait
}

// tryEnqueue hands a locally created request to Raft without blocking. It returns the channel that will receive the response, or nil
// if Raft's queue is full.
func (t *groupTransport) tryEnqueue(command any) chan raft.RPCResponse {
	response := make(chan raft.RPCResponse, 1)
	select {
	case t.consumer <- raft.RPC{Command: command, RespChan: response}:
		return response
	default:
		return nil
	}
}

// newBarrier returns an append of term 0, which Raft rejects without a change and without a log line.
func (t *groupTransport) newBarrier() *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: transport.RequestHeader(t.self)}
}

func newTimeoutNow() *raft.TimeoutNowRequest {
	return &raft.TimeoutNowRequest{ProtocolVersion: raft.ProtocolVersionMax}
}

// sendTimeoutNow makes the only voter of a group elect itself. It blocks until the request is queued or the transport stops.
func (t *groupTransport) sendTimeoutNow() {
	select {
	case t.consumer <- raft.RPC{Command: newTimeoutNow(), RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.stop:
	}
}

// campaignIfIdle is like campaign, but returns false unless Raft is idle and still in term.
func (g *group) campaignIfIdle(term uint64) bool {
	t := g.transport
	t.elections.mu.Lock()
	defer t.elections.mu.Unlock()
	return g.raft != nil && len(t.consumer) == 0 && g.raft.CurrentTerm() == term && g.campaignLocked()
}

// campaign starts an election with this replica as the candidate, without a pre-vote. It returns false if this replica may not vote,
// is already starting an election, or Raft's queue is full.
func (g *group) campaign() bool {
	g.transport.elections.mu.Lock()
	defer g.transport.elections.mu.Unlock()
	return g.campaignLocked()
}

// campaignLocked queues the requests that start an election. Raft must sometimes adopt a newer term first. This node then sends
// itself a vote request with that term, which also makes Raft a follower:
//
//   - A candidate ignores TimeoutNow until its own election timer fires, after two minutes
//     or more. And a candidate that lost does not follow the winner of the same term.
//   - A leader that learns of a newer term from a follower's response steps down but keeps its own term. If elected
//     again in the next term, it would be rejected again, once for each term of difference.
func (g *group) campaignLocked() bool {
	t := g.transport
	if t.elections.isStartingLocked() || t.checkCampaign(t.nextTerm()) != nil {
		return false
	}
	current := g.raft.CurrentTerm()
	term := max(current, t.newestTerm.Load())
	if g.raft.State() == raft.Candidate {
		term = max(term, current+1)
	}
	adoptTerm := &raft.RequestVoteRequest{RPCHeader: transport.RequestHeader(t.self), Term: term, LeadershipTransfer: true}
	if term > current && t.tryEnqueue(adoptTerm) == nil || t.tryEnqueue(newTimeoutNow()) == nil {
		return false
	}
	t.elections.started = t.tryEnqueue(t.newBarrier())
	return true
}

// upcomingVote returns the name of the candidate that Raft will vote for in term, or nil if there is none. Raft's main goroutine
// calls it before it stores that term, so that one write can store the vote too.
func (g *group) upcomingVote(term uint64) (candidate []byte) {
	t := g.transport
	if g.raft.State() == raft.Candidate { // for any other candidate's or leader's term, Raft becomes a follower first
		if t.checkCampaign(term) != nil {
			return nil
		}
		return transport.CandidateName(t.self)
	}
	// This is Raft's own rule, and it must hold here: Raft repeats a stored vote without comparing the logs.
	r := g.voteRequest
	if r.Term == term && (logPosition{r.LastLogTerm, r.LastLogIndex}).compare(lastPosition(g.log)) >= 0 {
		return r.Addr
	}
	return nil
}

// enterTerm is called by Raft's main goroutine when it has stored term, with a vote for candidate if that is not nil. It ends the
// last campaign. If this replica is the candidate, it begins a new one, before Raft asks the first voter.
func (g *group) enterTerm(term uint64, candidate []byte) {
	t := g.transport
	if node, _ := candidateNode(candidate); node == t.self && g.raft.State() == raft.Candidate {
		t.campaign.begin(term, t.self, t.voters())
	} else {
		t.campaign.end()
	}
}
