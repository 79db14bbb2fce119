package broker

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// OffsetForLeaderEpoch: v2-4
//
//   - The response has the largest epoch at or below the requested one, and its end offset; (-1, -1) if there is none.
//   - The current epoch ends at the log end.
//   - Epoch 0, which no leader has, ends with the oldest epoch that has records.
//
// Versions: v2 current leader epoch (KIP-320); v3 replica id; v4 flexible.
func (b *core) offsetForLeaderEpoch(ctx context.Context, req *kmsg.OffsetForLeaderEpochRequest, resp *kmsg.OffsetForLeaderEpochResponse) error {
	permissions := b.permissionsOf(ctx)
	if permissions.May(acl.ClusterAction, acl.Cluster, acl.ClusterName) {
		permissions = nil
	}
	for _, t := range req.Topics {
		missing := permissions.Require(acl.Describe, acl.Topic, t.Topic)
		topic := protocol.Append(&resp.Topics)
		topic.Topic = t.Topic
		for _, requested := range t.Partitions {
			result := protocol.Append(&topic.Partitions)
			result.Partition, result.LeaderEpoch, result.EndOffset = requested.Partition, -1, -1
			p, err := b.ledByName(t.Topic, requested.Partition, requested.CurrentLeaderEpoch)
			if err = cmp.Or(missing, err); err == nil && p.Fenced() {
				err = fmt.Errorf("this leader cannot reach a majority, so it may not know the newest epochs: %w", kerr.NotLeaderForPartition)
			}
			if err == nil {
				result.LeaderEpoch, result.EndOffset = p.Log().EpochEnd(requested.LeaderEpoch)
			}
			result.ErrorCode = protocol.Code(err)
		}
	}
	return nil
}
