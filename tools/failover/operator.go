package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of coordinators in FindCoordinator.
const (
	groupCoordinator = 0
	txnCoordinator   = 1
)

// An operator prepares a cluster for an outage, and waits until it has recovered.
type operator struct {
	cluster *cluster
	brokers int
	client  *kgo.Client
}

// actOnAll runs a subcommand of oncelog cluster on the brokers concurrently, because a broker may need another one to start.
func (o operator) actOnAll(ctx context.Context, action string, nodes []int32) error {
	var all sync.WaitGroup
	errs := make([]error, len(nodes))
	for i, node := range nodes {
		all.Go(func() { errs[i] = o.cluster.act(ctx, action, node) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// create creates a topic with one partition for each list of replicas, and waits until they are in sync.
func (o operator) create(ctx context.Context, name string, partitions ...[]int32) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, replicas := range partitions {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, o.client)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("create the topic %s: %w", name, err)
	}
	_, err = o.awaitPartition(ctx, name, 0)
	return err
}

// awaitPartition waits until all partitions of the cluster have a leader and all their replicas in sync, and returns one of them.
func (o operator) awaitPartition(ctx context.Context, name string, number int32) (one kmsg.MetadataResponseTopicPartition, err error) {
	err = waitFor(ctx, "all replicas are in sync", func() (bool, error) {
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, o.client)
		if err != nil {
			return false, err
		}
		found := false
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
					return false, nil
				}
				if *topic.Topic == name && p.Partition == number {
					one, found = p, true
				}
			}
		}
		return found && len(response.Brokers) == o.brokers, nil
	})
	return one, err
}

// awaitCoordinator returns the coordinator of one group or transactional id. That creates the internal topic if it is missing.
func (o operator) awaitCoordinator(ctx context.Context, coordinatorType int8) (node int32, err error) {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorType, request.CoordinatorKey = coordinatorType, writerID
	err = waitFor(ctx, "there is a coordinator", func() (bool, error) {
		response, err := request.RequestWith(ctx, o.client)
		if err != nil {
			return false, err
		}
		node = response.NodeID
		return response.ErrorCode == 0, nil
	})
	return node, err
}

// move reassigns a partition, and waits until the first of its new replicas leads it.
func (o operator) move(ctx context.Context, topic string, number int32, replicas []int32) error {
	admin := kadm.NewClient(o.client)
	moved, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {number: replicas}})
	if err = errors.Join(err, moved.Error()); err != nil {
		return err
	}
	return waitFor(ctx, "the preferred replica leads", func() (bool, error) {
		p, err := o.awaitPartition(ctx, topic, number)
		if err != nil || !slices.Equal(p.Replicas, replicas) {
			return false, err
		}
		if p.Leader == replicas[0] {
			return true, nil
		}
		// The next call sees whether the election of the partition has succeeded.
		_, err = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {number: {}}})
		return false, err
	})
}
