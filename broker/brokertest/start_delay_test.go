package brokertest_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// Brokers that are starting do not answer each other's join requests. That costs one timeout, however many they are.
func TestAGrownClusterRestartsPromptly(t *testing.T) {
	for _, size := range []int32{4, 5, 7} {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 1, brokertest.Options{})
			for range size - 1 {
				c.Add(t)
			}
			time.Sleep(5 * time.Second)
			for node := range size {
				c.Crash(node+1, vfs.Killed, 0)
				c.Faults(node + 1).SetRules(vfs.Rule{Op: vfs.OpRead, Pattern: "*.log", Delay: time.Microsecond}) // all listen before any asks
			}
			began := time.Now()
			var all sync.WaitGroup
			for node := int32(1); node <= size; node++ {
				all.Go(func() {
					if node == 1 {
						time.Sleep(100 * time.Millisecond) // the others find the founder down
					}
					if err := c.Start(t.Context(), node); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			if took := time.Since(began); took > 1500*time.Millisecond {
				t.Errorf("%d brokers started in %v, want at most 1.5s", size, took)
			}
		})
	}
}

func TestSilentBootstrapServersHardlyDelayAJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 5, brokertest.Options{})
		for silent := int32(1); silent <= 2; silent++ {
			for node := int32(1); node <= 6; node++ {
				c.Network.Cut(brokertest.HostName(silent), brokertest.HostName(node))
				c.Network.Cut(brokertest.HostName(node), brokertest.HostName(silent))
			}
		}
		defer c.Network.HealAll()
		time.Sleep(5 * time.Second)
		began := time.Now()
		c.Add(t)
		if took := time.Since(began); took > 1500*time.Millisecond {
			t.Errorf("the broker joined after %v, want at most 1.5s", took)
		}
	})
}

// A starting broker waits for a partition without a majority, unless that keeps clients from the partitions that it leads.
func TestAStartingLeaderDoesNotWaitForOtherPartitions(t *testing.T) {
	for _, leads := range []bool{false, true} {
		inScene(t, 5, []int32{4, 5}, func(s *scene) {
			if leads {
				s.create(1, "led", 5)
			}
			s.Crash(4, vfs.Killed, 0)
			s.Crash(5, vfs.Killed, 0)
			began := time.Now()
			s.must(s.Start(s.Context(), 5))
			if took := time.Since(began); (took < time.Second) != leads {
				s.Errorf("leads a partition: %v; the start took %v", leads, took)
			}
		})
	}
}

// The second call must wait for the first one without stopping virtual time.
func TestConcurrentClosesOfABrokerWithASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 1, brokertest.Options{})
		c.Faults(1).SetRules(vfs.Rule{Op: vfs.OpSync, Delay: time.Second})
		began := time.Now()
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				if err := c.Servers[0].Broker.Close(t.Context()); err != nil || time.Since(began) < time.Second {
					t.Errorf("Close returned %v after %v, want nil after the last sync", err, time.Since(began))
				}
			})
		}
		all.Wait()
	})
}
