package brokertest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// failoverBound is the time of guarantee 29, if a disk or the links of one broker are slower by delay.
func failoverBound(delay time.Duration) time.Duration { return 3*time.Second + 15*delay }

func (s *scene) slowDisk(node int32, delay time.Duration) {
	s.Faults(node).SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: delay}, vfs.Rule{Op: vfs.OpSync, Delay: delay})
}

func (s *scene) slowLinks(node int32, delay time.Duration) {
	s.link(func(from, to string) { s.Network.Slow(from, to, delay) }, node)
}

// Broker 1 leads a partition, a group and a transactional id, and fails while a follower is slow. Broker 2 is the first to
// campaign for the partition, so the slow broker is the candidate in one half of the cases, and the voter in the other.
func TestFailoverBesideASlowFollower(t *testing.T) {
	failures := map[string]func(*scene){
		"killed":   func(s *scene) { s.must(s.Kill(1)) },
		"isolated": func(s *scene) { s.link(s.Network.Cut, 1) },
		"paused": func(s *scene) { // as in oncelog dev, it neither receives nor sends anything
			s.link(s.Network.Cut, 1)
			s.Network.Cut(brokertest.HostName(1), "")
			s.Network.Cut("", brokertest.HostName(1))
		},
	}
	for _, c := range sweep.Slice(1, []struct {
		name  string
		slow  func(*scene, int32, time.Duration)
		delay time.Duration
	}{
		{"disk", (*scene).slowDisk, 50 * time.Millisecond},
		{"disk", (*scene).slowDisk, 200 * time.Millisecond},
		{"disk", (*scene).slowDisk, time.Second},
		{"links", (*scene).slowLinks, 20 * time.Millisecond},
		{"links", (*scene).slowLinks, 100 * time.Millisecond},
	}) {
		for name, fail := range sweep.Map("killed", failures) {
			for _, follower := range sweep.Slice(0, []int32{2, 3}) {
				t.Run(fmt.Sprintf("%s of %d by %v, leader %s", c.name, follower, c.delay, name), func(t *testing.T) {
					settings := map[string]string{"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3"}
					inSceneWith(t, settings, 3, []int32{1, 2, 3}, func(s *scene) {
						s.slack = failoverBound(c.delay)
						s.failOver(func() { c.slow(s, follower, c.delay) }, fail, failoverBound(c.delay))
					})
				})
			}
		}
	}
}

// failOver calls slow, works, and lets broker 1 fail. It requires an acknowledged record within bound, and then a transaction
// and an offset commit. Nothing that was acknowledged may be missing.
func (s *scene) failOver(slow func(), fail func(*scene), bound time.Duration) {
	s.create(1, "results", 1, 2, 3)
	group, txid := s.coordinatedBy1(0), s.coordinatedBy1(1)
	slow()
	s.commitAll(group, txid, 1)
	for range 20 { // the slow follower may lag afterwards
		s.write("before", 1)
	}
	fail(s)
	began := time.Now()
	s.write("after", 2, 3)
	if took := time.Since(began); took > bound {
		s.Errorf("the next record was acknowledged after %v, want at most %v", took, bound)
	} else {
		s.Logf("acknowledged after %v", took)
	}
	s.wantCommitted(group, 1)
	s.commitAll(group, txid, 2)
	s.wantCommitted(group, 2)
	s.Network.HealAll()
	s.Faults(2).SetRules()
	s.Faults(3).SetRules()
	s.judge()
}

// coordinatedBy1 returns a group (keyType 0) or a transactional id (1) whose coordinator is broker 1.
func (s *scene) coordinatedBy1(keyType int8) string {
	for i := range 100 {
		key := fmt.Sprint("key-", i)
		resp, err := s.ask(1, &kmsg.FindCoordinatorRequest{CoordinatorType: keyType, CoordinatorKeys: []string{key}})
		s.must(err)
		if found := resp.(*kmsg.FindCoordinatorResponse).Coordinators[0]; found.ErrorCode == 0 && found.NodeID == 1 {
			return key
		}
		time.Sleep(100 * time.Millisecond)
	}
	s.Fatal("broker 1 is not a coordinator")
	return ""
}

// survivorsClient returns a client whose seeds are brokers 2 and 3, and a context that bounds its work.
func (s *scene) survivorsClient(options ...kgo.Opt) (_ *kgo.Client, _ context.Context, end func()) {
	client := clusterClient(s.T, s.Cluster, append(options, kgo.SeedBrokers(s.Addresses()[1:]...), kgo.RetryTimeout(time.Minute))...)
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	return client, ctx, func() {
		cancel()
		client.Close()
	}
}

// commitAll commits a transaction that writes n to "results", and then commits n as the offset of group.
func (s *scene) commitAll(group, txid string, n int64) {
	s.Helper()
	client, ctx, end := s.survivorsClient(kgo.TransactionalID(txid), kgo.DefaultProduceTopic("results"))
	defer end()
	s.must(client.BeginTransaction())
	s.must(client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(n))).FirstErr())
	s.must(client.EndTransaction(ctx, kgo.TryCommit))
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, n, -1)
	s.must(kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets))
}

// wantCommitted requires the effects of n calls of commitAll.
func (s *scene) wantCommitted(group string, n int64) {
	s.Helper()
	client, ctx, end := s.survivorsClient(kgo.ConsumeTopics("results"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer end()
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	s.must(err)
	if got, _ := offsets.Lookup("t", 0); got.At != n {
		s.Errorf("the group's offset is %+v, want %d", got, n)
	}
	var got []string
	for len(got) < int(n) {
		fetches := client.PollFetches(ctx)
		s.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if want := []string{"1", "2"}[:n]; !slices.Equal(got, want) {
		s.Errorf("the committed records are %v, want %v", got, want)
	}
}
