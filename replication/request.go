package replication

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/replication/transport"
)

func copyTo[R any](resp *R) func(*R, error) error {
	return func(out *R, err error) error {
		if err == nil {
			*resp = *out
		}
		return err
	}
}

// request sends a Raft request to the replica on the server id, and blocks until the response of type R arrives.
func request[R any](t *groupTransport, id raft.ServerID, args any) (*R, error) {
	return awaitResponse(t, func(done func(*R, error)) { sendRequest(t, id, args, done) })
}

// awaitResponse calls send, which starts an asynchronous request, and blocks until send's callback delivers the result.
// It returns errOffline if the transport stops first.
func awaitResponse[R any](t *groupTransport, send func(done func(*R, error))) (*R, error) {
	type result struct {
		response *R
		err      error
	}
	wait := make(chan result, 1)
	send(func(response *R, err error) { wait <- result{response, err} })
	select {
	case r := <-wait:
		return r.response, r.err
	case <-t.stop:
		return nil, errOffline
	}
}

// sendRequest sends a Raft request to the replica on the server id without waiting, and calls done with the response,
// which must be of type *R, or an error. A leader's request whose term is no longer current fails with errTermOver.
//
// Raft's goroutines of an earlier term may still be about to send, because they sleep after failures or wait here for a
// follower. They combine their old term with the current log and commit index. A follower that is still in the old term
// would then commit entries that only a later leader has committed, and that another leader between the two may yet
// replace. So the term of a request is compared with Raft's after the request is fully built.
func sendRequest[R any](t *groupTransport, id raft.ServerID, args any, done func(*R, error)) {
	node, ok := nodeOf(id)
	switch {
	case !ok:
		done(nil, fmt.Errorf("server id %q is not a node id", id))
		return
	case t.links == nil:
		done(nil, errNoLink)
		return
	case t.store.failed.Load():
		done(nil, errOffline)
		return
	}
	if term, isLeaders := leaderTermOf(args); isLeaders && term != t.term() {
		done(nil, errTermOver)
		return
	}
	t.links.send(node, t.id, t.recovery.Generation, args, func(response any, err error) {
		out, ok := response.(*R)
		if err == nil && !ok {
			err = fmt.Errorf("unexpected response of type %T", response)
		}
		done(out, err)
	})
}

// leaderTermOf returns the term of request and true if it is an append or a snapshot, which only a leader sends.
func leaderTermOf(request any) (term uint64, isLeaders bool) {
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		return r.Term, true
	case transport.Idle:
		return r.Term, true
	case transport.Urgent:
		return r.Term, true
	case *transport.Install:
		return r.Term, true
	}
	return 0, false
}

var errOffline = errors.New("replica is offline")
