package replication

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A followerProgress is what the leader knows of a follower from its answers, as Progress
// in etcd/raft.
type followerProgress struct {
	joined     time.Time // when it became a member; answers to older requests do not count
	match      uint64    // last index known to be equal
	commitSent uint64    // commit index that it was told
	failed     bool      // the last append to it was not answered
	waiting    bool      // it is forgetful and refuses appends
	contact    time.Time // of its last answer
	confirmed  time.Time // when the newest append was sent that it answered in this leader's term
	leaderEnd  uint64    // the leader's last index at the time of contact
	caughtUp   time.Time // when it last held all that the leader had
}

// recordAppendResult records the answer to an append, or that there was none.
func (t *groupTransport) recordAppendResult(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, sent time.Time, err error,
) {
	if err == nil {
		t.recordAppendAnswer(id, args, resp, sent)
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

// recordAppendAnswer updates a follower's progress from its answer.
func (t *groupTransport) recordAppendAnswer(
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
	// What was sent without entries says how much the follower holds; one that comes late, how much it held.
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
	// Its entries were under way when the others had committed them.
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

// observeTerm records the term of another replica before Raft sees it. Raft becomes a
// follower first, and only then adopts the term or ignores it.
func (t *groupTransport) observeTerm(term uint64) {
	if raise(&t.newestTerm, term) {
		t.onNewTerm(term)
	}
}

// raise raises a number to another one. It returns false if the number is as high already.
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

// progressOf is what is known of a follower in this term. A follower that holds everything
// is seldom sent an append (quiesce). Until an append to it fails, any answer of its node
// therefore counts as an answer of the follower.
func (t *groupTransport) progressOf(node int32) followerProgress {
	p := t.lastAnswerOf(node)
	if !p.contact.IsZero() && !p.failed && p.match >= t.store.log.LastIndex() && t.links.contact(node).recent {
		p.contact = time.Now()
		p.caughtUp = p.contact
	}
	return p
}

// lastAnswerOf is what the follower's own answers said.
func (t *groupTransport) lastAnswerOf(node int32) followerProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, heard := t.followers[node]
	if !heard {
		p.caughtUp = t.leaderSince // it gets the time that a replica may lag
	}
	return p
}

// hasConfirmedSince says whether a voter is known to have had this leader at a time: this
// replica was elected later, or the voter answered an append that was sent later, in this
// leader's term.
func (t *groupTransport) hasConfirmedSince(node int32, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.leaderSince.Before(since) || !t.followers[node].confirmed.Before(since)
}

// nextConfirmation returns a channel that is closed when a voter next confirms this
// leader.
func (t *groupTransport) nextConfirmation() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.confirmation.next()
}

// addFollower starts the progress of a new member. It may have been a member before, with
// a log that was removed since.
func (t *groupTransport) addFollower(node int32) {
	t.mu.Lock()
	t.followers[node] = followerProgress{joined: time.Now()}
	t.mu.Unlock()
}

// resetForgetfulFollower drops the progress of a follower that is forgetful and refuses
// appends. It returns the last index that the follower had confirmed.
func (t *groupTransport) resetForgetfulFollower(node int32) (confirmed uint64) {
	t.forgetfulFollowers.Store(true)
	t.mu.Lock()
	confirmed = t.followers[node].match
	t.followers[node] = followerProgress{joined: time.Now(), waiting: true}
	t.mu.Unlock()
	t.unquiesce()
	return confirmed
}

// isWaiting reports whether a follower is forgetful and refuses appends.
func (t *groupTransport) isWaiting(node int32) bool {
	return t.forgetfulFollowers.Load() && t.lastAnswerOf(node).waiting
}

// resetFollowers starts a new term as leader, with nothing known of the followers.
func (t *groupTransport) resetFollowers() {
	t.mu.Lock()
	clear(t.followers)
	t.forgetfulFollowers.Store(false)
	t.leaderSince = time.Now()
	t.mu.Unlock()
}
