package broker

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// AlterPartitionReassignments: v0-1
//
// alterPartitionReassignments starts or cancels the move of partitions to other replicas.
//
//   - The broker responds once the reassignment is stored in the metadata; the controller then carries it out (KIP-455).
//   - A null replica list cancels a reassignment. The broker then responds when the original replicas hold the
//     partition again, or when the timeout expires. In Kafka, which has no voters to change, canceling is immediate.
//   - Each partition succeeds or fails separately.
//
// Versions: v1 may refuse another replication factor (KIP-860). Source:
// ReplicationControlManager.alterPartitionReassignments.
func (b *core) alterPartitionReassignments(ctx context.Context, req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse) error {
	changing, waiting, cancel := withTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	var moves, cancelled []cluster.Move
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			m := cluster.Move{Topic: t.Topic, Partition: p.Partition, Replicas: p.Replicas}
			if moves = append(moves, m); m.Replicas == nil {
				cancelled = append(cancelled, m)
			}
		}
	}
	var each []error
	err := cmp.Or(b.permissionsOf(ctx).RequireCluster(acl.Alter), checkTimeout(req.TimeoutMillis))
	if err == nil {
		each, err = b.metadata.Reassign(changing, moves, req.Version >= 1 && !req.AllowReplicationFactorChange)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = protocol.Code(err), protocol.Message(err)
		b.logUnexpected("reassignment failed", err)
		each = slices.Repeat([]error{err}, len(moves))
	}
	for _, t := range req.Topics {
		result := protocol.Append(&resp.Topics)
		result.Topic = t.Topic
		for _, p := range t.Partitions {
			one := protocol.Append(&result.Partitions)
			one.Partition, one.ErrorCode, one.ErrorMessage = p.Partition, protocol.Code(each[0]), protocol.Message(each[0])
			each = each[1:]
		}
	}
	if err != nil {
		return nil
	}
	b.awaitReassignments(waiting, cancelled)
	if err := b.topics.awaitNewestMetadata(waiting); err != nil {
		b.logger.Debug("the reassigned partitions are not ready yet", "error", err)
	}
	return nil
}

// awaitReassignments blocks until none of the given partitions is being reassigned, or ctx is done.
func (b *core) awaitReassignments(ctx context.Context, partitions []cluster.Move) {
	for {
		changed := b.metadata.Changed()
		image := b.image()
		if !slices.ContainsFunc(partitions, func(m cluster.Move) bool {
			t, ok := image.Topic(m.Topic)
			return ok && m.Partition >= 0 && int(m.Partition) < len(t.Partitions) && t.Partitions[m.Partition].Moving()
		}) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
