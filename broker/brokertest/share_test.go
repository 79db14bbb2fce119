package brokertest_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// worked counts how often the members of a share group accepted each record.
type worked struct {
	mu       sync.Mutex
	accepted map[string]int
	most     int32 // the highest delivery count of an accepted record
}

func (w *worked) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.accepted)
}

// setGroup changes a setting of a group, and waits until all brokers have it.
func setGroup(t *testing.T, c *kgo.Client, group, name, value string) {
	t.Helper()
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	of := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	of.Configs = append(of.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	r.Resources = append(r.Resources, of)
	resp, err := r.RequestWith(t.Context(), c)
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	waitForAllBrokers(t, kadm.NewClient(c))
}

// work consumes records as a share group member until ctx is done. It releases every tenth record on its first
// delivery, accepts all others, and counts the acceptances in w.
func (w *worked) work(ctx context.Context, t *testing.T, c *kgo.Client) {
	for ctx.Err() == nil {
		fetches := c.PollRecords(ctx, 50)
		for _, r := range fetches.Records() {
			if n, _ := strconv.Atoi(string(r.Value)); n%10 == 0 && r.DeliveryCount() == 1 {
				r.Ack(kgo.AckRelease)
				continue
			}
			r.Ack(kgo.AckAccept)
			w.mu.Lock()
			w.accepted[string(r.Value)]++
			w.most = max(w.most, r.DeliveryCount())
			w.mu.Unlock()
		}
	}
}

// The members of a share group work on the same partitions. Records that a member releases, or still holds when it
// closes, are redelivered, and no record is accepted twice.
func TestShareGroupWorksTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const records = 2000
		s := brokertest.Start(t, brokertest.Options{})
		if err := s.EnsureTopic(t.Context(), "t", 2); err != nil {
			t.Fatal(err)
		}
		producer := newClient(t, s, kgo.DefaultProduceTopic("t"))
		setGroup(t, producer, "g", "share.auto.offset.reset", "earliest")
		for i := range records {
			producer.Produce(t.Context(), kgo.StringRecord(strconv.Itoa(i)), func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		if err := producer.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		member := func() *kgo.Client { return newClient(t, s, kgo.ConsumeTopics("t"), kgo.ShareGroup("g")) }
		idler := member() // acquires records, and closes without acknowledging them
		if got := idler.PollRecords(t.Context(), 100).NumRecords(); got == 0 {
			t.Fatal("the first member gets nothing")
		}
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
		w := worked{accepted: map[string]int{}}
		var members sync.WaitGroup
		for range 3 {
			c := member()
			members.Go(func() { w.work(ctx, t, c) })
		}
		time.Sleep(time.Second)
		idler.Close()
		for w.count() < records && ctx.Err() == nil {
			time.Sleep(time.Second)
		}
		stop()
		members.Wait()
		if len(w.accepted) != records {
			t.Errorf("%d of %d records were accepted", len(w.accepted), records)
		}
		for value, times := range w.accepted {
			if times != 1 {
				t.Errorf("record %s was accepted %d times", value, times)
			}
		}
		if w.most < 2 || w.most > 3 {
			t.Errorf("a record was delivered %d times, want 2 or 3", w.most)
		}
	})
}
