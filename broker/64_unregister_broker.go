package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/acl"
)

// UnregisterBroker: v0
//
// unregisterBroker removes the broker that req names from the cluster.
//
//   - The broker disappears from Metadata and DescribeCluster, and no longer replicates the cluster metadata. If it is
//     restarted, it joins as a new broker.
//   - A broker that holds replicas is rejected with INVALID_REQUEST. Kafka would remove it and leave the partitions
//     short of a replica.
func (b *core) unregisterBroker(ctx context.Context, req *kmsg.UnregisterBrokerRequest, _ *kmsg.UnregisterBrokerResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.Alter); err != nil {
		return err
	}
	return b.Unregister(ctx, req.BrokerID)
}

// Unregister implements [Broker.Unregister].
func (b *core) Unregister(ctx context.Context, node int32) error {
	return b.metadata.UnregisterBroker(ctx, node)
}
