package diagnosis_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// requestsOf returns the requests in which a member of billing names itself, by the protocol of its group.
func requestsOf(id string) map[string][]kmsg.Request {
	const group = "billing"
	commit := &kmsg.OffsetCommitRequest{Group: group, MemberID: id, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "orders", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
	}}
	txnCommit := &kmsg.TxnOffsetCommitRequest{Group: group, MemberID: id, Topics: []kmsg.TxnOffsetCommitRequestTopic{
		{Topic: "orders", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
	}}
	return map[string][]kmsg.Request{
		"classic": {
			commit, txnCommit, &kmsg.HeartbeatRequest{Group: group, MemberID: id}, &kmsg.JoinGroupRequest{Group: group, MemberID: id},
			&kmsg.SyncGroupRequest{Group: group, MemberID: id, GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: "other"}}},
			&kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: id}}},
		},
		"consumer": {
			commit, txnCommit, &kmsg.ConsumerGroupHeartbeatRequest{Group: group, MemberID: id},
			&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberID: &id}}},
		},
		"share": {&kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: id}},
	}
}

// reject lets a rule respond with code to a request of the client id first.
func (s stage) reject(request kmsg.Request, code string) {
	s.server.Fault(s.T, "error client=first idle=any code="+code+" api="+kmsg.NameForKey(request.Key()))
	_, err := s.client("first").SeedBrokers()[0].Request(s.Context(), request)
	s.must(err)
}

func (s stage) onlyMember() (id string) {
	group, err := progress.Describe(s.Context(), s.tool, "billing")
	s.must(err)
	return group.Members[0].ID
}

func TestAMemberThatARuleHasDismissedIsNotBlamed(t *testing.T) {
	for protocol, requests := range requestsOf("") {
		for i, request := range requests {
			withEvents(t, protocol+" "+kmsg.NameForKey(request.Key()), func(s stage) {
				s.join(protocol, "first").kill()
				synctest.Wait() // so that the rule does not hit its last heartbeat
				s.reject(requestsOf(s.onlyMember())[protocol][i], "UNKNOWN_MEMBER_ID")
				time.Sleep(time.Second) // the broker notices the closed connections
				s.want("!member first", "!without leaving")
				s.join(protocol, "second")
				s.want("!member first", "!session timeout", "!close the consumer")
			})
		}
	}
}

// The Java client and librdkafka keep their connections, and join again with a new id.
func TestAMemberThatKeepsLeavingIsBlamedOnlyWithoutARule(t *testing.T) {
	for want, byRule := range map[string]bool{"!left the group": true, "left the group 3 times": false} {
		withEvents(t, want, func(s stage) {
			client := s.client("first", kgo.ConnIdleTimeout(10*time.Minute))
			for range 3 {
				m := member{stage: s, client: client}
				m.enter("orders")
				if requests := requestsOf(m.id)["classic"]; byRule {
					s.reject(requests[2], "UNKNOWN_MEMBER_ID")
				} else {
					_, err := client.Request(s.Context(), requests[5])
					s.must(err)
				}
				time.Sleep(2 * time.Second)
			}
			s.want(want)
		})
	}
}

func TestADismissalHidesNoCrash(t *testing.T) {
	for name, before := range map[string]func(stage, client){
		"of another member with the client id": func(s stage, _ client) { s.reject(requestsOf("other")["classic"][0], "UNKNOWN_MEMBER_ID") },
		"with another code": func(s stage, _ client) {
			s.reject(requestsOf(s.onlyMember())["classic"][0], "ILLEGAL_GENERATION")
		},
	} {
		withEvents(t, name, func(s stage) {
			first := s.join("classic", "first")
			before(s, first)
			first.kill()
			s.join("classic", "second")
			s.want("member first has closed its connection", "close the consumer", "!fault rule")
		})
	}
}
