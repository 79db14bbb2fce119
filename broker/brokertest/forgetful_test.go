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
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// No acknowledged record is lost if a partition grows from one replica to three while a producer writes, and the
// original replica then loses power. That replica must not revert to the Raft configuration in which it was the only
// voter.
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

// lagging leaves broker 3 as the only running replica, and without an acknowledged record: it writes the record to
// brokers 1 and 2 while 3 is down, then stops 2, kills 1 and starts 3. Brokers 4 and 5 keep the metadata available.
func lagging(s *scene) {
	s.write("on all", 1)
	time.Sleep(3 * time.Second)
	s.must(s.Stop(3))
	s.write("on 1 and 2", 1)
	s.must(s.Stop(2))
	s.Crash(1, vfs.Killed, 1)
	s.must(s.Start(s.Context(), 3))
}

// A replica whose partition directory an operator has removed, as is common with Kafka, does not help to elect a
// lagging replica, so no acknowledged record is lost. Its Raft term and vote survive the removal.
func TestReplicaWithoutItsDirectoryDoesNotVote(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		lagging(s)
		s.must(s.Faults(2).RemoveAll(s.partitionDir()))
		s.must(s.Start(s.Context(), 2))
		s.offer("later", 2, 3)
		s.judge()
	})
}

// A replica on a new disk does not help to elect a lagging replica, so no acknowledged record is lost. That holds even
// if the first attempt to create its directory fails: the second must not treat the partition as new.
func TestReplicaOnANewDiskDoesNotVoteAfterAFailedOpen(t *testing.T) {
	for _, fails := range sweep.Slice(1, []bool{false, true}) {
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

// A replica on a new disk that reaches only a leader that the others have replaced does not give it a majority, so no
// acknowledged record is lost.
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

// No acknowledged record is lost if two of three brokers lose power and restart ten seconds before the third, which has
// every record.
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

// If a follower runs but cannot write its replica, DescribeTopicPartitions (kafka-topics --describe) leaves it out of
// the ISR, even at a broker that is not the leader.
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
