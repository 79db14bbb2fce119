package group

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"
)

// A modelled is a group without a coordinator, driven by random requests, deadlines and append completions in any order.
type modelled struct {
	*rapid.T
	g      *group
	config Config
	now    time.Time

	stores []*pendingRecord // appends that transitions have requested, not yet completed
	joins  []*joining
	syncs  []*syncing
	known  []identity // all members that ever got an id; most are gone by now

	omitted map[int32]bool // the generations in which a leader has left a member out of its assignment
}

type identity struct {
	id         string
	instance   *string
	generation int32
}

type joining struct {
	wait     chan kmsg.JoinGroupResponse
	instance *string
}

type syncing struct {
	wait       chan kmsg.SyncGroupResponse
	generation int32
}

func (m *modelled) transition() transition {
	return transition{group: m.g, config: &m.config, now: m.now}
}

// did queues s, the record that a change of the group's state wants appended, for a later simulated append. It ignores nil.
func (m *modelled) did(s *pendingRecord) {
	if s != nil {
		m.stores = append(m.stores, s)
	}
}

// anyone draws the identity of a recent member of the group, or of an unknown one.
func (m *modelled) anyone() identity {
	if len(m.known) == 0 || rapid.IntRange(0, 9).Draw(m.T, "stranger") == 0 {
		return identity{id: "stranger", generation: m.g.generation}
	}
	newest := len(m.known) - 1
	return m.known[rapid.IntRange(max(0, newest-8), newest).Draw(m.T, "who")]
}

func (m *modelled) join(*rapid.T) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version = int16(rapid.SampledFrom([]int{1, 2, 4, 5, 7, 8, 9}).Draw(m.T, "version"))
	req.Group, req.ProtocolType = "g", "consumer"
	req.SessionTimeoutMillis = int32(rapid.IntRange(1, 20).Draw(m.T, "session")) * 1000
	req.RebalanceTimeoutMillis = int32(rapid.IntRange(0, 20).Draw(m.T, "rebalance")) * 1000
	switch rapid.IntRange(0, 3).Draw(m.T, "as") {
	case 0: // a new member
	case 1: // a static member, which may have lost its id
		req.InstanceID = new(rapid.SampledFrom([]string{"x", "y", "z"}).Draw(m.T, "instance"))
	default:
		who := m.anyone()
		req.MemberID, req.InstanceID = who.id, who.instance
	}
	lists := [][]string{{"range"}, {"range", "sticky"}, {"sticky", "range"}, {"sticky"}}
	metadata := subscription(rapid.SampledFrom([]string{"orders", "orders", "payments"}).Draw(m.T, "topic")) // it can change with each join
	for _, name := range rapid.SampledFrom(lists).Draw(m.T, "protocols") {
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: metadata})
	}
	j := &joining{make(chan kmsg.JoinGroupResponse, 1), req.InstanceID}
	m.joins = append(m.joins, j)
	m.did(m.transition().join(req, ClientInfo{ID: "c"}, j.wait))
}

func (m *modelled) sync(*rapid.T) {
	who := m.anyone()
	req := kmsg.NewPtrSyncGroupRequest()
	req.MemberID = who.id
	req.InstanceID = who.instance
	req.Generation = who.generation
	if who.id == m.g.leader {
		omitted := m.anyone().id // KafkaJS omits a member that gets no partition
		for id := range m.g.members {
			if id == omitted && rapid.Bool().Draw(m.T, "omits a member") {
				m.omitted[who.generation] = true
				continue
			}
			a := kmsg.NewSyncGroupRequestGroupAssignment()
			a.MemberID, a.MemberAssignment = id, fmt.Appendf(nil, "%d", who.generation)
			req.GroupAssignment = append(req.GroupAssignment, a)
		}
	}
	s := &syncing{make(chan kmsg.SyncGroupResponse, 1), who.generation}
	m.syncs = append(m.syncs, s)
	m.did(m.transition().sync(req, s.wait))
}

func (m *modelled) heartbeat(*rapid.T) {
	who := m.anyone()
	req := kmsg.NewPtrHeartbeatRequest()
	req.MemberID = who.id
	req.InstanceID = who.instance
	req.Generation = who.generation
	_ = m.transition().heartbeat(req)
}

func (m *modelled) leave(*rapid.T) {
	who := m.anyone()
	requested := kmsg.NewLeaveGroupRequestMember()
	requested.MemberID, requested.InstanceID = who.id, who.instance
	if who.instance != nil && rapid.Bool().Draw(m.T, "by instance alone") {
		requested.MemberID = ""
	}
	_, s := m.transition().leave([]kmsg.LeaveGroupRequestMember{requested})
	m.did(s)
}

func (m *modelled) pass(*rapid.T) {
	m.now = m.now.Add(time.Duration(rapid.IntRange(0, 8000).Draw(m.T, "ms")) * time.Millisecond)
	if !m.g.nextDeadline.IsZero() && !m.g.nextDeadline.After(m.now) {
		m.did(m.transition().handleDeadlines())
	}
}

// appended completes a random pending append of a group record, not necessarily the oldest, and sometimes with a
// simulated disk error.
func (m *modelled) appended(*rapid.T) {
	if len(m.stores) == 0 {
		return
	}
	i := rapid.IntRange(0, len(m.stores)-1).Draw(m.T, "which")
	var err error
	if rapid.IntRange(0, 3).Draw(m.T, "fails") == 0 {
		err = errors.New("disk")
	}
	m.finish(i, err)
}

func (m *modelled) finish(i int, err error) {
	s := m.stores[i]
	m.stores = append(m.stores[:i], m.stores[i+1:]...)
	if !m.transition().isOutdated(s) {
		m.transition().groupMetadata(s)
	}
	m.did(m.transition().recordAppended(s, err))
}

// check fails the test unless the classic group is consistent: its member indexes and counts, leader, protocol and
// deadlines must agree with its members and its state.
func (m *modelled) check(*rapid.T) {
	m.collect()
	g := m.g
	waiting := 0
	for id, member := range g.members {
		if member.id != id || member.isStatic() && g.static[*member.instanceID] != id {
			m.Fatalf("member %q is filed wrongly", id)
		}
		if member.join != nil {
			waiting++
		}
		if member.deadline.IsZero() && !member.isWaiting() {
			m.Fatalf("member %q waits for nothing and never expires", id)
		}
		m.noEarlier("session", member.deadline)
	}
	for id, pending := range g.pendingJoin {
		if g.members[id] != nil {
			m.Fatalf("%q is pending and a member", id)
		}
		m.noEarlier("pending join", pending.deadline)
	}
	m.noEarlier("sync", g.syncDeadline)
	m.noEarlier("rebalance", g.rebalance.deadline)
	for id := range g.pendingSync {
		if g.members[id] == nil {
			m.Fatalf("%q has to sync and is no member", id)
		}
	}
	switch {
	case waiting != g.joining:
		m.Fatalf("%d members wait in JoinGroup, counted %d", waiting, g.joining)
	case len(g.order) != len(g.members):
		m.Fatalf("%d members, %d in order", len(g.members), len(g.order))
	case (g.leader == "") != (len(g.members) == 0) || g.leader != "" && g.members[g.leader] == nil:
		m.Fatalf("leader %q of %d members", g.leader, len(g.members))
	case g.state == Empty && len(g.members) > 0:
		m.Fatalf("empty with %d members", len(g.members))
	case g.state == CompletingRebalance || g.state == Stable:
		if len(g.members) == 0 || g.protocol == nil || !g.allSupport(*g.protocol) {
			m.Fatalf("%v with %d members, protocol %v", g.state, len(g.members), g.protocol)
		}
	case g.state == PreparingRebalance && g.rebalance.deadline.IsZero():
		m.Fatalf("the join phase has no end")
	}
}

func (m *modelled) noEarlier(what string, deadline time.Time) {
	if !deadline.IsZero() && (m.g.nextDeadline.IsZero() || deadline.Before(m.g.nextDeadline)) {
		m.Fatalf("%s deadline %v comes before the timer at %v", what, deadline, m.g.nextDeadline)
	}
}

// collect receives the JoinGroup and SyncGroup responses that have arrived, and remembers the issued member ids. It
// fails the test if an assignment belongs to another generation.
func (m *modelled) collect() {
	var joins []*joining
	for _, j := range m.joins {
		select {
		case resp := <-j.wait:
			if resp.ErrorCode == 0 || resp.ErrorCode == kerr.MemberIDRequired.Code {
				m.known = append(m.known, identity{resp.MemberID, j.instance, resp.Generation})
			}
		default:
			joins = append(joins, j)
		}
	}
	m.joins = joins
	var syncs []*syncing
	for _, s := range m.syncs {
		select {
		case resp := <-s.wait:
			got := string(resp.MemberAssignment)
			omitted := got == "" && m.omitted[s.generation]
			if resp.ErrorCode == 0 && got != fmt.Sprint(s.generation) && !omitted {
				m.Fatalf("generation %d was given assignment %q", s.generation, got)
			}
		default:
			syncs = append(syncs, s)
		}
	}
	m.syncs = syncs
}

func TestAnyOrderOfEvents(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		config, err := Config{Topics: newTopics(), MaxSize: 4, Logger: slog.New(slog.DiscardHandler)}.withDefaults()
		if err != nil {
			rt.Fatal(err)
		}
		m := &modelled{T: rt, g: newGroup("g", 0), config: config, now: time.UnixMilli(0), omitted: map[int32]bool{}}
		rt.Repeat(map[string]func(*rapid.T){
			"join": m.join, "join again": m.join, "sync": m.sync, "sync again": m.sync, "heartbeat": m.heartbeat,
			"leave": m.leave, "pass": m.pass, "appended": m.appended, "": m.check,
		})
		// All clients go away. Every waiting request must get a response, and the group must become empty.
		for range 1000 {
			for len(m.stores) > 0 {
				m.finish(0, nil)
			}
			if m.g.nextDeadline.IsZero() {
				break
			}
			m.now = m.g.nextDeadline
			m.did(m.transition().handleDeadlines())
			m.check(rt)
		}
		m.collect()
		if m.g.state != Empty || len(m.g.pendingJoin)+len(m.joins)+len(m.syncs) > 0 {
			rt.Fatalf("in the end %v, %d pending, %d joins and %d syncs unanswered", m.g.state, len(m.g.pendingJoin), len(m.joins), len(m.syncs))
		}
	})
}
