package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

// impairments are the faults that keep a running broker from storing records.
var impairments = []string{"pause", "isolate", "slow-disk by=1h", "fail-disk", "fail-disk as=full"}

// writeLater writes to orders-0 in the background, and returns the channel of the result.
func writeLater(t *testing.T, client *kgo.Client, value string) <-chan error {
	done := make(chan error, 1)
	client.Produce(t.Context(), kgo.StringRecord(value), func(_ *kgo.Record, err error) { done <- err })
	return done
}

// wantBlocked checks that a write neither succeeds nor fails for a while.
func wantBlocked(t *testing.T, write <-chan error) {
	t.Helper()
	select {
	case err := <-write:
		t.Fatalf("the write returned %v during the fault", err)
	case <-time.After(300 * time.Millisecond):
	}
}

// statesOf returns the states that faults have given a broker, by its events.
func statesOf(c *brokertest.Cluster, node int32) (states []string) {
	for _, e := range c.Servers[0].Events().Kept() {
		if e.Kind == event.Broker && e.Node == node && slices.Contains([]string{"paused", "resumed", "isolated", "rejoined"}, e.State) {
			states = append(states, e.State)
		}
	}
	return states
}

func TestABrokerFaultBlocksAWriteUntilItEnds(t *testing.T) {
	states := map[string]string{"pause": "paused resumed", "isolate": "isolated rejoined"}
	for _, act := range impairments {
		inEachMode(t, act, func(t *testing.T, options brokertest.Options) {
			size := 1
			if act == "isolate" {
				size = 2 // neither has a majority without the other
			}
			c := brokertest.StartCluster(t, size, options)
			client := ordersClient(t, c.Servers[0], nil)
			mustSucceed(t, writeOrder(t, client, 0, "a"))
			leader := c.Servers[0].Leader(t.Context(), "orders", 0)
			end := addRule(t, c.Servers[0], act+" topic=orders")
			write := writeLater(t, client, "b")
			wantBlocked(t, write)
			wantHappened(t, end)
			mustSucceed(t, <-write)
			wantOrders(t, c.Servers[0], "a b")
			if got := strings.Join(statesOf(c, leader), " "); got != states[act] {
				t.Errorf("broker %d has the states %q, want %q", leader, got, states[act])
			}
		})
	}
}

func TestABrokerFaultEndsAfterItsTime(t *testing.T) {
	for _, act := range impairments {
		for _, when := range []string{"topic=orders", "api=Produce"} {
			withVirtualCluster(t, act+" "+when, 2, func(t *testing.T, c *brokertest.Cluster) {
				client, began := ordersClient(t, c.Servers[0], nil), time.Now()
				c.Fault(t, act+" "+when+" for=5s")
				mustSucceed(t, writeOrder(t, client, 0, "b"))
				if took := time.Since(began); took < 5*time.Second || took > 30*time.Second {
					t.Errorf("the write took %v", took)
				}
				wantOrders(t, c.Servers[0], "a b")
			})
		}
	}
}

// The sends, waits and further rules of a test must not depend on the broker that has a fault.
func TestTheOthersServeBesideAnImpairedBroker(t *testing.T) {
	for _, act := range []string{"pause", "isolate"} {
		for _, partition := range sweep.Slice(0, []int32{0, 1, 2}) {
			withVirtualCluster(t, fmt.Sprint(act, partition), 3, func(t *testing.T, c *brokertest.Cluster) {
				ctx, began := t.Context(), time.Now()
				leader := c.Servers[0].Leader(ctx, "orders", partition)
				c.Fault(t, fmt.Sprintf("%s topic=orders partition=%d", act, partition))
				mustSucceed(t, c.SendRecords(ctx, "orders", brokertest.Record{Value: []byte("b"), Partition: &partition}))
				wantOrders(t, c.Servers[leader-1], "a b")
				if took := time.Since(began); took > 15*time.Second {
					t.Errorf("the send and the read took %v", took)
				}
				<-time.After(10 * time.Second) // the metadata may need a new leader too
				mustSucceed(t, c.Servers[leader-1].Clock(ctx, time.Minute))
				successor := c.Servers[leader%3].Leader(ctx, "orders", partition)
				if successor == leader {
					t.Fatalf("broker %d is still the leader", leader)
				}
				c.Fault(t, fmt.Sprintf("kill topic=orders partition=%d", partition))
				wantDown(t, c, successor)
			})
		}
	}
}

func TestSendsAndWaitsOutlastThePauseOfTheOnlyBroker(t *testing.T) {
	withVirtualCluster(t, "one", 1, func(t *testing.T, c *brokertest.Cluster) {
		began := time.Now()
		c.Fault(t, "pause for=5s")
		mustSucceed(t, c.Send(t.Context(), "orders", "b"))
		c.Fault(t, "pause for=5s")
		if wantOrders(t, c.Servers[0], "a b"); time.Since(began) < 10*time.Second {
			t.Errorf("a paused broker has responded after %v", time.Since(began))
		}
	})
}

func TestATestStopsAndStartsAnImpairedBroker(t *testing.T) {
	type cluster = *brokertest.Cluster
	for name, stop := range map[string]func(cluster) error{
		"Stop":        func(c cluster) error { return c.Stop(1) },
		"Server.Stop": func(c cluster) error { return c.Servers[0].Stop() },
		"Kill":        func(c cluster) error { return c.Kill(1) },
		"Crash":       func(c cluster) error { c.Crash(1, vfs.Killed, 1); return nil },
	} {
		for _, act := range sweep.Slice(0, impairments) {
			withVirtualCluster(t, name+" "+act, 3, func(t *testing.T, c cluster) {
				client := ordersClient(t, c.Servers[1], nil)
				mustSucceed(t, writeOrder(t, client, 0, "b"))
				end := addRule(t, c.Servers[0], act+" node=1")
				write := writeLater(t, client, "c")
				<-time.After(time.Second)
				began := time.Now()
				if mustSucceed(t, stop(c)); time.Since(began) > 10*time.Second {
					t.Errorf("the broker ended after %v", time.Since(began))
				}
				wantHappened(t, end)
				wantDown(t, c, 1)
				mustSucceed(t, <-write, c.Start(t.Context(), 1), c.Stop(2)) // so that broker 1 is needed
				wantOrders(t, c.Servers[0], "a b c")
			})
		}
	}
}

func TestOnlyAPauseEndsWithItsBroker(t *testing.T) {
	for _, act := range []string{"pause", "isolate", "fail-disk"} {
		withVirtualCluster(t, act, 2, func(t *testing.T, c *brokertest.Cluster) {
			end := addRule(t, c.Servers[0], act+" node=1")
			mustSucceed(t, c.Kill(1))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := c.Start(ctx, 1)
			if (err == nil) != (act == "pause") {
				t.Fatalf("the start returns %v", err)
			}
			if err == nil { // a new pause does not depend on the rule of the old one
				wantHappened(t, addRule(t, c.Servers[0], "pause node=1"))
				mustSucceed(t, c.Send(t.Context(), "receipts", "a"))
			}
			wantHappened(t, end)
			mustSucceed(t, c.StartAll(t.Context()))
			wantOrders(t, c.Servers[0], "a")
		})
	}
}

func TestAKilledBrokerReturnsWhenAllItsFaultsHaveEnded(t *testing.T) {
	for _, act := range impairments {
		for _, order := range sweep.Slice(0, []string{"kill first", "kill last", "Reset"}) {
			withVirtualCluster(t, act+", "+order, 3, func(t *testing.T, c *brokertest.Cluster) {
				ends := []func() string{addRule(t, c.Servers[0], act+" node=1"), addRule(t, c.Servers[0], "kill node=1")}
				wantDown(t, c, 1)
				began := time.Now()
				switch order {
				case "kill first":
					slices.Reverse(ends)
				case "Reset":
					mustSucceed(t, c.Reset(t.Context()), c.Send(t.Context(), "orders", "a"))
				}
				for _, end := range ends {
					wantHappened(t, end)
				}
				if took := time.Since(began); took > 15*time.Second {
					t.Errorf("the faults ended after %v", took)
				}
				wantDown(t, c)
				mustSucceed(t, c.Stop(2))
				wantOrders(t, c.Servers[0], "a")
			})
		}
	}
}

// The brokers connect to each other again a moment after a long fault.
func TestTheNextTestFindsAWorkingCluster(t *testing.T) {
	type cluster = *brokertest.Cluster
	for name, next := range map[string]func(*testing.T, cluster, func() string){
		"Reset": func(t *testing.T, c cluster, _ func() string) { mustSucceed(t, c.Reset(t.Context())) },
		"Clear": func(t *testing.T, c cluster, end func() string) {
			wantHappened(t, end)
			mustSucceed(t, c.Clear(t.Context()))
		},
		"Clock": func(t *testing.T, c cluster, end func() string) {
			wantHappened(t, end)
			mustSucceed(t, c.Servers[0].Clock(t.Context(), time.Minute), c.Clear(t.Context()))
		},
	} {
		for _, act := range sweep.Slice(0, impairments) {
			for _, size := range sweep.Slice(0, []int{2, 3}) {
				for _, lasts := range sweep.Slice(2, []time.Duration{time.Second, 11 * time.Second, time.Minute}) {
					withVirtualCluster(t, fmt.Sprint(name, " ", act, " ", size, " ", lasts), size, func(t *testing.T, c cluster) {
						end := addRule(t, c.Servers[0], act+" node=1")
						<-time.After(lasts)
						next(t, c, end)
						mustSucceed(t, c.Send(t.Context(), "orders", "b"))
						wantOrders(t, c.Servers[0], "b")
					})
				}
			}
		}
	}
}

// In a bubble, a goroutine that stays behind a fault fails the test.
func TestATestEndsDuringABrokerFault(t *testing.T) {
	for _, act := range impairments {
		for _, clusterEndsFirst := range sweep.Slice(1, []bool{false, true}) {
			inEachMode(t, fmt.Sprint(act, " ", clusterEndsFirst), func(t *testing.T, options brokertest.Options) {
				owner := &explainedTest{TB: t}
				c := brokertest.StartCluster(owner, 2, options)
				client := ordersClient(t, c.Servers[0], nil)
				mustSucceed(t, writeOrder(t, client, 0, "a"))
				ends := []func() string{addRule(t, c.Servers[0], act+" topic=orders"), func() string { return owner.end(false) }}
				wantBlocked(t, writeLater(t, client, "b"))
				if clusterEndsFirst {
					slices.Reverse(ends)
				}
				for _, end := range ends {
					wantHappened(t, end)
				}
				wantDown(t, c, 1, 2)
			})
		}
	}
}

func TestARuleLeavesTheTestsOwnDiskFaults(t *testing.T) {
	withVirtualCluster(t, "both", 1, func(t *testing.T, c *brokertest.Cluster) {
		client := ordersClient(t, c.Servers[0], nil)
		mustSucceed(t, writeOrder(t, client, 0, "b"))
		timed := func(value string) time.Duration {
			began := time.Now()
			mustSucceed(t, writeOrder(t, client, 0, value))
			return time.Since(began)
		}
		c.Faults(1).SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: 10 * time.Millisecond})
		end := addRule(t, c.Servers[0], "slow-disk by=200ms")
		during := timed("c")
		wantHappened(t, end)
		if after := timed("d"); during < 210*time.Millisecond || after < 10*time.Millisecond || after >= 200*time.Millisecond {
			t.Errorf("a write took %v during the rule, and %v after it", during, after)
		}
	})
}

func TestAKilledBrokerRestartsOnItsWipedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		connectOnce(t, c)
		end := addRule(t, c.Servers[0], "kill node=1")
		c.Wipe(1)
		_, before := c.Faults(1).Stat("data")
		wantHappened(t, end)
		if _, after := c.Faults(1).Stat("data"); !errors.Is(before, fs.ErrNotExist) || after != nil {
			t.Errorf("the data directory of the new disk: %v before the restart, and %v after it", before, after)
		}
	})
}
