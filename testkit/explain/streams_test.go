package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/explain"
)

func TestAReportForStreamsIsAboutTheUsersTopics(t *testing.T) {
	const changelog, repartition, thread = "sales-counts-changelog", "sales-counts-repartition", "s-StreamThread-1-"
	write := func(s *stage, client, topic string) {
		s.must(s.send(sending{client: client, topic: topic, id: -1, epoch: -1, first: -1}))
	}
	const plain = `During this test:
  topic orders  1 record, written by app
  group sales   was sent 1 record of orders, committed nothing, and is still connected
(end)`
	for name, test := range map[string]struct {
		play           func(*stage)
		selected, want string
	}{
		"ordinary work": {func(*stage) {}, "", plain},
		"lookups before the creation": {func(s *stage) {
			s.lookUpTopic(thread+"consumer", "sales-new-repartition")
			s.lookUpTopic("s-admin", "sales-new-changelog")
		}, "", plain},
		"a missing input":   {func(s *stage) { s.lookUpTopic(thread+"consumer", "prices-changelog") }, "", "create the topic"},
		"a named changelog": {func(*stage) {}, changelog, "topic " + changelog},
		"another writer":    {func(s *stage) { write(s, "app", changelog) }, "", "topic " + changelog},
		"another reader":    {func(s *stage) { s.consume("", "audit", kgo.ConsumeTopics(changelog)) }, "", "client audit"},
		"a restored input":  {func(s *stage) { s.consume("", "t-restore-consumer") }, "", "client t-restore-consumer"},
		"a plain service": {func(s *stage) {
			s.must(s.create("billing-audit-changelog"))
			s.consume("billing", "billing")
		}, "", "topic billing-audit-changelog"},
		"a rejected write": {func(s *stage) {
			if s.send(sending{client: thread + "producer", topic: changelog, id: -1, damage: true}) == nil {
				s.t.Error("a damaged batch was stored")
			}
		}, "", "topic " + changelog},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				s.must(s.create(changelog))
				s.must(s.create(repartition))
				s.writeOne()
				write(s, thread+"producer", changelog)
				s.consume("", "s-StateUpdater-1-restore-consumer", kgo.ConsumeTopics(changelog))
				s.startConsumer("sales", thread+"consumer", kgo.ConsumeTopics(topic, repartition))
				time.Sleep(4 * time.Second)
				test.play(s)
				q := queryOf(s.ring.Kept())
				q.Topic = test.selected
				summary, _ := s.summaryOf(q, 5)
				if got := explain.Brief(summary, false); !strings.Contains(got+"(end)", test.want) {
					t.Errorf("got\n%s\nwant\n%s", got, test.want)
				}
			})
		})
	}
}

func TestARejectedRequestComesBeforeTheCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeOne()
		s.consume("g", "c", atEnd)
		s.deleteTopic("unused")
		lines := strings.Split(strings.TrimSpace(s.brief()), "\n")
		wantPhrases(t, lines[1], "DeleteTopics request of admin")
		wantPhrases(t, lines[2], "topic orders")
		wantPhrases(t, lines[len(lines)-1], "began at offset 1")
	})
}

// joinAlone lets the client c begin a generation of the group g as a new member. It returns the request that assigns it orders-0.
func (s *stage) joinAlone() *kmsg.SyncGroupRequest {
	s.coordinator("c", 0, "g")
	join := kmsg.JoinGroupRequest{Group: "g", ProtocolType: "consumer", SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 300_000}
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "stream", Metadata: subscription.AppendTo(nil)}}
	join.MemberID = ask[*kmsg.JoinGroupResponse](s, "c", 1, &join).MemberID
	joined := ask[*kmsg.JoinGroupResponse](s, "c", 1, &join)
	s.must(kerr.ErrorForCode(joined.ErrorCode))
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}
	return &kmsg.SyncGroupRequest{
		Group: "g", Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}},
	}
}

func TestNoOtherMembersWaitForTheOnlyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.joinAlone()
		s.client("c").Close()
		tick()
		wantPhrases(t, s.brief(), "member c has closed its connection without leaving, and stays in the group until")
	})
}

// After a fence, Kafka Streams leaves, joins again, and goes on fetching on the same connection.
func TestAMemberThatLeftBeforeThePeriodIsNotCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		read := func() (member string) {
			request := s.joinAlone()
			s.must(kerr.ErrorForCode(ask[*kmsg.SyncGroupResponse](s, "c", 1, request).ErrorCode))
			tick()
			s.fetchAt("c", 0)
			tick()
			return request.MemberID
		}
		ask[*kmsg.LeaveGroupResponse](s, "c", 1, &kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: read()}}})
		read()
		since := time.Now()
		tick()
		s.fetchAt("c", 0)
		s.writeOne()
		wantPhrases(t, s.account(time.Time{}, s.ring.Kept()), "had 2 members")
		wantPhrases(t, s.account(since, s.ring.Kept()), "committed nothing, and is still connected")
	})
}
