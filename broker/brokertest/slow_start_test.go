package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// controllerAndLeader returns the controller and the leader of the partition, as node reports them.
func (s *scene) controllerAndLeader(node int32) (controller, leader int32) {
	s.Helper()
	resp, err := s.ask(node, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}})
	s.must(err)
	metadata := resp.(*kmsg.MetadataResponse)
	return metadata.ControllerID, metadata.Topics[0].Partitions[0].Leader
}

func TestBrokerWithASlowDiskRegistersOnceAndGetsProducerIDs(t *testing.T) {
	for _, delay := range []time.Duration{1500 * time.Millisecond, 20 * time.Second} {
		options := brokertest.Options{Features: map[string]int16{"transaction.version": 1}}
		inSceneOf(t, options, 3, []int32{1, 2, 3}, func(s *scene) {
			before := s.Servers[1].MetadataOffset()
			s.must(s.Kill(1))
			s.write("without 1", 2, 3)
			s.slowDisk(1, delay)
			defer s.Faults(1).SetRules()
			ctx, cancel := context.WithTimeout(s.Context(), 100*delay)
			defer cancel()
			s.must(s.Start(ctx, 1))
			for err := error(kerr.CoordinatorLoadInProgress); err != nil; {
				s.must(ctx.Err())
				resp, failed := s.ask(1, kmsg.NewPtrInitProducerIDRequest())
				s.must(failed)
				err = kerr.ErrorForCode(resp.(*kmsg.InitProducerIDResponse).ErrorCode)
			}
			if grown := s.Servers[1].MetadataOffset() - before; grown != 2 {
				s.Errorf("with %v: the metadata has grown by %d records, want a registration and a block of producer ids", delay, grown)
			}
		})
	}
}

// Broker 4 is the preferred leader, and its return restores the majority of the partition. Its links to the voters of the
// metadata break when it has caught up with them, so it opens its replica, but cannot register.
func TestBrokerThatHasNotRegisteredVotesButDoesNotLead(t *testing.T) {
	inWideScene(t, []int32{4, 5, 6}, func(s *scene, _ *journal) {
		s.write("first", 4)
		time.Sleep(5 * time.Second)
		s.must(errors.Join(s.Kill(4), s.Kill(6)))
		time.Sleep(5 * time.Second)
		s.Faults(4).SetRules(vfs.Rule{Op: vfs.OpOpen, Pattern: "*.log", Delay: 10 * time.Second, After: 1, Times: 1})
		started := make(chan error, 1)
		go func() { started <- s.Start(s.Context(), 4) }()
		time.Sleep(5 * time.Second)
		for voter := range int32(3) {
			s.Network.Cut(brokertest.HostName(4), brokertest.HostName(voter+1))
		}
		s.write("second", 5)
		time.Sleep(5 * time.Minute) // longer than Raft's own timers
		s.write("third", 5)
		if len(started) > 0 {
			s.Fatal("broker 4 has finished its start")
		}
		s.Network.HealAll()
		s.must(<-started)
		s.judge()
	})
}

func TestClusterStartsWithAllOrAMajorityOfItsBrokers(t *testing.T) {
	for _, nodes := range [][]int32{{1, 2, 3}, {1, 2}, {2, 3}} {
		inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
			s.write("before", 1)
			s.must(errors.Join(s.Kill(1), s.Kill(2), s.Kill(3)))
			began, started := time.Now(), make(chan error, len(nodes))
			for _, node := range nodes {
				go func() { started <- s.Start(s.Context(), node) }()
			}
			for range nodes {
				s.must(<-started)
			}
			if s.write("after", nodes...); time.Since(began) > 3*time.Second {
				s.Errorf("brokers %v acknowledged a record after %v, want at most 3 s", nodes, time.Since(began))
			}
			s.judge()
		})
	}
}

func TestPreferredElectionOfASlowBroker(t *testing.T) {
	for _, c := range []struct {
		delay, timeout time.Duration
		want           error
	}{
		{400 * time.Millisecond, 30 * time.Second, nil},
		{2 * time.Second, 30 * time.Second, nil},
		{4 * time.Second, 6 * time.Second, kerr.RequestTimedOut},
	} {
		t.Run(fmt.Sprint(c.delay), func(t *testing.T) {
			inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
				s.restart(1)
				s.slowDisk(1, c.delay)
				defer s.Faults(1).SetRules()
				s.slack = c.timeout
				began := time.Now()
				resp, err := s.ask(3, &kmsg.ElectLeadersRequest{
					TimeoutMillis: int32(c.timeout.Milliseconds()), Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
				})
				s.must(err)
				err = kerr.ErrorForCode(resp.(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode)
				if took := time.Since(began); err != c.want || took > c.timeout || err != nil && took < c.timeout {
					s.Errorf("got %v after %v, want %v", err, took, c.want)
				}
				if err != nil {
					time.Sleep(failoverBound(c.delay))
				}
				if _, leader := s.controllerAndLeader(1); leader != 1 {
					s.Errorf("broker %d leads, want 1", leader)
				}
			})
		})
	}
}

func TestAStoppingBrokerHandsOverPastASlowFollower(t *testing.T) {
	inScene(t, 5, []int32{1, 2, 3, 4, 5}, func(s *scene) {
		s.write("before", 1)
		time.Sleep(time.Second)
		s.slowDisk(2, 3*time.Second)
		defer s.Faults(2).SetRules()
		began := time.Now()
		s.must(s.Stop(1))
		took := time.Since(began)
		time.Sleep(500 * time.Millisecond) // the stop does not wait until the successor is ready
		if _, leader := s.controllerAndLeader(3); took > 3*time.Second || leader < 3 {
			s.Errorf("the stop took %v, and broker %d leads; want a healthy broker within 3 s", took, leader)
		}
	})
}

func TestAVoterThatCannotStoreAVoteCausesNoFurtherElections(t *testing.T) {
	inScene(t, 3, []int32{1, 3, 2}, func(s *scene) {
		s.write("before", 1)
		time.Sleep(time.Second)
		epoch := func() int32 {
			resp, err := s.ask(3, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}})
			s.must(err)
			return resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].LeaderEpoch
		}
		before := epoch()
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.ENOSPC})
		s.must(s.Kill(1))
		time.Sleep(time.Minute)
		s.Faults(2).SetRules()
		time.Sleep(10 * time.Second)
		if _, leader := s.controllerAndLeader(3); leader < 2 || epoch()-before > 6 {
			s.Errorf("broker %d leads after %d more terms, want a leader after at most three elections", leader, epoch()-before)
		}
	})
}

func TestOnlyAKilledBrokerCausesAWarning(t *testing.T) {
	var log journal
	inSceneOf(t, brokertest.Options{Logger: log.logger()}, 5, []int32{1, 2, 3}, func(s *scene) {
		s.write("before", 1)
		s.restart(5)
		if got := log.take(); got != "" {
			s.Errorf("a restart has logged:\n%s", got)
		}
		s.must(s.Kill(5))
		time.Sleep(2 * time.Second)
		if got := log.take(); strings.Count(got, "node is silent") != 4 {
			s.Errorf("a kill has logged:\n%swant a warning of each other broker", got)
		}
		for node := range int32(4) {
			s.must(s.Stop(node + 1))
			time.Sleep(100 * time.Millisecond)
		}
		if got := log.take(); got != "" {
			s.Errorf("the stop has logged:\n%s", got)
		}
	})
}
