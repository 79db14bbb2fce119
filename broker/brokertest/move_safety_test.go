package brokertest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/log/vfs"
)

// A reassignment does not delete a replica while the follower that is to remain is down. The partition accepts records
// meanwhile, and loses none.
func TestMoveWaitsForTheReplicasThatStay(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		s.write("on all", 1)
		s.must(s.Stop(2))
		s.write("on 1 and 3", 1)
		s.move(false, 1, 2)
		time.Sleep(10 * time.Second)
		if _, err := s.Faults(3).Stat(s.partitionDir()); err != nil {
			s.Errorf("the replica of broker 3 is deleted; %v is on broker 1 alone", s.acked[1])
		}
		if s.offer("after the move", 1) == 0 {
			s.Error("the partition takes no record any more")
		}
		s.must(s.Start(s.Context(), 2))
		s.move(true, 1, 2)
		s.judge()
	})
}

// No acknowledged record is lost if a partition is reassigned away and back while its old leader is cut off: that
// leader must not report the move back as complete. It races with Raft's next attempt to reach a follower, so the test
// runs twenty times. With -short, the seed selects one of these attempts.
func TestDeposedLeaderCannotEndAMove(t *testing.T) {
	const attempts = 20
	selected := testseed.Get(t) % attempts
	for attempt := range uint64(attempts) {
		if testing.Short() && attempt != selected {
			continue
		}
		t.Run(fmt.Sprint(attempt), func(t *testing.T) {
			inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
				s.write("on all", 1)
				s.link(s.Network.Cut, 1)
				s.write("on 2 and 3", 2, 3)
				s.move(true, 4)
				s.write("on 4", 4)
				s.move(false, 1, 2, 3) // it waits for broker 1
				s.must(s.Stop(4))
				time.Sleep(time.Duration(attempt) * time.Second)
				s.link(s.Network.Heal, 1)
				time.Sleep(10 * time.Second)
				s.judge()
				if _, err := s.Faults(4).Stat(s.partitionDir()); err != nil && s.Failed() {
					s.Errorf("broker 4 has deleted the only complete log")
				}
			})
		})
	}
}

// As in Kafka, a move to fewer replicas waits until all remaining replicas are in sync, not just a majority of them.
func TestShrinkWaitsForEveryReplicaThatStays(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3, 4}, func(s *scene) {
		s.write("on all", 1)
		s.must(s.Stop(2))
		s.write("without 2", 1)
		time.Sleep(3 * time.Second)
		s.move(false, 1, 2, 3)
		time.Sleep(10 * time.Second)
		if _, err := s.Faults(4).Stat(s.partitionDir()); err != nil {
			s.Errorf("the replica of broker 4 is deleted while broker 2 is down: %v", err)
		}
		s.must(s.Start(s.Context(), 2))
		s.move(true, 1, 2, 3)
		s.judge()
	})
}

// wantLeader asserts that one of nodes accepts a record within 30 s, and that no acknowledged record is lost.
func (s *scene) wantLeader(nodes ...int32) {
	s.Helper()
	if s.offer("later", nodes...) == 0 {
		s.Errorf("brokers %v run, and none leads after 30 s", nodes)
	}
	s.judge()
}

// A replica that was down during a reassignment, so that its log does not list the new replica, still takes part in an
// election with it when the leader dies. No record is lost.
func TestReplicaThatMissedAMoveVotes(t *testing.T) {
	inScene(t, 5, []int32{2, 1, 3}, func(s *scene) {
		s.write("on all", 2)
		s.must(s.Stop(3))
		s.move(true, 2, 4, 3)
		s.Crash(2, vfs.Killed, 1)
		s.must(s.Start(s.Context(), 3))
		s.wantLeader(3, 4)
	})
}

// A partition with two replicas, reassigned before or not, has a leader and all its records after one replica returns
// from two minutes of downtime with an empty disk.
func TestLeaderAfterOneOfTwoDisksIsReplaced(t *testing.T) {
	for _, moved := range []bool{false, true} {
		t.Run(fmt.Sprint(moved), func(t *testing.T) {
			inScene(t, 3, []int32{1, 2}, func(s *scene) {
				if moved {
					s.move(true, 1, 3)
					s.move(true, 1, 2)
				}
				s.write("on both", 1)
				s.must(s.Stop(2))
				s.Wipe(2)
				time.Sleep(2 * time.Minute)
				s.must(s.Start(s.Context(), 2))
				s.wantLeader(1, 2)
			})
		})
	}
}

// A partition elects a leader after all its replicas, whose logs were never synced, lose power when its first
// reassignment has begun but has not changed anything.
func TestPowerFailureAtTheStartOfTheFirstMove(t *testing.T) {
	for _, replicas := range [][]int32{{1}, {1, 2}} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			inScene(t, 5, replicas, func(s *scene) {
				s.must(s.Stop(5))
				s.move(false, 1, 2, 5) // it waits for broker 5
				time.Sleep(5 * time.Second)
				for _, node := range replicas {
					s.Crash(node, vfs.Lost, 1)
				}
				s.must(s.StartAll(s.Context()))
				s.wantLeader(1, 2, 5)
			})
		})
	}
}

// A partition with two replicas accepts records again after its follower loses power and restarts during a reassignment
// to a broker that is down and has never been a member.
func TestPowerFailureDuringAMoveToADeadBroker(t *testing.T) {
	inScene(t, 5, []int32{1, 2}, func(s *scene) {
		s.write("a", 1)
		s.must(s.Kill(3))
		s.move(false, 1, 3)
		time.Sleep(5 * time.Second)
		s.Crash(2, vfs.Lost, 1)
		s.must(s.Start(s.Context(), 2))
		time.Sleep(2 * time.Minute)
		s.write("b", 1, 2)
	})
}

// A leader that was cut off while its partition was reassigned helps to elect a new leader within 30 s when it returns
// and is needed for a majority. The voters that it knows no longer have a replica, so it cannot learn the newer term
// from them.
func TestDeposedLeaderDoesNotDelayAnElection(t *testing.T) {
	inScene(t, 5, []int32{1, 4, 5}, func(s *scene) {
		s.write("on all", 1)
		s.link(s.Network.Cut, 1)
		s.write("without 1", 4, 5)
		s.move(true, 3, 1, 2)
		leader := s.write("after the move", 2, 3)
		s.Crash(leader, vfs.Killed, 1)
		s.link(s.Network.Heal, 1)
		s.wantLeader(1, 5-leader)
	})
}

// A broker that is to get a replica in a stalled reassignment, and is not yet in the partition's Raft group, still
// names the leader in its Metadata response.
func TestNewReplicaNamesTheLeaderBeforeItIsAMember(t *testing.T) {
	inScene(t, 5, []int32{1}, func(s *scene) {
		s.write("old", 1)
		s.must(s.Kill(3))
		s.move(false, 2, 3)
		time.Sleep(5 * time.Second)
		if leader := metadataOf(s.T, s.Cluster, 2).Topics["t"].Partitions[0].Leader; leader != 1 {
			s.Errorf("broker 2 names the leader %d, want 1", leader)
		}
	})
}
