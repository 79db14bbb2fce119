package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const byRule = "got UNKNOWN_MEMBER_ID from fault rule 1"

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
	s.server.Fault(s.T, "error client=first code="+code+" api="+kmsg.NameForKey(request.Key()))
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
				s.reject(requestsOf(s.onlyMember())[protocol][i], "UNKNOWN_MEMBER_ID")
				time.Sleep(time.Second) // the broker notices the closed connections
				s.want(byRule, "!without leaving")
				s.join(protocol, "second")
				s.want(byRule, "session timeout of 45 s", "!without leaving", "!close the consumer")
				time.Sleep(40 * time.Second)
				s.want("!member first", "!first timed out")
			})
		}
	}
}

// The Java client and librdkafka keep their connections, and join again with a new id.
func TestAMemberThatGivesUpItsIdIsBlamedOnlyWithoutARule(t *testing.T) {
	for name, dismissed := range map[string]bool{"with a rule": true, "without": false} {
		withEvents(t, name, func(s stage) {
			want := func(withRule, without string) {
				s.Helper()
				if dismissed {
					s.want(withRule, "!"+without)
				} else {
					s.want(without, "!fault rule")
				}
			}
			m := member{stage: s, client: s.client("first", kgo.ConnIdleTimeout(10*time.Minute))}
			m.enter("orders")
			m.fetch(1)
			if time.Sleep(2 * time.Second); dismissed {
				s.reject(requestsOf(m.id)["classic"][0], "UNKNOWN_MEMBER_ID")
			}
			s.join("classic", "second")
			want(byRule, "poll more often")
			time.Sleep(20 * time.Second)
			want("such as ILLEGAL_GENERATION", "paused in a debugger")
			time.Sleep(30 * time.Second)
			want("has records left", "the work blocks the heartbeats")
		})
	}
}

func TestADismissalHidesNoCrash(t *testing.T) {
	for name, before := range map[string]func(stage, client){
		"of another member with the client id": func(s stage, _ client) { s.reject(requestsOf("other")["classic"][0], "UNKNOWN_MEMBER_ID") },
		"with another code": func(s stage, _ client) {
			s.reject(requestsOf(s.onlyMember())["classic"][0], "ILLEGAL_GENERATION")
		},
		"after a commit": func(s stage, c client) {
			s.reject(requestsOf(s.onlyMember())["classic"][0], "UNKNOWN_MEMBER_ID")
			s.process(c, 1)
		},
		"after heartbeats": func(s stage, _ client) {
			s.reject(requestsOf(s.onlyMember())["classic"][0], "UNKNOWN_MEMBER_ID")
			time.Sleep(20 * time.Second)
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
