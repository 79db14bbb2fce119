package brokertest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
)

// The replicas on a full disk go offline and online again and again. Each time, they begin without a read lease, and are too
// far behind to get one.
func TestFetchAtAFollowerWaitsOnceForTheLeasesOfAllPartitions(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		const maxWait = 500 * time.Millisecond
		req := s.fetchRequest(fetchCall{rack: "b", wait: maxWait})
		template := req.Topics[0]
		req.Topics = nil
		for i := range 12 {
			name := fmt.Sprint("topic-", i)
			req.Topics = append(req.Topics,
				kmsg.FetchRequestTopic{Topic: name, TopicID: s.create(1, name, threeReplicas...), Partitions: template.Partitions})
		}
		producer, follower := clusterClient(s.T, s.Cluster), s.connect(2, 0)
		write := func() {
			for _, topic := range req.Topics {
				s.must(producer.ProduceSync(s.Context(), &kgo.Record{Topic: topic.Topic}).FirstErr())
			}
		}
		write()
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.ENOSPC})
		defer s.Faults(2).SetRules()
		write()
		refusals := 0
		for start := time.Now(); time.Since(start) < 20*time.Second; time.Sleep(70 * time.Millisecond) {
			began := time.Now()
			resp, err := req.RequestWith(s.Context(), follower)
			s.must(err)
			if took := time.Since(began); took > maxWait {
				s.Fatalf("a fetch took %v, want at most %v", took, maxWait)
			}
			if describeFetch(resp, fetchCall{}) == backToLeader {
				refusals++
			}
		}
		if refusals == 0 {
			s.Error("the follower has never sent the consumer to the leader")
		}
	})
}

func TestWaitForASilentFollowerCountsTowardsTheMaximumWaitOfAFetch(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		const maxWait = time.Second
		s.link(s.Network.Cut, 2)
		defer s.link(s.Network.Heal, 2)
		began := time.Now()
		s.wantFetch(1, fetchCall{rack: "b", offset: 1, wait: maxWait}, "[]")
		if took := time.Since(began); took != maxWait {
			s.Errorf("the fetch took %v, want %v", took, maxWait)
		}
	})
}
