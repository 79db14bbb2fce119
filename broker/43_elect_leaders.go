package broker

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Types of elections. Source: org.apache.kafka.common.ElectionType.
const (
	electPreferred int8 = 0
	electUnclean   int8 = 1
)

// ElectLeaders: v0-2
//
// electLeaders runs a preferred or unclean leader election for the requested partitions.
//
//   - A preferred election makes the first replica the leader; it must be in sync.
//   - An unclean election elects a leader from the surviving replicas of a partition that has lost its Raft majority
//     (see unclean.go).
//   - A null topic list selects all partitions; those that need no election are then omitted.
//   - The broker responds when the preferred replicas serve requests. If the request's timeout passes first, the
//     result is REQUEST_TIMED_OUT, and the election continues.
//
// Versions: v1 type of the election, top-level error (KIP-460). Source:
// ReplicationControlManager.electLeaders.
func (b *core) electLeaders(ctx context.Context, req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) error {
	ctx, _, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	kind := req.ElectionType
	if req.Version == 0 {
		kind = electPreferred
	}
	err := b.permissionsOf(ctx).RequireCluster(acl.Alter)
	if err == nil && kind != electPreferred && kind != electUnclean {
		err = kafkaerr.New(kerr.InvalidRequest, "Unknown election type %d", kind)
	}
	if err = cmp.Or(err, checkTimeout(req.TimeoutMillis)); err != nil {
		resp.ErrorCode = protocol.Code(err)
		addElectionResults(resp, req.Topics, false, func(string, int32) error { return err })
		return nil
	}
	all, image := req.Topics == nil, b.image()
	topics := req.Topics
	if all {
		topics = everyPartition(image)
	}
	var known []placedPartition
	for _, t := range topics {
		for _, i := range t.Partitions {
			if p, err := findPlaced(image, t.Topic, i); err == nil {
				known = append(known, p)
			}
		}
	}
	elect := b.electUnclean
	if kind == electPreferred {
		elect = b.electPreferred
	}
	elected := elect(ctx, known)
	addElectionResults(resp, topics, all, func(topic string, partition int32) error {
		_, err := findPlaced(image, topic, partition)
		if err == nil {
			err, elected = elected[0], elected[1:]
		}
		return err
	})
	return nil
}

// everyPartition returns all partitions of image in the form of an ElectLeaders request.
func everyPartition(image *cluster.Image) (topics []kmsg.ElectLeadersRequestTopic) {
	for _, t := range image.Topics() {
		one := protocol.Append(&topics)
		one.Topic = t.Name
		for i := range t.Partitions {
			one.Partitions = append(one.Partitions, int32(i))
		}
	}
	return topics
}

// addElectionResults adds a result to resp for each partition of topics, calling outcome for each in order. If all is
// set, it omits the partitions that need no election.
func addElectionResults(resp *kmsg.ElectLeadersResponse, topics []kmsg.ElectLeadersRequestTopic, all bool, outcome func(topic string, partition int32) error) {
	for _, t := range topics {
		result := protocol.Append(&resp.Topics)
		result.Topic = t.Topic
		for _, i := range t.Partitions {
			err := outcome(t.Topic, i)
			if all && errors.Is(err, kerr.ElectionNotNeeded) {
				continue
			}
			one := protocol.Append(&result.Partitions)
			one.Partition, one.ErrorCode, one.ErrorMessage = i, protocol.Code(err), protocol.Message(err)
		}
	}
}

// findPlaced looks up a partition in the cluster metadata. It returns UNKNOWN_TOPIC_OR_PARTITION if there is none.
func findPlaced(image *cluster.Image, topic string, partition int32) (placedPartition, error) {
	t, ok := image.Topic(topic)
	switch {
	case !ok:
		return placedPartition{}, kafkaerr.New(kerr.UnknownTopicOrPartition, "No such topic as %s", topic)
	case partition < 0 || int(partition) >= len(t.Partitions):
		return placedPartition{}, kafkaerr.New(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", topic, partition)
	}
	return placedPartition{t, partition}, nil
}
