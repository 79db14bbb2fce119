package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A situation is an outage that new producers meet. Their topic has one partition.
type situation struct {
	name     string
	brokers  int
	settings []string
	replicas int
	quick    bool // -quick runs it

	// The outage is repeated until librdkafka has run this many producers.
	idempotent, transactional int
	// speed multiplies the rate of librdkafka's transactional producers; 0 means 1.
	speed int

	// Either victims returns the brokers that are killed for the time down, or change performs the whole outage.
	victims func(*producerTrial, context.Context) ([]int32, error)
	down    time.Duration
	change  func(*producerTrial, context.Context) error

	// No record of such a producer can be acknowledged while the victims are down.
	blocksIdempotent, blocksTransactional bool
}

var situations = []situation{
	{
		name: "majority", brokers: 3, replicas: 3, quick: true, idempotent: 500, transactional: 500,
		victims: (*producerTrial).followers, down: 3 * time.Second, blocksIdempotent: true, blocksTransactional: true,
	},
	{
		name: "two-replicas", brokers: 3, replicas: 2, quick: true, idempotent: 500, transactional: 500,
		victims: (*producerTrial).followers, down: 3 * time.Second, blocksIdempotent: true, blocksTransactional: true,
	},
	{
		name: "coordinator", brokers: 3, replicas: 1, quick: true, idempotent: 500, transactional: 500,
		settings: []string{
			"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
		},
		// A leader tries to verify a batch for 5 s. So the first batch fails, and the coordinator returns during the second.
		victims: (*producerTrial).coordinator, down: 7 * time.Second, blocksTransactional: true,
	},
	{name: "rolling", brokers: 3, replicas: 3, idempotent: 500, transactional: 4000, speed: 3, change: (*producerTrial).restartAll},
	{name: "leader", brokers: 3, replicas: 3, idempotent: 150, transactional: 150, victims: (*producerTrial).leader, down: 2 * time.Second},
	{
		name: "single", brokers: 1, replicas: 1, idempotent: 150, transactional: 150,
		victims: (*producerTrial).leader, down: time.Second, blocksIdempotent: true, blocksTransactional: true,
	},
	{name: "moves", brokers: 3, replicas: 2, idempotent: 150, transactional: 150, change: (*producerTrial).moveAround},
}

func (s situation) blocks(k kind) bool {
	if k.transactional {
		return s.blocksTransactional
	}
	return s.blocksIdempotent
}

func (s situation) devFlags() []string {
	flags := []string{"--brokers", fmt.Sprint(s.brokers), "--processes"}
	if s.brokers == 1 {
		flags = []string{"--faults"} // --processes requires several brokers
	}
	for _, setting := range s.settings {
		flags = append(flags, "--set", setting)
	}
	return flags
}

// createOrders creates the topic, whose first replica is not on the broker that coordinator returns.
func (t *producerTrial) createOrders(ctx context.Context) error {
	coordinator, err := t.coordinator(ctx)
	if err != nil {
		return err
	}
	var replicas []int32
	for i := range int32(t.situation.replicas) {
		replicas = append(replicas, (coordinator[0]+i)%int32(t.situation.brokers)+1)
	}
	return t.create(ctx, ordersTopic, replicas)
}

// awaitInSync waits until all partitions have a leader and all their replicas in sync, and returns the partition of the producers.
func (t *producerTrial) awaitInSync(ctx context.Context) (kmsg.MetadataResponseTopicPartition, error) {
	return t.awaitPartition(ctx, ordersTopic, 0)
}

func (t *producerTrial) leader(ctx context.Context) ([]int32, error) {
	orders, err := t.awaitInSync(ctx)
	return []int32{orders.Leader}, err
}

func (t *producerTrial) followers(ctx context.Context) ([]int32, error) {
	orders, err := t.awaitInSync(ctx)
	return slices.DeleteFunc(orders.Replicas, func(node int32) bool { return node == orders.Leader }), err
}

// coordinator returns the coordinator of one transactional id, which is that of all ids if __transaction_state has one partition.
func (t *producerTrial) coordinator(ctx context.Context) ([]int32, error) {
	node, err := t.awaitCoordinator(ctx, txnCoordinator)
	return []int32{node}, err
}

// restartAll stops and starts one broker after the other, in an orderly way.
func (t *producerTrial) restartAll(ctx context.Context) error {
	for node := range int32(t.situation.brokers) {
		if err := t.cluster.act(ctx, "restart", node+1); err != nil {
			return err
		}
		if _, err := t.awaitInSync(ctx); err != nil {
			return err
		}
	}
	return nil
}

// moveAround moves the partition three times: it drops the leader's replica, and elects the broker that had none.
func (t *producerTrial) moveAround(ctx context.Context) error {
	for range 3 {
		orders, err := t.awaitInSync(ctx)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc([]int32{1, 2, 3}, func(node int32) bool { return node == orders.Leader })
		if slices.Contains(orders.Replicas, others[0]) {
			slices.Reverse(others)
		}
		if err := t.move(ctx, ordersTopic, 0, others); err != nil {
			return fmt.Errorf("move the partition to the brokers %v: %w", others, err)
		}
	}
	return nil
}
