package replication

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A followerProgress is the leader's record of one follower, like Progress in etcd/raft. It is derived from the
// follower's responses to appends, which are Raft's AppendEntries requests.
//
// hashicorp/raft keeps its own record, and does not expose it. That one decides which entries are sent and committed.
// This one decides what Kafka needs beyond that: which followers are in sync, whether min.insync.replicas hold an
// entry, and whether a majority still follows this leader (Partition.Fenced). So an error here commits nothing, but can
// acknowledge a write early.
//
// A record lasts until it is reset, which happens in three cases:
//
//   - This replica is elected (resetFollowers). After it has stepped down, the records stay, but are out of date.
//   - The follower is added to the group (addFollower), perhaps with an empty log.
//   - The follower reports that it is forgetful, which means that it may have lost entries that it had confirmed, as
//     after a power failure (resetForgetfulFollower). It then rejects appends until it has learned the current term.
//
// Invariants, while this replica leads:
//
//   - Only responses to requests that were sent since the last reset count. An older one could confirm entries that the
//     follower no longer has, or that another leader has replaced.
//   - The follower has confirmed that its log equals the leader's up to match, so match <= the leader's last index.
//     Responses can arrive out of order, so match only rises between two resets.
//   - commitSent <= match, because a follower commits only entries that it is known to hold. commitSent falls to 0
//     when the leader sees a sign that the follower has restarted, so that it sends the commit index again. The signs are a
//     failed append, a new connection, and a shorter log.
//   - confirmed <= contact and caughtUp <= contact, and none of the three falls between two resets. confirmed is the time
//     of a request, not of its response: the follower accepted this leader at some moment after that, but may have voted
//     for another before the response arrived.
//   - If waiting is set, no response has counted since the reset, so match is 0.
//
// The records are values in groupTransport.followers, which groupTransport.mu guards. The invariants hold for these
// values, not for the copies that reportedProgress and progressOf return, whose times may be adjusted.
type followerProgress struct {
	joined     time.Time // when addFollower or resetForgetfulFollower last reset the record; zero if neither has in this term
	match      uint64    // last index known to match the leader's log
	rejoinAt   uint64    // commit index when its node last connected; it is out of sync while match is lower
	commitSent uint64    // highest commit index that it is known to have received
	mismatches int       // appends that it has rejected since it last accepted one, not counting heartbeats
	failed     bool      // the last append to it ended with an error instead of a response
	waiting    bool      // it is forgetful and rejects appends
	contact    time.Time // time of its last response
	confirmed  time.Time // send time of the newest append to which it responded in this leader's term
	leaderEnd  uint64    // the leader's last index at the time of contact
	caughtUp   time.Time // the last time of contact at which the leader had no entries beyond match
}

// recordAppendResult updates the progress of follower id with the outcome of an AppendEntries request that was sent at
// the given time. If err is not nil, it marks the follower as failed and arranges for the commit index to be sent
// again.
func (t *groupTransport) recordAppendResult(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time, err error,
) {
	if err == nil {
		t.recordAppendResponse(id, args, resp, sent)
		return
	}
	node, ok := nodeOf(id)
	if !ok {
		return
	}
	t.mu.Lock()
	if p, known := t.followers[node]; known {
		p.failed = true
		t.followers[node] = p
	}
	t.mu.Unlock()
	t.resendCommitIndex(node)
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
	commit := t.committed.Load()
	missedCommit := before < commit && p.match >= commit && p.commitSent < commit // its entries were in flight when the others committed them
	if t.prompt && missedCommit && t.background.begin() {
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
// idle periods. A follower that holds the whole log is seldom sent an append (see quiesce.go). Until an append to it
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
		p.caughtUp = t.leaderSince // until it has a record, replica.lag.time.max.ms counts from the election
	}
	return p
}

// hasConfirmedSince reports whether a voter has responded, in this leader's term, to an append that was sent at or after
// the time since. If this replica became the leader at or after that time, it returns true for every voter, because the
// election stands in for the confirmations.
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
