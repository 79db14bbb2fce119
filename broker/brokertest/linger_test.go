package brokertest_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

const (
	// busyGap is the longest time between two requests of a busy client to its coordinator, on a loaded machine.
	busyGap = 1200 * time.Millisecond
	// promptStop is the longest virtual time of a stop that waits for no client.
	promptStop = 100 * time.Millisecond
)

// inBackground calls stop in a goroutine. The function that it returns waits for that call, and returns how long it took.
func (s *scene) inBackground(stop func() error) (wait func() time.Duration) {
	began, done := time.Now(), make(chan error, 1)
	var took time.Duration
	go func() {
		err := stop()
		took = time.Since(began)
		done <- err
	}()
	return func() time.Duration {
		s.Helper()
		s.must(<-done)
		return took
	}
}

// connectClient opens a connection to node that the broker has accepted, and returns the function that closes it.
func (s *scene) connectClient(node int32) (disconnect func() error) {
	conn := s.dial(node)
	_, err := roundTrip(conn, new(kmsg.ApiVersionsRequest))
	s.must(err)
	return conn.Close
}

// beginStop begins to close node while a client is connected, and returns busyGap later. Unlike Stop, it leaves Servers as it is.
func (s *scene) beginStop(node int32) (wait func() time.Duration) {
	s.connectClient(node)
	wait = s.inBackground(s.Servers[node-1].Stop)
	time.Sleep(busyGap)
	return wait
}

func TestAStoppingBrokerRefersItsClientsToTheNewCoordinator(t *testing.T) {
	for _, k := range []coordinatorKind{ofGroups, ofTransactions} {
		t.Run(k.String(), func(t *testing.T) {
			inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
				old, err := k.find(s, 1)
				s.must(err)
				s.must(k.write(s, old))
				time.Sleep(time.Second) // the followers catch up
				wait := s.beginStop(old)
				if err := k.write(s, old); !errors.Is(err, kerr.NotCoordinator) {
					s.Errorf("the stopping coordinator responds with %v, want NOT_COORDINATOR", err)
				}
				next, err := k.find(s, old)
				s.must(err)
				s.must(k.write(s, next))
				if took := wait(); took > 3*time.Second {
					s.Errorf("the stop took %v", took)
				}
			})
		})
	}
}

func TestAStoppingBrokerGetsNoLeadershipBack(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		s.write("a", 1)
		time.Sleep(time.Second) // the followers catch up
		defer s.beginStop(1)()
		elect := &kmsg.ElectLeadersRequest{
			Version: 2, TimeoutMillis: 5000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
		}
		code := askAt[*kmsg.ElectLeadersResponse](s, 2, elect).Topics[0].Partitions[0].ErrorCode
		if code != kerr.PreferredLeaderNotAvailable.Code {
			s.Errorf("the election ends with %v, want PREFERRED_LEADER_NOT_AVAILABLE", kerr.ErrorForCode(code))
		}
		if err := s.produce(1, "b"); !errors.Is(err, kerr.NotLeaderForPartition) {
			s.Errorf("the stopping broker responds with %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

func TestAStoppingBrokerRespondsToTheOtherBrokers(t *testing.T) {
	inScene(t, 3, []int32{1}, func(s *scene) {
		defer s.beginStop(1)()
		for range 20 {
			began := time.Now()
			s.must(s.Servers[1].WaitReaches(s.Context(), 1))
			if took := time.Since(began); took > 0 {
				s.Fatalf("the call was repeated, and took %v", took)
			}
		}
	})
}

func TestAStopWaitsOnlyForClientsThatHaveAClusterToGoTo(t *testing.T) {
	stop := func(s *scene) error { return s.Stop(1) }
	for name, c := range map[string]struct {
		brokers   int
		down      []int32
		connected bool
		stop      func(*scene) error
		waits     bool
	}{
		"one of three":        {3, nil, true, stop, true},
		"the second of five":  {5, []int32{2}, true, stop, true},
		"without a client":    {3, nil, false, stop, false},
		"a single broker":     {1, nil, true, stop, false},
		"the second of three": {3, []int32{2}, true, stop, false},
		"the third of five":   {5, []int32{2, 3}, true, stop, false},
		"a kill":              {3, nil, true, func(s *scene) error { return s.Kill(1) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, c.brokers, []int32{1}, func(s *scene) {
				for _, node := range c.down {
					s.must(s.Kill(node))
				}
				time.Sleep(5 * time.Second) // the others notice that
				if c.connected {
					s.connectClient(1)
				}
				took := s.inBackground(func() error { return c.stop(s) })()
				if c.waits && took < busyGap || !c.waits && took > promptStop {
					s.Errorf("the stop took %v", took)
				}
			})
		})
	}
}

func TestAStopEndsItsWaitEarly(t *testing.T) {
	for _, clientLeaves := range []bool{true, false} { // otherwise a second broker begins to stop
		t.Run(fmt.Sprint("client leaves=", clientLeaves), func(t *testing.T) {
			inScene(t, 3, []int32{1}, func(s *scene) {
				time.Sleep(time.Second) // the followers catch up
				disconnect := s.connectClient(1)
				wait := s.inBackground(s.Servers[0].Stop)
				time.Sleep(promptStop)
				if clientLeaves {
					s.must(disconnect())
				} else {
					s.must(s.Stop(2))
				}
				if took := wait(); took < promptStop || took > 2*promptStop {
					s.Errorf("the stop took %v, want a little more than %v", took, promptStop)
				}
			})
		})
	}
}

func TestACleanupWaitsForNoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var began time.Time
		t.Cleanup(func() { // it runs after that of the cluster
			if took := time.Since(began); took > promptStop {
				t.Errorf("the cleanup took %v", took)
			}
		})
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		for _, address := range c.Addresses() {
			conn, err := c.Network.Dial(t.Context(), "tcp", address) // the broker closes it
			if err == nil {
				_, err = roundTrip(conn, new(kmsg.ApiVersionsRequest))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second) // the followers catch up
		began = time.Now()
	})
}
