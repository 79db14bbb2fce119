package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// The topics that a worker depends on.
var changedTopics = []string{"t", "__consumer_offsets", "__transaction_state"}

// A plannedChange is what an operator does to a healthy cluster of three brokers.
type plannedChange struct {
	from []int32 // the replicas of the topic before the change
	do   func(s *scene, topic string)
}

func moveTo(replicas ...int32) func(*scene, string) {
	return func(s *scene, topic string) { s.moveTopic(topic, replicas) }
}

var plannedChanges = map[string]plannedChange{
	"add replicas":       {[]int32{1}, moveTo(1, 2, 3)},
	"remove replicas":    {[]int32{1, 2, 3}, moveTo(1)},
	"remove the leader":  {[]int32{1, 2, 3}, moveTo(2, 3)},
	"move the only one":  {[]int32{1}, moveTo(2)},
	"replace a follower": {[]int32{1, 2}, moveTo(1, 3)},
	"elect the preferred leader": {[]int32{1, 2, 3}, func(s *scene, topic string) {
		s.moveTopic(topic, []int32{2, 1, 3})
		s.elect(topic)
	}},
	"drain and remove a broker": {[]int32{1, 2, 3}, func(s *scene, topic string) {
		drain(s.T, kadm.NewClient(clusterClient(s.T, s.Cluster)), 1, s.Add(s.T))
		s.must(s.Remove(s.Context(), 1))
	}},
}

// During a planned change, clients get only errors that they retry. So no transaction is aborted, no group rebalances, and each
// record is stored and read once. The clients are idempotent, or have transactions of TV1 or TV2, with each kind of group.
func TestAPlannedChangeIsInvisibleToClients(t *testing.T) {
	for name, change := range sweep.Map("add replicas", plannedChanges) {
		for _, topic := range changedTopics {
			t.Run(name+"/"+topic, func(t *testing.T) {
				inPlannedScene(t, topic, change.from, func(s *scene) {
					stop := s.startWorkers()
					<-time.After(100 * time.Millisecond)
					change.do(s, topic)
					<-time.After(100 * time.Millisecond)
					stop()
				})
			})
		}
	}
}

// inPlannedScene runs test on three brokers whose links and syncs take time, so that requests are in progress at each step of a
// change. topic has the given replicas, and the other topics of changedTopics are on the last broker.
func inPlannedScene(t *testing.T, topic string, replicas []int32, test func(s *scene)) {
	settings := map[string]string{"min.insync.replicas": "1", "transaction.state.log.min.isr": "1"}
	inSceneWith(t, settings, 3, []int32{3}, func(s *scene) {
		first := &worker{bareClient: s.newBareClient(), name: "first", txn: &tv1} // it creates the internal topics
		s.must(first.join())
		s.must(first.round(0))
		first.close()
		for _, other := range changedTopics {
			if other != topic {
				s.moveTopic(other, []int32{3})
			}
		}
		s.moveTopic(topic, replicas)
		s.elect(topic)
		for from := range int32(4) {
			for to := range int32(4) {
				s.Network.Slow(brokertest.HostName(from+1), brokertest.HostName(to+1), 5*time.Millisecond)
			}
		}
		for node := range int32(3) {
			s.Faults(node + 1).SetRules(vfs.Rule{Op: vfs.OpSync, Delay: time.Millisecond})
		}
		test(s)
	})
}

// moveTopic reassigns partition 0 of a topic, and waits until the move has ended.
func (s *scene) moveTopic(topic string, replicas []int32) {
	s.Helper()
	client := clusterClient(s.T, s.Cluster)
	defer client.Close()
	reassign(s.T, client, topic, map[int32][]int32{0: replicas})
}

// elect makes the preferred replica the leader of partition 0 of a topic.
func (s *scene) elect(topic string) {
	s.Helper()
	client := clusterClient(s.T, s.Cluster)
	defer client.Close()
	results, err := kadm.NewClient(client).ElectLeaders(s.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
	s.must(err)
	if err := results[topic][0].Err; !errors.Is(err, kerr.ElectionNotNeeded) {
		s.must(err)
	}
}

// startWorkers starts workers of every kind. stop ends them, and fails the test unless each has read all of its records once.
func (s *scene) startWorkers() (stop func()) {
	running, cancel := context.WithCancel(s.Context())
	var all []*worker
	var done sync.WaitGroup
	for _, txn := range []*txnVersions{nil, &tv1, &tv1Abortable, &tv2} {
		for i := range 4 {
			w := &worker{bareClient: s.newBareClient(), name: fmt.Sprint("worker ", len(all)), txn: txn, newProtocol: i%2 == 1}
			s.Cleanup(w.close)
			s.must(w.join())
			all = append(all, w)
		}
	}
	for i, w := range all {
		done.Go(func() {
			for n := 0; running.Err() == nil; n++ {
				<-time.After(time.Duration(1+i%4*7) * time.Millisecond) // they must not keep in step
				if err := w.round(n); err != nil {
					s.Errorf("%s with the versions %+v, round %d: %v", w.name, w.txn, n, err)
					return
				}
			}
		})
	}
	s.Cleanup(done.Wait)
	return func() {
		cancel()
		if done.Wait(); s.Failed() {
			return // a transaction is still open
		}
		<-time.After(time.Second) // for the last markers
		for _, w := range all {
			s.must(w.fetch())
			if len(w.written) == 0 || !slices.Equal(w.read, w.written) {
				s.Errorf("%s has written %v, and read %v", w.name, w.written, w.read)
			}
		}
	}
}
