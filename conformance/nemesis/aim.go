package nemesis

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
)

// requestTimeout limits how long a nemesis retries an admin request, such as the search for a victim.
const requestTimeout = 20 * time.Second

// A role is the function that a broker has for the load when it is chosen as the victim.
type role string

const (
	leader      role = "leader"      // of one of the load's partitions
	follower    role = "follower"    // of one of the load's partitions
	coordinator role = "coordinator" // of a group, of transactions, or of the deliveries of a share group
	controller  role = "controller"
	anyBroker   role = "broker"
)

// find returns a random broker that currently has the given role, such as leader, coordinator or controller. It retries
// for up to requestTimeout while there is none.
func (n *Nemesis) find(ctx context.Context, want role) (node int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = retry(ctx, func(ctx context.Context) (err error) { // during an election, no broker has the role
		node, err = n.findNow(ctx, want)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("find a %s: %w", want, err)
	}
	return node, nil
}

func (n *Nemesis) findNow(ctx context.Context, want role) (int32, error) {
	if want == anyBroker {
		return pick(n.random, n.cluster.Nodes()), nil
	}
	if want == coordinator {
		return n.findCoordinator(ctx)
	}
	meta, err := kadm.NewClient(n.client).Metadata(ctx, n.targets.Topics...)
	if err != nil {
		return 0, err
	}
	if want == controller {
		if meta.Controller < 0 {
			return 0, errors.New("the cluster has no controller")
		}
		return meta.Controller, nil
	}
	topic := meta.Topics[pick(n.random, n.targets.Topics)]
	partitions := topic.Partitions.Sorted()
	if topic.Err != nil || len(partitions) == 0 {
		return 0, fmt.Errorf("topic %s: %w", topic.Topic, topic.Err)
	}
	p := pick(n.random, partitions)
	if p.Leader < 0 {
		return 0, fmt.Errorf("%s-%d has no leader", p.Topic, p.Partition)
	}
	if want == leader {
		return p.Leader, nil
	}
	for _, i := range n.random.Perm(len(p.Replicas)) {
		if p.Replicas[i] != p.Leader {
			return p.Replicas[i], nil
		}
	}
	return 0, fmt.Errorf("%s-%d has no follower", p.Topic, p.Partition)
}

func (n *Nemesis) findCoordinator(ctx context.Context) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	switch {
	case len(n.targets.ShareGroups) > 0 && n.random.IntN(2) == 0:
		key, err := n.shareKey(ctx)
		if err != nil {
			return 0, err
		}
		req.CoordinatorType, req.CoordinatorKey = 2, key
	case n.random.IntN(2) == 0 || len(n.targets.TransactionalIDs) == 0:
		req.CoordinatorKey = pick(n.random, n.targets.Groups)
	default:
		req.CoordinatorType, req.CoordinatorKey = 1, pick(n.random, n.targets.TransactionalIDs)
	}
	req.CoordinatorKeys = []string{req.CoordinatorKey}
	resp, err := req.RequestWith(ctx, n.client)
	if err != nil {
		return 0, err
	}
	if len(resp.Coordinators) == 1 {
		c := resp.Coordinators[0]
		return c.NodeID, kerr.ErrorForCode(c.ErrorCode)
	}
	return resp.NodeID, kerr.ErrorForCode(resp.ErrorCode)
}

// shareKey returns the FindCoordinator key, in the form group:topicID:partition, of a random share group and partition
// among those that the nemesis targets.
func (n *Nemesis) shareKey(ctx context.Context) (string, error) {
	topic := pick(n.random, n.targets.Topics)
	meta, err := kadm.NewClient(n.client).Metadata(ctx, topic)
	if err != nil {
		return "", err
	}
	id := meta.Topics[topic].ID
	partition := n.random.IntN(max(len(meta.Topics[topic].Partitions), 1))
	return fmt.Sprintf("%s:%s:%d", pick(n.random, n.targets.ShareGroups), base64.RawURLEncoding.EncodeToString(id[:]), partition), nil
}

// errNotOffered indicates that the brokers do not support a feature that a fault needs.
var errNotOffered = errors.New("the brokers do not offer it")

// offered returns an error that wraps errNotOffered if a reachable broker does not serve the API key.
func (n *Nemesis) offered(ctx context.Context, key kmsg.Key) error {
	versions, err := kadm.NewClient(n.client).ApiVersions(ctx)
	if err != nil {
		return err
	}
	for _, broker := range versions {
		if _, known := broker.KeyMaxVersion(key.Int16()); broker.Err == nil && !known {
			return fmt.Errorf("%s: %w", key.Name(), errNotOffered)
		}
	}
	return nil
}

// elect requests a preferred leader election for all partitions.
func (n *Nemesis) elect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := n.offered(ctx, kmsg.ElectLeaders); err != nil {
		return err
	}
	req := kmsg.NewPtrElectLeadersRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, n.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// place requests a reassignment of each partition to the replicas that a call of on returns, retrying until it is
// accepted. It does not wait for the moves to finish.
func (n *Nemesis) place(ctx context.Context, partitions []kadm.PartitionDetail, on func() []int32) error {
	var req kadm.AlterPartitionAssignmentsReq
	for _, p := range partitions {
		req.Assign(p.Topic, p.Partition, on())
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return retry(ctx, func(ctx context.Context) error {
		placed, err := kadm.NewClient(n.client).AlterPartitionAssignments(ctx, req)
		return errors.Join(err, placed.Error())
	})
}

// retry calls do every 50 ms until it succeeds or ctx is done, as an operator would when the cluster has no controller
// for a moment.
func retry(ctx context.Context, do func(context.Context) error) error {
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := do(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", err, context.Cause(ctx))
		}
	}
}

// newClient returns a Kafka client with short backoffs and metadata ages, so that it notices changes quickly.
func newClient(bootstrap []string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ClientID(checkers.Verify), kgo.MetadataMinAge(20*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.RetryTimeout(3*time.Second))
}
