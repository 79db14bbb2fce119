package group

import (
	"bytes"
	"log/slog"
	"slices"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A transition is one step of one group at one moment, performed under the view lock. It responds to waiting members,
// sets deadlines, and returns the record that must be appended, if any. It neither blocks nor appends. Source:
// GroupMetadataManager's classic part.
type transition struct {
	*group
	config *Config
	now    time.Time

	clientReason string // the reason in the JoinGroup or LeaveGroup that causes the step (KIP-800)
}

func (t transition) nowMs() int64 { return t.now.UnixMilli() }

// renewSession restarts a member's session timeout.
func (t transition) renewSession(m *member) { t.setSessionDeadline(m, m.sessionTimeout) }

// setSessionDeadline schedules the member's removal after timeout, unless its session is renewed first.
func (t transition) setSessionDeadline(m *member, timeout time.Duration) {
	m.deadline = t.now.Add(timeout)
	t.wakeBy(m.deadline)
	t.noteSessionEnd(m.deadline)
}

// noteSessionEnd raises g.sessionsEnd, the latest time until which some member is in the group, to end if that is later.
func (g *group) noteSessionEnd(end time.Time) {
	if end.After(g.sessionsEnd) {
		g.sessionsEnd = end
	}
}

// rebalanceOrComplete starts a rebalance after a membership change or, if one is being prepared, completes its join
// phase if all members have joined. It returns the group metadata record to append, if any.
func (t transition) rebalanceOrComplete(reason string) *pendingRecord {
	if t.state.mayEnter(PreparingRebalance) {
		return t.prepareRebalance(reason)
	}
	return t.maybeCompleteJoin()
}

// maybeCompleteJoin ends the join phase if all members have joined. A group that was empty still waits for its initial
// delay. It returns the group metadata record to append, if any.
func (t transition) maybeCompleteJoin() *pendingRecord {
	if t.state != PreparingRebalance || t.previous == Empty || !t.allJoined() {
		return nil
	}
	return t.completeJoin()
}

// prepareRebalance starts a rebalance. Members learn of it from their heartbeats, and must rejoin within the longest of
// their rebalance timeouts. It returns a record to append if the group has become empty.
func (t transition) prepareRebalance(reason string) *pendingRecord {
	if t.state == CompletingRebalance {
		t.resetAssignment(kerr.RebalanceInProgress)
	}
	clear(t.pendingSync)
	t.syncDeadline = time.Time{}
	initial := t.state == Empty
	t.enterState(PreparingRebalance, t.nowMs())
	t.emitGroupEvent(t.previous, nil, "%s", reason)
	t.config.Logger.Info("group prepares a rebalance", "group", t.id, "generation", t.generation, "members", len(t.members), "reason", reason)
	switch {
	case initial:
		delay := t.config.InitialRebalanceDelay
		t.setRebalanceTimer(delay)
		t.rebalance.initial, t.rebalance.delay = true, delay
		t.rebalance.remaining = max(t.rebalanceTimeout()-delay, 0)
		t.each(t.reportInitialDelay)
		return nil
	case t.allJoined():
		return t.completeJoin()
	default:
		t.setRebalanceTimer(t.rebalanceTimeout())
		return nil
	}
}

func (t transition) setRebalanceTimer(d time.Duration) {
	t.rebalance = rebalanceTimer{deadline: t.now.Add(d)}
	t.wakeBy(t.rebalance.deadline)
}

// completeJoin ends the join phase, starts the next generation and responds to the waiting JoinGroups. Dynamic members
// that have not rejoined are removed; static members keep their place until their session expires. It returns a record
// to append if the group is now empty.
func (t transition) completeJoin() *pendingRecord {
	t.rebalance = rebalanceTimer{}
	t.each(func(m *member) {
		if m.join == nil && !m.isStatic() {
			t.config.Logger.Info("member removed: it did not join in time", "group", t.id, "member_id", m.id)
			t.emitMemberRemoved(m.id, "it did not join again within the rebalance timeout")
			t.remove(m.id)
		}
	})
	if len(t.members) > 0 && !t.electJoined() {
		// Only static members are left and none has rejoined. Kafka waits for another rebalance timeout; use a minimum so
		// that a timeout of 0 does not spin.
		t.setRebalanceTimer(max(t.rebalanceTimeout(), 100*time.Millisecond))
		return nil
	}
	t.generation++
	if len(t.members) == 0 {
		t.protocol = nil
		t.enterState(Empty, t.nowMs())
		t.subscribed = t.subscriptions()
		t.emitGroupEvent(t.previous, nil, "the last member has left")
		t.config.Logger.Info("group is empty", "group", t.id, "generation", t.generation)
		return &pendingRecord{kind: recordEmpty, generation: t.generation}
	}
	t.protocol = new(t.selectProtocol())
	t.enterState(CompletingRebalance, t.nowMs())
	t.subscribed = t.subscriptions()
	t.emitGroupEvent(t.previous, t.members[t.leader], "all members have joined; %s assigns the partitions", t.leader)
	t.config.Logger.Info("group generation begins", "group", t.id, "generation", t.generation,
		"members", len(t.members), "protocol", *t.protocol, "leader", t.leader)
	t.each(func(m *member) {
		t.completeJoinRequest(m, t.joined(m))
		t.renewSession(m)
		m.isNew = false
		t.pendingSync[m.id] = struct{}{}
	})
	t.syncDeadline = t.now.Add(t.rebalanceTimeout())
	t.wakeBy(t.syncDeadline)
	return nil
}

// joined returns the JoinGroup response for a member of the current generation. The leader's response lists all members
// with their metadata.
func (t transition) joined(m *member) kmsg.JoinGroupResponse {
	resp := kmsg.NewJoinGroupResponse()
	resp.Generation = t.generation
	resp.ProtocolType = protocolTypeOf(t.protocolType)
	resp.Protocol = t.protocol
	resp.LeaderID = t.leader
	resp.MemberID = m.id
	if m.id == t.leader {
		resp.Members = t.memberList()
	}
	return resp
}

// protocolTypeOf returns s in its nullable wire form: nil if it is empty.
func protocolTypeOf(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func (t transition) memberList() []kmsg.JoinGroupResponseMember {
	list := make([]kmsg.JoinGroupResponseMember, 0, len(t.members))
	t.each(func(m *member) {
		e := kmsg.NewJoinGroupResponseMember()
		e.MemberID, e.InstanceID = m.id, m.instanceID
		e.ProtocolMetadata = m.metadata(*t.protocol)
		list = append(list, e)
	})
	return list
}

// resetAssignment clears all assignments and fails every waiting SyncGroup with err.
func (t transition) resetAssignment(err *kerr.Error) {
	t.each(func(m *member) {
		m.assignment = nil
		if m.completeSyncRequest(syncRefused(err)) {
			t.renewSession(m)
		}
	})
}

// assign installs the leader's assignment, responds to the waiting SyncGroups and makes the group Stable.
func (t transition) assign(assignment map[string][]byte) {
	t.each(func(m *member) {
		m.assignment = assignment[m.id]
		if m.completeSyncRequest(t.assigned(m)) {
			t.renewSession(m)
		}
	})
	t.enterState(Stable, t.nowMs())
	t.emitGroupEvent(t.previous, nil, "every member has its assignment")
}

// assigned returns the SyncGroup response with a member's assignment.
func (t transition) assigned(m *member) kmsg.SyncGroupResponse {
	resp := kmsg.NewSyncGroupResponse()
	resp.ProtocolType = protocolTypeOf(t.protocolType)
	resp.Protocol = t.protocol
	resp.MemberAssignment = m.assignment
	return resp
}

// handleDeadlines handles every deadline that has passed, and computes the next one. It returns the record to append, if any.
func (t transition) handleDeadlines() (last *pendingRecord) {
	keep := func(s *pendingRecord) {
		if s != nil {
			last = s
		}
	}
	due := func(deadline time.Time) bool { return !deadline.IsZero() && !deadline.After(t.now) }
	t.each(func(m *member) {
		if due(m.deadline) {
			at := t
			if len(t.members) == 1 {
				at.now = m.deadline // the group has been empty since then
				if t.sessionsEnd.Before(at.now) {
					at.now = t.sessionsEnd // a clock move extended the session, and the client sent no further heartbeat
				}
			}
			keep(at.expireSession(m))
		}
	})
	for id, pending := range t.pendingJoin {
		if due(pending.deadline) {
			t.config.Logger.Info("pending member removed: it did not join in time", "group", t.id, "member_id", id)
			keep(t.dropPendingMember(id))
		}
	}
	if due(t.syncDeadline) {
		keep(t.expireSync())
	}
	if due(t.rebalance.deadline) {
		keep(t.expireRebalance())
	}
	t.nextDeadline = time.Time{}
	next := func(deadline time.Time) {
		if !deadline.IsZero() {
			t.wakeBy(deadline)
		}
	}
	for _, m := range t.members {
		next(m.deadline)
	}
	for _, pending := range t.pendingJoin {
		next(pending.deadline)
	}
	next(t.syncDeadline)
	next(t.rebalance.deadline)
	return last
}

// expireSession removes a member whose session has timed out and rebalances the group, unless the member is waiting for
// a response. It returns a record to append if the group has become empty.
func (t transition) expireSession(m *member) *pendingRecord {
	if m.isWaiting() {
		m.deadline = time.Time{} // the response restarts the session
		return nil
	}
	t.config.Logger.Info("member removed: its session expired", "group", t.id, "member_id", m.id, "session_timeout", m.sessionTimeout)
	t.emitMemberRemoved(m.id, "no heartbeat within its session timeout of "+m.sessionTimeout.String())
	t.remove(m.id)
	return t.afterRemoval("session of member " + m.id + " expired")
}

// afterRemoval starts a rebalance after a member was removed, or completes the join phase if all remaining members have
// joined. It returns a record to append if the group has become empty.
func (t transition) afterRemoval(reason string) *pendingRecord {
	switch {
	case t.state == Stable || t.state == CompletingRebalance:
		return t.prepareRebalance(reason)
	case t.state == PreparingRebalance && t.allJoined():
		return t.completeJoin()
	default:
		return nil
	}
}

// dropPendingMember drops a member id that was issued but never used, and completes the join phase if all members have
// now joined. It returns a record to append if the group has become empty.
func (t transition) dropPendingMember(id string) *pendingRecord {
	t.remove(id)
	if t.state == PreparingRebalance && t.allJoined() {
		return t.completeJoin()
	}
	return nil
}

// expireSync removes members that joined but did not send SyncGroup within the rebalance timeout, and starts a
// rebalance (KAFKA-13337). It returns a record to append if the group has become empty.
func (t transition) expireSync() *pendingRecord {
	t.syncDeadline = time.Time{}
	if len(t.pendingSync) == 0 {
		return nil
	}
	for id := range t.pendingSync {
		t.config.Logger.Info("member removed: it did not sync in time", "group", t.id, "member_id", id)
		t.emitMemberRemoved(id, "it did not ask for its assignment within the rebalance timeout")
		t.remove(id)
	}
	return t.prepareRebalance("members did not sync in time")
}

// expireRebalance ends the join phase, or extends the initial delay while new members keep arriving, up to the
// rebalance timeout. It returns a record to append if the group has become empty.
func (t transition) expireRebalance() *pendingRecord {
	r := t.rebalance
	if !r.initial || !t.newMember || r.remaining == 0 {
		return t.completeJoin()
	}
	t.newMember = false
	delay := min(t.config.InitialRebalanceDelay, r.remaining)
	t.setRebalanceTimer(delay)
	t.rebalance.initial, t.rebalance.delay = true, delay
	t.rebalance.remaining = max(r.remaining-r.delay, 0)
	return nil
}

// newMemberID returns a unique member id: prefix, which is the client id or instance id, followed by a random UUID.
func newMemberID(prefix string) string { return prefix + "-" + uuid.NewV4().String() }

// cloneProtocols returns a deep copy of protocols, whose memory is valid only while the request is handled.
func cloneProtocols(protocols []kmsg.JoinGroupRequestProtocol) []kmsg.JoinGroupRequestProtocol {
	protocols = slices.Clone(protocols)
	for i := range protocols {
		protocols[i].Metadata = bytes.Clone(protocols[i].Metadata)
	}
	return protocols
}

// logLeave logs that a member has left, with the reason that it gave (KIP-800).
func logLeave(logger *slog.Logger, group, memberID string, reason *string) {
	why := "not provided"
	if reason != nil {
		why = *reason
	}
	logger.Info("member left", "group", group, "member_id", memberID, "reason", why)
}
