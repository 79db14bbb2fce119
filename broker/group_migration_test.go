package broker_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A worker consumes as a group member, and commits only when its partitions are revoked. The client holds a mutex while
// it joins, so a commit at another time could wait for it and stop virtual time.
type worker struct{ stop func() }

// processed counts how often each record was read, by all workers.
type processed struct {
	mu    sync.Mutex
	times map[string]int
}

func (p *processed) add(f kgo.Fetches) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f.EachRecord(func(r *kgo.Record) { p.times[string(r.Value)]++ })
}

func startWorker(t *testing.T, s *brokertest.Server, p *processed, modern bool) *worker {
	commit := func(ctx context.Context, c *kgo.Client, _ map[string][]int32) {
		if err := c.CommitUncommittedOffsets(ctx); err != nil {
			t.Log(err)
		}
	}
	opts := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.DisableAutoCommit(), kgo.OnPartitionsRevoked(commit),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(100 * time.Millisecond)}
	if modern {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	c, done := client(t, s, opts...), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			p.add(c.PollFetches(ctx))
		}
	}()
	return &worker{stop: func() {
		cancel()
		<-done
		c.Close()
	}}
}

// Five members of a consumer group migrate from the classic protocol to KIP-848 one by one, and back, while records
// arrive. The group's type follows, every record is read, and at most 5% are read again.
func TestGroupMigratesUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		if err := s.EnsureTopic(t.Context(), "orders", 7); err != nil {
			t.Fatal(err)
		}
		p := &processed{times: map[string]int{}}
		var members []*worker
		for range 5 {
			members = append(members, startWorker(t, s, p, false))
		}
		producer := client(t, s, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		sent, stop := make(chan int), make(chan struct{})
		go func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					sent <- n
					return
				case <-time.After(20 * time.Millisecond):
				}
				if err := producer.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "%d", n)}).FirstErr(); err != nil {
					t.Error(err)
				}
			}
		}()
		admin := kadm.NewClient(client(t, s))
		kind := func() string {
			groups, err := admin.ListGroups(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return groups["g"].GroupType
		}
		time.Sleep(20 * time.Second)
		for _, modern := range []bool{true, false} {
			for i := range members {
				members[i].stop()
				members[i] = startWorker(t, s, p, modern)
				time.Sleep(15 * time.Second)
			}
			if got, want := kind(), map[bool]string{true: "consumer", false: "classic"}[modern]; got != want {
				t.Errorf("the group is %s, want %s", got, want)
			}
		}
		close(stop)
		n := <-sent
		time.Sleep(20 * time.Second)
		for _, m := range members {
			m.stop()
		}
		again := 0
		for i := range n {
			times := p.times[fmt.Sprint(i)]
			if times == 0 {
				t.Errorf("record %d of %d was not read", i, n)
			}
			again += max(times-1, 0)
		}
		if again > n/20 {
			t.Errorf("%d of %d records were read again", again, n)
		}
		t.Logf("%d records, %d of them read again", n, again)
	})
}
