package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// inEachMode runs a test in virtual time, also in the strict mode, and in real time on ports.
func inEachMode(t *testing.T, name string, test func(*testing.T, brokertest.Options)) {
	for _, mode := range sweep.Slice(0, []string{"virtual", "strict", "real"}) {
		t.Run(name+", "+mode, func(t *testing.T) {
			options := brokertest.Options{Topics: withOrders, TCP: mode == "real"}
			options.Properties = map[string]string{"oncelog.strict": fmt.Sprint(mode == "strict")}
			if options.TCP {
				options.Properties["broker.session.timeout.ms"] = "0"
				t.Parallel()
				test(t, options)
				return
			}
			synctest.Test(t, func(t *testing.T) { test(t, options) })
		})
	}
}

// onEachServer runs a test in each mode, with a single broker and with a cluster.
func onEachServer(t *testing.T, name string, test func(*testing.T, *brokertest.Server)) {
	inEachMode(t, name+", single", func(t *testing.T, o brokertest.Options) { test(t, brokertest.Start(t, o)) })
	inEachMode(t, name+", cluster", func(t *testing.T, o brokertest.Options) { test(t, brokertest.StartCluster(t, 3, o).Servers[0]) })
}

// beginPayment returns the producer pay, whose open transaction has written "a" to orders-0.
func beginPayment(t *testing.T, s *brokertest.Server) *kgo.Client {
	t.Helper()
	producer := ordersClient(t, s, nil, kgo.TransactionalID("pay"))
	mustSucceed(t, producer.BeginTransaction(), writeOrder(t, producer, 0, "a"))
	return producer
}

// describePayment uses the producer, which has found its coordinator; the strict mode can fail a new search.
func describePayment(t *testing.T, producer *kgo.Client) kadm.DescribedTransaction {
	t.Helper()
	described, err := kadm.NewClient(producer).DescribeTransactions(t.Context(), "pay")
	mustSucceed(t, err)
	return described["pay"]
}

// addRule adds a rule as a test that shares the broker would. end ends that test, and returns its errors.
func addRule(t *testing.T, s *brokertest.Server, rule string) (end func() string) {
	test := &failureLog{TB: t}
	s.Fault(test, rule)
	return func() string {
		test.cleanup()
		return test.errors
	}
}

func wantHappened(t *testing.T, end func() string) {
	t.Helper()
	if failure := end(); failure != "" {
		t.Error(failure)
	}
}

func wantPayment(t *testing.T, s *brokertest.Server, want bool) {
	t.Helper()
	if committed, err := s.WaitForTransaction(t.Context(), "pay"); err != nil || committed != want {
		t.Errorf("committed %t, %v; want %t", committed, err, want)
	}
}

func TestExpireFailsTheCommit(t *testing.T) {
	for _, rule := range []string{"expire txid=pay", "expire api=EndTxn txid=pay", "expire api=Produce topic=orders at=response"} {
		onEachServer(t, rule, func(t *testing.T, s *brokertest.Server) {
			producer := beginPayment(t, s)
			s.Fault(t, rule)
			if strings.Contains(rule, "Produce") {
				mustSucceed(t, writeOrder(t, producer, 0, "b"))
			}
			if err := producer.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.InvalidTxnState) {
				t.Errorf("the commit returns %v", err)
			}
			wantPayment(t, s, false)
			wantOrders(t, s, "")
		})
	}
}

func TestHoldsKeepATransactionIncomplete(t *testing.T) {
	for _, rule := range []string{"hold-markers topic=orders", "hold-markers api=EndTxn txid=pay", "hold-coordinator txid=pay"} {
		onEachServer(t, rule, func(t *testing.T, s *brokertest.Server) {
			producer, end := beginPayment(t, s), addRule(t, s, rule)
			consumer := ordersClient(t, s, nil, kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			poll := func(limit time.Duration, want int) {
				t.Helper()
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				if got := consumer.PollFetches(ctx).NumRecords(); got != want {
					t.Errorf("the consumer gets %d records, want %d", got, want)
				}
			}
			mustSucceed(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
			hasMarkers := strings.HasPrefix(rule, "hold-coordinator")
			if hasMarkers {
				poll(time.Minute, 1)
			}
			poll(time.Second, 0)
			if state := describePayment(t, producer).State; state != "PrepareCommit" {
				t.Errorf("the transaction is in the state %q", state)
			}
			if wantHappened(t, end); !hasMarkers {
				poll(time.Minute, 1)
			}
			wantPayment(t, s, true)
		})
	}
}

func TestAHoldEndsAfterItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		own := func(context.Context, string, string, int32) { calls.Add(1) }
		s := brokertest.Start(t, brokertest.Options{Topics: withOrders, HoldTransaction: own})
		s.Fault(t, "hold-markers api=EndTxn txid=pay for=5s")
		mustSucceed(t, beginPayment(t, s).EndTransaction(t.Context(), kgo.TryCommit))
		began := time.Now()
		wantPayment(t, s, true)
		if took := time.Since(began); took.Round(time.Second) != 5*time.Second || calls.Load() != 2 {
			t.Errorf("the wait took %v, and the test's own function had %d calls", took, calls.Load())
		}
	})
}

func TestAHoldEndsWithAResetOrWithItsBroker(t *testing.T) {
	for _, stops := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, err := brokertest.Open(t.Context(), brokertest.Options{Topics: withOrders})
			mustSucceed(t, err)
			end, endUnused := addRule(t, s, "hold-markers txid=pay"), addRule(t, s, "hold-markers txid=other")
			mustSucceed(t, beginPayment(t, s).EndTransaction(t.Context(), kgo.TryCommit))
			if synctest.Wait(); !stops {
				mustSucceed(t, s.Reset(t.Context()), s.EnsureTopic(t.Context(), "orders", 1))
				mustSucceed(t, beginPayment(t, s).EndTransaction(t.Context(), kgo.TryCommit))
				wantPayment(t, s, true)
			}
			mustSucceed(t, s.Stop())
			wantHappened(t, end)
			if got := endUnused(); !strings.Contains(got, "never happened: no transaction") {
				t.Errorf("the unused rule has the errors %q", got)
			}
		})
	}
}

func TestABrokerFaultWithoutEffectNeverHappened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: withOrders})
		mustSucceed(t, c.Stop(3))
		s := c.Servers[0]
		for _, rule := range []string{
			"expire txid=other", "expire txid=pay", "expire api=EndTxn txid=other", "expire api=EndTxn txid=pay at=response",
			"hold-markers txid=other", "hold-markers topic=other", "hold-markers topic=orders partition=1", "hold-markers api=Metadata",
			"hold-coordinator txid=other", "hold-coordinator api=EndTxn txid=pay nth=2",
			"kill topic=other", "kill node=3", "kill api=EndTxn txid=other", "kill api=Produce topic=other", "kill api=DescribeTransactions",
			"pause node=3", "pause topic=other", "isolate topic=other", "fail-disk api=Produce topic=other", "slow-disk by=1s topic=other",
		} {
			end := addRule(t, s, rule)
			mustSucceed(t, beginPayment(t, s).EndTransaction(t.Context(), kgo.TryCommit))
			wantPayment(t, s, true)
			if got := end(); !strings.Contains(got, "never happened") {
				t.Errorf("%s: the test has the errors %q", rule, got)
			}
			wantDown(t, c, 3)
		}
	})
}

// A refusedTest records the reason with which Fault ends its goroutine.
type refusedTest struct {
	testing.TB
	reason string
}

func (r *refusedTest) Fatalf(format string, args ...any) {
	r.reason = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestARefusedRuleNamesTheRemedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		single, inCluster := brokertest.Start(t, brokertest.Options{}), brokertest.StartCluster(t, 3, brokertest.Options{}).Servers[0]
		alone := brokertest.StartCluster(t, 1, brokertest.Options{}).Servers[0]
		for s, rules := range map[*brokertest.Server]map[string]string{
			single: {
				"kill": "StartCluster", "pause": "StartCluster", "isolate": "StartCluster", "fail-disk": "StartCluster",
				"slow-disk by=1s": "StartCluster", "clock by=1s": "Server.Clock", "unknown-id": "--schema-registry",
				"drop topic=orders": "needs api=", "lose-response api=Produce": "needs topic=", "expire api=EndTxn": "needs txid=",
			},
			alone: {"isolate": "StartCluster with 3 brokers"},
			inCluster: {
				"kill": "needs node=", "kill node=4": "broker 4 does not exist", "pause": "needs node=",
				"isolate node=4": "broker 4 does not exist", "fail-disk": "needs node=", "slow-disk node=0 by=1s": "broker 0 does not exist",
			},
		} {
			for rule, want := range rules {
				test := &refusedTest{TB: t}
				var adding sync.WaitGroup
				adding.Go(func() { s.Fault(test, rule) })
				if adding.Wait(); !strings.Contains(test.reason, want) {
					t.Errorf("%s: got %q, want %q", rule, test.reason, want)
				}
			}
		}
	})
}

func TestAFailedTestShowsItsBrokerFault(t *testing.T) {
	for rule, want := range map[string]string{
		"kill node=1": "killed", "kill api=EndTxn": "killed", "expire api=EndTxn txid=pay": "expire", "hold-markers txid=pay": "hold-markers",
		"pause api=EndTxn for=1s": "pause", "isolate node=1 for=1s": "isolate", "slow-disk node=1 by=1s": "slow-disk",
		"fail-disk node=1 for=1s": "fail-disk",
	} {
		for _, shared := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				test := &explainedTest{TB: t, name: "failing"}
				var owner testing.TB = test
				if shared {
					owner = t
				}
				c := brokertest.StartCluster(owner, 3, brokertest.Options{Topics: withOrders})
				producer := beginPayment(t, c.Servers[0])
				c.Fault(test, rule)
				if err := producer.EndTransaction(t.Context(), kgo.TryCommit); (err != nil) != (want == "expire") {
					t.Errorf("%s: the commit returns %v", rule, err)
				}
				<-time.After(time.Second)
				if got := test.end(true); !strings.Contains(got, want) {
					t.Errorf("%s: the report is %s", rule, got)
				}
			})
		}
	}
}
