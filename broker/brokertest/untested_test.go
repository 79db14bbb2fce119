package brokertest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestABrokerFaultWithoutLaterProgressHasOneNote(t *testing.T) {
	for _, act := range []string{"kill", "pause", "isolate", "slow-disk by=1ms", "fail-disk"} {
		for writesLater, want := range map[bool]int{false: 1, true: 0} {
			t.Run(fmt.Sprint(act, " ", writesLater), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					test := &explainedTest{TB: t}
					c := brokertest.StartCluster(test, 3, brokertest.Options{Topics: withOrders})
					leader := c.Servers[0].Leader(t.Context(), "orders", 0)
					client := ordersClient(t, c.Servers[leader-1], nil)
					mustSucceed(t, writeOrder(t, client, 0, "a"))
					c.Fault(test, fmt.Sprint(act, " node=", leader%3+1))
					if writesLater {
						mustSucceed(t, writeOrder(t, client, 0, "b"))
					}
					if got := test.end(false); strings.Count(got, "may have tested nothing") != want {
						t.Errorf("the log is %q, want %d notes", got, want)
					}
				})
			})
		}
	}
}

// A paused broker reads no request, so it cannot tell whether a client has tried.
func TestAClientThatOnlyMeetsAPauseIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 1, brokertest.Options{})
		end := addRule(t, c.Servers[0], "pause")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		client := ordersClient(t, c.Servers[0], nil)
		if client.Ping(ctx) == nil {
			t.Error("the paused broker has responded")
		}
		client.Close()
		wantHappened(t, end)
	})
}

func TestAFaultThatNeverHappensNamesTheMissingClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := addRule(t, brokertest.Start(t, brokertest.Options{}), "drop api=Produce topic=orders")()
		if !strings.Contains(failure, "never happened") || !strings.Contains(failure, "Also, no client has ever connected") {
			t.Errorf("the rule ends with %q", failure)
		}
	})
}
