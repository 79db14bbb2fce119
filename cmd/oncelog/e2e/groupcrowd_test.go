//go:build unix

package e2e

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var groupSize = flag.Int("members", 0, "how many members TestLargeGroupSettles has join one group; 0 skips it")

// TestLargeGroupSettles lets many members of the new consumer protocol (KIP-848) join one group concurrently. Each must
// have its partition within three heartbeat intervals, and the broker may use at most half a core meanwhile.
func TestLargeGroupSettles(t *testing.T) {
	if *groupSize == 0 {
		t.Skip("needs a number of members: make stress RUN=TestLargeGroupSettles ARGS='-members 500'")
	}
	p := start(t, "dev", "--port", "0", "--headless", "--topic", fmt.Sprint("orders:", *groupSize))
	var clients []*kgo.Client // each is shared by many members
	for range 10 {
		client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		clients = append(clients, client)
	}
	load := loadAverage() // a busy machine takes longer
	began, used := time.Now(), processorTime(t, p.PID)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var members sync.WaitGroup
	intervals := make([]time.Duration, *groupSize)
	for i := range *groupSize {
		members.Go(func() { intervals[i] = settle(ctx, t, clients[i%len(clients)], fmt.Sprintf("member-%d", i)) })
	}
	members.Wait()
	took, used := time.Since(began), processorTime(t, p.PID)-used
	t.Logf("%d members have a partition each after %v, and the broker used %v of CPU time; load: %s", *groupSize, took.Round(time.Millisecond), used, load)
	if most := 3 * intervals[0]; took > most || used > took/2 {
		t.Errorf("want it within %v, and half a core at most", most)
	}
}

// settle joins the group as one member, and sends heartbeats as clients do until it has one partition. It returns the
// heartbeat interval.
func settle(ctx context.Context, t *testing.T, client *kgo.Client, id string) (interval time.Duration) {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group, request.MemberID = "crowd", id
	request.RebalanceTimeoutMillis, request.SubscribedTopicNames, request.Topics = 60_000, []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for has := 0; ; {
		answer, err := request.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(answer.ErrorCode)
		}
		if err != nil {
			t.Errorf("%s: %v", id, err)
			return interval
		}
		interval = time.Duration(answer.HeartbeatIntervalMillis) * time.Millisecond
		request = kmsg.NewPtrConsumerGroupHeartbeatRequest()
		request.Group, request.MemberID, request.MemberEpoch = "crowd", id, answer.MemberEpoch
		if answer.Assignment != nil {
			before := has
			has, request.Topics = 0, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
			for _, a := range answer.Assignment.Topics {
				request.Topics = append(request.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: a.TopicID, Partitions: a.Partitions})
				has += len(a.Partitions)
			}
			if has < before {
				continue // report revoked partitions immediately
			}
		}
		if has == 1 {
			return interval
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			t.Errorf("%s has %d partitions after a minute, want 1", id, has)
			return interval
		}
	}
}
