package brokertest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// wantDown checks which brokers refuse connections.
func wantDown(t *testing.T, c *brokertest.Cluster, want ...int32) {
	t.Helper()
	var down []int32
	dialer := &brokertest.Server{Network: c.Network}
	for i, address := range c.Addresses() {
		if conn, err := dialer.Dial(t.Context(), "tcp", address); err != nil {
			down = append(down, int32(i+1))
		} else {
			mustSucceed(t, conn.Close())
		}
	}
	if !slices.Equal(down, want) {
		t.Errorf("the brokers %v are down, want %v", down, want)
	}
}

// withVirtualCluster runs a subtest in virtual time, with n brokers that have "a" in orders-0.
func withVirtualCluster(t *testing.T, name string, n int, test func(*testing.T, *brokertest.Cluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, n, brokertest.Options{Topics: withOrders})
			mustSucceed(t, c.SendRecords(t.Context(), "orders", brokertest.Record{Value: []byte("a"), Partition: new(int32)}))
			connectOnce(t, c)
			test(t, c)
		})
	})
}

// connectOnce lets a client connect to c, without which a fault of a broker fails its test.
func connectOnce(t *testing.T, c *brokertest.Cluster) {
	client := ordersClient(t, c.Servers[0], nil)
	defer client.Close()
	mustSucceed(t, client.Ping(t.Context()))
}

func TestKillHitsTheBrokerThatItsRuleNames(t *testing.T) {
	for _, rule := range []string{
		"kill api=EndTxn", "kill api=EndTxn txid=pay at=response", "kill topic=orders partition=1", "kill api=Produce topic=orders",
	} {
		inEachMode(t, rule, func(t *testing.T, options brokertest.Options) {
			c := brokertest.StartCluster(t, 3, options)
			s, entries := c.Servers[0], slices.Clone(c.Servers)
			producer := beginPayment(t, s)
			target := s.Leader(t.Context(), "orders", 1)
			if strings.Contains(rule, "EndTxn") {
				target = describePayment(t, producer).Coordinator
			}
			end := addRule(t, s, rule)
			mustSucceed(t, writeOrder(t, producer, 1, "b"), producer.EndTransaction(t.Context(), kgo.TryCommit))
			wantDown(t, c, target)
			wantPayment(t, s, true)
			wantOrders(t, s, "a b")
			wantHappened(t, end)
			wantDown(t, c)
			if !slices.Equal(c.Servers, entries) {
				t.Error("the rule has written Servers")
			}
		})
	}
}

func TestWaitsOutlastTheKillsOfTheOnlyBroker(t *testing.T) {
	withVirtualCluster(t, "a wait", 1, func(t *testing.T, c *brokertest.Cluster) {
		began := time.Now()
		c.Fault(t, "kill for=5s")
		if records, err := c.Records(t.Context(), "orders", 0); err != nil || len(records) != 1 || time.Since(began) < 5*time.Second {
			t.Errorf("%d records after %v, %v", len(records), time.Since(began), err)
		}
	})
	withVirtualCluster(t, "each retry", 1, func(t *testing.T, c *brokertest.Cluster) {
		c.Fault(t, "kill api=Produce for=1s times=3")
		mustSucceed(t, writeOrder(t, ordersClient(t, c.Servers[0], nil), 2, "b"))
		wantOrders(t, c.Servers[0], "a b")
	})
}

// Each method is called while the broker is down, at the instant of its restart, and after it.
func TestMethodsOfAClusterWorkOnABrokerThatARuleHasKilled(t *testing.T) {
	type cluster = *brokertest.Cluster
	for name, method := range map[string]struct {
		call func(*testing.T, cluster) error
		down []int32
	}{
		"Stop":     {func(_ *testing.T, c cluster) error { return c.Stop(1) }, []int32{1}},
		"Kill":     {func(_ *testing.T, c cluster) error { return c.Kill(1) }, []int32{1}},
		"Crash":    {func(_ *testing.T, c cluster) error { c.Crash(1, vfs.Killed, 1); return nil }, []int32{1}},
		"Start":    {call: func(t *testing.T, c cluster) error { return c.Start(t.Context(), 1) }},
		"StartAll": {call: func(t *testing.T, c cluster) error { return c.StartAll(t.Context()) }},
		"Remove":   {func(t *testing.T, c cluster) error { return c.Remove(t.Context(), c.Add(t)) }, []int32{4}},
		"Clock":    {call: func(t *testing.T, c cluster) error { return c.Servers[0].Clock(t.Context(), time.Minute) }},
		"Clear": {call: func(t *testing.T, c cluster) error {
			return errors.Join(c.Clear(t.Context()), c.Send(t.Context(), "orders", "a"))
		}},
	} {
		for _, after := range sweep.Slice(1, []time.Duration{time.Second, 2 * time.Second, 5 * time.Second}) {
			withVirtualCluster(t, fmt.Sprint(name, " after ", after), 3, func(t *testing.T, c cluster) {
				end := addRule(t, c.Servers[0], "kill node=1 for=2s")
				<-time.After(after)
				mustSucceed(t, method.call(t, c))
				wantHappened(t, end)
				wantDown(t, c, method.down...)
				if !strings.HasPrefix(name, "Start") {
					mustSucceed(t, c.Start(t.Context(), 1))
				}
				wantOrders(t, c.Servers[0], "a")
				mustSucceed(t, c.Servers[0].EnsureTopic(t.Context(), "receipts", 1), c.Servers[0].Stop()) // a stale entry fails
			})
		}
	}
}

func TestKilledBrokersReturnForTheNextTest(t *testing.T) {
	for _, how := range []string{"end", "Reset", "ResetTo", "StartAll"} {
		for _, killed := range sweep.Slice(2, [][]int32{{1}, {1, 2}, {1, 2, 3}}) {
			withVirtualCluster(t, fmt.Sprint(how, killed), 3, func(t *testing.T, c *brokertest.Cluster) {
				var ends []func() string
				for _, node := range killed {
					ends = append(ends, addRule(t, c.Servers[0], fmt.Sprint("kill node=", node)))
				}
				wantDown(t, c, killed...)
				began := time.Now()
				switch how {
				case "Reset":
					mustSucceed(t, c.Reset(t.Context()), c.Send(t.Context(), "orders", "a"))
				case "ResetTo":
					mustSucceed(t, c.Servers[0].ResetTo(t.Context(), "../../examples/testing/shop.jsonl"))
					mustSucceed(t, c.Clear(t.Context()), c.Send(t.Context(), "orders", "a"))
				case "StartAll":
					mustSucceed(t, c.StartAll(t.Context()))
				}
				for _, end := range slices.Backward(ends) {
					wantHappened(t, end)
				}
				if took := time.Since(began); took > 15*time.Second {
					t.Errorf("the brokers were back after %v", took)
				}
				wantDown(t, c)
				wantOrders(t, c.Servers[0], "a")
			})
		}
	}
}

func TestAKillEndsAlthoughItsBrokerCannotStart(t *testing.T) {
	for note, prevent := range map[string]func(*testing.T, *brokertest.Cluster){
		"may have tested nothing": func(t *testing.T, c *brokertest.Cluster) { mustSucceed(t, c.Kill(2), c.Kill(3)) },
		"broker 1 could not restart": func(_ *testing.T, c *brokertest.Cluster) {
			c.Faults(1).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.EIO}, vfs.Rule{Op: vfs.OpSync, Error: vfs.EIO})
		},
		"broker 1 is still starting": func(_ *testing.T, c *brokertest.Cluster) {
			c.Network.Cut(brokertest.HostName(1), brokertest.HostName(2))
			c.Network.Cut(brokertest.HostName(1), brokertest.HostName(3))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			test := &explainedTest{TB: t}
			c := brokertest.StartCluster(test, 3, brokertest.Options{})
			mustSucceed(t, ordersClient(t, c.Servers[0], nil).Ping(t.Context()))
			c.Fault(test, "kill node=1")
			prevent(t, c)
			if got := test.end(false); !strings.Contains(got, note) {
				t.Errorf("the log is %q, want %q", got, note)
			}
			wantDown(t, c, 1, 2, 3)
		})
	}
}

func TestAStaleServerDoesNotPretendToStop(t *testing.T) {
	withVirtualCluster(t, "restarted", 1, func(t *testing.T, c *brokertest.Cluster) {
		wantHappened(t, addRule(t, c.Servers[0], "kill"))
		if err := c.Servers[0].Stop(); err == nil || !strings.Contains(err.Error(), "use Cluster.Stop") {
			t.Errorf("Stop returns %v", err)
		}
		wantDown(t, c)
	})
}

func TestAHoldOutlastsItsCoordinator(t *testing.T) {
	withVirtualCluster(t, "killed", 3, func(t *testing.T, c *brokertest.Cluster) {
		producer, began := beginPayment(t, c.Servers[0]), time.Now()
		c.Fault(t, "hold-markers txid=pay for=10s")
		c.Fault(t, "kill api=EndTxn at=response for=1s")
		mustSucceed(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
		if wantPayment(t, c.Servers[0], true); time.Since(began) < 10*time.Second {
			t.Errorf("the markers were written after %v", time.Since(began))
		}
	})
}

func TestASessionBillsOnceDespiteAKill(t *testing.T) {
	for _, api := range sweep.Slice(0, []string{"EndTxn", "TxnOffsetCommit", "Produce", "Fetch partition=0", "JoinGroup"}) {
		for _, at := range []string{"request", "response"} {
			rule := fmt.Sprintf("kill api=%s at=%s for=2s", api, at)
			withVirtualCluster(t, rule, 3, func(t *testing.T, c *brokertest.Cluster) {
				ctx := t.Context()
				c.Fault(t, rule)
				session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial),
					kgo.TransactionalID("pay"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.AllowAutoTopicCreation())
				mustSucceed(t, err)
				defer session.Close()
				for committed := false; !committed; {
					for range session.PollFetches(ctx).Records() {
						mustSucceed(t, session.Begin(), session.ProduceSync(ctx, &kgo.Record{Topic: "receipts"}).FirstErr())
						committed, err = session.End(ctx, kgo.TryCommit)
						mustSucceed(t, err)
					}
				}
				mustSucceed(t, c.WaitFor(ctx, "billing", "orders"))
				if receipts, err := c.Records(ctx, "receipts", 0); err != nil || len(receipts) != 1 {
					t.Errorf("%d receipts, %v", len(receipts), err)
				}
			})
		}
	}
}
