package broker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// WriteTxnMarkers: v1-2
//
//   - Clients use it to abort a hanging transaction, which is open on a partition but unknown to its coordinator
//     (KIP-664). The partition's leader writes the abort marker.
//   - Coordinators send their markers over the connections between nodes instead. Commit markers are rejected here:
//     only the coordinator knows that a transaction is complete.
//   - Each partition has its own result, which is set once its marker is committed.
//
// Versions: v1 flexible; v2 transaction version (KIP-1228), which an abort does not depend on.
func (b *core) writeTxnMarkers(ctx context.Context, req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) error {
	p := b.permissionsOf(ctx)
	var missing error
	if !p.May(acl.ClusterAction, acl.Cluster, acl.ClusterName) {
		missing = p.RequireCluster(acl.Alter)
	}
	for _, m := range req.Markers {
		one := protocol.Append(&resp.Markers)
		one.ProducerID = m.ProducerID
		m.Topics = lastOfEach(m.Topics, func(t *kmsg.WriteTxnMarkersRequestMarkerTopic) (topicKey, *[]int32) {
			return topicKey{name: t.Topic}, &t.Partitions
		}, itself)
		for _, t := range m.Topics {
			topic := protocol.Append(&one.Topics)
			topic.Topic = t.Topic
			for _, id := range t.Partitions {
				err := cmp.Or(missing, checkChanges(ctx, len(req.Markers)))
				if err == nil {
					err = b.abortHanging(ctx, t.Topic, id, &m)
				}
				b.logUnexpected("marker was not written", err, "topic", t.Topic, "partition", id, "producer_id", m.ProducerID)
				result := protocol.Append(&topic.Partitions)
				result.Partition, result.ErrorCode = id, protocol.Code(err)
			}
		}
	}
	return nil
}

// abortHanging appends an abort marker for the producer of m to a partition that this node leads. It rejects commit markers.
//
// Errors: CLUSTER_AUTHORIZATION_FAILED, those of Partition.AppendMarker.
func (b *core) abortHanging(ctx context.Context, topic string, partition int32, m *kmsg.WriteTxnMarkersRequestMarker) error {
	if m.Committed {
		return fmt.Errorf("clients can abort a hanging transaction, but not commit it: %w", kerr.ClusterAuthorizationFailed)
	}
	p, err := b.ledByName(topic, partition, -1)
	if err != nil {
		return err
	}
	b.server.LogLimited(slog.LevelWarn, "a client aborts a hanging transaction",
		"topic", topic, "partition", partition, "producer_id", m.ProducerID, "producer_epoch", m.ProducerEpoch)
	return p.AppendMarker(ctx, log.Marker{ProducerID: m.ProducerID, Epoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch}, nil)
}
