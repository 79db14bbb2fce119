package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/sleep"
)

// leave unregisters the broker, and waits until the cluster no longer needs its process.
func (r removal) leave(ctx context.Context) error {
	var cluster *kmsg.DescribeClusterResponse
	if err := r.app.Retry(ctx, func() (err error) { cluster, err = r.describeCluster(ctx); return err }); err != nil {
		return err
	}
	var losesVote bool // a controller of Kafka keeps its vote
	if err := r.app.Retry(ctx, func() (err error) { losesVote, err = isOncelog(ctx, r.client); return err }); err != nil {
		return err
	}
	if losesVote {
		if err := r.awaitMajorityWithout(ctx); err != nil {
			return err
		}
	}
	responder, err := r.unregister(ctx, cluster)
	if err != nil || !losesVote {
		return err
	}
	return r.awaitNoVote(ctx, responder)
}

// awaitMajorityWithout waits for at most --timeout until the metadata would keep a majority of running voters without the broker.
func (r removal) awaitMajorityWithout(ctx context.Context) error {
	var down []int32
	for began := time.Now(); ; {
		err := r.app.Retry(ctx, func() (err error) { down, err = r.neededVotersDown(ctx); return err })
		if err != nil || len(down) == 0 {
			return err
		}
		if time.Since(began) >= r.app.Client.Timeout || !sleep.For(ctx, votePollInterval) {
			return cli.Failed(cli.ExitFailed, "without broker %d, too few voters would be running to change the metadata: "+
				"start or remove broker %d first", r.id, down[0])
		}
	}
}

// neededVotersDown returns the result of blockingVoters for the cluster's current state.
func (r removal) neededVotersDown(ctx context.Context) ([]int32, error) {
	quorum, err := describeQuorum(ctx, r.client)
	if err != nil {
		return nil, err
	}
	meta, err := r.metadata(ctx)
	if err != nil {
		return nil, err
	}
	var voters []int32
	for _, v := range quorum.Topics[0].Partitions[0].CurrentVoters {
		voters = append(voters, v.ReplicaID)
	}
	return blockingVoters(voters, meta.Brokers.NodeIDs(), r.id), nil
}

// blockingVoters returns the voters that are down, if the removal of a running voter would leave the metadata without a
// majority. Up to three voters, a running broker without a vote takes its place.
func blockingVoters(voters, running []int32, leaving int32) (down []int32) {
	isRunning := func(id int32) bool { return slices.Contains(running, id) }
	if !slices.Contains(voters, leaving) || !isRunning(leaving) {
		return nil
	}
	remaining := len(voters) - 1
	if len(voters) <= 3 && slices.ContainsFunc(running, func(id int32) bool { return !slices.Contains(voters, id) }) {
		remaining++
	}
	if down = slices.DeleteFunc(slices.Clone(voters), isRunning); remaining-len(down) > remaining/2 {
		return nil
	}
	return down
}

// describeCluster returns the registered brokers as the controller knows them, including those that are down.
func (r removal) describeCluster(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
	controller, err := r.controller(ctx)
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers, req.EndpointType = true, 1
	resp, err := req.RequestWith(ctx, r.client.Broker(int(controller)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the brokers: %w", err)
	}
	return resp, nil
}

// unregister sends UnregisterBroker, and returns the broker that has responded. After a transient error it tries the
// next broker. It then accepts BROKER_ID_NOT_REGISTERED for a broker that was registered before (see repeats.go).
func (r removal) unregister(ctx context.Context, before *kmsg.DescribeClusterResponse) (responder *kgo.Broker, err error) {
	wasRegistered := slices.ContainsFunc(before.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == r.id })
	targets, attempts := unregisterTargets(before, r.id), 0
	err = r.app.Retry(ctx, func() error {
		responder = r.client.Broker(int(targets[attempts%len(targets)]))
		attempts++
		req := kmsg.NewPtrUnregisterBrokerRequest()
		req.BrokerID = r.id
		resp, err := req.RequestWith(ctx, responder)
		if err != nil {
			return err
		}
		switch err = kerr.ErrorForCode(resp.ErrorCode); {
		case errors.Is(err, kerr.BrokerIDNotRegistered) && attempts > 1 && wasRegistered:
			return nil
		case err != nil && resp.ErrorMessage != nil:
			return fmt.Errorf("%s: %w", *resp.ErrorMessage, err)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("remove broker %d: %w", r.id, err)
	}
	return responder, nil
}

// unregisterTargets returns the running brokers that stay, or only leaving if there are none. The others disconnect from
// the broker that leaves, so that one may never learn of the outcome.
func unregisterTargets(cluster *kmsg.DescribeClusterResponse, leaving int32) (targets []int32) {
	for _, b := range cluster.Brokers {
		if b.NodeID != leaving && !b.IsFenced {
			targets = append(targets, b.NodeID)
		}
	}
	if len(targets) == 0 {
		return []int32{leaving}
	}
	return targets
}

// votePollInterval is the interval at which the voters of the metadata are polled.
const votePollInterval = 100 * time.Millisecond

// awaitNoVote waits for at most --timeout until the broker has lost its vote on the metadata, according to the broker via.
// Until then, the others may have no majority without it.
func (r removal) awaitNoVote(ctx context.Context, via *kgo.Broker) error {
	ctx, cancel := context.WithTimeout(ctx, r.app.Client.Timeout)
	defer cancel()
	isLeaving := func(v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return v.ReplicaID == r.id }
	for {
		quorum, err := describeQuorum(ctx, via)
		if err == nil && !slices.ContainsFunc(quorum.Topics[0].Partitions[0].CurrentVoters, isLeaving) {
			return nil
		}
		if sleep.For(ctx, votePollInterval) {
			continue
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return ctx.Err()
		}
		return errors.Join(cli.Failed(cli.ExitFailed, "broker %d is unregistered, but may still vote on the metadata: "+
			"keep it running, and check with oncelog cluster status that the other brokers respond", r.id), err)
	}
}
