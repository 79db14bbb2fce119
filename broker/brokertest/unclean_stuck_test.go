package brokertest_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// electUnclean requests an unclean election for the test partition, and returns the error that ElectLeaders reports for it.
func (s *scene) electUnclean() error {
	s.Helper()
	client := clusterClient(s.T, s.Cluster)
	defer client.Close()
	results, err := kadm.NewClient(client).ElectLeaders(s.Context(), kadm.ElectLiveReplica, kadm.TopicsSet{"t": {0: {}}})
	s.must(err)
	return results["t"][0].Err
}

// wantHeld asserts that broker node serves exactly the test partition's acknowledged records, ignoring those with the
// filler value "x".
func (s *scene) wantHeld(node int32) {
	s.Helper()
	held, err := s.read(node, 0)
	held = slices.DeleteFunc(held, func(r string) bool { return strings.HasSuffix(r, "=x") })
	if err != nil || !slices.Equal(held, s.acked) {
		s.Errorf("broker %d serves %v, %v; want %v", node, held, err, s.acked)
	}
}

// An unclean election, requested or automatic, recovers a partition of which one replica is intact, one has lost its
// data and the third never returns. The intact one may be the old leader or a follower.
func TestUncleanElectionWhenTooFewReplicasAreIntact(t *testing.T) {
	for _, intact := range sweep.Slice(0, []int32{1, 3}) {
		for _, automatic := range sweep.Slice(1, []bool{false, true}) {
			t.Run(fmt.Sprintf("intact %d, automatic %t", intact, automatic), func(t *testing.T) {
				inScene(t, 5, []int32{1, 2, 3}, func(s *scene) { recoverWithOneIntact(s, intact, automatic) })
			})
		}
	}
}

func recoverWithOneIntact(s *scene, intact int32, automatic bool) {
	enable := []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new(fmt.Sprint(automatic))}}
	_, err := kadm.NewClient(clusterClient(s.T, s.Cluster)).AlterTopicConfigs(s.Context(), enable, "t")
	s.must(err)
	s.write("on all", 1)
	time.Sleep(3 * time.Second)
	s.Crash(2, vfs.Lost, 1)
	s.Crash(4-intact, vfs.Killed, 1)
	s.must(s.Start(s.Context(), 2))
	if !automatic {
		if node := s.offer("x", 2, intact); node != 0 {
			s.Fatalf("broker %d acknowledges a record with one intact replica of three", node)
		}
		s.must(s.electUnclean())
	}
	time.Sleep(15 * time.Second)
	s.write("after the election", intact)
	s.wantHeld(intact)
	if err := s.electUnclean(); !errors.Is(err, kerr.ElectionNotNeeded) {
		s.Errorf("a second unclean election: %v, want ELECTION_NOT_NEEDED", err)
	}
}

// When the only replica of a reassigned partition gets a new disk, an unclean election fails while its broker is down,
// and afterward restarts the partition empty. The replica cannot know by itself that no other broker has the log.
func TestUncleanElectionWhenNoReplicaHasALog(t *testing.T) {
	inScene(t, 3, []int32{1}, func(s *scene) {
		s.write("lost with the disk", 1)
		s.move(true, 2)
		s.must(s.Stop(2))
		s.Wipe(2)
		if err := s.electUnclean(); !errors.Is(err, kerr.EligibleLeadersNotAvailable) {
			s.Errorf("an unclean election while the replica is down: %v, want ELIGIBLE_LEADERS_NOT_AVAILABLE", err)
		}
		s.must(s.Start(s.Context(), 2))
		s.must(s.electUnclean())
		s.acked = nil
		s.write("after the election", 2)
		s.wantHeld(2)
	})
}

// An unclean election that is requested during an ordinary failover gets ELECTION_NOT_NEEDED and discards nothing.
func TestUncleanElectionYieldsToACleanOne(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		s.write("on all", 1)
		s.link(s.Network.Cut, 1)
		time.Sleep(900 * time.Millisecond)
		if err := s.electUnclean(); !errors.Is(err, kerr.ElectionNotNeeded) {
			s.Errorf("an unclean election during a failover: %v, want ELECTION_NOT_NEEDED", err)
		}
		s.wantLeader(2, 3)
	})
}

// An unclean election makes a partition writable within 5 s when only the leader and one follower of four replicas are
// left, even though they are still in contact and a record awaits its commit.
func TestUncleanElectionWhenAFencedLeaderHasAFollower(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 4, 5}, func(s *scene) {
		s.write("on all", 1)
		s.link(s.Network.Cut, 4)
		s.link(s.Network.Cut, 5)
		client := clusterClient(s.T, s.Cluster, kgo.ProduceRequestTimeout(time.Minute), kgo.DisableIdempotentWrite())
		client.Produce(s.Context(), &kgo.Record{Topic: "t", Value: []byte("x")}, nil)
		time.Sleep(5 * time.Second)
		began := time.Now()
		s.must(s.electUnclean())
		s.write("after the election", 1)
		if took := time.Since(began); took > 5*time.Second {
			s.Errorf("the election took %v", took)
		}
	})
}

// An unclean election makes a reassigned partition writable when one of its two replicas never returns and the other
// has an empty disk.
func TestUncleanElectionWhenOnlyAnEmptyReplicaRuns(t *testing.T) {
	inSceneWith(t, map[string]string{"min.insync.replicas": "1"}, 5, []int32{1, 2}, func(s *scene) {
		s.write("a", 1)
		s.move(true, 2, 3)
		s.must(s.Stop(2))
		s.Wipe(2)
		s.must(s.Kill(3))
		s.must(s.Start(s.Context(), 2))
		time.Sleep(time.Minute)
		s.must(s.electUnclean())
		s.write("after the election", 2)
	})
}

// An unclean election fails with ELIGIBLE_LEADERS_NOT_AVAILABLE while the only replica with the data needs 600 ms to
// respond, rather than discard its log. Once it is fast again, the election succeeds and loses no record.
func TestUncleanElectionDiscardsNoLogUnseen(t *testing.T) {
	inScene(t, 5, []int32{5, 4, 3}, func(s *scene) {
		s.write("a", 5)
		s.must(s.Kill(3))
		s.must(s.Stop(4))
		s.Wipe(4)
		s.must(s.Start(s.Context(), 4))
		s.restart(5)
		slow := func(delay time.Duration) {
			for node := range int32(4) {
				s.Network.Slow(brokertest.HostName(5), brokertest.HostName(node+1), delay)
			}
		}
		slow(600 * time.Millisecond)
		time.Sleep(20 * time.Second)
		if err := s.electUnclean(); !errors.Is(err, kerr.EligibleLeadersNotAvailable) {
			s.Errorf("the election while broker 5 is slow: %v, want ELIGIBLE_LEADERS_NOT_AVAILABLE", err)
		}
		slow(0)
		time.Sleep(5 * time.Second)
		s.must(s.electUnclean())
		s.judge()
	})
}

// After an unclean election, a running replica that had lost power discards its log, copies the new leader's and
// rejoins the ISR, although the third replica never returns.
func TestRunningReplicaRejoinsAfterAnUncleanElection(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
		s.write("a", 1)
		s.must(s.Kill(3))
		s.Crash(2, vfs.Lost, 1)
		s.must(s.Start(s.Context(), 2))
		time.Sleep(10 * time.Second)
		s.must(s.electUnclean())
		time.Sleep(2 * time.Minute)
		s.write("b", 1)
		if isr := metadataOf(s.T, s.Cluster, 1).Topics["t"].Partitions[0].ISR; len(isr) != 2 {
			s.Errorf("in sync are %v, want [1 2]", isr)
		}
	})
}

// As in Kafka, an unclean election does not lower min.insync.replicas: the lone survivor rejects writes with
// NOT_ENOUGH_REPLICAS until a second replica returns.
func TestSurvivorAloneRefusesWritesThatNeedTwoReplicas(t *testing.T) {
	inSceneWith(t, map[string]string{"min.insync.replicas": "2"}, 5, []int32{1, 4, 5}, func(s *scene) {
		s.write("on all", 1)
		s.must(s.Kill(4))
		s.must(s.Kill(5))
		time.Sleep(5 * time.Second)
		s.must(s.electUnclean())
		time.Sleep(5 * time.Second)
		if err := s.produce(1, "on one"); !errors.Is(err, kerr.NotEnoughReplicas) {
			s.Errorf("a write with one replica: %v, want NOT_ENOUGH_REPLICAS", err)
		}
		s.must(s.Start(s.Context(), 4))
		s.wantLeader(1)
	})
}

// A cluster of three in which one broker never returns and another has an empty disk recovers with all its records by
// the steps in docs/guides/operating.md: copy the survivor's metadata log to the empty disk, and request an unclean election.
func TestMetadataContinuesFromACopy(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		s.write("on all", 1)
		time.Sleep(3 * time.Second)
		s.must(s.Kill(3))
		s.copyMetadata(1, 2)
		s.startWithin(time.Minute, 1, 2)
		s.must(s.electUnclean())
		s.write("after the election", 1)
		s.wantHeld(1)
	})
}

func (s *scene) copyFile(from, to int32, name string) {
	s.Helper()
	source, err := s.Faults(from).OpenFile(name, os.O_RDONLY, 0)
	s.must(err)
	size, err := source.Size()
	s.must(err)
	content, err := io.ReadAll(io.NewSectionReader(source, 0, size))
	s.must(errors.Join(err, source.Close()))
	target, err := s.Faults(to).OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	s.must(err)
	_, err = target.WriteAt(content, 0)
	s.must(errors.Join(err, target.Close()))
}
