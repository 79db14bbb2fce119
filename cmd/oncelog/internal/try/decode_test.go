package try

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// The traffic recorder treats a ConsumerGroupHeartbeat with epoch 0 as a join, and remembers the member so that it can
// be removed when the program is killed. Later heartbeats count as idle polling.
func TestHeartbeatsOfTheNewProtocol(t *testing.T) {
	traffic := newTraffic()
	traffic.instances[1] = newInstance()
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID = "payments", "m-1"
	for epoch, joins := range map[int32]bool{0: true, 2: false} {
		r.MemberEpoch = epoch
		l := &story.Line{Program: 1, API: "ConsumerGroupHeartbeat", Group: r.Group, EmptyPoll: story.IsPoll("ConsumerGroupHeartbeat")}
		traffic.describeLocked(l, r, 1)
		if l.Joins != joins || l.EmptyPoll == joins {
			t.Errorf("epoch %d: joins %t, dull %t; want %t, %t", epoch, l.Joins, l.EmptyPoll, joins, !joins)
		}
	}
	if dead := traffic.forget(1); len(dead) != 1 || dead[0].id != "m-1" || dead[0].group != "payments" {
		t.Errorf("the members of the program are %+v, want m-1", dead)
	}
}

// takeUnaware returns, once, a group member whose first JoinGroup response was lost, but none whose client knows its
// member id. Such a client joins again as a new member, and the group would wait for the first one until its session
// times out, 30 s in kafka-go.
func TestAMemberThatNobodyKnowsToBeIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		named, answered string
		act             fault.Act
		want            int
	}{
		"the answer is lost":                      {"", "m-1", fault.LoseAnswer, 1},
		"the answer arrives":                      {"", "m-1", "", 0},
		"the answer is lost, but the id is known": {"m-1", "m-1", fault.LoseAnswer, 0},
	} {
		traffic := newTraffic()
		request := kmsg.NewPtrJoinGroupRequest()
		request.Group = "billing"
		request.MemberID = c.named
		response := kmsg.NewPtrJoinGroupResponse()
		response.MemberID = c.answered
		e := &fault.Event{Key: request.Key(), Groups: []string{"billing"}}
		var hit *fault.Hit
		if c.act != "" {
			hit = &fault.Hit{Act: c.act, Rule: fault.Rule{Act: c.act}}
		}
		traffic.observe(1, proxy.Message{Raw: kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)[4:], Event: e, Hit: hit})
		traffic.observe(1, proxy.Message{Raw: response.AppendTo([]byte{0, 0, 0, 1}), Event: e, Hit: hit, Answer: true})
		if got := traffic.takeUnaware(); len(got) != c.want {
			t.Errorf("%s: %+v are removed, want %d", name, got, c.want)
		}
		if again := traffic.takeUnaware(); len(again) > 0 {
			t.Errorf("%s: %+v are removed twice", name, again)
		}
	}
}
