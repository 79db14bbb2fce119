package brokertest_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A confirming is a share group member that accepts every record, and tracks which acknowledgements the brokers have confirmed.
type confirming struct {
	client *kgo.Client

	mu     sync.Mutex     // guards the field below
	failed map[int32]bool // partitions whose last acknowledgements were rejected
}

func newConfirming(t *testing.T, cluster *brokertest.Cluster) *confirming {
	t.Helper()
	m := &confirming{failed: map[int32]bool{}}
	note := func(_ *kgo.Client, all kgo.ShareAckResults) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, one := range all {
			if one.Err != nil {
				m.failed[one.Partition] = true
			}
		}
	}
	m.client = clusterClient(t, cluster, kgo.ConsumeTopics("t"), kgo.ShareGroup("g"), kgo.ShareAckCallback(note))
	return m
}

// work polls and accepts records as a share group member until ctx is done. It stores each record's value in confirmed,
// with true if a broker confirms its acceptance, and fails the test if such a record is delivered again.
func (m *confirming) work(ctx context.Context, t *testing.T, confirmed *sync.Map) {
	for ctx.Err() == nil {
		records := m.client.PollRecords(ctx, 20).Records()
		for _, r := range records {
			if was, _ := confirmed.LoadOrStore(string(r.Value), false); was == true {
				t.Errorf("record %s of partition %d comes again after its acceptance was confirmed", r.Value, r.Partition)
			}
			r.Ack(kgo.AckAccept)
		}
		if m.client.FlushAcks(ctx) != nil {
			return
		}
		m.mu.Lock()
		for _, r := range records {
			if !m.failed[r.Partition] {
				confirmed.Store(string(r.Value), true)
			}
		}
		clear(m.failed)
		m.mu.Unlock()
	}
}

// finishedRecords returns how many records of the topic t the share group g has finished. Its stored start offset can be
// before finished records, and is -1 in a partition that it has not used.
func finishedRecords(t *testing.T, admin *kadm.Client) (n int64) {
	ends, endsErr := admin.ListEndOffsets(t.Context(), "t") // first, so that newer records cannot count as finished
	groups, err := admin.DescribeShareGroupOffsets(t.Context(), "g")
	if err := errors.Join(endsErr, err); err != nil {
		t.Log(err)
	}
	for _, o := range groups["g"].Offsets["t"] {
		if end, known := ends.Lookup("t", o.Partition); known && end.Err == nil && o.Err == nil && o.Lag >= 0 {
			n += end.Offset - o.Lag
		}
	}
	return n
}

// The brokers, with their leaders and coordinators, are killed and restarted one after the other. Every record of a
// share group is delivered and accepted, and none is delivered again after its acceptance was confirmed. A broker can die
// between storing an acceptance and confirming it, so only the group's lag shows that all are accepted.
func TestShareGroupOutlivesBrokers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const records = 800
		cluster := brokertest.StartCluster(t, 3, brokertest.Options{})
		producer := clusterClient(t, cluster, kgo.DefaultProduceTopic("t"))
		if err := cluster.Servers[0].EnsureTopic(t.Context(), "t", 3); err != nil {
			t.Fatal(err)
		}
		setGroup(t, producer, "g", "share.auto.offset.reset", "earliest")
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
		defer stop()
		var confirmed sync.Map
		var members sync.WaitGroup
		for range 3 {
			m := newConfirming(t, cluster)
			members.Go(func() { m.work(ctx, t, &confirmed) })
		}
		members.Go(func() {
			for i := range records {
				if err := producer.ProduceSync(ctx, kgo.StringRecord(strconv.Itoa(i))).FirstErr(); err != nil {
					t.Errorf("record %d: %v", i, err)
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
		for round := range int32(3) {
			node := round + 1
			time.Sleep(3 * time.Second)
			if err := cluster.Kill(node); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Second)
			if err := cluster.Start(t.Context(), node); err != nil {
				t.Fatal(err)
			}
		}
		count := func() (n int) {
			confirmed.Range(func(any, any) bool { n++; return true })
			return n
		}
		finished := func() int64 { return finishedRecords(t, kadm.NewClient(producer)) }
		for finished() < records && ctx.Err() == nil {
			time.Sleep(time.Second)
		}
		stop()
		members.Wait()
		if delivered, accepted := count(), finished(); delivered != records || accepted != records {
			t.Errorf("of %d records, %d were delivered and %d accepted", records, delivered, accepted)
		}
	})
}

// A killed broker closes even while a share group's acknowledgement waits for an unreachable replica that
// min.insync.replicas requires.
func TestBrokerClosesWhileShareStateWaitsForAReplica(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"share.coordinator.state.topic.min.isr": "3"}
	for leader := int32(1); leader <= 3; leader++ { // one of them also is the share coordinator
		inSceneWith(t, settings, 3, []int32{leader}, func(s *scene) {
			m := newConfirming(s.T, s.Cluster)
			setGroup(s.T, m.client, "g", "share.auto.offset.reset", "earliest")
			s.write("a", leader)
			ctx, stop := context.WithTimeout(s.Context(), time.Minute)
			defer stop()
			records := m.client.PollRecords(ctx, 1).Records()
			if len(records) != 1 {
				s.Fatalf("got %d records, want 1", len(records))
			}
			follower := leader%3 + 1
			s.link(s.Network.Cut, follower)
			records[0].Ack(kgo.AckAccept)
			go func() { _ = m.client.FlushAcks(ctx) }() // it fails
			time.Sleep(time.Second)

			healed := time.AfterFunc(time.Minute, func() { s.link(s.Network.Heal, follower) })
			s.must(s.Kill(leader))
			if !healed.Stop() {
				s.Errorf("broker %d closed only when its follower was back", leader)
			}
		})
	}
}
