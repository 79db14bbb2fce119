package brokertest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

const day = 24 * time.Hour

// passTime advances the cluster's clock by d through its last broker, and checks that this takes at most a second.
func passTime(t *testing.T, c *brokertest.Cluster, d time.Duration) {
	t.Helper()
	began := time.Now()
	if err := c.Servers[len(c.Servers)-1].PassTime(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took > time.Second {
		t.Errorf("%v took %v", d, took)
	}
}

// When PassTime advances the cluster's clock, records are deleted once their retention expires, and never earlier,
// regardless of the client's clock. A reset sets the clock back.
func TestRecordsAgeByTheClock(t *testing.T) {
	onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
		newTopic(t, c)
		client := clusterClient(t, c)
		write := func(slow time.Duration) {
			t.Helper()
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-slow)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		wantStart := func(want int64) {
			t.Helper()
			starts, err := kadm.NewClient(client).ListStartOffsets(t.Context(), "t")
			if got, _ := starts.Lookup("t", 0); err != nil || got.Offset != want {
				t.Errorf("the log starts at %d, %v; want %d", got.Offset, err, want)
			}
		}
		write(0)
		passTime(t, c, 6*day)
		wantStart(0)
		write(time.Second)
		passTime(t, c, 2*day)
		wantStart(0) // the second record keeps the segment
		passTime(t, c, 4*day)
		wantStart(0)
		passTime(t, c, 2*day)
		wantStart(2)
		for _, s := range c.Servers {
			if ahead := s.ClockAhead(); ahead != 14*day {
				t.Errorf("the clock of broker %d is %v ahead", s.NodeID(), ahead)
			}
		}
		reset(t, c)
		newTopic(t, c)
		for _, s := range c.Servers {
			if ahead := s.ClockAhead(); ahead != 0 {
				t.Errorf("the clock of broker %d is %v ahead after a reset", s.NodeID(), ahead)
			}
		}
	})
}

// When PassTime moves the clock past a transaction's timeout, the abort counts as happening at that timeout: the expiry
// of its producer and the retention of its marker are measured from then.
func TestAnAbortAgesByTheClock(t *testing.T) {
	for _, test := range []struct {
		by        time.Duration
		start     int64
		producers int
	}{
		{by: day - time.Second, producers: 1},
		{by: day + 2*time.Minute},
		{by: 7*day + 30*time.Second},
		{by: 8 * day, start: 2},
	} {
		t.Run(test.by.String(), func(t *testing.T) {
			onOneAndThree(t, func(t *testing.T, c *brokertest.Cluster) {
				newTopic(t, c)
				producer := clusterClient(t, c, kgo.TransactionalID("h"), kgo.TransactionTimeout(time.Minute))
				if err := producer.BeginTransaction(); err != nil {
					t.Fatal(err)
				}
				produceOne(t, producer, "open")
				if err := c.Servers[0].PassTime(t.Context(), 40000*day); err == nil || c.Servers[0].ClockAhead() != 0 {
					t.Errorf("a move that is too long: %v, and the clock is %v ahead", err, c.Servers[0].ClockAhead())
				}
				passTime(t, c, test.by)
				if ahead := c.Servers[len(c.Servers)-1].ClockAhead(); ahead != test.by {
					t.Errorf("the clock is %v ahead", ahead)
				}
				admin := kadm.NewClient(clusterClient(t, c))
				starts, err := admin.ListStartOffsets(t.Context(), "t")
				if got, _ := starts.Lookup("t", 0); err != nil || got.Offset != test.start {
					t.Errorf("the log starts at %d, %v; want %d", got.Offset, err, test.start)
				}
				states, err := admin.DescribeProducers(t.Context(), kadm.TopicsSet{"t": {0: {}}})
				if got := states.SortedProducers(); err != nil || len(got) != test.producers {
					t.Errorf("producers %v, %v; want %d", got, err, test.producers)
				}
			})
		})
	}
}
