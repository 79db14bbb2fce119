package broker

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/broker/share/delivery"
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
//
// Versions: v1 coordinator type; v3 flexible; v4 several keys (KIP-699); v5 TRANSACTION_ABORTABLE (KIP-890);
// v6 share coordinators, whose keys are group:topicId:partition (KIP-932).
func (b *Broker) findCoordinator(ctx context.Context, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) error {
	keys := req.CoordinatorKeys
	if req.Version < 4 {
		keys = []string{req.CoordinatorKey}
	}
	for _, key := range keys {
		result := kmsg.NewFindCoordinatorResponseCoordinator()
		result.Key, result.NodeID, result.Port = key, -1, -1
		err := b.coordinatorOf(ctx, req, key, &result)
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

// coordinatorOf stores in result the id and address of the coordinator for key, which is the leader of the key's
// partition in an internal topic. It checks permissions and creates that topic if necessary.
func (b *Broker) coordinatorOf(
	ctx context.Context, req *kmsg.FindCoordinatorRequest, key string, result *kmsg.FindCoordinatorResponseCoordinator,
) error {
	permissions := b.permissionsOf(ctx)
	var missing error
	var name string
	var number func(string) int32
	switch req.CoordinatorType {
	case groupCoordinator:
		missing = permissions.Require(acl.Describe, acl.Group, key)
		name, number = offsetsTopic, b.groups.Partition
	case txnCoordinator:
		missing = permissions.Require(acl.Describe, acl.TransactionalID, key)
		name, number = txnTopic, b.txns.Partition
	case shareCoordinator:
		if req.Version < 6 {
			return kafkaerr.New(kerr.InvalidRequest, "share coordinators need version 6 of FindCoordinator, not %d", req.Version)
		}
		id, err := parseShareKey(key)
		missing = cmp.Or(permissions.RequireCluster(acl.ClusterAction), err)
		name, number = shareTopic, func(string) int32 { return b.shareStates.Partition(id) }
	default:
		return kafkaerr.New(kerr.InvalidRequest, "there is no coordinator of type %d", req.CoordinatorType)
	}
	if missing != nil {
		return missing
	}
	if err := b.ensureInternal(ctx, name); err != nil {
		return err
	}
	t, ok := b.topics.load().names[name]
	if !ok {
		return fmt.Errorf("topic %s was deleted: %w", name, kerr.CoordinatorNotAvailable)
	}
	i := number(key)
	if int(i) >= len(t.partitions) || t.partitions[i] == nil && t.isHere(int(i), b.nodeID()) {
		return fmt.Errorf("%s-%d is offline: %w", name, i, kerr.CoordinatorNotAvailable)
	}
	if t.isUsable(int(i)) {
		awaitLeader(ctx, t.partitions[i], awaitLeaderTime) // the broker may have just started
	}
	leader := b.leaderOf(ctx, t, i)
	node, ok := b.image().Broker(leader)
	if !ok {
		return fmt.Errorf("%s-%d has no leader: %w", name, i, kerr.CoordinatorNotAvailable)
	}
	result.NodeID = leader
	result.Host, result.Port = b.addressFor(ctx, node)
	return nil
}

// parseShareKey parses the key of a share coordinator, group:topicId:partition. The group may contain colons.
//
// Errors: INVALID_REQUEST. Source: SharePartitionKey.getInstance.
func parseShareKey(key string) (delivery.Key, error) {
	rest, partition, _ := settings.CutLast(key, ":")
	group, topic, _ := settings.CutLast(rest, ":")
	id, idErr := cluster.ParseUUID(topic)
	number, numberErr := strconv.ParseInt(partition, 10, 32)
	if idErr != nil || numberErr != nil || strings.TrimSpace(group) == "" {
		return delivery.Key{}, kafkaerr.New(kerr.InvalidRequest, "the key of a share coordinator must be group:topicId:partition")
	}
	return delivery.Key{Group: group, Topic: id, Partition: int32(number)}, nil
}
