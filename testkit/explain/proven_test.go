package explain_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/testkit/explain"
)

// brief returns what a test prints that fails now.
func (s *stage) brief() string {
	s.t.Helper()
	summary, _ := s.summary(s.ring.Kept(), 5)
	return explain.Brief(summary, false)
}

func wantOnlyTheAccount(t *testing.T, brief string) {
	t.Helper()
	hasAdvice := strings.Contains(brief, "\n  do ") || strings.Contains(brief, "is normal")
	if !strings.HasPrefix(brief, "During this test:\n") || hasAdvice {
		t.Errorf("want only the account:\n%s", brief)
	}
}

func (s *stage) deleteTopic(name string) {
	_, err := kadm.NewClient(s.client("admin")).DeleteTopics(s.t.Context(), name)
	s.must(err)
}

// lookUpTopic sends a Metadata request that does not create the topic.
func (s *stage) lookUpTopic(client, name string) {
	ask[*kmsg.MetadataResponse](s, client, 1, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
}

// deleteDuringAFetch deletes the topic while a fetch of the client c waits for records.
func (s *stage) deleteDuringAFetch() {
	s.writeOne()
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = 1, 1<<20
	fetch := kmsg.NewPtrFetchRequest()
	fetch.MaxWaitMillis, fetch.MinBytes = 5000, 1
	described, err := kadm.NewClient(s.client("c")).ListTopics(s.t.Context(), topic)
	s.must(err)
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: described[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	done, broker := make(chan error), s.client("c").Broker(1)
	go func() {
		_, err := broker.Request(s.t.Context(), fetch)
		done <- err
	}()
	tick()
	s.deleteTopic(topic)
	s.must(<-done)
}

func TestWhatIsNotProvenIsAtMostAFact(t *testing.T) {
	for name, test := range map[string]struct {
		play    func(*stage)
		fact    string
		entries int // of why
	}{
		"equal records from a new producer": {func(s *stage) {
			for range 2 {
				s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
				s.client("app").Close()
				delete(s.clients, "app")
				tick()
			}
		}, "2 records, written by app\n(end)", 1},
		"an offset that is one short": {func(s *stage) {
			s.writeSome(2)
			first := s.consume("g", "c")
			s.commitEach(first, 1)
			first.Close()
			s.consume("g", "c")
		}, "(1 of them again), committed offset 1", 0},
		"a kill": {func(s *stage) {
			s.writeOne()
			s.consume("g", "c").disconnect(true)
			s.consume("g", "c")
		}, "was sent to group g again: the group removed c after a timeout, before it committed\n", 1},
		"a recognized retry": {func(s *stage) {
			id, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(s.t.Context(), s.client("app"))
			s.must(err)
			for range 2 {
				s.must(s.send(sending{id: id.ProducerID}))
			}
		}, "1 record, written by app; idempotence kept 1 retried request from being stored again\n", 0},
		"a deletion hides a duplicate": {func(s *stage) {
			s.behindFaults("lose-response").play("a / a")
			s.deleteTopic(topic)
		}, "the records of orders cannot be compared, because the topic was deleted", 0},
		"a start at the end":  {func(s *stage) { s.writeOne(); s.consume("g", "c", atEnd) }, "no committed offset, and began at offset 1\n", 1},
		"an injected error":   {func(s *stage) { s.behindFaults("error code=INVALID_RECORD").play("a") }, "; records not stored", 1},
		"an open transaction": {func(s *stage) { s.openTransaction("young") }, "get no record from offset 0 on, even if it is committed\n", 0},
		"a restart waits for a killed member": {func(s *stage) {
			s.writeOne()
			s.consume("g", "killed", kgo.SessionTimeout(time.Minute)).disconnect(true)
			s.startConsumer("g", "second")
			tick()
		}, "the other members wait for it", 0},
		"the leave of a removed member": {func(s *stage) {
			s.consume("g", "c")
			leave := kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "gone"}}}
			ask[*kmsg.LeaveGroupResponse](s, "c", 1, &leave)
		}, "(assigned to group g)\n(end)", 0},
		"a deletion ends a fetch": {(*stage).deleteDuringAFetch, "1 record, written by app; the topic was deleted\n", 0},
		"the client asks again later": {func(s *stage) {
			s.deleteDuringAFetch()
			time.Sleep(2 * time.Second)
			s.lookUpTopic("c", topic)
		}, "the Metadata request of c for orders with UNKNOWN_TOPIC_OR_PARTITION", 1},
		"a consumer outlives its topic": {func(s *stage) {
			s.deleteTopic(topic)
			time.Sleep(2 * time.Second)
			fetch := kmsg.NewPtrFetchRequest()
			fetch.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
			client, err := kgo.NewClient(s.optionsFor("old", kgo.MaxVersions(kversion.V2_7_0()))...) // it names its topics
			s.must(err)
			defer client.Close()
			_, err = client.Broker(1).Request(s.t.Context(), fetch)
			s.must(err)
		}, "the Fetch request of old with UNKNOWN_TOPIC_OR_PARTITION", 1},
		"the deletion of a missing topic": {func(s *stage) { s.deleteTopic("unused") }, "DeleteTopics request of admin", 1},
		"a rejection without a rule": {func(s *stage) {
			_, err := kadm.NewClient(s.client("admin")).CreateTopics(s.t.Context(), 0, 1, nil, "none")
			s.must(err)
		}, "INVALID_PARTITIONS", 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				test.play(s)
				summary, text := s.summary(s.ring.Kept(), 5)
				brief := explain.Brief(summary, false)
				wantOnlyTheAccount(t, brief)
				if wantPhrases(t, brief+"(end)", test.fact); len(summary.Entries) != test.entries {
					t.Errorf("want %d entries:\n%s", test.entries, text)
				}
			})
		})
	}
}

func TestAProvenRejectionStandsAboveTheAccount(t *testing.T) {
	for advice, play := range map[string]func(*stage) error{
		"check the name":          func(s *stage) error { s.deleteDuringAFetch(); s.lookUpTopic("c", "ordrs"); return nil },
		"create the topic":        func(s *stage) error { s.deleteTopic(topic); return s.send(sending{id: -1, epoch: -1, first: -1}) },
		"raise max.message.bytes": func(s *stage) error { return s.send(sending{id: -1, value: strings.Repeat("a", 2<<20)}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			err := play(s)
			if above, _, _ := strings.Cut(s.brief(), "During this test:"); !strings.Contains(above, advice) {
				t.Errorf("after the error %v, want %q above the account:\n%s", err, advice, s.brief())
			}
		})
	}
}

func TestARepeatNamesTheRuleThatHasRemovedTheMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeOne()
		c := s.consume("g", "c")
		s.servers[0].Fault(t, "error api=OffsetCommit group=g idle=any code=UNKNOWN_MEMBER_ID")
		if err := c.commit(); !errors.Is(err, kerr.UnknownMemberID) {
			t.Fatalf("the commit ends with %v", err)
		}
		time.Sleep(10 * time.Second)
		_, text := s.summary(s.ring.Kept(), 5)
		for _, text := range []string{text, s.brief()} {
			wantPhrases(t, text, "was sent to group g again", "a fault rule removed c from the group")
			wantNone(t, text, "after a delivery", "max.poll.interval.ms")
		}
		wantOnlyTheAccount(t, s.brief())
		if lines := strings.Split(s.brief(), "\n"); !strings.Contains(lines[1], "was sent to group g again") {
			t.Errorf("the repeated delivery does not come first:\n%s", s.brief())
		}
	})
}
