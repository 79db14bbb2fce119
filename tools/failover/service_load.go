package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	paymentsTopic = "payments"
	partitions    = 3 // of orders
	firstOffset   = 5 // what each group has committed for each partition before its first consumer starts
	feedInterval  = 250 * time.Millisecond
	blockerID     = "blocker"
)

// replicasFrom returns all brokers, beginning with the preferred leader. On a single broker, that is always broker 1.
func (o operator) replicasFrom(leader int32) (replicas []int32) {
	for i := range int32(o.brokers) {
		replicas = append(replicas, (leader-1+i)%int32(o.brokers)+1)
	}
	return replicas
}

// createTopics creates the topics of the services, and makes the victim the coordinator of all groups and transactions.
func (t *serviceTrial) createTopics(ctx context.Context) error {
	if err := t.create(ctx, ordersTopic, t.replicasFrom(1), t.replicasFrom(2), t.replicasFrom(3)); err != nil {
		return err
	}
	if err := t.create(ctx, paymentsTopic, t.replicasFrom(victim)); err != nil {
		return err
	}
	for coordinatorType, topic := range []string{groupCoordinator: "__consumer_offsets", txnCoordinator: "__transaction_state"} {
		if _, err := t.awaitCoordinator(ctx, int8(coordinatorType)); err != nil {
			return err
		}
		if _, err := t.awaitPartition(ctx, topic, 0); err != nil {
			return err
		}
		if err := t.move(ctx, topic, 0, t.replicasFrom(victim)); err != nil {
			return fmt.Errorf("move %s: %w", topic, err)
		}
	}
	return nil
}

// orders returns a record for each partition of orders. Its value is the time, in milliseconds since 1970.
func orders() (records []*kgo.Record) {
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: ordersTopic, Partition: p, Value: fmt.Append(nil, time.Now().UnixMilli())})
	}
	return records
}

// startFeeding writes the records before firstOffset and as many after it, and then keeps writing in the background. The function
// that it returns ends that. fail gets the error of a record.
func startFeeding(ctx context.Context, c *cluster, fail func(error)) (stop func(), err error) {
	// The short timeouts get it away from a paused broker before the services.
	client, err := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(feedInterval),
		kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(2*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return feedInterval }), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	stop = func() {
		cancel()
		client.Close()
	}
	var first []*kgo.Record
	for range 2 * firstOffset {
		first = append(first, orders()...)
	}
	if err := client.ProduceSync(ctx, first...).FirstErr(); err != nil {
		stop()
		return nil, fmt.Errorf("write the first records: %w", err)
	}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(feedInterval) {
			for _, r := range orders() {
				client.Produce(ctx, r, func(_ *kgo.Record, err error) {
					if err != nil && ctx.Err() == nil {
						fail(fmt.Errorf("write to %s: %w", ordersTopic, err))
					}
				})
			}
		}
	}()
	return stop, nil
}

// commitFirstOffset commits firstOffset for a group without members.
func (t *serviceTrial) commitFirstOffset(ctx context.Context, group string) error {
	var offsets kadm.Offsets
	for p := range int32(partitions) {
		offsets.AddOffset(ordersTopic, p, firstOffset, -1)
	}
	if err := kadm.NewClient(t.client).CommitAllOffsets(ctx, group, offsets); err != nil {
		return fmt.Errorf("commit the first offsets of %s: %w", group, err)
	}
	return nil
}

// assignors has the first of the default assignors of each library. A new coordinator knows only the one that the group has chosen.
var assignors = map[string]string{"java": "range", "librdkafka": "range", "aiokafka": "roundrobin"}

// block adds a member to a classic group that never joins again, so that the next member waits in JoinGroup until unblock.
func (t *serviceTrial) block(ctx context.Context, group, assignor string) error {
	const timeoutMillis = 600_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{ordersTopic}}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.InstanceID, join.ProtocolType = group, new(blockerID), "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = timeoutMillis, timeoutMillis
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: assignor, Metadata: subscription.AppendTo(nil)}}
	joined, err := join.RequestWith(ctx, t.client)
	if err == nil {
		err = kerr.ErrorForCode(joined.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("join %s: %w", group, err)
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.InstanceID, sync.MemberID, sync.Generation = group, join.InstanceID, joined.MemberID, joined.Generation
	sync.ProtocolType, sync.Protocol = joined.ProtocolType, joined.Protocol
	synced, err := sync.RequestWith(ctx, t.client)
	if err == nil {
		err = kerr.ErrorForCode(synced.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("sync %s: %w", group, err)
	}
	return nil
}

// awaitBlocked waits until a second member of a group waits for the one of block.
func (t *serviceTrial) awaitBlocked(ctx context.Context, group string) error {
	return waitFor(ctx, "a member of "+group+" waits in JoinGroup", func() (bool, error) {
		groups, err := kadm.NewClient(t.client).DescribeGroups(ctx, group)
		return groups[group].State == "PreparingRebalance" && len(groups[group].Members) > 1, err
	})
}

// unblock removes the member of block. node is the group's coordinator.
func (t *serviceTrial) unblock(ctx context.Context, node int32, group string) error {
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.Members = group, []kmsg.LeaveGroupRequestMember{{InstanceID: new(blockerID)}}
	left, err := leave.RequestWith(ctx, retrying{t.client.Broker(int(node))})
	if err == nil {
		err = kerr.ErrorForCode(left.ErrorCode)
		for _, m := range left.Members {
			err = errors.Join(err, kerr.ErrorForCode(m.ErrorCode))
		}
	}
	if err != nil {
		return fmt.Errorf("leave %s: %w", group, err)
	}
	return nil
}

// retrying sends a request again if its connection fails, as one from before a restart does.
type retrying struct{ *kgo.Broker }

func (r retrying) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	return r.RetriableRequest(ctx, request)
}
