package replication

import "context"

// A leaderTerm is one term in which this replica leads: from its election until it steps
// down.
type leaderTerm struct {
	group *group
	term  uint64
	ready bool // an entry of this term is committed; guarded by proposer.mu

	yields int // calls of rejectAppends that are in effect; guarded by proposer.mu
}

// currentWatermark returns the point up to which the log is known to be committed.
func (o *proposer) currentWatermark() watermark {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.watermark
}

// becomeLeader records that this replica leads in the term lead, unless that term's group is no longer attached.
// Appends are accepted once the term is ready.
func (o *proposer) becomeLeader(lead *leaderTerm) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.group != lead.group {
		return
	}
	o.lead, o.refusal = lead, nil
	if l := o.view.Load().leadership; l.Leader >= 0 && l.Leader != o.p.node.cfg.NodeID { // it responded to a query during the election
		o.publishNoLeaderLocked()
	}
}

// stepDown ends this replica's leadership of g, if any, and fails the pending proposals with err. The leader is then
// published as unknown, unless this replica is stranded (cut off from its majority), in which case it keeps serving
// reads.
func (o *proposer) stepDown(g *group, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.group != g {
		return
	}
	stranded := o.isStrandedLocked()
	o.endLeadershipLocked(err)
	if !stranded {
		o.publishNoLeaderLocked()
		return
	}
	v := *o.view.Load()
	v.leadership.Ready, v.leadership.Stranded = false, true
	o.publishViewLocked(v)
}

// isStrandedLocked reports whether a leader that is stepping down, or was stranded before, knows of no newer term than
// its own. It has then lost contact with its majority, and no other replica is known to lead. Raft's states do not
// distinguish these cases.
func (o *proposer) isStrandedLocked() bool {
	l, g := o.view.Load().leadership, o.group
	return (l.Ready || l.Stranded) && o.newestTerm <= uint64(l.Epoch) && !g.store.failed.Load() && !g.store.isOnlyVoter.Load() && o.p.isVoter()
}

// observeTerm records a term in which another replica campaigns or leads. If this replica is a stranded leader of an
// older term, it publishes that there is no known leader.
func (o *proposer) observeTerm(term uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.newestTerm = max(o.newestTerm, term)
	if l := o.view.Load().leadership; l.Stranded && o.newestTerm > uint64(l.Epoch) {
		o.publishNoLeaderLocked()
	}
}

// followLeader publishes that another replica leads g in the given epoch, or that the leader is unknown if leader is
// negative. This replica's own leadership is published elsewhere, once it is ready.
func (o *proposer) followLeader(g *group, leader, epoch int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.group != g || o.lead != nil || leader == g.partition.node.cfg.NodeID {
		return
	}
	v := *o.view.Load()
	l := Leadership{Leader: leader, Epoch: max(epoch, v.leadership.Epoch)}
	if leader < 0 {
		l.Epoch = v.leadership.Epoch
	}
	if l != v.leadership {
		v.leadership = l
		o.publishViewLocked(v)
	}
}

// acceptLeader publishes a leader that confirmed its leadership in response to a status query, unless its epoch is
// stale or this replica leads. Raft would learn of it only with the next append or heartbeat.
func (o *proposer) acceptLeader(leader, epoch int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	v := *o.view.Load()
	l := Leadership{Leader: leader, Epoch: epoch}
	if o.group == nil || o.lead != nil || epoch < v.leadership.Epoch || l == v.leadership {
		return
	}
	v.leadership = l
	o.publishViewLocked(v)
}

// dropLeader publishes that the leader is unknown, if the currently known leader is the given node. It is called when
// that node responds to a query that it does not lead.
func (o *proposer) dropLeader(leader int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lead == nil && o.view.Load().leadership.Leader == leader {
		o.publishNoLeaderLocked()
	}
}

func (o *proposer) publishNoLeaderLocked() {
	v := *o.view.Load()
	if v.leadership.Leader == -1 && !v.leadership.Ready && !v.leadership.Stranded {
		return
	}
	v.leadership = Leadership{Leader: -1, Epoch: v.leadership.Epoch}
	o.publishViewLocked(v)
}

// detachGroup permanently disconnects g from the proposer, and fails the pending proposals with err. It returns false
// if g is not the attached group. With stillLeads, which is meant for a group's only voter, this replica remains the
// leader for readers: committed records stay readable while the disk accepts no appends.
func (o *proposer) detachGroup(g *group, err error, stillLeads bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.group != g {
		return false
	}
	o.group = nil
	o.endFirstElectionLocked(err)
	o.endLeadershipLocked(err)
	if !stillLeads {
		o.publishNoLeaderLocked()
	}
	return true
}

// refuseWith sets the error of appends until this replica leads again. The proposer must have no group.
func (o *proposer) refuseWith(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed {
		o.refusal = err
	}
}

// close detaches the group g, fails all pending and future proposals with ErrClosed, and wakes the callers that
// wait for a change of offsets or leadership (see Moved).
func (o *proposer) close(g *group) {
	o.detachGroup(g, ErrClosed, false)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refusal, o.closed = ErrClosed, true
	o.moved.signal()
}

// attachGroup makes g the proposer's current group; notifications from other groups are ignored. It raises the high
// watermark to g's log start offset, because everything below that is committed, even if the leader later reports less.
//
// If the disk has lost committed entries, the high watermark falls to that offset. Otherwise the entries that take their
// indexes would seem committed already, and a new leader would never become ready. With Spec.Sync it does not fall,
// because the metadata that was applied from such a log outlives each leadership.
func (o *proposer) attachGroup(g *group) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.group = g
	v, start := *o.view.Load(), g.log.StartOffset()
	isShorter := g.log.LastIndex() < o.watermark.index
	if isShorter {
		v.leadership = Leadership{Leader: -1, Epoch: v.leadership.Epoch}
	}
	if isShorter && o.p.sync && g.store.isOnlyVoter.Load() {
		o.p.logger.Error("the log has lost committed entries, so it accepts no more; restart the broker", "dir", o.p.dir)
	}
	falls := isShorter && !o.p.sync
	if falls {
		o.watermark, o.applied = watermark{}, 0
	}
	if falls || start > v.highWatermark {
		v.highWatermark, v.lastStable = start, start
	}
	if v != *o.view.Load() {
		o.publishViewLocked(v)
	}
}

// advanceWatermarkLocked adopts w if its index is higher than the current one, and publishes the new high watermark and
// last stable offset. If its entry is of this leader's own term, the leader becomes ready, because all earlier entries
// are committed too.
func (o *proposer) advanceWatermarkLocked(w watermark) {
	if w.index <= o.watermark.index {
		return
	}
	o.watermark = w
	v := *o.view.Load()
	next := v
	next.highWatermark = max(v.highWatermark, w.highWatermark)
	next.lastStable = max(v.lastStable, w.lastStable)
	if o.lead != nil && !o.lead.ready && w.term == o.lead.term {
		o.lead.ready = true
		next.leadership = Leadership{Leader: o.p.node.cfg.NodeID, Epoch: int32(w.term), Ready: true}
		o.endFirstElectionLocked(nil)
	}
	if next != v {
		o.publishViewLocked(next)
	}
}

// applyCommitted advances the commit point to w after the state machine has applied the entries up to index, and
// completes the proposals that are now committed. started means that the log start offset rose, which by itself may
// raise the last stable offset.
func (o *proposer) applyCommitted(w watermark, index uint64, started bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.advanceWatermarkLocked(w)
	o.applied = max(o.applied, index)
	if started {
		if v := *o.view.Load(); w.highWatermark == v.highWatermark && w.lastStable > v.lastStable {
			v.lastStable = w.lastStable
			o.publishViewLocked(v)
		}
	}
	o.completeCommittedLocked()
}

// recheckUncommitted completes the appends that waited for more replicas than a majority (min.insync.replicas) and now
// have them, and wakes the callers that wait for progress. It is called after a follower has responded.
func (o *proposer) recheckUncommitted() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.completeCommittedLocked()
	o.progress.signal()
}

// nextProgress returns a channel that is closed when a follower next catches up further,
// or when the leadership changes.
func (o *proposer) nextProgress() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.progress.next()
}

// hasEnded reports whether lead is no longer this replica's current term as leader.
func (o *proposer) hasEnded(lead *leaderTerm) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lead != lead
}

// acquireToken blocks until the caller holds the append token, and returns the current leader term. It is for callers
// without a proposal, which take precedence over queued appends. The caller must release the token by calling
// runRounds. It fails if this replica does not accept appends or ctx is done.
func (o *proposer) acquireToken(ctx context.Context) (*leaderTerm, error) {
	o.mu.Lock()
	o.tokenWaiters++
	o.mu.Unlock()
	for {
		lead, tokenFree := o.tryAcquireToken()
		if lead != nil {
			return lead, nil
		}
		if tokenFree == nil {
			o.cancelTokenWait()
			return nil, errNotLeader
		}
		select {
		case <-tokenFree:
		case <-ctx.Done():
			o.cancelTokenWait()
			return nil, ctx.Err()
		}
	}
}

// tryAcquireToken acquires the append token for a caller that is counted in tokenWaiters, and returns the leader term.
// If another caller holds the token, it instead returns a channel that is closed when the token is released. It returns
// nil, nil if this replica does not accept appends.
func (o *proposer) tryAcquireToken() (*leaderTerm, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lead == nil || !o.lead.ready || o.draining {
		return nil, nil
	}
	if o.tokenHeld {
		return nil, o.tokenFree.next()
	}
	o.tokenHeld = true
	o.tokenWaiters--
	return o.lead, nil
}

// cancelTokenWait removes the caller from those waiting for the append token. Appends that were queued in the meantime
// may have no caller to propose them, so if the token is free, this caller does.
func (o *proposer) cancelTokenWait() {
	o.mu.Lock()
	o.tokenWaiters--
	leads := !o.tokenHeld && len(o.queue) > 0
	o.tokenHeld = o.tokenHeld || leads
	o.mu.Unlock()
	if leads {
		o.runRounds()
	}
}

// publishViewLocked makes v the leadership, high watermark and last stable offset that readers see, wakes the callers
// that wait for Moved, and emits events for the changes.
func (o *proposer) publishViewLocked(v view) {
	before := o.view.Swap(&v)
	o.moved.signal()
	o.emitViewEventsLocked(*before, v)
}

// nextMove returns a channel that is closed when the partition's leadership, high watermark or last stable offset is
// next published. It is already closed if the proposer is closed.
func (o *proposer) nextMove() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	moved := o.moved.next()
	if o.closed {
		o.moved.signal()
	}
	return moved
}

// endLeadershipLocked clears the leader term and fails all queued, proposed and uncommitted proposals with err.
// Proposals that the store is writing complete when the write is done.
func (o *proposer) endLeadershipLocked(err error) {
	o.lead = nil
	o.refusal = err
	o.guards = nil
	o.progress.signal()
	for _, q := range o.queue {
		o.completeLocked(q, err)
	}
	o.queue = nil
	for _, q := range o.uncommitted {
		o.completeLocked(q, err)
	}
	o.uncommitted = nil
	if o.round != nil {
		o.abortRoundLocked(o.round, err)
	}
	o.signalIdleLocked()
}

// signalIdleLocked wakes the callers that wait for the append token if it is free, and then also wakes drain if no
// proposal is pending.
func (o *proposer) signalIdleLocked() {
	if o.tokenHeld {
		return
	}
	o.tokenFree.signal()
	if len(o.queue) == 0 && len(o.uncommitted) == 0 {
		o.idle.signal()
	}
}

// drain makes the proposer reject new appends, and blocks until the pending ones have completed or ctx is done.
func (o *proposer) drain(ctx context.Context) {
	o.mu.Lock()
	o.draining = true
	idle := o.idle.next()
	o.signalIdleLocked()
	o.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done(): // the remaining ones are rejected when the group stops
	}
}
