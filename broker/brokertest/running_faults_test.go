package brokertest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// polled returns the number of records that a consumer gets within a virtual time.
func polled(t *testing.T, consumer *kgo.Client, within time.Duration) (n int) {
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for ctx.Err() == nil {
		n += consumer.PollFetches(ctx).NumRecords()
	}
	return n
}

// The proxy opens only at the first rule, so it has not seen the Fetch that is waiting then.
func TestTheFirstFaultKeepsARecordFromARunningConsumer(t *testing.T) {
	rules := []string{"hold", "delay for=1m", "lose-response then=hang", "drop then=hang", "error code=NOT_LEADER_OR_FOLLOWER times=all"}
	for _, rule := range sweep.Slice(0, rules) {
		for _, pause := range []time.Duration{0, 7 * time.Second} {
			t.Run(fmt.Sprint(rule, " ", pause), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, test := brokertest.Start(t, brokertest.Options{Topics: withOrders}), &failureLog{TB: t}
					consumer := ordersClient(t, s, nil, kgo.ConsumeTopics("orders"))
					polled(t, consumer, 12*time.Second)
					s.Fault(test, rule+" api=Fetch topic=orders")
					polled(t, consumer, pause)
					if err := writeOrder(t, ordersClient(t, s, nil), 1, "a"); err != nil {
						t.Fatal(err)
					}
					during := polled(t, consumer, 3*time.Second)
					test.cleanup()
					if after := polled(t, consumer, 20*time.Second); during != 0 || after != 1 || test.errors != "" {
						t.Errorf("%d records during the fault, and %d after it; errors: %q", during, after, test.errors)
					}
				})
			})
		}
	}
}

func TestAHoldThatEndsBeforeAnyRecordFailsItsTest(t *testing.T) {
	for writeAfter, want := range map[time.Duration]string{time.Second: "", 2100 * time.Millisecond: "has hit only fetches without records"} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
			const rule = "hold api=Fetch topic=orders for=2s"
			end, producer := addRule(t, s, rule), ordersClient(t, s, nil)
			mustSucceed(t, producer.Ping(t.Context()))
			consumer := ordersClient(t, s, nil, kgo.ConsumeTopics("orders"))
			mustSucceed(t, s.WaitForHit(t.Context(), rule))
			early := polled(t, consumer, writeAfter)
			mustSucceed(t, writeOrder(t, producer, 1, "a"))
			got := polled(t, consumer, 10*time.Second)
			if failure := end(); early != 0 || got != 1 || (failure == "") != (want == "") || !strings.Contains(failure, want) {
				t.Errorf("a write after %v: %d and %d records, and the errors %q", writeAfter, early, got, failure)
			}
		})
	}
}
