package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerProtocol is the protocol type of consumers, the only type whose metadata the coordinator parses.
const consumerProtocol = "consumer"

// A group is a classic group or, if it has no protocol type and no members, only a container for offsets. The view lock
// guards it; a transition changes it.
type group struct {
	id           string
	state        State
	previous     State // the state before this one
	stateSince   int64 // when state was entered, in ms of the Unix epoch; -1 is unknown
	generation   int32
	protocolType string  // "" for a group that never had members
	protocol     *string // the assignor all members agreed on; nil while Empty
	leader       string  // member id; "" for none
	storeErr     error   // why the group's last record was not stored; nil if it was

	members map[string]*member
	order   []string          // member ids, oldest first; leadership passes in this order
	static  map[string]string // instance id -> member id
	joining int               // members with a waiting JoinGroup

	pendingJoin map[string]pendingID // ids issued with MEMBER_ID_REQUIRED
	pendingSync map[string]struct{}  // members of this generation that have not sent SyncGroup

	// subscribed holds the topics of all members in this generation. It is nil if they are unknown: the protocol type is
	// different, or the metadata cannot be parsed.
	subscribed map[string]struct{}

	rebalance    rebalanceTimer
	syncDeadline time.Time // when members in pendingSync are removed; zero is never
	newMember    bool      // a member joined during the initial delay, which is therefore extended
	sessionsEnd  time.Time // the latest end of any member's session, ignoring extensions by a clock move
	alarm

	stored bool // the log contains the group or its offsets, so only a tombstone deletes it
}

// A pendingID is the lifetime of a member id whose client has not joined with it yet.
type pendingID struct {
	timeout  time.Duration // the session timeout of that client
	deadline time.Time
}

// A rebalanceTimer ends the join phase.
type rebalanceTimer struct {
	deadline  time.Time     // zero is never
	initial   bool          // group.initial.rebalance.delay.ms of a group that was empty
	delay     time.Duration // the current initial delay
	remaining time.Duration // how much longer the initial delay may grow
}

// newGroup returns an Empty classic group without a protocol type. stateSince is when it became empty, in Unix ms, or
// -1 if that is unknown.
func newGroup(id string, stateSince int64) *group {
	return &group{
		id:          id,
		state:       Empty,
		previous:    Dead,
		stateSince:  stateSince,
		members:     map[string]*member{},
		static:      map[string]string{},
		pendingJoin: map[string]pendingID{},
		pendingSync: map[string]struct{}{},
	}
}

// enterState moves the group to the state to at the time nowMs (Unix ms). It panics on an illegal transition, which is a bug.
func (g *group) enterState(to State, nowMs int64) {
	if !g.state.mayEnter(to) {
		panic(fmt.Sprintf("group %q: illegal move from %v to %v", g.id, g.state, to))
	}
	g.previous = g.state
	g.state = to
	g.stateSince = nowMs
}

// each calls f for every member, oldest first. f may remove the member it is given.
func (g *group) each(f func(*member)) {
	for _, id := range slices.Clone(g.order) {
		if m := g.members[id]; m != nil {
			f(m)
		}
	}
}

// add adds a member to the group. The first member determines the protocol type and becomes the leader.
func (g *group) add(m *member, protocolType string) {
	if len(g.members) == 0 {
		g.protocolType = protocolType
	}
	if m.isStatic() {
		g.static[*m.instanceID] = m.id
	}
	if g.leader == "" {
		g.leader = m.id
	}
	g.members[m.id] = m
	g.order = append(g.order, m.id)
	if m.join != nil {
		g.joining++
	}
	delete(g.pendingJoin, m.id)
}

// remove removes a member or a pending member id from the group. The member's waiting JoinGroup or SyncGroup fails with
// UNKNOWN_MEMBER_ID.
func (g *group) remove(id string) {
	delete(g.pendingJoin, id)
	delete(g.pendingSync, id)
	m := g.members[id]
	if m == nil {
		return
	}
	g.completeJoinRequest(m, joinRefused("", kerr.UnknownMemberID))
	m.completeSyncRequest(syncRefused(kerr.UnknownMemberID))
	delete(g.members, id)
	g.order = slices.DeleteFunc(g.order, func(o string) bool { return o == id })
	if m.isStatic() {
		delete(g.static, *m.instanceID)
	}
	if g.leader == id {
		g.leader = ""
		if len(g.order) > 0 {
			g.leader = g.order[0]
		}
	}
}

// replaceStatic gives a static member a new member id and fences the client that still uses the old one. The member is
// otherwise unchanged.
func (g *group) replaceStatic(m *member, id string) {
	fenced := joinRefused(m.id, kerr.FencedInstanceID)
	g.completeJoinRequest(m, fenced)
	m.completeSyncRequest(syncRefused(kerr.FencedInstanceID))
	g.order[slices.Index(g.order, m.id)] = id
	delete(g.members, m.id)
	if _, ok := g.pendingSync[m.id]; ok {
		delete(g.pendingSync, m.id)
		g.pendingSync[id] = struct{}{}
	}
	if g.leader == m.id {
		g.leader = id
	}
	m.id = id
	g.members[id] = m
	g.static[*m.instanceID] = id
}

// awaitJoin registers wait as the channel for the response to a member's JoinGroup. An older JoinGroup of the member,
// left over from a lost connection, fails with REBALANCE_IN_PROGRESS.
func (g *group) awaitJoin(m *member, wait chan<- kmsg.JoinGroupResponse) {
	g.completeJoinRequest(m, joinRefused(m.id, kerr.RebalanceInProgress))
	m.join = wait
	g.joining++
}

// completeJoinRequest sends resp to the member's waiting JoinGroup, and reports whether there was one.
func (g *group) completeJoinRequest(m *member, resp kmsg.JoinGroupResponse) bool {
	if m.join == nil {
		return false
	}
	m.join <- resp
	m.join = nil
	g.joining--
	return true
}

// allJoined reports whether every member is waiting in JoinGroup and no issued member id is pending.
func (g *group) allJoined() bool { return len(g.members) == g.joining && len(g.pendingJoin) == 0 }

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (g *group) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// supportsAny reports whether a joining member has the group's protocol type and a protocol that all current members
// support. An empty group accepts any non-empty values. Source: ClassicGroup.supportsProtocols.
func (g *group) supportsAny(protocolType string, protocols []kmsg.JoinGroupRequestProtocol) bool {
	if g.state == Empty {
		return protocolType != "" && len(protocols) > 0
	}
	return g.protocolType == protocolType &&
		slices.ContainsFunc(protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return g.allSupport(p.Name) })
}

// allSupport reports whether every member supports the protocol.
func (g *group) allSupport(protocol string) bool {
	for _, m := range g.members {
		if !m.supports(protocol) {
			return false
		}
	}
	return true
}

// selectProtocol returns the protocol with the most votes. Each member votes for the first of its protocols that all
// members support. The oldest member's preference breaks ties.
func (g *group) selectProtocol() string {
	votes := map[string]int{}
	best := ""
	g.each(func(m *member) {
		for _, p := range m.protocols {
			if g.allSupport(p.Name) {
				votes[p.Name]++
				break
			}
		}
	})
	g.each(func(m *member) {
		for _, p := range m.protocols {
			if votes[p.Name] > votes[best] {
				best = p.Name
			}
		}
	})
	return best
}

// electJoined ensures that the leader is a member that is waiting in JoinGroup, choosing the oldest such member if
// necessary. It returns false if no member is waiting.
func (g *group) electJoined() bool {
	if m := g.members[g.leader]; m != nil && m.join != nil {
		return true
	}
	for _, id := range g.order {
		if g.members[id].join != nil {
			g.leader = id
			return true
		}
	}
	return false
}

// checkMember returns an error unless id, and instanceID if it is set, identify a current member.
//
// Errors: UnknownMemberID, FencedInstanceID (another member id has taken over
// the instance id). Source: ClassicGroup.validateMember.
func (g *group) checkMember(id string, instanceID *string) *kerr.Error {
	if instanceID != nil {
		current, ok := g.static[*instanceID]
		if !ok {
			return kerr.UnknownMemberID
		}
		if current != id {
			return kerr.FencedInstanceID
		}
	}
	if g.members[id] == nil {
		return kerr.UnknownMemberID
	}
	return nil
}

// checkCommit returns an error unless the member may commit offsets in the given generation. A transactional commit
// without a member id is not tied to a member (KIP-447).
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration,
// RebalanceInProgress. Source: ClassicGroup.validateOffsetCommit.
func (g *group) checkCommit(id string, instanceID *string, generation int32, transactional bool) *kerr.Error {
	if generation < 0 && g.state == Empty {
		return nil
	}
	switch {
	case generation >= 0 || id != "" || instanceID != nil:
		if err := g.checkMember(id, instanceID); err != nil {
			return err
		}
		if generation != g.generation {
			return kerr.IllegalGeneration
		}
	case !transactional:
		return kerr.UnknownMemberID
	}
	if !transactional && g.state == CompletingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// checkSync returns an error unless a SyncGroup comes from a current member and matches the group's generation and protocol.
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration,
// InconsistentGroupProtocol.
func (g *group) checkSync(req *kmsg.SyncGroupRequest) *kerr.Error {
	if err := g.checkMember(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if req.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	differs := func(requested *string, have string) bool { return requested != nil && have != "" && *requested != have }
	if differs(req.ProtocolType, g.protocolType) || g.protocol != nil && differs(req.Protocol, *g.protocol) {
		return kerr.InconsistentGroupProtocol
	}
	return nil
}

// checkDelete returns an error unless the group is empty and so may be deleted.
func (g *group) checkDelete() *kerr.Error {
	if g.state != Empty {
		return kerr.NonEmptyGroup
	}
	return nil
}

// checkOffsetDelete returns an error unless individual offsets may be deleted. In an active group, that requires the
// consumer protocol type, whose subscriptions can be parsed.
func (g *group) checkOffsetDelete() *kerr.Error {
	if g.state != Empty && g.protocolType != consumerProtocol {
		return kerr.NonEmptyGroup
	}
	return nil
}

// subscribes reports whether any member subscribes to the topic. It assumes so for consumers whose metadata cannot be parsed.
func (g *group) subscribes(topic string) bool {
	if g.subscribed == nil {
		return g.protocolType == consumerProtocol
	}
	_, ok := g.subscribed[topic]
	return ok
}

// subscriptions returns the topics of all members, parsed from the selected protocol's metadata, or nil if they cannot
// be determined. Source: ClassicGroup.computeSubscribedTopics.
func (g *group) subscriptions() map[string]struct{} {
	if g.protocolType != consumerProtocol {
		return nil
	}
	topics := map[string]struct{}{}
	for _, m := range g.members {
		if !readSubscription(m.metadata(*g.protocol), topics) {
			return nil
		}
	}
	return topics
}

// readSubscription adds the topics of an encoded ConsumerProtocolSubscription to topics, and reports whether it could
// parse them. All versions start the same way: version int16, topics [string].
func readSubscription(b []byte, topics map[string]struct{}) bool {
	r := kbin.Reader{Src: b}
	r.Int16()
	for range r.Int32() {
		topics[r.String()] = struct{}{}
		if !r.Ok() {
			return false
		}
	}
	return r.Ok()
}
