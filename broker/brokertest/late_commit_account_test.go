package brokertest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/explain"
)

// explanation returns what a test prints that fails now, and the problems that oncelog why lists.
func (s *scene) explanation() (brief, why string) {
	s.Helper()
	events, reach := s.Servers[0].Events(), []kgo.Opt{kgo.SeedBrokers(s.Addresses()...), kgo.Dialer(s.Network.Dial)}
	summary, err := explain.SummarizeRing(s.Context(), reach, events, explain.Query{})
	s.must(err)
	var text strings.Builder
	s.must(summary.Write(&text, 10))
	return explain.Brief(summary, false), text.String()
}

func (s *scene) wantPhrases(text string, phrases ...string) {
	s.Helper()
	for _, phrase := range phrases {
		if wanted, forbidden := strings.CutPrefix(phrase, "!"); strings.Contains(text, wanted) == forbidden {
			s.Errorf("want %q:\n%s", phrase, text)
		}
	}
}

const storedLate = "was stored late, after the client had got the error COORDINATOR_NOT_AVAILABLE"

func TestACommitThatIsStoredLateCountsAsStored(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		time.Sleep(time.Second) // or else a follower could still be writing the previous commit
		s.hangFollowers(commitTimeout + 2*time.Second)
		s.wantCommit(s.sendCommits(group, 2), kerr.CoordinatorNotAvailable)
		time.Sleep(10 * time.Second)
		brief, why := s.explanation()
		s.wantPhrases(brief, "committed offsets 1, 2", storedLate, "!rejected", "!REQUEST_TIMED_OUT")
		s.wantPhrases(why, "was stored late", "committed offset 2 for t-0", "!recovered")
	})
}

func TestACommitThatTimedOutIsNotCalledRejected(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		s.link(s.Network.Cut, 1)
		s.wantCommit(s.sendCommits(group, 2), kerr.CoordinatorNotAvailable)
		time.Sleep(10 * time.Second)
		s.Network.HealAll()
		time.Sleep(10 * time.Second)
		brief, _ := s.explanation()
		s.wantPhrases(brief, "committed offset 1", "got the error COORDINATOR_NOT_AVAILABLE, and may still take effect", "!stored late")
	})
}

func TestATransactionalCommitThatIsStoredLateCountsAsStored(t *testing.T) {
	atCoordinator(t, func(s *scene, group string) {
		client, ctx, end := s.survivorsClient()
		defer end()
		id := "pay"
		producer, err := (&kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}).
			RequestWith(ctx, client)
		s.must(err)
		s.must(kerr.ErrorForCode(producer.ErrorCode))
		commit := func(offset int64) error {
			partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}
			response, err := s.ask(1, &kmsg.TxnOffsetCommitRequest{
				TransactionalID: id, Group: group, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", TopicID: s.id, Partitions: partitions}},
			})
			s.must(err)
			return kerr.ErrorForCode(response.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		}
		s.must(commit(2))
		time.Sleep(time.Second) // or else a follower could still be writing the previous commit
		s.hangFollowers(commitTimeout + 2*time.Second)
		if err := commit(3); err != kerr.CoordinatorNotAvailable {
			s.Fatalf("the commit has the result %v", err)
		}
		time.Sleep(10 * time.Second)
		brief, _ := s.explanation()
		s.wantPhrases(brief, "committed offsets 1, 2 (pending), 3 (pending)", storedLate, "!rejected")
	})
}
