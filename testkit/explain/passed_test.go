package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s *stage) deleteGroup(name string) {
	_, err := kadm.NewClient(s.client("admin")).DeleteGroup(s.t.Context(), name)
	s.must(err)
}

// In each case, the first member of a new group has been sent the offsets 0 and 1, and the next one begins at the end.
func TestWhichRecordsArePassedWithoutACommit(t *testing.T) {
	next := func(s *stage) *consumer { return s.consume("g", "kgo", atEnd) }
	for name, c := range map[string]struct {
		do       func(*stage, *consumer)
		isPassed bool
	}{
		"a restart": {func(s *stage, c *consumer) { c.Close(); next(s) }, true},
		"a crash":   {func(s *stage, c *consumer) { c.disconnect(true); next(s) }, true},

		"retries and a restart": {func(s *stage, c *consumer) {
			for range 4 {
				c.seek(0)
			}
			c.Close()
			next(s)
		}, true},
		"deleted records": {func(s *stage, c *consumer) { c.Close(); s.must(s.deleteBefore(2)); next(s) }, true},
		"a deleted group with one commit": {func(s *stage, c *consumer) {
			s.must(c.commitAt(1))
			c.Close()
			s.deleteGroup("g")
			next(s)
		}, true},

		"a commit":         {do: func(s *stage, c *consumer) { s.must(c.commit()); c.Close(); next(s) }},
		"a new connection": {do: func(s *stage, c *consumer) { s.lookUp("kgo", "g"); c.disconnect(false) }},
		"sent again later": {do: func(s *stage, c *consumer) { c.Close(); next(s).Close(); s.consume("g", "kgo") }},
		"its own offsets": {do: func(s *stage, c *consumer) {
			c.Close()
			s.writeOne()
			own := s.startConsumer("g", "kgo", atEnd)
			time.Sleep(time.Second)
			own.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: 2}}})
			time.Sleep(10 * time.Second)
		}},
		"a deleted group": {do: func(s *stage, c *consumer) { s.must(c.commit()); c.Close(); s.deleteGroup("g"); next(s) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				first := next(s)
				s.writeOne()
				s.writeOne()
				c.do(s, first)
				_, text := s.summary(s.ring.Kept(), 5)
				var answer strings.Builder
				s.must(new(s.ask(1, true)).Write(&answer))
				for _, text := range []string{text, s.brief(), answer.String()} {
					if strings.Contains(text, "without a commit") != c.isPassed {
						t.Errorf("want passed records: %t, got:\n%s", c.isPassed, text)
					}
					wantNone(t, text, "ever sent", "stuck")
				}
				isAdvised := c.isPassed && !strings.Contains(name, "deleted")
				if above, _, _ := strings.Cut(s.brief(), "During this test:"); strings.Contains(above, "earliest") != isAdvised {
					t.Errorf("want the advice earliest above the account: %t, got:\n%s", isAdvised, s.brief())
				}
			})
		})
	}
}

// A consumer that joins again keeps its connection, so the broker sees consecutive fetches.
func TestAConsumerThatJoinsAgainPassesRecords(t *testing.T) {
	for name, c := range map[string]struct{ leaves, commits, looksUp, isPassed bool }{
		"as a new member":    {leaves: true, looksUp: true, isPassed: true},
		"as the same member": {looksUp: true, isPassed: true},
		"after a commit":     {commits: true, looksUp: true},
		"with its position":  {},
	} {
		for _, pause := range []time.Duration{0, 2 * time.Second} {
			t.Run(name+"/"+pause.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					fetch := func(offset int64) { tick(); s.sendValues(0, 1, "a", "b"); tick(); s.fetchAt("app", offset); tick() }
					member := s.join("g")
					generation := s.takePartition(member)
					s.lookUp("app", "g")
					fetch(0)
					if time.Sleep(pause); c.commits {
						commit := kmsg.NewPtrOffsetCommitRequest()
						commit.Group, commit.MemberID, commit.Generation = "g", member, generation
						commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 2}}}}
						s.must(kerr.ErrorForCode(ask[*kmsg.OffsetCommitResponse](s, "app", 1, commit).Topics[0].Partitions[0].ErrorCode))
					}
					if c.leaves {
						leave := kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
						s.must(kerr.ErrorForCode(ask[*kmsg.LeaveGroupResponse](s, "app", 1, &leave).ErrorCode))
						tick()
						member = s.join("g")
					}
					if s.takePartition(member); c.looksUp {
						s.lookUp("app", "g")
					}
					fetch(2)
					_, text := s.summary(s.ring.Kept(), 5)
					if strings.Contains(text, "offsets 0-1 were sent to group g, but passed") != c.isPassed || strings.Contains(text, "again") {
						t.Errorf("want passed records: %t, got:\n%s", c.isPassed, text)
					}
				})
			})
		}
	}
}

// takePartition lets the only member of the group g begin a generation, in which it has the test topic.
func (s *stage) takePartition(member string) (generation int32) {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.MemberID, join.ProtocolType = "g", member, "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 10_000, 10_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{topic}}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	generation = ask[*kmsg.JoinGroupResponse](s, "app", 1, join).Generation
	assigned := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: topic, Partitions: []int32{0}}}}
	request := kmsg.NewPtrSyncGroupRequest()
	request.Group, request.MemberID, request.Generation = "g", member, generation
	request.ProtocolType, request.Protocol = new("consumer"), new("range")
	request.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: member, MemberAssignment: assigned.AppendTo(nil)}}
	s.must(kerr.ErrorForCode(ask[*kmsg.SyncGroupResponse](s, "app", 1, request).ErrorCode))
	tick()
	return generation
}
