package conformance

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sessionTimeout is the session timeout of members, in ms. Kafka's default range starts at 6 s.
const sessionTimeout = 10000

// maxJoins is how often the first member of a group asks for a member id before it gives up.
const maxJoins = 20

// A member is one member of a classic group. It has its own connection, because a join may block until other members join.
type member struct {
	t          *T
	group      string
	id         string
	instance   *string
	generation int32
	topics     []string // the subscribed topics
	session    int32    // in ms; 0 means sessionTimeout
	rebalance  int32    // its rebalance timeout, likewise
	c          *conn
}

// newMember returns a classic group member that is connected to the coordinator but has not joined. A non-empty
// instance makes it static.
func (t *T) newMember(group, instance string) *member {
	m := &member{t: t, group: group, generation: -1}
	if instance != "" {
		m.instance = &instance
	}
	t.coordinate(groupCoordinator, group, func(node int32) int16 {
		m.c = t.dialNode(node)
		return codeNone
	})
	t.members = append(t.members, m)
	return m
}

// release sends LeaveGroup for the members that a failed case left behind, so that their groups can be deleted.
func (t *T) release(members []*member) {
	for _, m := range members {
		if m.id == "" {
			continue
		}
		gone := t.newMember(m.group, "")
		gone.id = m.id
		t.observe("clean up member "+m.id, codeName(gone.leave()))
	}
}

type joinResponse = *kmsg.JoinGroupResponse

// joinRequest builds the member's JoinGroup request at the given version, or the newest if version is negative.
func (m *member) joinRequest(version int16) *kmsg.JoinGroupRequest {
	req := newest(m.t, kmsg.NewPtrJoinGroupRequest(), version)
	req.Group = m.group
	req.MemberID = m.id
	req.InstanceID = m.instance
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = cmp.Or(m.session, sessionTimeout), cmp.Or(m.rebalance, sessionTimeout)
	req.ProtocolType = "consumer"
	for _, name := range []string{"range", "roundrobin"} {
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: subscription(name, m.topics)})
	}
	return req
}

// subscription encodes consumer protocol metadata with the given topics and with note as user data. It must be well
// formed, because Kafka parses it.
func subscription(note string, topics []string) []byte {
	m := kmsg.NewConsumerMemberMetadata()
	m.Topics = topics
	m.UserData = []byte(note)
	return m.AppendTo(nil)
}

// identify sends a first JoinGroup to obtain a member id, as a dynamic member must before it joins (KIP-394), and
// returns m. It does nothing for a static member.
func (m *member) identify() *member {
	defer m.t.step()()
	if m.instance != nil {
		return m
	}
	m.id = m.firstJoin(-1).MemberID
	return m
}

// firstJoin sends a JoinGroup at the given version, or the newest if version is negative, and returns the response
// without updating m. It retries while the coordinator is not ready.
func (m *member) firstJoin(version int16) (resp joinResponse) {
	m.t.settle("JoinGroup", isCoordinatorMoving, func() int16 {
		resp = rpcOn[joinResponse](m.t, m.c, m.joinRequest(version))
		return resp.ErrorCode
	})
	return resp
}

// startJoin sends a JoinGroup and returns a function that waits for the response and stores the member id and
// generation. That function retries while the coordinator is loading, and ends the case on any other error.
func (m *member) startJoin() (joined func() joinResponse) {
	result := send[joinResponse](m.t, m.c, m.joinRequest(-1))
	return func() joinResponse {
		var resp joinResponse
		m.t.settle("JoinGroup", isCoordinatorMoving, func() int16 {
			if resp == nil {
				resp = result()
			} else {
				resp = rpcOn[joinResponse](m.t, m.c, m.joinRequest(-1))
			}
			return resp.ErrorCode
		})
		return m.admit(resp)
	}
}

// admit stores the member id and generation of resp, and returns resp. An error in it ends the case.
func (m *member) admit(resp joinResponse) joinResponse {
	m.t.mustCode("JoinGroup "+m.id, resp.ErrorCode, codeNone)
	m.id, m.generation = resp.MemberID, resp.Generation
	return resp
}

// retryForgottenID calls attempt, which obtains a member id and joins an empty group with it, and returns the response.
// After UNKNOWN_MEMBER_ID it begins again, as a client does: whenever any topic is deleted, Kafka 3 removes all empty
// groups without offsets, and with them the member ids that have not joined yet.
func (t *T) retryForgottenID(attempt func() joinResponse) (resp joinResponse) {
	joins := 0
	forgotten := func(code int16) bool { return code == codeUnknownMemberID && joins < maxJoins }
	t.settle("JoinGroup", forgotten, func() int16 {
		joins++
		resp = attempt()
		return resp.ErrorCode
	})
	return resp
}

// joinEmpty obtains a member id, joins a group without members, and returns the response, which may have an error.
func (m *member) joinEmpty() joinResponse {
	if m.instance != nil {
		return m.firstJoin(-1)
	}
	return m.t.retryForgottenID(func() joinResponse {
		m.id = ""
		return m.identify().firstJoin(-1)
	})
}

// join sends a JoinGroup and waits for a successful response. Since it blocks, m must be the only member or the last
// that the group waits for.
func (m *member) join() joinResponse { return m.startJoin()() }

// startSync sends a SyncGroup and returns a function that waits for the response. The leader passes the assignments by
// member id; other members pass nil.
func (m *member) startSync(assignments map[string]string) (synced func() *kmsg.SyncGroupResponse) {
	req := newest(m.t, kmsg.NewPtrSyncGroupRequest(), -1)
	req.Group = m.group
	req.MemberID = m.id
	req.InstanceID = m.instance
	req.Generation = m.generation
	kind, name := "consumer", "range"
	req.ProtocolType, req.Protocol = &kind, &name
	for id, assignment := range assignments {
		one := kmsg.SyncGroupRequestGroupAssignment{MemberID: id, MemberAssignment: []byte(assignment)}
		req.GroupAssignment = append(req.GroupAssignment, one)
	}
	return send[*kmsg.SyncGroupResponse](m.t, m.c, req)
}

// sync sends a SyncGroup, with the assignments if m is the leader, and waits for the response.
func (m *member) sync(assignments map[string]string) *kmsg.SyncGroupResponse {
	return m.startSync(assignments)()
}

// alone joins and syncs m as the only member of its group, and returns m.
func (m *member) alone() *member {
	defer m.t.step()()
	m.admit(m.joinEmpty())
	m.t.mustCode("SyncGroup", m.sync(map[string]string{m.id: "all"}).ErrorCode, codeNone)
	return m
}

// heartbeat sends one Heartbeat request and returns the error code.
func (m *member) heartbeat() int16 {
	req := newest(m.t, kmsg.NewPtrHeartbeatRequest(), -1)
	req.Group = m.group
	req.MemberID = m.id
	req.InstanceID = m.instance
	req.Generation = m.generation
	return rpcOn[*kmsg.HeartbeatResponse](m.t, m.c, req).ErrorCode
}

// leave sends a LeaveGroup with the member id, and the instance id of a static member, and returns the error code.
func (m *member) leave() int16 {
	req := newest(m.t, kmsg.NewPtrLeaveGroupRequest(), -1)
	req.Group, req.MemberID = m.group, m.id
	if req.Version >= 3 {
		req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.instance}}
	}
	resp := rpcOn[*kmsg.LeaveGroupResponse](m.t, m.c, req)
	if resp.ErrorCode != codeNone || len(resp.Members) == 0 {
		return resp.ErrorCode
	}
	return resp.Members[0].ErrorCode
}

// pair creates two classic members of group and completes a rebalance with both. It returns the group leader and the other member.
func (t *T) pair(group string) (leader, follower *member) {
	defer t.step()()
	leader, follower = t.newMember(group, "").alone(), t.newMember(group, "").identify()
	joined := follower.startJoin()
	t.untilCode("the first member hears of the rebalance", codeRebalanceInProgress, leader.heartbeat)
	first := leader.join()
	second := joined()
	t.equal("one generation", fmt.Sprint(second.Generation), fmt.Sprint(first.Generation))
	if first.LeaderID != leader.id {
		leader, follower = follower, leader
	}
	waiting := follower.startSync(nil)
	mine := leader.sync(map[string]string{leader.id: "one", follower.id: "two"})
	t.mustCode("SyncGroup of the leader", mine.ErrorCode, codeNone)
	theirs := waiting()
	t.mustCode("SyncGroup of the follower", theirs.ErrorCode, codeNone)
	t.equal("assignments", string(mine.MemberAssignment)+" "+string(theirs.MemberAssignment), "one two")
	return leader, follower
}

// The phases of the rebalance of a classic group, by the names of their states.
const (
	preparingRebalance  = "PreparingRebalance"  // the group waits for JoinGroup
	completingRebalance = "CompletingRebalance" // the group waits for SyncGroup
)

// rebalanceNeeds has what duringRebalance needs.
var rebalanceNeeds = []Need{api(keyJoinGroup, 4), api(keySyncGroup, 0), api(keyHeartbeat, 0), api(keyLeaveGroup, 0)}

// duringRebalance calls run while a group is in a phase of a rebalance. The group has no members before and afterwards.
func (t *T) duringRebalance(group, phase string, run func()) {
	const timeout = 120_000 // in ms; longer than the waits of run, so that the phase does not end by itself
	newMember := func() *member {
		m := t.newMember(group, "")
		m.session = timeout
		m.rebalance = timeout
		return m
	}
	leave := func(m *member) {
		t.requireCode("LeaveGroup", m.leave(), codeNone)
		m.id = "" // nothing is left to clean up
	}
	first := newMember()
	if phase == completingRebalance {
		first.admit(first.joinEmpty())
		run()
		leave(first)
		return
	}
	first.alone()
	second := newMember().identify()
	joined := second.startJoin()
	t.untilCode("the first member hears of the rebalance", codeRebalanceInProgress, first.heartbeat)
	run()
	leave(first)
	joined()
	leave(second)
}

// describeGroup returns the DescribeGroups result for one group, using the given version, or the newest if version is negative.
func (t *T) describeGroup(version int16, group string) kmsg.DescribeGroupsResponseGroup {
	req := newest(t, kmsg.NewPtrDescribeGroupsRequest(), version)
	req.Groups = []string{group}
	var g kmsg.DescribeGroupsResponseGroup
	t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.DescribeGroupsResponse](t, node, req)
		g = single(t, resp.Groups)
		return g.ErrorCode
	})
	return g
}

// isEmptyOrRemoved reports whether a group in this state has no members. A broker may remove an empty group without
// offsets at any time, and then describes it as Dead.
func isEmptyOrRemoved(state string) bool { return state == "Empty" || state == "Dead" }

// listed sends ListGroups to each broker, filtered by the group types if any are given, and returns the state of group,
// "listed" if the response has no state, or "" if no broker lists it.
func (t *T) listed(group string, types ...string) string {
	for _, node := range t.cluster.nodes() {
		req := newest(t, kmsg.NewPtrListGroupsRequest(), -1)
		req.TypesFilter = types
		resp := rpc[*kmsg.ListGroupsResponse](t, node, req)
		t.mustCode("ListGroups", resp.ErrorCode, codeNone)
		for _, g := range resp.Groups {
			if g.Group == group {
				return cmp.Or(g.GroupState, "listed") // v4 added the state
			}
		}
	}
	return ""
}
