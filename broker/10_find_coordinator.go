package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Kinds of coordinators. Source: FindCoordinatorRequest.CoordinatorType.
const (
	groupCoordinator = 0
	txnCoordinator   = 1
	shareCoordinator = 2
)

// FindCoordinator: v0-6
//
// findCoordinator returns the id and address of the group, transaction or share coordinator for each requested key.
//
//   - The first request creates the internal topic and waits until it is served, so no client sees
//     COORDINATOR_NOT_AVAILABLE on a fresh broker.
//   - A coordinator that would refuse the client's requests is not named.
//
// Versions: v1 coordinator type; v3 flexible; v4 several keys (KIP-699); v5 TRANSACTION_ABORTABLE (KIP-890);
// v6 share coordinators, whose keys are group:topicId:partition (KIP-932).
func (b *core) findCoordinator(ctx context.Context, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) error {
	keys := req.CoordinatorKeys
	if req.Version < 4 {
		keys = []string{req.CoordinatorKey}
	}
	for i, found := range b.findCoordinators(ctx, req, keys) {
		result, err := kmsg.NewFindCoordinatorResponseCoordinator(), found.err
		result.Key, result.NodeID, result.Port = keys[i], -1, -1
		if err == nil {
			result.NodeID = found.node.ID
			result.Host, result.Port = b.addressFor(ctx, found.node)
		}
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
		if err == nil {
			result.ErrorMessage = new("")
			if req.Version < 4 {
				result.ErrorMessage = new("NONE")
			}
		}
		if req.Version >= 4 {
			resp.Coordinators = append(resp.Coordinators, result)
			continue
		}
		resp.ErrorCode, resp.ErrorMessage = result.ErrorCode, result.ErrorMessage
		resp.NodeID, resp.Host, resp.Port = result.NodeID, result.Host, result.Port
	}
	return nil
}

type foundCoordinator struct {
	node *cluster.Broker
	err  error
}

// findCoordinators returns the coordinator of each key, which is the leader of the key's partition in an internal topic. It
// checks permissions and creates that topic if necessary.
func (b *core) findCoordinators(ctx context.Context, req *kmsg.FindCoordinatorRequest, keys []string) []foundCoordinator {
	results, partitions := make([]foundCoordinator, len(keys)), make([]int32, len(keys))
	wanted := map[int32]coordinatorKey{} // one key for each partition
	internal := sync.OnceValues(func() (*topic, error) { return b.coordinatorTopic(ctx, req.CoordinatorType) })
	for i, key := range keys {
		partitionOf, err := b.admitCoordinatorKey(ctx, req, key)
		if err == nil {
			_, err = internal()
		}
		if results[i].err = err; err == nil {
			partitions[i] = partitionOf(key)
			wanted[partitions[i]] = coordinatorKey{req.CoordinatorType, key}
		}
	}
	if len(wanted) == 0 {
		return results
	}
	t, _ := internal() // it has succeeded
	leaders := b.servingLeaders(ctx, t, wanted)
	for i := range results {
		if results[i].err == nil {
			results[i] = leaders[partitions[i]]
		}
	}
	return results
}

// admitCoordinatorKey returns an error unless key is valid and the client may ask for its coordinator. partitionOf returns the
// key's partition, once the internal topic exists.
func (b *core) admitCoordinatorKey(
	ctx context.Context, req *kmsg.FindCoordinatorRequest, key string,
) (partitionOf func(key string) int32, err error) {
	permissions := b.permissionsOf(ctx)
	switch req.CoordinatorType {
	case groupCoordinator:
		return b.groups.Partition, permissions.Require(acl.Describe, acl.Group, key)
	case txnCoordinator:
		return b.txns.Partition, permissions.Require(acl.Describe, acl.TransactionalID, key)
	case shareCoordinator:
		if req.Version < 6 {
			return nil, kafkaerr.New(kerr.InvalidRequest, "share coordinators need version 6 of FindCoordinator, not %d", req.Version)
		}
		id, err := parseShareKey(key)
		return func(string) int32 { return b.shareStates.Partition(id) }, cmp.Or(permissions.RequireCluster(acl.ClusterAction), err)
	}
	return nil, kafkaerr.New(kerr.InvalidRequest, "there is no coordinator of type %d", req.CoordinatorType)
}

// coordinatorTopic returns the internal topic of a kind of coordinator, which it creates if necessary.
func (b *core) coordinatorTopic(ctx context.Context, kind int8) (*topic, error) {
	name := [...]string{groupCoordinator: offsetsTopic, txnCoordinator: txnTopic, shareCoordinator: shareTopic}[kind]
	if err := b.ensureInternal(ctx, name); err != nil {
		return nil, err
	}
	t, ok := b.topics.load().names[name]
	if !ok {
		return nil, fmt.Errorf("topic %s was deleted: %w", name, kerr.CoordinatorNotAvailable)
	}
	return t, nil
}

// servingLeaders returns the leader of each wanted partition of the internal topic t, unless its coordinator refuses requests. It
// waits for such leaders during the first awaitLeaderTime, because the broker may have just started, or a coordinator may be
// handing over. The partitions share that time, so the wait does not grow with their number.
func (b *core) servingLeaders(ctx context.Context, t *topic, wanted map[int32]coordinatorKey) map[int32]foundCoordinator {
	ctx, cancel := context.WithTimeout(ctx, awaitLeaderTime+remoteStateTimeout) // the last leader must still be asked
	defer cancel()
	waiting, stop := context.WithTimeout(ctx, awaitLeaderTime)
	defer stop()
	return gather(maps.Keys(wanted), func(i int32) (foundCoordinator, bool) {
		if int(i) >= len(t.partitions) || t.partitions[i] == nil && t.isHere(int(i), b.nodeID()) {
			return foundCoordinator{err: fmt.Errorf("%s-%d is offline: %w", t.Name, i, kerr.CoordinatorNotAvailable)}, true
		}
		for {
			awaitChange := watchLeader(t, i)
			node, err := b.servingLeader(ctx, t, i, wanted[i])
			if err == nil || waiting.Err() != nil || !b.expectsNewLeader(t, i) || !awaitChange(waiting) {
				return foundCoordinator{node, err}, true
			}
		}
	})
}

// expectsNewLeader reports whether partition i of t may soon have another leader. Otherwise a wait
// would only delay the later requests on the client's connection.
func (b *core) expectsNewLeader(t *topic, i int32) bool {
	if t.isUsable(int(i)) && t.partitions[i].Leadership().Leader < 0 {
		return true // the broker may have just started, and not hear the others yet
	}
	replicas, heard := t.Partitions[i].Replicas, 0
	for _, node := range replicas {
		if b.node.Hears(node) {
			heard++
		}
	}
	return len(replicas) > 1 && heard > len(replicas)/2
}

// remoteLeaderPoll is the pause between two queries for the leader of a partition that has no usable replica here.
const remoteLeaderPoll = 100 * time.Millisecond

// watchLeader returns a function that blocks until the leader of partition i of t may have changed since this call. That function
// returns false if its context is done first.
func watchLeader(t *topic, i int32) (awaitChange func(context.Context) bool) {
	if !t.isUsable(int(i)) {
		return func(ctx context.Context) bool { return sleep.For(ctx, remoteLeaderPoll) }
	}
	p := t.partitions[i]
	seen := p.Leadership()
	return func(ctx context.Context) bool { return p.WaitChange(ctx, seen) == nil }
}

// servingLeader returns the leader of partition i of the internal topic t, unless its coordinator refuses requests for key.
//
// Errors: COORDINATOR_NOT_AVAILABLE.
func (b *core) servingLeader(ctx context.Context, t *topic, i int32, key coordinatorKey) (*cluster.Broker, error) {
	node, ok := b.image().Broker(b.leaderOf(ctx, t, i))
	if !ok {
		return nil, fmt.Errorf("%s-%d has no leader: %w", t.Name, i, kerr.CoordinatorNotAvailable)
	}
	ctx, cancel := context.WithTimeout(ctx, remoteStateTimeout)
	defer cancel()
	return node, b.checkServes(ctx, node.ID, key)
}

// parseShareKey parses the key of a share coordinator, group:topicId:partition. The group may contain colons.
//
// Errors: INVALID_REQUEST. Source: SharePartitionKey.getInstance.
func parseShareKey(key string) (delivery.Key, error) {
	rest, partition, _ := strings.CutLast(key, ":")
	group, topic, _ := strings.CutLast(rest, ":")
	id, idErr := cluster.ParseUUID(topic)
	number, numberErr := strconv.ParseInt(partition, 10, 32)
	if idErr != nil || numberErr != nil || strings.TrimSpace(group) == "" {
		return delivery.Key{}, kafkaerr.New(kerr.InvalidRequest, "the key of a share coordinator must be group:topicId:partition")
	}
	return delivery.Key{Group: group, Topic: id, Partition: int32(number)}, nil
}
