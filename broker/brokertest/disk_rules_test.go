package brokertest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestAFailedDiskFailsBesideASlowOne(t *testing.T) {
	for _, fail := range []string{"fail-disk", "fail-disk as=full"} {
		for _, rules := range [][]string{{"slow-disk by=10ms", fail}, {fail, "slow-disk by=10ms"}} {
			withVirtualCluster(t, strings.Join(rules, ", "), 1, func(t *testing.T, c *brokertest.Cluster) {
				client := ordersClient(t, c.Servers[0], nil)
				mustSucceed(t, writeOrder(t, client, 0, "b"))
				ends := map[string]func() string{}
				for _, rule := range rules {
					ends[rule] = addRule(t, c.Servers[0], rule)
				}
				write := writeLater(t, client, "c")
				wantBlocked(t, write)
				wantHappened(t, ends["slow-disk by=10ms"])
				wantBlocked(t, write)
				wantHappened(t, ends[fail])
				mustSucceed(t, <-write)
				wantOrders(t, c.Servers[0], "a b c")
			})
		}
	}
}

func TestAFailedDiskDoesNotReleaseASlowWrite(t *testing.T) {
	withVirtualCluster(t, "full", 1, func(t *testing.T, c *brokertest.Cluster) {
		client := ordersClient(t, c.Servers[0], nil)
		mustSucceed(t, writeOrder(t, client, 0, "b"))
		c.Fault(t, "slow-disk by=500ms")
		write := writeLater(t, client, "c")
		wantBlocked(t, write)
		c.Fault(t, "fail-disk as=full")
		<-time.After(5 * time.Second)
		wantBlocked(t, write)
	})
}

func TestTheDelaysOfADiskAddUp(t *testing.T) {
	for _, delays := range [][]time.Duration{{100 * time.Millisecond, time.Second}, {time.Second, 100 * time.Millisecond}} {
		withVirtualCluster(t, fmt.Sprint(delays), 1, func(t *testing.T, c *brokertest.Cluster) {
			client := ordersClient(t, c.Servers[0], nil)
			mustSucceed(t, writeOrder(t, client, 0, "b"))
			wantDelay := func(want time.Duration) {
				t.Helper()
				began := time.Now()
				mustSucceed(t, writeOrder(t, client, 0, "c"))
				if took := time.Since(began); took < want || took%want > 10*time.Millisecond {
					t.Errorf("a write took %v, want a multiple of %v", took, want)
				}
			}
			end := addRule(t, c.Servers[0], fmt.Sprint("slow-disk by=", delays[0]))
			c.Fault(t, fmt.Sprint("slow-disk by=", delays[1]))
			wantDelay(delays[0] + delays[1])
			wantHappened(t, end)
			wantDelay(delays[1])
		})
	}
}

func TestAStartOnAFaultyDiskEndsWithItsContext(t *testing.T) {
	for _, act := range []string{"slow-disk by=30s", "slow-disk by=1h", "fail-disk"} {
		withVirtualCluster(t, act, 3, func(t *testing.T, c *brokertest.Cluster) {
			mustSucceed(t, writeOrder(t, ordersClient(t, c.Servers[0], nil), 0, "b"))
			end := addRule(t, c.Servers[0], act+" node=1")
			mustSucceed(t, c.Kill(1))
			for range 2 { // the fault outlasts the first attempt
				ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
				defer cancel()
				began := time.Now()
				if err := c.Start(ctx, 1); err == nil || time.Since(began) > 41*time.Second {
					t.Fatalf("the start returns %v after %v", err, time.Since(began))
				}
			}
			wantHappened(t, end)
			mustSucceed(t, c.Start(t.Context(), 1), c.Stop(2))
			wantOrders(t, c.Servers[0], "a b")
		})
	}
}
