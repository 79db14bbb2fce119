package broker

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/access"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// DescribeTopicPartitions: v0
//
// describeTopicPartitions returns the leader, replicas and ISR of the requested topics' partitions.
//
//   - Topics are sorted by name and paginated: a request with the cursor of the previous response continues where that
//     ended (KIP-966).
//   - An empty topic list selects all topics; a topic that disappears meanwhile is then omitted.
//   - The request never creates topics.
//   - The lists of eligible leader replicas are empty, never null, which Java's AdminClient cannot handle.
//
// Errors: INVALID_REQUEST for each requested topic, if the cursor has a negative partition or names none of these
// topics. Source: DescribeTopicPartitionsRequestHandler.
func (b *core) describeTopicPartitions(ctx context.Context, req *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse) error {
	set := b.topics.load()
	names, first, err := topicsFrom(req, set)
	if err != nil { // the response has no top-level error code
		for _, t := range req.Topics {
			result := protocol.Append(&resp.Topics)
			result.Topic, result.ErrorCode = &t.Topic, protocol.Code(err)
		}
		return nil
	}
	permissions := b.permissionsOf(ctx)
	names = slices.DeleteFunc(names, func(name string) bool {
		if len(req.Topics) == 0 {
			return !permissions.May(acl.Describe, acl.Topic, name)
		}
		missing := permissions.Require(acl.Describe, acl.Topic, name)
		if missing != nil {
			result := protocol.Append(&resp.Topics)
			result.Topic, result.ErrorCode = &name, protocol.Code(missing)
		}
		return missing != nil
	})
	remaining := max(min(int(set.settings.MaxPartitionsPerPage), int(req.ResponsePartitionLimit)), 1)
	for _, name := range names {
		if remaining == 0 {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name}
			return nil
		}
		t, ok := set.names[name]
		if !ok {
			if len(req.Topics) > 0 {
				resp.Topics = append(resp.Topics, noSuchTopic(permissions, name))
			}
			continue
		}
		result, next := b.describePartitions(ctx, permissions, t, first(name), remaining)
		resp.Topics = append(resp.Topics, result)
		if next < len(t.partitions) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: int32(next)}
			return nil
		}
		remaining -= len(result.Partitions)
	}
	return nil
}

// topicsFrom returns the sorted names of the requested topics from the request's cursor on, and a function that returns
// the first partition to describe for each. It rejects an invalid cursor.
func topicsFrom(req *kmsg.DescribeTopicPartitionsRequest, set *topicSet) (names []string, first func(name string) int, err error) {
	from, at := "", 0
	if c := req.Cursor; c != nil {
		if c.Partition < 0 {
			return nil, nil, kafkaerr.New(kerr.InvalidRequest, "cursor: partition %d of topic %s must be 0 or more", c.Partition, c.Topic)
		}
		from, at = c.Topic, int(c.Partition)
	}
	if len(req.Topics) == 0 {
		names = slices.Collect(maps.Keys(set.names))
	}
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	if req.Cursor != nil && len(req.Topics) > 0 && !slices.Contains(names, from) {
		return nil, nil, kafkaerr.New(kerr.InvalidRequest, "cursor: topic %s is not one of the requested topics", from)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return strings.Compare(name, from) < 0 })
	slices.Sort(names)
	return slices.Compact(names), func(name string) int {
		if name == from {
			return at
		}
		return 0
	}, nil
}

func noSuchTopic(permissions *access.Permissions, name string) kmsg.DescribeTopicPartitionsResponseTopic {
	result := kmsg.NewDescribeTopicPartitionsResponseTopic()
	result.Topic, result.IsInternal, result.AuthorizedOperations = &name, cluster.IsInternal(name), permissions.Operations(acl.Topic, name)
	result.ErrorCode = kerr.UnknownTopicOrPartition.Code
	if err := cluster.CheckTopicName(name); err != nil {
		result.ErrorCode = protocol.Code(err)
	}
	return result
}

// describePartitions returns the response entry for up to count partitions of t, starting at first. next is the first
// partition that it did not include.
func (b *core) describePartitions(
	ctx context.Context, permissions *access.Permissions, t *topic, first, count int,
) (result kmsg.DescribeTopicPartitionsResponseTopic, next int) {
	result = kmsg.NewDescribeTopicPartitionsResponseTopic()
	result.Topic, result.TopicID, result.IsInternal = &t.Name, t.ID, t.Internal
	result.AuthorizedOperations = permissions.Operations(acl.Topic, t.Name)
	elsewhere := b.remotePartitionStates(ctx, t)
	var described []placedPartition
	for i := first; i < min(len(t.partitions), first+count); i++ {
		described = append(described, placedPartition{t.Topic, int32(i)})
	}
	leaders := b.leadersOf(ctx, described) // only the leaders know which replicas are in sync
	for next = first; next < first+len(described); next++ {
		state := b.stateOf(t, next, elsewhere)
		if led, ok := leaders[t.partitionID(next)]; ok && led.Leader == state.leader {
			state.inSync = led.InSync
		}
		one := protocol.Append(&result.Partitions)
		one.Partition, one.LeaderID, one.LeaderEpoch = int32(next), state.leader, state.epoch
		one.Replicas, one.ISR, one.OfflineReplicas = state.replicas, state.inSync, state.offline
		one.EligibleLeaderReplicas, one.LastKnownELR = []int32{}, []int32{}
	}
	return result, next
}
