package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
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

// owners tracks which member of a group owns each partition of a topic.
type owners struct {
	mu sync.Mutex
	of map[int32]string
}

// change sets the partitions that member owns. It returns an error if another member still owns one of them.
func (o *owners) change(member string, has []int32) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for p, owner := range o.of {
		if owner == member && !slices.Contains(has, p) {
			delete(o.of, p)
		}
	}
	for _, p := range has {
		if owner := o.of[p]; owner != "" && owner != member {
			return fmt.Errorf("partition %d has two owners: %s and %s", p, owner, member)
		}
		o.of[p] = member
	}
	return nil
}

// takePart runs a member called name with the consumer group protocol until ctx is done, and then leaves the group. It
// records its assignments in o, and fails the test if the member is fenced, its epoch decreases, or it gets a partition
// that another member owns.
func takePart(ctx context.Context, t *testing.T, c *kgo.Client, name string, o *owners) {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.RebalanceTimeoutMillis, r.SubscribedTopicNames = "g", name, 60_000, []string{"orders"}
	r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		resp, err := r.RequestWith(t.Context(), c)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) {
			t.Errorf("%s: %v", name, err)
			return
		}
		if err != nil {
			continue // no broker, or no coordinator, for a moment
		}
		if resp.MemberEpoch < r.MemberEpoch {
			t.Errorf("%s: epoch %d after %d", name, resp.MemberEpoch, r.MemberEpoch)
		}
		r.MemberEpoch = resp.MemberEpoch
		if resp.Assignment == nil {
			continue
		}
		r.Topics = r.Topics[:0]
		var has []int32
		for _, topic := range resp.Assignment.Topics {
			has = topic.Partitions
			r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic.TopicID, Partitions: has})
		}
		if err := o.change(name, has); err != nil {
			t.Error(err)
		}
	}
	if err := o.change(name, nil); err != nil {
		t.Error(err)
	}
	r.MemberEpoch = -1
	if _, err := r.RequestWith(t.Context(), c); err != nil {
		t.Log(err)
	}
}

// While the brokers are killed in rotation, one every 10 s, and members join and leave a consumer group, no member is
// fenced and no partition has two owners.
func TestGroupWhileBrokersDie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		client := clusterClient(t, c)
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 12, 3, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		o := &owners{of: map[int32]string{}}
		var running sync.WaitGroup
		var leave []context.CancelFunc
		join := func(name string) {
			ctx, cancel := context.WithCancel(t.Context())
			leave = append(leave, cancel)
			running.Go(func() { takePart(ctx, t, client, name, o) })
		}
		for i := range 5 {
			join(fmt.Sprintf("m%d", i))
		}
		for i := range 18 {
			time.Sleep(7 * time.Second)
			node := int32(i%3 + 1)
			if err := c.Kill(node); err != nil {
				t.Fatal(err)
			}
			leave[i]()
			join(fmt.Sprintf("m%d", i+5))
			time.Sleep(3 * time.Second)
			if err := c.Start(t.Context(), node); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // longer than the session timeout: a member's leave request may have gone to a dead broker
		o.mu.Lock()
		if len(o.of) != 12 {
			t.Errorf("want 12 partitions with an owner, got %v", o.of)
		}
		o.mu.Unlock()
		for _, f := range leave {
			f()
		}
		running.Wait()
	})
}
