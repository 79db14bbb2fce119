package replication

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

// receive passes another node's Raft request to the transport. The exception is TimeoutNow, which starts a campaign like
// any other. Raft would ignore it in the loser of an election, which stays a candidate for minutes.
func (g *group) receive(req any) transport.Wait {
	if g.raft == nil {
		return g.receiveAlone(req)
	}
	if _, transfer := req.(*raft.TimeoutNowRequest); !transfer {
		return g.transport.receive(req)
	}
	if g.transport.forgetful.Load() != nil {
		return failedWait(errForgetful)
	}
	if g.isHeld() {
		return failedWait(errStarting)
	}
	if g.transport.isCampaigning() || !g.campaign() {
		return failedWait(errors.New("the replica cannot campaign now"))
	}
	return func(context.Context) (any, error) { return &raft.TimeoutNowResponse{}, nil }
}

// receive validates another node's Raft request and queues it for Raft, unless this replica must reject it because it
// may have lost entries. The returned function waits for the response.
func (t *groupTransport) receive(req any) transport.Wait {
	switch r := req.(type) {
	case *raft.AppendEntriesRequest:
		if err := errors.Join(checkTerms(r), checkMembers(r.Entries)); err != nil {
			return failedWait(err)
		}
		t.observeLeader(r.Term)
		stale := func(term uint64) any { return &raft.AppendEntriesResponse{Term: term} }
		if refusal := t.refuseLeader(r.RPCHeader, r.Term, stale); refusal != nil {
			return refusal
		}
		t.limitToCompared(r)
	case *transport.Install:
		t.observeLeader(r.Term)
		stale := func(term uint64) any { return &raft.InstallSnapshotResponse{Term: term} }
		if refusal := t.refuseLeader(r.RPCHeader, r.Term, stale); refusal != nil {
			return refusal
		}
		return t.install(r)
	case *raft.RequestVoteRequest:
		t.observeTerm(r.Term)
		if refusal := t.refuseCandidate(r); refusal != nil {
			return refusal
		}
		// Raft rejects a candidate that its log does not list, unless the request has no ID. But this replica may have missed
		// the change that made the candidate a voter.
		anonymous := *r
		anonymous.ID = nil
		return t.enqueueVoteRequest(&anonymous)
	case *raft.RequestPreVoteRequest: // its term may never begin
		if err := t.checkVote(r.Term, logPosition{r.LastLogTerm, r.LastLogIndex}); err != nil {
			return failedWait(err)
		}
	}
	return t.enqueueRequest(req)
}

// observeLeader records term, taken from a request that only a leader sends, as the newest known leader term if it is higher.
func (t *groupTransport) observeLeader(term uint64) {
	raise(&t.newestLeaderTerm, term)
	t.observeTerm(term)
}

// enqueueRequest queues a Raft request that has no snapshot data, and returns a function that waits for the response.
func (t *groupTransport) enqueueRequest(req any) transport.Wait {
	response := make(chan raft.RPCResponse, 1)
	return t.enqueue(raft.RPC{Command: req, RespChan: response}, response)
}

// errNotServing is the response of an offline replica. Its leader waits as it does for a replica that is not open yet, without a backoff.
var errNotServing = fmt.Errorf("%w: %w", errOffline, transport.ErrNotOpen)

// enqueue puts rpc into Raft's queue without blocking, and returns a function that waits for Raft's response on the
// given channel. That function returns errBusy if the queue was full, and errNotServing if the replica has stopped or its
// disk failed.
func (t *groupTransport) enqueue(rpc raft.RPC, response <-chan raft.RPCResponse) transport.Wait {
	select {
	case t.consumer <- rpc:
	case <-t.stop:
		return failedWait(errNotServing)
	default:
		return failedWait(errBusy)
	}
	return func(ctx context.Context) (any, error) {
		select {
		case r := <-response:
			if t.store.failed.Load() {
				return nil, errNotServing // the state that the response reports may not be on disk
			}
			return r.Response, r.Error
		case <-t.stop:
			return nil, errNotServing
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// checkTerms returns an error if an entry has a newer term than the leader that sends it. A deposed leader may send
// entries that its successor has already put into its log. If they were stored here, in a term that this replica has
// not saved, the next start would fail.
func checkTerms(a *raft.AppendEntriesRequest) error {
	for _, e := range a.Entries {
		if e.Term > a.Term {
			return fmt.Errorf("entry %d is of term %d, the leader that sends it of term %d", e.Index, e.Term, a.Term)
		}
	}
	return nil
}

// checkMembers returns an error if a configuration entry in entries cannot be decoded, which would make Raft panic.
func checkMembers(entries []*raft.Log) error {
	for _, e := range entries {
		if e.Type != raft.LogConfiguration {
			continue
		}
		if _, err := decodeRaftMembers(e.Data); err != nil {
			return err
		}
	}
	return nil
}

// failedWait returns a Wait that immediately fails with err.
func failedWait(err error) transport.Wait {
	return func(context.Context) (any, error) { return nil, err }
}

// limitToCompared adjusts an incoming append in place. It caps the commit index at the request's last entry, so that
// Raft does not commit local entries that this request did not compare with the leader's. It also drops entries at or
// below the log's boundary (its last deleted entry), which are committed and need no comparison.
func (t *groupTransport) limitToCompared(a *raft.AppendEntriesRequest) {
	b := t.store.log.Boundary()
	if len(a.Entries) > 0 && a.PrevLogEntry < b.Index {
		drop := min(b.Index-a.PrevLogEntry, uint64(len(a.Entries)))
		a.Entries = a.Entries[drop:]
		if a.PrevLogEntry+drop == b.Index {
			a.PrevLogEntry, a.PrevLogTerm = b.Index, b.Term
		} else {
			a.PrevLogEntry, a.PrevLogTerm = 0, 0
		}
	}
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, a.PrevLogEntry+uint64(len(a.Entries)))
}
