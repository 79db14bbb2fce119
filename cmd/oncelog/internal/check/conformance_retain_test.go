package check

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance"
)

// A moment reports whether a broker drops all offsets at a request or a response.
type moment func(message any) bool

// at returns the moment of the nth message of type M that is matches.
func at[M any](nth int, is func(M) bool) func() moment {
	return func() moment {
		seen := 0
		return func(message any) bool {
			if m, ok := message.(M); ok && is(m) {
				seen++
			}
			return seen >= nth
		}
	}
}

// dropsOffsets returns a bug that has no offsets from that moment on. Its run must have one case.
func dropsOffsets(reached moment) plantedBug {
	dropped := false
	return plantedBug{request: func(req kmsg.Request) bool {
		dropped = dropped || reached(req)
		if fetch, ok := req.(*kmsg.OffsetFetchRequest); ok && dropped {
			fetch.Groups[0].Group = "another"
		}
		return false
	}, response: func(resp kmsg.Response) { dropped = dropped || reached(resp) }}
}

func atJoin(nth int) func() moment {
	return at(nth, func(r *kmsg.JoinGroupResponse) bool { return r.ErrorCode == 0 })
}

func atLeave(nth int) func() moment {
	return at(nth, func(*kmsg.LeaveGroupRequest) bool { return true })
}

func atEpoch(nth int, epoch int32) func() moment {
	return at(nth, func(r *kmsg.ConsumerGroupHeartbeatRequest) bool { return r.MemberEpoch == epoch })
}

func atAssignment(nth, partitions int) func() moment {
	return at(nth, func(r *kmsg.ConsumerGroupHeartbeatResponse) bool {
		return r.Assignment != nil && len(r.Assignment.Topics) == 1 && len(r.Assignment.Topics[0].Partitions) == partitions
	})
}

var (
	atExpiry         = at(1, func(r *kmsg.DescribeGroupsResponse) bool { return r.Groups[0].State == "Empty" })
	atConsumerExpiry = at(1, func(r *kmsg.ConsumerGroupDescribeResponse) bool { return r.Groups[0].State == "Empty" })
	atRebalance      = at(1, func(r *kmsg.HeartbeatResponse) bool { return r.ErrorCode == kerr.RebalanceInProgress.Code })
	atResubscription = at(1, func(r *kmsg.ConsumerGroupHeartbeatRequest) bool {
		return r.MemberEpoch > 0 && r.SubscribedTopicNames != nil
	})
)

// droppedOffsets has the moments at which a broker can drop offsets, each with the first check that must fail.
var droppedOffsets = []struct {
	id, check string
	when      func() moment
}{
	{"group/retain/1", "after the session has expired", atExpiry},
	{"group/retain/1", "of the next classic member", atJoin(2)},
	{"group/retain/2", "after the session has expired", atExpiry},
	{"group/retain/3", "during a rebalance", atRebalance},
	{"group/retain/3", "after a second member has joined", atJoin(2)},
	{"group/retain/3", "after the member that committed them has left", atLeave(1)},
	{"group/retain/3", "after a change of the subscription", atJoin(5)},
	{"group/retain/3", "after the last member has left", atLeave(2)},
	{"group/retain/4", "after the restart", atJoin(2)},
	{"group/retain/4", "after the removal", atLeave(1)},
	{"group/retain/5", "after the session timeout", atJoin(3)},
	{"group/retain/5", "after the rebalance timeout", atJoin(4)},
	{"consumer/retain/1", "after the session of a dynamic member", atConsumerExpiry},
	{"consumer/retain/1", "of the next consumer", atEpoch(4, 0)},
	{"consumer/retain/2", "during a revocation", atAssignment(1, 1)},
	{"consumer/retain/2", "after the member that committed them has left", atEpoch(1, -1)},
	{"consumer/retain/2", "after a fenced member has rejoined", atEpoch(3, 0)},
	{"consumer/retain/2", "after a change of the subscription", atResubscription},
	{"consumer/retain/2", "after the last member has left", atEpoch(2, -1)},
	{"consumer/retain/3", "while the member is stopped", atEpoch(1, -2)},
	{"consumer/retain/3", "after the restart", atEpoch(2, 0)},
	{"consumer/retain/3", "after the member has left", atEpoch(1, -1)},
	{"consumer/retain/4", "after the rebalance timeout", atAssignment(2, 2)},
	{"consumer/retain/5", "of the next consumer", atEpoch(1, 0)},
	{"consumer/retain/5", "of the next classic member", atJoin(2)},
	{"consumer/retain/6", "after the upgrade", atEpoch(1, 0)},
	{"consumer/retain/6", "after the downgrade", atEpoch(1, -1)},
}

func TestDroppedOffsetsFailTheCheckOfTheirMoment(t *testing.T) {
	const sections = "group/retain consumer/retain"
	disruptedRun{}.want(t, conformance.Pass, "group/retain", "consumer/retain")
	planted := map[string]bool{}
	for _, drop := range droppedOffsets {
		planted[drop.id] = true
		report, err := disruptedRun{always: dropsOffsets(drop.when())}.run(t, drop.id)
		if err != nil {
			t.Fatal(err)
		}
		result := report.Results[0]
		first := slices.IndexFunc(result.Checks, func(c conformance.Check) bool { return !c.OK })
		if result.Verdict != conformance.Fail || result.Checks[first].What != "committed offsets "+drop.check {
			t.Errorf("want a failure %s:\n%s", drop.check, result.Text(nil))
		}
	}
	for _, c := range selectCases(t, sections) {
		if !planted[c.ID] {
			t.Errorf("droppedOffsets has no moment for %s", c.ID)
		}
	}
}

func TestSessionThatOutlastsItsCaseIsNoPass(t *testing.T) {
	for _, d := range []disruptedRun{
		{timeout: 30 * time.Second},
		{timeout: time.Hour, properties: map[string]string{"group.consumer.session.timeout.ms": "60000"}},
	} {
		wantText(t, d.want(t, conformance.Skip, "consumer/retain/1"), "needs sessions of consumers that expire")
	}
	short := map[string]string{"group.consumer.min.session.timeout.ms": "6000"}
	disruptedRun{timeout: 30 * time.Second, properties: short}.want(t, conformance.Pass, "consumer/retain/1")
}

func TestGroupThatOutlivesItsDeletionFails(t *testing.T) {
	const id = "group/delete/5"
	disruptedRun{}.want(t, conformance.Pass, id)
	keeps := requestBug(func(req *kmsg.DeleteGroupsRequest) { req.Groups[0] = "another" }).
		and(responseBug(func(resp *kmsg.DeleteGroupsResponse) { resp.Groups[0].ErrorCode = 0 }))
	text := disruptedRun{always: keeps}.want(t, conformance.Fail, id)
	for _, check := range []string{"ListGroups", "DescribeGroups", "DeleteGroups once more", "JoinGroup with the issued id"} {
		wantText(t, text, check)
	}
}

// ListGroups has no states before v4.
func TestDeletedGroupThatIsListedWithoutAStateFails(t *testing.T) {
	var deleted string
	lists := requestBug(func(req *kmsg.DeleteGroupsRequest) { deleted = req.Groups[0] }).
		and(responseBug(func(resp *kmsg.ListGroupsResponse) { resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: deleted}} }))
	wantText(t, disruptedRun{always: lists}.want(t, conformance.Fail, "group/delete/5"), "ListGroups")
}
