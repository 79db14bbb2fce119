package brokertest_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

func TestTheMethodsOfAClusterAskAHealthyBroker(t *testing.T) {
	for _, act := range []string{"pause", "isolate", "fail-disk"} {
		for _, node := range sweep.Slice(0, []int32{1, 2, 3}) {
			withVirtualCluster(t, fmt.Sprint(act, node), 3, func(t *testing.T, c *brokertest.Cluster) {
				beginPayment(t, c.Servers[0])
				added := c.Add(t)
				c.Fault(t, fmt.Sprint(act, " node=", node))
				<-time.After(20 * time.Second)
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				mustSucceed(t, c.Remove(ctx, added))
				mustSucceed(t, c.Remove(ctx, c.Add(t)))
				if act != "fail-disk" { // that broker leads its partitions until a write has failed
					mustSucceed(t, c.SendRecords(ctx, "orders", brokertest.Record{Value: []byte("b"), Partition: new(int32)}))
					c.Fault(t, "expire txid=pay")
					if committed, err := c.WaitForTransaction(ctx, "pay"); committed || err != nil {
						t.Errorf("committed %t, %v", committed, err)
					}
					wantOrders(t, c.Servers[node-1], "a b")
				}
				mustSucceed(t, c.Servers[node-1].Clock(ctx, time.Minute))
				mustSucceed(t, c.Reset(t.Context()))
			})
		}
	}
}

func TestARemovedBrokerTakesNoFault(t *testing.T) {
	withVirtualCluster(t, "one founder", 1, func(t *testing.T, c *brokertest.Cluster) {
		mustSucceed(t, writeOrder(t, ordersClient(t, c.Servers[0], nil), 0, "b"), c.Remove(t.Context(), c.Add(t)))
		third := c.Add(t)
		for _, act := range append([]string{"kill"}, impairments...) {
			test := &refusedTest{TB: t}
			var adding sync.WaitGroup
			adding.Go(func() { c.Fault(test, act+" node=2") })
			if adding.Wait(); !strings.Contains(test.reason, "broker 2 does not exist; the brokers are 1, 3") {
				t.Fatalf("%s: the refusal is %q", act, test.reason)
			}
		}
		end := addRule(t, c.Servers[0], "isolate node=3")
		mustSucceed(t, c.Remove(t.Context(), third))
		wantHappened(t, end)
		wantHappened(t, addRule(t, c.Servers[0], "pause")) // the only broker needs no node=
		mustSucceed(t, c.Start(t.Context(), 2))
		wantHappened(t, addRule(t, c.Servers[0], "isolate node=2"))
	})
}
