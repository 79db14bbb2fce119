package replication

import (
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// maxQuiesce is how long an append without entries is held back; jitter adds up to as much again. Any change releases
// it earlier, so this is only a safety net.
const maxQuiesce = 30 * time.Second

// commitIdle is how soon the followers of an idle leader learn of its last commit, without Spec.Prompt; jitter adds up
// to as much again. If a write comes first, its append carries the commit index.
const commitIdle = time.Second

// quiesce blocks on an append without entries until its commit index is due, and then for as long as it carries nothing
// new, because the follower holds the whole log and knows the commit index. It returns true if the append should be
// dropped, and false if it must be sent. Raft creates such an append for each follower of each group after
// resumeTimeout, and its goroutine for this follower waits in the meantime. CockroachDB calls this quiescing.
//
// When the call returns, Raft looks for new entries. So storing an entry must end the wait (see unquiesce).
func (t *groupTransport) quiesce(id raft.ServerID, args *raft.AppendEntriesRequest, broken <-chan struct{}) bool {
	node, ok := nodeOf(id)
	if !ok || len(args.Entries) > 0 || args.PrevLogEntry == 0 {
		return false
	}
	t.quiesced.Add(1) // before the checks below, so that no entry stored meanwhile is missed
	defer t.quiesced.Add(-1)
	changed, informed := t.isFollowerCurrent(node, args)
	if !informed && !t.prompt {
		// Any other wake-up sends the append. Raft's next one would wait anew, and a forgetful follower's queries would starve it.
		isWoken := t.holdAppend(args, commitIdle-resumeTimeout, changed, broken)
		if isWoken && t.isOutdated(node, args) {
			return true
		}
		changed, informed = t.isFollowerCurrent(node, args) // the response to the previous one may have arrived
	}
	if !informed || t.committed.Load() > args.LeaderCommitIndex {
		return false
	}
	return t.holdAppend(args, maxQuiesce, changed, broken)
}

// isOutdated reports whether the log has grown, more is committed, or the leadership has ended since Raft built args for node.
func (t *groupTransport) isOutdated(node int32, args *raft.AppendEntriesRequest) bool {
	return t.store.log.LastIndex() > args.PrevLogEntry || t.committed.Load() > args.LeaderCommitIndex || !t.leads(node, args.Term)
}

// holdAppend blocks on args, an append without entries, for one to two times the given time. It returns true as soon as
// the log has grown or changed is closed. It returns false early if the pipeline ends.
func (t *groupTransport) holdAppend(args *raft.AppendEntriesRequest, least time.Duration, changed, broken <-chan struct{}) (isWoken bool) {
	if t.store.log.LastIndex() > args.PrevLogEntry {
		return true
	}
	timer := time.NewTimer(least + rand.N(least))
	defer timer.Stop()
	select {
	case <-changed:
		return true
	case <-timer.C:
	case <-broken:
	case <-t.stop:
	}
	return false
}

// isFollowerCurrent reports whether a follower is known to hold the entry that precedes args, and to have received its
// commit index. The returned channel is closed when that may have changed.
func (t *groupTransport) isFollowerCurrent(node int32, args *raft.AppendEntriesRequest) (changed <-chan struct{}, isFollowerCurrent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[node]
	return t.unquiesced.next(), p.match >= args.PrevLogEntry && p.commitSent >= args.LeaderCommitIndex
}

// unquiesce wakes all empty appends that are being held back because they carry nothing new. It is called when entries
// were stored, the commit index advanced, or this replica stopped leading.
func (t *groupTransport) unquiesce() {
	if t.quiesced.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unquiesced.signal()
}

// setCommitted records the commit index and wakes the empty appends that are being held back, so that followers learn it.
func (t *groupTransport) setCommitted(index uint64) {
	t.committed.Store(index)
	t.unquiesce()
}

// resendCommitIndex forgets which commit index a follower has received, so that it is sent again. The follower may have
// restarted, or hold less than it did.
func (t *groupTransport) resendCommitIndex(node int32) {
	t.mu.Lock()
	p, known := t.followers[node]
	p.commitSent = 0
	if known {
		t.followers[node] = p
	}
	t.mu.Unlock()
	t.unquiesce()
}

// peerConnected makes all groups send their commit index to node again, because a node that has just connected may have restarted.
func (n *Node) peerConnected(node int32) {
	for _, p := range n.foundedPartitions() {
		p.requireCatchUp(node)
		p.group.Load().transport.resendCommitIndex(node)
	}
}
