package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// checkLeader returns an error if a client must not be served from this replica, because this node is not the leader or
// the client's leader epoch differs (KIP-320). A leader without its majority still serves committed records, as a Kafka
// leader that is alone in its ISR would. currentEpoch is the leader epoch that the client knows, or -1.
//
// Errors: NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
func (b *core) checkLeader(p *replication.Partition, currentEpoch int32) error {
	l := p.Leadership()
	switch {
	case l.Leader != b.nodeID() || !l.Ready && !l.Stranded:
		return fmt.Errorf("broker %d is the leader, not broker %d: %w", l.Leader, b.nodeID(), kerr.NotLeaderForPartition)
	case currentEpoch >= 0 && currentEpoch < l.Epoch:
		return fmt.Errorf("leader epoch %d is out of date; the current one is %d: %w", currentEpoch, l.Epoch, kerr.FencedLeaderEpoch)
	case currentEpoch > l.Epoch:
		return fmt.Errorf("leader epoch %d is unknown; the newest one here is %d: %w", currentEpoch, l.Epoch, kerr.UnknownLeaderEpoch)
	}
	return nil
}

// awaitLeaderTime limits how long a request waits for a partition without a known leader. A leader may already be
// elected, but not have committed its first entry.
const awaitLeaderTime = 500 * time.Millisecond

// awaitLeader blocks while the partition has no known leader, for at most timeout or awaitLeaderTime, whichever is
// shorter. The caller must check the leadership afterwards.
func awaitLeader(ctx context.Context, p *replication.Partition, timeout time.Duration) {
	if p.Leadership().Leader >= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, min(timeout, awaitLeaderTime))
	defer cancel()
	_ = p.WaitReady(ctx) // an error means that this node does not lead, which the caller detects
}

// partitionByName returns the local replica of a partition of the named topic.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR.
func (b *core) partitionByName(name string, partition int32) (*replication.Partition, error) {
	_, p, err := b.topics.load().resolve(name, cluster.UUID{}, false, partition)
	return p, err
}

// ledByName returns the local replica of a partition of the named topic, and an error unless this node leads the
// partition in the leader epoch currentEpoch (-1 for any epoch).
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
func (b *core) ledByName(name string, partition, currentEpoch int32) (*replication.Partition, error) {
	p, err := b.partitionByName(name, partition)
	if err != nil {
		return nil, err
	}
	return p, b.checkLeader(p, currentEpoch)
}

// errUnknownTopic is the error for a topic that does not exist, with Kafka's wording.
var errUnknownTopic = kafkaerr.New(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")

// countNames returns how often each key occurs in all, where name extracts an element's key. Handlers use it to detect
// duplicates, which most requests do not allow.
func countNames[T any, K comparable](all []T, name func(*T) K) map[K]int {
	count := make(map[K]int, len(all))
	for i := range all {
		count[name(&all[i])]++
	}
	return count
}
