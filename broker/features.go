package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/replication/cluster"
)

// checkPeersSupport returns an error unless all other brokers of the cluster confirm that they support a level of a feature.
func (b *Broker) checkPeersSupport(ctx context.Context, name string, level int16) error {
	type supported = map[string]cluster.FeatureRange
	var others []int32
	for _, node := range b.image().Nodes() {
		if node.ID != b.nodeID() {
			others = append(others, node.ID)
		}
	}
	all := askNodes(ctx, b, slices.Values(others), "features", func(ctx context.Context, node int32) (supported, error) {
		return askPeer[struct{}, supported](ctx, b, node, peerFeatures, struct{}{})
	})
	for _, node := range others {
		if all[node][name].Max < level {
			return fmt.Errorf("broker %d is down or runs a version without this level; start, upgrade or unregister it", node)
		}
	}
	return nil
}
