package brokertest_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// One of three replicas loses power soon after the partition grew from one replica while a producer wrote. It must not
// revert to the configuration in which it was the only voter.
func TestGrownPartitionSurvivesAPowerFailure(t *testing.T) {
	inScene(t, 3, []int32{1}, func(s *scene) {
		s.write("old", 1)
		s.Network.Slow(brokertest.HostName(1), brokertest.HostName(2), 20*time.Millisecond) // so that the move takes a moment
		s.Network.Slow(brokertest.HostName(1), brokertest.HostName(3), 20*time.Millisecond)
		s.move(false, 1, 2, 3)
		for range 100 {
			_ = s.produce(1, "x")
			time.Sleep(10 * time.Millisecond)
		}
		s.move(true, 1, 2, 3)
		s.acked = nil // only to keep the message short
		s.write("on three brokers", 1)
		s.Crash(1, vfs.Lost, 1)
		s.write("while 1 is down", 2, 3)
		s.must(s.Start(s.Context(), 1))
		s.offer("after its start", 1, 2, 3)
		s.judge()
	})
}

// lagging writes a record to brokers 1 and 2 while 3 is down, then stops 2, kills 1 and starts 3. Brokers 4 and 5 keep
// the metadata available.
func lagging(s *scene) {
	s.write("on all", 1)
	time.Sleep(3 * time.Second)
	s.must(s.Stop(3))
	s.write("on 1 and 2", 1)
	s.must(s.Stop(2))
	s.Crash(1, vfs.Killed, 1)
	s.must(s.Start(s.Context(), 3))
}

// An operator removes the directory of one damaged partition, as is common with Kafka. The replica's term and vote remain.
func TestReplicaWithoutItsDirectoryDoesNotVote(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		lagging(s)
		s.must(s.Faults(2).RemoveAll(s.partitionDir()))
		s.must(s.Start(s.Context(), 2))
		s.offer("later", 2, 3)
		s.judge()
	})
}

// On a new disk, the first attempt to create the directory fails. The second must not treat the partition as new.
func TestReplicaOnANewDiskDoesNotVoteAfterAFailedOpen(t *testing.T) {
	for _, fails := range []bool{false, true} {
		t.Run(fmt.Sprint(fails), func(t *testing.T) {
			inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
				lagging(s)
				s.Wipe(2)
				if fails {
					s.Faults(2).SetRules(vfs.Rule{Pattern: hex.EncodeToString(s.id[:]) + "-0", Error: vfs.EIO})
				}
				s.must(s.Start(s.Context(), 2))
				s.Faults(2).SetRules()
				s.offer("later", 2, 3)
				s.judge()
			})
		})
	}
}

// A broker with a new disk reaches only a leader that the others have replaced.
func TestReplicaOnANewDiskRefusesADeposedLeader(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		s.write("on all", 1)
		time.Sleep(3 * time.Second)
		s.link(s.Network.Cut, 1)
		lead := s.write("on 2 and 3", 2, 3)
		wiped := 5 - lead
		s.Crash(lead, vfs.Killed, 1)
		s.Crash(wiped, vfs.Killed, 1)
		s.Wipe(wiped)
		s.link(s.Network.Heal, 1)
		s.must(s.Start(s.Context(), wiped))
		s.offer("by the deposed leader", 1)
		time.Sleep(5 * time.Second)
		s.restart(1)
		s.offer("after its restart", 1, wiped)
		s.judge()
	})
}

// Two brokers lose power. The third has every record, and starts ten seconds after them.
func TestPowerFailureWaitsForTheCompleteLog(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		s.write("on all", 1)
		time.Sleep(3 * time.Second)
		s.Crash(2, vfs.Lost, 1)
		s.Crash(3, vfs.Lost, 1)
		s.must(s.Stop(1))
		var both sync.WaitGroup
		both.Go(func() { _ = s.Start(s.Context(), 2) })
		both.Go(func() { _ = s.Start(s.Context(), 3) })
		both.Wait()
		time.Sleep(10 * time.Second)
		s.judge()
	})
}

// Broker 2 runs but cannot write its replica. kafka-topics --describe must show that, whichever broker it queries.
func TestEveryBrokerDescribesTheLeadersInSyncReplicas(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.ENOSPC})
		s.write("without 2", 1)
		time.Sleep(time.Minute)
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "t"}}
		resp, err := s.ask(3, req)
		s.must(err)
		if isr := resp.(*kmsg.DescribeTopicPartitionsResponse).Topics[0].Partitions[0].ISR; !slices.Equal(isr, []int32{1, 3}) {
			s.Errorf("broker 3 says that %v are in sync, want [1 3]", isr)
		}
		s.Faults(2).SetRules()
	})
}
