package group

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
)

// maxPendingJoin limits the member ids that a group has issued and whose clients have not yet rejoined.
const maxPendingJoin = 10_000

// join handles a JoinGroup. The response is sent on wait, immediately or at the end of the join phase. It returns the
// record to append, if any.
func (t transition) join(req *kmsg.JoinGroupRequest, client ClientInfo, wait chan<- kmsg.JoinGroupResponse) *pendingRecord {
	t.clientReason = protocol.ValueOr(req.Reason, "")
	switch {
	case !t.accepts(req):
		wasMember := t.members[req.MemberID] != nil
		t.remove(req.MemberID)
		wait <- joinRefused("", kerr.GroupMaxSizeReached)
		if wasMember && t.state != PreparingRebalance {
			return t.prepareRebalance("member " + req.MemberID + " has too much metadata")
		}
	case !t.supportsAny(req.ProtocolType, req.Protocols):
		wait <- joinRefused(req.MemberID, kerr.InconsistentGroupProtocol)
	case req.MemberID == "":
		return t.joinUnknown(req, client, wait)
	default:
		return t.joinKnown(req, client, wait)
	}
	return nil
}

// accepts reports whether the join stays within the group's limits on members, pending member ids and metadata size.
// Source: GroupMetadataManager.acceptJoiningMember.
func (t transition) accepts(req *kmsg.JoinGroupRequest) bool {
	m := t.members[req.MemberID]
	held := metadataBytes(req.Protocols)
	for _, other := range t.members {
		if other != m {
			held += metadataBytes(other.protocols)
		}
	}
	if held > t.config.MaxMetadataSize {
		return false
	}
	if req.MemberID == "" && len(t.pendingJoin) >= min(t.config.MaxSize, maxPendingJoin) {
		return false
	}
	switch t.state {
	case PreparingRebalance:
		return m != nil && m.join != nil || t.joining < t.config.MaxSize
	case CompletingRebalance, Stable:
		return m != nil || len(t.members) < t.config.MaxSize
	default:
		return true
	}
}

// joinUnknown handles a JoinGroup without a member id. From version 4 on, a dynamic member first receives its id and
// must rejoin with it (KIP-394), so that a client that never gets the response leaves no member behind.
func (t transition) joinUnknown(req *kmsg.JoinGroupRequest, client ClientInfo, wait chan<- kmsg.JoinGroupResponse) *pendingRecord {
	if req.InstanceID != nil {
		id := newMemberID(*req.InstanceID)
		if old, ok := t.static[*req.InstanceID]; ok {
			return t.rejoinStatic(t.members[old], id, req, wait)
		}
		return t.addMember(id, req, client, wait)
	}
	id := newMemberID(client.ID)
	if req.Version < 4 {
		return t.addMember(id, req, client, wait)
	}
	t.awaitPendingID(id, millis(req.SessionTimeoutMillis))
	wait <- joinRefused(id, kerr.MemberIDRequired)
	return nil
}

// awaitPendingID lets a client join with the member id that it was given, until timeout has passed.
func (t transition) awaitPendingID(id string, timeout time.Duration) {
	deadline := t.now.Add(timeout)
	t.pendingJoin[id] = pendingID{timeout, deadline}
	t.wakeBy(deadline)
}

// joinKnown handles a JoinGroup with a member id, which is either newly issued or that of a current member. The
// response is sent on wait. It returns the group metadata record to append, if any.
func (t transition) joinKnown(req *kmsg.JoinGroupRequest, client ClientInfo, wait chan<- kmsg.JoinGroupResponse) *pendingRecord {
	if _, ok := t.pendingJoin[req.MemberID]; ok && req.InstanceID == nil {
		return t.addMember(req.MemberID, req, client, wait)
	}
	if err := t.checkMember(req.MemberID, req.InstanceID); err != nil {
		wait <- joinRefused(req.MemberID, err)
		return nil
	}
	m := t.members[req.MemberID]
	if m.matches(req.Protocols) && (t.state == CompletingRebalance || t.state == Stable && m.id != t.leader) {
		wait <- t.joined(m) // the first response was lost, or nothing changed and the generation continues
		return nil
	}
	t.update(m, req, wait)
	return t.rebalanceOrComplete("member " + m.id + " joins again" + reasonOf(req))
}

// addMember adds a new member whose JoinGroup waits on wait, and starts a rebalance or completes the current join phase
// if it can. It returns the group metadata record to append, if any.
func (t transition) addMember(id string, req *kmsg.JoinGroupRequest, client ClientInfo, wait chan<- kmsg.JoinGroupResponse) *pendingRecord {
	m := &member{
		joined:           fetching.Now(),
		id:               id,
		instanceID:       req.InstanceID,
		clientID:         client.ID,
		clientHost:       client.Host,
		rebalanceTimeout: rebalanceTimeoutOf(req),
		sessionTimeout:   millis(req.SessionTimeoutMillis),
		protocols:        cloneProtocols(req.Protocols),
		isNew:            true,
		join:             wait,
	}
	if t.state == PreparingRebalance && t.previous == Empty {
		t.newMember = true
	}
	t.add(m, req.ProtocolType)
	t.setSessionDeadline(m, t.config.NewMemberJoinTimeout)
	return t.rebalanceOrComplete("member " + id + " joins" + reasonOf(req))
}

// update copies the protocols and timeouts of req to the member, and registers wait for the response to its JoinGroup.
func (t transition) update(m *member, req *kmsg.JoinGroupRequest, wait chan<- kmsg.JoinGroupResponse) {
	m.protocols = cloneProtocols(req.Protocols)
	m.rebalanceTimeout = rebalanceTimeoutOf(req)
	m.sessionTimeout = millis(req.SessionTimeoutMillis)
	t.awaitJoin(m, wait)
	t.reportInitialDelay(m)
}

// reportInitialDelay calls Config.OnInitialDelay if the JoinGroup of m waits for that delay.
func (t transition) reportInitialDelay(m *member) {
	if t.config.OnInitialDelay != nil && t.rebalance.initial && t.rebalance.delay > 0 && m.join != nil {
		t.config.OnInitialDelay(t.id, m.clientID)
	}
}

// rejoinStatic lets a static member that has lost its member id replace its previous instance m under the new id. If
// the group is stable and the selected protocol is unchanged, the generation continues and only the new id is stored
// (KIP-345). Otherwise the group rebalances.
func (t transition) rejoinStatic(m *member, id string, req *kmsg.JoinGroupRequest, wait chan<- kmsg.JoinGroupResponse) *pendingRecord {
	before := replacement{
		oldID: m.id, newID: id, oldLeader: t.leader, skipAssignment: req.Version >= 9,
		protocols: m.protocols, rebalanceTimeout: m.rebalanceTimeout, sessionTimeout: m.sessionTimeout,
	}
	t.config.Logger.Info("static member joins again", "group", t.id, "state", t.state,
		"instance_id", *m.instanceID, "old_member_id", m.id, "member_id", id)
	t.emitMemberEvent(m, id, m.id, "", fmt.Sprintf("member %s takes the place of %s, which is fenced: both have group.instance.id %s",
		id, m.id, *m.instanceID))
	t.replaceStatic(m, id)
	t.renewSession(m)
	t.update(m, req, wait)
	switch t.state {
	case Stable:
		if t.selectProtocol() == *t.protocol {
			return &pendingRecord{kind: recordReplaced, generation: t.generation, replaced: before}
		}
		return t.prepareRebalance("static member " + id + " changes the protocol" + reasonOf(req))
	case CompletingRebalance:
		return t.prepareRebalance("static member " + id + " joins again" + reasonOf(req))
	default:
		return t.maybeCompleteJoin()
	}
}

// reasonOf returns the client's reason for joining (KIP-800) as a suffix for a message, or "" if it gave none.
func reasonOf(req *kmsg.JoinGroupRequest) string {
	if req.Reason == nil || *req.Reason == "" {
		return ""
	}
	return "; client reason: " + *req.Reason
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

// rebalanceTimeoutOf returns the rebalance timeout of req. Version 0 has none and uses the session timeout.
func rebalanceTimeoutOf(req *kmsg.JoinGroupRequest) time.Duration {
	if req.Version == 0 {
		return millis(req.SessionTimeoutMillis)
	}
	return max(millis(req.RebalanceTimeoutMillis), 0)
}
