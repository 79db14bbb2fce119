package brokertest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// logread.Records and logread.Batches fail with NOT_LEADER_OR_FOLLOWER at a former leader, and succeed once it leads
// again. The commands wait, why and save treat the end of a response as the end of the log, so a follower must not
// serve them.
func TestLogreadDoesNotReadFromAFormerLeader(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		client := clusterClient(s.T, s.Cluster)
		topics, err := kadm.NewClient(client).ListTopics(s.Context(), "t")
		s.must(err)
		read := func() (records, batches error) {
			_, records = logread.Records(s.Context(), client, topics["t"], 0, 0, func(*kgo.Record) error { return nil })
			_, batches = logread.Batches(s.Context(), client, topics["t"], 0, 0, func(record.Batch) error { return nil })
			return records, batches
		}
		s.restart(1)
		s.write("second", 2, 3)
		s.wantFetch(1, fetchCall{}, "[0=first 1=second]")
		if records, batches := read(); !errors.Is(records, kerr.NotLeaderForPartition) || !errors.Is(batches, kerr.NotLeaderForPartition) {
			s.Errorf("at the former leader: %v and %v, want NOT_LEADER_OR_FOLLOWER", records, batches)
		}
		_, err = kadm.NewClient(client).ElectLeaders(s.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
		s.must(err)
		s.write("third", 1)
		if err := errors.Join(read()); err != nil {
			s.Errorf("once it leads again, in a newer epoch: %v", err)
		}
	})
}

// isFetching reports whether broker 1 sees that the only member of group is fetching. If it does not, the call takes 5 s.
func (s *scene) isFetching(group string) bool {
	began := time.Now()
	s.must(s.Servers[0].WaitForMembers(s.Context(), group, 1))
	return time.Since(began) < 5*time.Second
}

// WaitForMembers counts a consumer that fetches from a follower as one fetching member: its group is ready, but another
// group, whose member has the same client id and does not fetch, is not.
func TestMemberAtAFollowerCountsOnce(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		idle := clusterClient(s.T, s.Cluster, kgo.ConsumerGroup("idle"), kgo.ConsumeTopics("t"))
		idle.PauseFetchTopics("t")
		time.Sleep(5 * time.Second)
		clusterClient(s.T, s.Cluster, kgo.ConsumerGroup("near"), kgo.ConsumeTopics("t"), kgo.Rack("b"),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		if s.isFetching("idle") {
			s.Error("a member that does not fetch is ready, because the other one has fetched from two brokers")
		}
		idle.Close()
		if !s.isFetching("near") {
			s.Error("the fetches at the follower do not count")
		}
		if got, want := s.readerEvents(), []string{"1 redirected 2", "2 follower 2"}; !slices.Equal(got, want) {
			s.Errorf("events %q, want %q", got, want)
		}
	})
}

func TestEventsReportWhenAReaderLeaves(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		s.create(1, "other", 2, 1, 3)
		client := clusterClient(s.T, s.Cluster, kgo.ConsumeTopics("t", "other"), kgo.Rack("b"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		var want []string
		for _, step := range []struct {
			do     func()
			events []string
		}{
			{func() {}, []string{"1 redirected 2", "2 follower 2", "2 leader 2"}},
			{func() { client.PauseFetchTopics("t") }, []string{"2 left -1"}},
			{client.Close, []string{"2 left -1"}},
		} {
			step.do()
			time.Sleep(time.Minute)
			want = append(want, step.events...)
			if got := slices.Sorted(slices.Values(s.readerEvents())); !slices.Equal(got, want) {
				s.Fatalf("events %q, want %q", got, want)
			}
		}
	})
}

func TestReaderEventsAreLimited(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		follower := s.connect(2, 0)
		for i := range int64(2200) { // each response differs from the one before
			_, err := s.fetchRequest(fetchCall{offset: 1 + i%2}).RequestWith(s.Context(), follower)
			s.must(err)
			if i == 2099 {
				time.Sleep(time.Second)
			}
		}
		if got := len(s.readerEvents()); got != 2*1010 {
			s.Errorf("%d events, want 1,000 readings at once and 10 in the next second, each with its end", got)
		}
	})
}

func TestConsumerWithoutARackCausesNoReaderEvents(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		consumer := s.startConsumer("")
		s.wantRead(consumer, time.Minute, "first")
		if got := fmt.Sprint(s.readerEvents()); got != "[]" {
			s.Errorf("events %s, want none", got)
		}
	})
}
