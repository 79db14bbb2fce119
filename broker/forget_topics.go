package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication/cluster"
)

// forgetDelay is how long the controller gives the brokers to remove the files of deleted topics before it queries them.
const forgetDelay = time.Second

// forgetTopics removes the ids of deleted topics from the metadata once no broker has files of them. While a broker is
// down, all ids are kept, because it may have some. It returns the time until it should be called again.
func (c *controller) forgetTopics(ctx context.Context) time.Duration {
	unneeded := c.b.image().Unneeded(time.Now())
	if len(unneeded) == 0 || !c.isController() {
		c.forgetAt = time.Time{}
		return time.Hour // new work always comes with a change of the metadata
	}
	if c.forgetAt.IsZero() {
		c.forgetAt = time.Now().Add(forgetDelay)
	}
	if wait := time.Until(c.forgetAt); wait > 0 {
		return wait
	}
	c.forgetAt = time.Time{}
	for _, node := range c.b.image().Nodes() {
		used, err := c.b.usedTopics(ctx, node.ID, unneeded)
		if err != nil {
			c.b.logger.Debug("ids of deleted topics are kept, because a broker may have files of them", "peer", node.ID, "error", err)
			return forgetDelay
		}
		unneeded = slices.DeleteFunc(unneeded, func(id cluster.UUID) bool { return slices.Contains(used, id) })
	}
	if err := c.b.metadata.ForgetTopics(ctx, unneeded); err != nil && !errors.Is(err, kerr.NotController) {
		c.b.logger.Warn("could not forget deleted topics, trying again", "topics", len(unneeded), "error", err)
	}
	return forgetDelay
}

// usedTopics returns those of the topic ids for which the broker node still has files.
func (b *core) usedTopics(ctx context.Context, node int32, ids []cluster.UUID) ([]cluster.UUID, error) {
	if node == b.nodeID() {
		return b.topicsWithFiles(ids)
	}
	if !b.node.Hears(node) {
		return nil, kerr.BrokerNotAvailable
	}
	ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
	defer cancel()
	result, err := b.askPeer[usedTopics](ctx, node, peerUsedTopics, ids)
	return result.IDs, errors.Join(err, result.Error.Err(node))
}

type usedTopics struct {
	IDs   []cluster.UUID  `json:"ids"`
	Error kafkaerr.Remote `json:"error"`
}

// topicsWithFiles returns those of the topic ids that have files on this broker. It syncs the data directory, so that
// the files of the others cannot reappear after a power failure.
func (b *core) topicsWithFiles(ids []cluster.UUID) (used []cluster.UUID, err error) {
	entries, err := b.cfg.FS.ReadDir(b.settings().LogDirs[0])
	if err != nil {
		return nil, err
	}
	if err := b.cfg.FS.SyncDir(b.settings().LogDirs[0]); err != nil {
		return nil, err
	}
	here := map[cluster.UUID]bool{}
	for _, entry := range entries {
		name, _ := log.RemovedFolder(entry.Name())
		if id, ok := parsePartitionDir(name); ok {
			here[id.TopicID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id cluster.UUID) bool { return !here[id] }), nil
}
