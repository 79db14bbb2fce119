package group

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recordKind identifies the step that is waiting for a GroupMetadataValue to be stored.
type recordKind int8

const (
	recordEmpty    recordKind = iota // the last member has left; at most its LeaveGroup waits
	recordAssigned                   // the leader's assignment; the generation becomes stable
	recordReplaced                   // a static member's new member id; its JoinGroup waits
)

// A pendingRecord is a GroupMetadataValue that a transition needs appended. The caller appends it after releasing the
// view lock, and reports the result with transition.recordAppended. The group may have changed by then: see
// transition.isOutdated.
type pendingRecord struct {
	kind       recordKind
	generation int32
	assignment map[string][]byte // recordAssigned: member id -> assignment
	replaced   replacement       // recordReplaced
	err        error             // the result of the append, once it has ended
}

// A replacement saves the previous state of a static member, to restore it if the append fails.
type replacement struct {
	oldID, newID     string
	oldLeader        string
	skipAssignment   bool // the request's version supports SkipAssignment
	protocols        []kmsg.JoinGroupRequestProtocol
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration
}

// isOutdated reports whether the group has changed since the pending metadata record s was created, so that s must not
// be written. A later generation writes its own record.
func (t transition) isOutdated(s *pendingRecord) bool {
	if t.generation != s.generation {
		return true
	}
	switch s.kind {
	case recordEmpty:
		return t.state != Empty
	case recordAssigned:
		return t.state != CompletingRebalance
	default:
		return t.state != Stable || t.members[s.replaced.newID] == nil
	}
}

// groupMetadata returns the value to store for s: the group's durable state, with the new assignment if s has one.
func (t transition) groupMetadata(s *pendingRecord) kmsg.GroupMetadataValue {
	v := kmsg.NewGroupMetadataValue()
	v.Version = groupMetadataValueVersion
	v.ProtocolType = t.protocolType
	v.Generation = t.generation
	v.Protocol = t.protocol
	if t.leader != "" {
		v.Leader = &t.leader
	}
	v.CurrentStateTimestamp = t.stateSince
	t.each(func(m *member) {
		e := kmsg.NewGroupMetadataValueMember()
		e.MemberID, e.InstanceID = m.id, m.instanceID
		e.ClientID, e.ClientHost = m.clientID, m.clientHost
		e.RebalanceTimeoutMillis = int32(m.rebalanceTimeout.Milliseconds())
		e.SessionTimeoutMillis = int32(m.sessionTimeout.Milliseconds())
		e.Subscription = m.metadata(*t.protocol)
		e.Assignment = m.assignment
		if s.kind == recordAssigned {
			e.Assignment = s.assignment[m.id]
		}
		v.Members = append(v.Members, e)
	})
	return v
}

// recordAppended handles the result err of appending the group metadata record s. On success it installs the assignment
// or confirms the static member's new id; on failure it starts a rebalance or restores the old id. It responds to the
// waiting members, and returns the next record to append, if any.
func (t transition) recordAppended(s *pendingRecord, err error) *pendingRecord {
	if t.isOutdated(s) {
		return nil
	}
	t.storeErr = err
	switch {
	case s.kind == recordAssigned && err == nil:
		t.assign(s.assignment)
	case s.kind == recordAssigned:
		t.resetAssignment(appendError(err))
		return t.prepareRebalance("the assignment could not be stored")
	case s.kind == recordReplaced && err == nil:
		t.confirmReplaced(s.replaced)
	case s.kind == recordReplaced:
		t.undoReplaced(s.replaced, appendError(err))
	}
	return nil
}

// confirmReplaced responds to the JoinGroup of a replaced static member, which continues in the current generation. If
// the member is the leader but its version lacks SkipAssignment, the response does not name it as leader, because it
// would compute a useless assignment (KIP-814).
func (t transition) confirmReplaced(r replacement) {
	m := t.members[r.newID]
	resp := t.joined(m)
	resp.SkipAssignment = r.skipAssignment && m.id == t.leader
	if !r.skipAssignment {
		resp.LeaderID, resp.Members = r.oldLeader, nil
	}
	if t.completeJoinRequest(m, resp) {
		t.renewSession(m)
	}
}

// undoReplaced fails the JoinGroup of a replaced static member with err, and restores its old member id and settings.
func (t transition) undoReplaced(r replacement, err *kerr.Error) {
	m := t.members[r.newID]
	t.completeJoinRequest(m, joinRefused("", err))
	m.protocols = r.protocols
	m.rebalanceTimeout = r.rebalanceTimeout
	m.sessionTimeout = r.sessionTimeout
	t.replaceStatic(m, r.oldID)
	t.renewSession(m)
}

// sync handles a SyncGroup, whose response is sent on wait. For the leader's request, which carries all assignments, it
// returns the record to append.
func (t transition) sync(req *kmsg.SyncGroupRequest, wait chan<- kmsg.SyncGroupResponse) *pendingRecord {
	if err := t.checkSync(req); err != nil {
		wait <- syncRefused(err)
		return nil
	}
	m := t.members[req.MemberID]
	switch t.state {
	case CompletingRebalance:
		m.completeSyncRequest(syncRefused(kerr.RebalanceInProgress)) // left over from a lost connection
		m.sync = wait
		t.synced(m.id)
		if m.id != t.leader {
			return nil
		}
		s := &pendingRecord{kind: recordAssigned, generation: t.generation, assignment: map[string][]byte{}}
		for _, a := range req.GroupAssignment {
			if t.members[a.MemberID] != nil {
				s.assignment[a.MemberID] = bytes.Clone(a.MemberAssignment)
			}
		}
		return s
	case Stable:
		t.synced(m.id)
		wait <- t.assigned(m)
	default:
		wait <- syncRefused(kerr.RebalanceInProgress)
	}
	return nil
}

// synced records that a member has sent its SyncGroup for this generation.
func (t transition) synced(id string) {
	delete(t.pendingSync, id)
	if len(t.pendingSync) == 0 {
		t.syncDeadline = time.Time{}
	}
}

// heartbeat validates a Heartbeat and renews the member's session. It returns RebalanceInProgress if the member must rejoin.
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration, RebalanceInProgress.
func (t transition) heartbeat(req *kmsg.HeartbeatRequest) *kerr.Error {
	if err := t.checkMember(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if req.Generation != t.generation {
		return kerr.IllegalGeneration
	}
	t.renewSession(t.members[req.MemberID])
	if t.state == PreparingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// leave removes the given members and starts or completes a rebalance. It returns a result for each member, and the
// record to append, if any. A static member may be identified by its instance id alone (KIP-345).
func (t transition) leave(members []kmsg.LeaveGroupRequestMember) ([]kmsg.LeaveGroupResponseMember, *pendingRecord) {
	results := make([]kmsg.LeaveGroupResponseMember, 0, len(members))
	left := false
	for _, requested := range members {
		result := kmsg.NewLeaveGroupResponseMember()
		result.MemberID, result.InstanceID = requested.MemberID, requested.InstanceID
		if id, err := t.leaving(requested); err != nil {
			result.ErrorCode = err.Code
		} else {
			logLeave(t.config.Logger, t.id, id, requested.Reason)
			t.emitMemberLeft(id, requested.Reason)
			t.remove(id)
			t.noteSessionEnd(t.now)
			left = true
		}
		results = append(results, result)
	}
	if !left || t.state == Empty {
		return results, nil
	}
	return results, t.rebalanceOrComplete("members left")
}

// leaving returns the id of the member or pending member that an entry of a LeaveGroup identifies, or an error if it is
// unknown or fenced.
func (t transition) leaving(requested kmsg.LeaveGroupRequestMember) (string, *kerr.Error) {
	if requested.MemberID == "" {
		if requested.InstanceID != nil {
			if id, ok := t.static[*requested.InstanceID]; ok {
				return id, nil
			}
		}
		return "", kerr.UnknownMemberID
	}
	if _, ok := t.pendingJoin[requested.MemberID]; ok {
		return requested.MemberID, nil
	}
	return requested.MemberID, t.checkMember(requested.MemberID, requested.InstanceID)
}
