package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ListPartitionReassignments: v0
//
//   - A null topic list selects all topics. Only partitions that are being reassigned are listed; unknown ones are
//     silently omitted.
//
// Source: KIP-455, ReplicationControlManager.listPartitionReassignments.
func (b *core) listPartitionReassignments(ctx context.Context, req *kmsg.ListPartitionReassignmentsRequest, resp *kmsg.ListPartitionReassignmentsResponse) error {
	resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{}
	if err := b.permissionsOf(ctx).RequireCluster(acl.Describe); err != nil {
		resp.ErrorCode, resp.ErrorMessage = protocol.Code(err), protocol.Message(err)
		echoRequested(resp, req.Topics)
		return nil
	}
	image := b.image()
	if req.Topics == nil {
		for _, t := range image.Topics() {
			addMoving(resp, t, nil)
		}
		return nil
	}
	for _, requested := range req.Topics {
		if t, ok := image.Topic(requested.Topic); ok {
			addMoving(resp, t, append([]int32{}, requested.Partitions...))
		}
	}
	return nil
}

// echoRequested copies the requested topics and partitions to resp without any information about them.
func echoRequested(resp *kmsg.ListPartitionReassignmentsResponse, topics []kmsg.ListPartitionReassignmentsRequestTopic) {
	for _, requested := range topics {
		result := protocol.Append(&resp.Topics)
		result.Topic = requested.Topic
		for _, i := range requested.Partitions {
			one := protocol.Append(&result.Partitions)
			one.Partition = i
		}
	}
}

// addMoving adds to resp those of the given partitions of t that are being reassigned. If partitions is nil, it considers all.
func addMoving(resp *kmsg.ListPartitionReassignmentsResponse, t *cluster.Topic, partitions []int32) {
	if partitions == nil {
		for i := range t.Partitions {
			partitions = append(partitions, int32(i))
		}
	}
	result := kmsg.NewListPartitionReassignmentsResponseTopic()
	result.Topic = t.Name
	for _, i := range partitions {
		if i < 0 || int(i) >= len(t.Partitions) || !t.Partitions[i].Moving() {
			continue
		}
		p := &t.Partitions[i]
		one := protocol.Append(&result.Partitions)
		one.Partition, one.Replicas, one.AddingReplicas, one.RemovingReplicas = i, p.Replicas, p.Adding, p.Removing
	}
	if len(result.Partitions) > 0 {
		resp.Topics = append(resp.Topics, result)
	}
}
