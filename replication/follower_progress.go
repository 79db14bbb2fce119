package replication

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A followerProgress is the leader's record of a follower's state, derived from its responses, like Progress in etcd/raft.
type followerProgress struct {
	joined     time.Time // when it became a member; responses to older requests are ignored
	match      uint64    // last index known to match the leader's log
	rejoinAt   uint64    // commit index when its node last connected; it is out of sync while match is lower
	commitSent uint64    // highest commit index that it has received
	mismatches int       // appends that it has rejected since it last accepted one
	failed     bool      // the last append to it got no response
	waiting    bool      // it is forgetful and rejects appends
	contact    time.Time // time of its last response
	confirmed  time.Time // send time of the newest append to which it responded in this leader's term
	leaderEnd  uint64    // the leader's last index at the time of contact
	caughtUp   time.Time // when it last held the leader's whole log
}

// recordAppendResult updates the progress of follower id with the outcome of an AppendEntries request that was sent at
// the given time. If err is not nil, it marks the follower as failed and arranges for the commit index to be sent
// again.
func (t *groupTransport) recordAppendResult(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time, err error,
) {
	if err == nil {
		t.recordAppendResponse(id, args, resp, sent)
	} else if node, ok := nodeOf(id); ok {
		t.mu.Lock()
		if p, known := t.followers[node]; known {
			p.failed = true
			t.followers[node] = p
		}
		t.mu.Unlock()
		t.resendCommitIndex(node)
	}
}

// recordAppendResponse updates the progress of follower id from its response to an AppendEntries request that was sent
// at the given time, and sends it the commit index if it lacks that. Responses to requests from before this leadership
// or the follower's membership are ignored.
func (t *groupTransport) recordAppendResponse(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time,
) {
	t.observeTerm(resp.Term)
	node, ok := nodeOf(id)
	if !ok || resp.Term > args.Term {
		return
	}
	t.mu.Lock()
	p := t.followers[node]
	if sent.Before(p.joined) || sent.Before(t.leaderSince) {
		t.mu.Unlock()
		return
	}
	before := p.match
	now := time.Now()
	end := t.store.log.LastIndex()
	if resp.Success {
		reached := args.PrevLogEntry + uint64(len(args.Entries))
		p.match = max(p.match, reached)
		p.commitSent = max(p.commitSent, min(args.LeaderCommitIndex, reached))
	}
	switch {
	case isHeartbeat(args):
	case resp.Success:
		p.mismatches = 0
	default:
		p.mismatches++
	}
	// The response to an append without entries shows how much the follower holds or, if it is late, how much it held.
	lost := len(args.Entries) == 0 && resp.LastLog < before
	switch { // as Kafka's Replica.updateFetchState
	case p.match >= end:
		p.caughtUp = now
	case p.match >= p.leaderEnd && p.leaderEnd > 0:
		p.caughtUp = p.contact
	}
	p.contact = now
	p.leaderEnd = end
	p.failed = false
	p.waiting = false
	if resp.Term == args.Term && sent.After(p.confirmed) {
		p.confirmed = sent
		t.confirmation.signal()
	}
	t.followers[node] = p
	t.mu.Unlock()
	if p.match > before {
		t.onProgress()
		t.sendCommitsForReaders(args.Term)
	}
	// Its entries were still in flight when the others committed them.
	if commit := t.committed.Load(); t.prompt && before < commit && p.match >= commit && p.commitSent < commit && t.background.begin() {
		go func() {
			defer t.background.done()
			t.sendCommitIndexTo(node, args.Term, commit, p.match, func(bool) {})
		}()
	}
	if lost {
		t.resendCommitIndex(node)
	}
}

// observeTerm records a term seen from another replica, and calls onNewTerm if it is the highest so far. This happens
// before Raft sees the term, because Raft becomes a follower first and only then adopts or ignores the term.
func (t *groupTransport) observeTerm(term uint64) {
	if raise(&t.newestTerm, term) {
		t.onNewTerm(term)
	}
}

// raise atomically sets *number to the value to if that is greater, and reports whether it did.
func raise(number *atomic.Uint64, to uint64) bool {
	for {
		have := number.Load()
		if have >= to {
			return false
		}
		if number.CompareAndSwap(have, to) {
			return true
		}
	}
}

// progressOf returns the leader's record of a follower's progress in this term, with its contact times adjusted for
// idle periods. A follower that holds the whole log is seldom sent an append (see quiesce). Until an append to it
// fails, any recent contact with its node therefore counts as a response of the follower.
func (t *groupTransport) progressOf(node int32) followerProgress {
	p := t.reportedProgress(node)
	if !p.contact.IsZero() && !p.failed && p.match >= t.store.log.LastIndex() && t.links.contact(node).recent {
		p.contact = time.Now()
		p.caughtUp = p.contact
	}
	return p
}

// reportedProgress returns the leader's record of a follower's progress as the follower's own responses showed it.
// Unlike progressOf, it does not count other contact with its node.
func (t *groupTransport) reportedProgress(node int32) followerProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, heard := t.followers[node]
	if !heard {
		p.caughtUp = t.leaderSince // a follower not heard from yet gets the full lag time
	}
	return p
}

// hasConfirmedSince reports whether a voter is known to have accepted this leader at or after the time since: either
// this replica was elected later, or the voter responded, in this leader's term, to an append that was sent later.
func (t *groupTransport) hasConfirmedSince(node int32, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.leaderSince.Before(since) || !t.followers[node].confirmed.Before(since)
}

// nextConfirmation returns a channel that is closed when a follower next responds to an append in this leader's term,
// which confirms the leadership.
func (t *groupTransport) nextConfirmation() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.confirmation.next()
}

// addFollower resets the leader's record of the progress of node, a new member of the Raft group. It may have been a
// member before, with a log that has since been removed.
func (t *groupTransport) addFollower(node int32) {
	t.mu.Lock()
	t.followers[node] = followerProgress{joined: time.Now()}
	t.mu.Unlock()
}

// resetForgetfulFollower discards the progress of a follower that is forgetful (may have lost data) and rejects
// appends, and marks it as waiting. It returns the last index that the follower had confirmed.
func (t *groupTransport) resetForgetfulFollower(node int32) (confirmed uint64) {
	t.forgetfulFollowers.Store(true)
	t.mu.Lock()
	confirmed = t.followers[node].match
	t.followers[node] = followerProgress{joined: time.Now(), waiting: true}
	t.mu.Unlock()
	t.unquiesce()
	return confirmed
}

// isWaiting reports whether a follower is forgetful (may have lost data) and still rejects appends.
func (t *groupTransport) isWaiting(node int32) bool {
	return t.forgetfulFollowers.Load() && t.reportedProgress(node).waiting
}

// resetFollowers clears the progress of all followers and records the start of a new term as leader.
func (t *groupTransport) resetFollowers() {
	t.mu.Lock()
	clear(t.followers)
	t.forgetfulFollowers.Store(false)
	t.leaderSince = time.Now()
	t.mu.Unlock()
}
