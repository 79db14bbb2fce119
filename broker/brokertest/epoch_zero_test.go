package brokertest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A program that commits an offset without setting its leader epoch commits epoch 0. The next consumer begins at that offset.
func TestAnOffsetWithLeaderEpochZeroIsKept(t *testing.T) {
	t.Parallel()
	inScene(t, 1, []int32{1}, func(s *scene) {
		for i := range 10 {
			s.write(fmt.Sprint("order-", i), 1)
		}
		offsets := kadm.Offsets{"t": {0: {Topic: "t", At: 6}}}
		s.must(kadm.NewClient(clusterClient(s.T, s.Cluster)).CommitAllOffsets(s.Context(), "g", offsets))
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		fetches := clusterClient(s.T, s.Cluster, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")).PollFetches(ctx)
		s.must(fetches.Err())
		if first := fetches.Records()[0].Offset; first != 6 {
			s.Errorf("the consumer begins at offset %d, want 6", first)
		}
	})
}

// Epoch 0 ends with the records of the first leader, as in Kafka. Leaders and followers judge a Fetch by that end.
func TestLeaderEpochZeroStandsForTheFirstRecords(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		s.write("second", 1)
		time.Sleep(3 * time.Second)
		s.wantEndOfEpochZero(1, 2)
		for _, node := range []int32{1, 2} {
			s.wantFetchAfterEpochZero(node, 1, "[1=second]")
			s.wantFetchAfterEpochZero(node, 2, "[]")
		}
		s.wantFetchAfterEpochZero(1, 3, "diverging")
		s.wantFetchAfterEpochZero(2, 3, backToLeader)

		s.deleteRecords(clusterClient(s.T, s.Cluster), 1)
		s.wantEndOfEpochZero(1, 2)
		s.wantFetchAfterEpochZero(1, 0, "OFFSET_OUT_OF_RANGE")

		s.move(true, 2, 1, 3)
		s.elect("t")
		s.write("third", 2)
		s.wantEndOfEpochZero(2, 2)
		s.wantFetchAfterEpochZero(2, 2, "[2=third]")
		s.wantFetchAfterEpochZero(2, 3, "diverging")
	})
}

func TestLeaderEpochZeroOfAnEmptyPartition(t *testing.T) {
	t.Parallel()
	inScene(t, 1, []int32{1}, func(s *scene) {
		s.wantEndOfEpochZero(1, 0)
		s.wantFetchAfterEpochZero(1, 0, "[]")
		s.wantFetchAfterEpochZero(1, 1, "diverging")
	})
}

func (s *scene) wantEndOfEpochZero(node int32, want int64) {
	s.Helper()
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}},
	}
	resp, err := s.ask(node, req)
	s.must(err)
	got := resp.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
	s.must(kerr.ErrorForCode(got.ErrorCode))
	if got.LeaderEpoch != 0 || got.EndOffset != want {
		s.Errorf("at broker %d, epoch %d ends at %d, want 0 at %d", node, got.LeaderEpoch, got.EndOffset, want)
	}
}

// wantFetchAfterEpochZero fetches from a broker in its own rack, with 0 as the last fetched epoch.
func (s *scene) wantFetchAfterEpochZero(node int32, offset int64, want string) {
	s.Helper()
	call := fetchCall{rack: string('a' + node - 1), offset: offset, wait: time.Second}
	req := s.fetchRequest(call)
	req.Topics[0].Partitions[0].LastFetchedEpoch = 0
	resp, err := req.RequestWith(s.Context(), s.connect(node, 0))
	s.must(err)
	if got := describeFetch(resp, call); got != want {
		s.Errorf("fetch of offset %d at broker %d: %s, want %s", offset, node, got, want)
	}
}
