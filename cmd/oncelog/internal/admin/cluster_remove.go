package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/sleep"
)

func clusterRemove(a *cli.App) *cobra.Command {
	var drain bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "remove BROKER", Short: "Remove a broker; --drain moves its replicas first",
		Example: "  oncelog cluster remove 3 --drain",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return cli.Usage("%q is not a node id; oncelog cluster status lists them", args[0])
			}
			client, err := a.Dial(cmd.Context(), cli.ForChanges())
			if err != nil {
				return err
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			r := removal{app: a, client: client, admin: kadm.NewClient(client), id: int32(id)}
			if err = r.run(ctx, drain); errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
				return cli.Failed(cli.ExitUnreachable, "%w\n  --drain-timeout (%v) has passed; repeat the command to wait longer", err, timeout)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&drain, "drain", false, "first move its replicas to the other brokers")
	cmd.Flags().DurationVar(&timeout, "drain-timeout", time.Hour, "stop waiting after this time; moves that have begun continue")
	return cmd
}

// A removal removes one broker from a cluster.
type removal struct {
	app    *cli.App
	client *kgo.Client
	admin  *kadm.Client
	id     int32
}

// NewRemoval prepares the removal of the broker with the given id. It sends no request yet.
func NewRemoval(a *cli.App, client *kgo.Client, id int32) removal {
	return removal{app: a, client: client, admin: kadm.NewClient(client), id: id}
}

func (r removal) run(ctx context.Context, drain bool) error {
	held, err := r.Unregister(ctx, drain)
	if err != nil {
		return err
	}
	row := struct {
		ID    int32 `json:"node_id"`
		Moved int   `json:"moved"`
	}{r.id, held}
	return r.app.Print(row, []string{"BROKER", "MOVED", ""}, [][]string{cli.Cells(r.id, held, "removed; you can stop its process")})
}

// Unregister removes the broker from the cluster and returns the number of replicas that it held. If it holds any,
// unregister first moves them to other brokers if drain is set, and fails otherwise.
func (r removal) Unregister(ctx context.Context, drain bool) (held int, err error) {
	moves, held, err := r.plan(ctx, drain, nil)
	switch {
	case held > 0 && !drain:
		return held, cli.Failed(cli.ExitFailed, "broker %d still has %d replicas; move them to the other brokers with: "+
			"oncelog cluster remove %d --drain", r.id, held, r.id)
	case err != nil:
		return held, err
	case held > 0:
		if err := r.move(ctx, moves, held); err != nil {
			return held, err
		}
	}
	return held, r.leave(ctx)
}

// missingBrokerTimeout is how long a drain with too few target brokers waits for registered brokers to appear in the
// metadata. Each broker learns of a newly joined broker at a different time.
const missingBrokerTimeout = 30 * time.Second

// plan returns the reassignments that move all replicas off the broker (see drainOf), and the number of replicas that
// it holds. If drain is set and there are too few other brokers, it retries for up to missingBrokerTimeout while more
// may appear.
func (r removal) plan(
	ctx context.Context, drain bool, submitted kadm.AlterPartitionAssignmentsReq,
) (moves kadm.AlterPartitionAssignmentsReq, held int, err error) {
	for began, warned := time.Now(), false; ; {
		under, err := r.Reassignments(ctx)
		if err != nil {
			return nil, 0, err
		}
		meta, err := r.metadata(ctx) // second, so that it reflects a move that ends between the two requests
		if err != nil {
			return nil, 0, err
		}
		moves, held, errNoTarget := drainOf(meta, under, submitted, r.id)
		if errNoTarget == nil || !drain || time.Since(began) > missingBrokerTimeout || !r.moreBrokersExpected(ctx, meta) {
			return moves, held, errNoTarget
		}
		if !warned {
			fmt.Fprintf(r.app.Err, "%v\nmore brokers may be registered than are heard: asking again for %v\n", errNoTarget, missingBrokerTimeout)
			warned = true
		}
		if !sleep.For(ctx, movePollInterval) {
			return nil, held, errors.Join(errNoTarget, ctx.Err())
		}
	}
}

// Reassignments returns all partition reassignments in progress. (kadm lists only those of named topics.)
func (r removal) Reassignments(ctx context.Context) (kadm.ListPartitionReassignmentsResponses, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, r.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the partitions that are moving: %w", err)
	}
	under := kadm.ListPartitionReassignmentsResponses{}
	for _, t := range resp.Topics {
		under[t.Topic] = map[int32]kadm.ListPartitionReassignmentsResponse{}
		for _, p := range t.Partitions {
			under[t.Topic][p.Partition] = kadm.ListPartitionReassignmentsResponse{
				Topic: t.Topic, Partition: p.Partition, Replicas: p.Replicas, AddingReplicas: p.AddingReplicas, RemovingReplicas: p.RemovingReplicas,
			}
		}
	}
	return under, nil
}

// controller returns the id of the controller, and waits for one to be elected if necessary.
func (r removal) controller(ctx context.Context) (int32, error) {
	for {
		meta, err := r.admin.BrokerMetadata(ctx)
		if err != nil || meta.Controller >= 0 {
			return meta.Controller, err
		}
		if !sleep.For(ctx, movePollInterval) { // an election is in progress
			return -1, fmt.Errorf("the cluster has no controller: %w", ctx.Err())
		}
	}
}

// metadata returns the brokers and replica assignments from the controller. Another broker may not yet know of replicas
// that have just moved.
func (r removal) metadata(ctx context.Context) (meta kadm.Metadata, err error) {
	controller, err := r.controller(ctx)
	if err != nil {
		return meta, err
	}
	response, err := r.client.Broker(int(controller)).RetriableRequest(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return meta, err
	}
	resp := response.(*kmsg.MetadataResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return meta, fmt.Errorf("list the replicas: %w", err)
	}
	meta.Controller, meta.Topics = resp.ControllerID, kadm.TopicDetails{}
	for _, b := range resp.Brokers {
		meta.Brokers = append(meta.Brokers, kadm.BrokerDetail{NodeID: b.NodeID})
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil || t.Topic == nil {
			return meta, fmt.Errorf("topic %v: %w", t.TopicID, err)
		}
		topic := kadm.TopicDetail{Topic: *t.Topic, Partitions: kadm.PartitionDetails{}}
		for _, p := range t.Partitions {
			topic.Partitions[p.Partition] = kadm.PartitionDetail{Topic: *t.Topic, Partition: p.Partition, Replicas: p.Replicas}
		}
		meta.Topics[*t.Topic] = topic
	}
	return meta, nil
}

// moreBrokersExpected reports whether the controller has a registered broker, other than the one being removed, that
// meta does not list. It also returns true if the controller cannot be queried or has changed.
func (r removal) moreBrokersExpected(ctx context.Context, meta kadm.Metadata) bool {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers, req.EndpointType = true, 1
	response, err := r.client.Broker(int(meta.Controller)).RetriableRequest(ctx, req)
	if err != nil {
		return true
	}
	resp := response.(*kmsg.DescribeClusterResponse)
	if resp.ErrorCode != 0 || resp.ControllerID != meta.Controller {
		return true
	}
	return slices.ContainsFunc(resp.Brokers, func(known kmsg.DescribeClusterResponseBroker) bool {
		return known.NodeID != r.id && !slices.ContainsFunc(meta.Brokers, func(b kadm.BrokerDetail) bool { return b.NodeID == known.NodeID })
	})
}

// drainOf returns the reassignments that move all replicas off broker id, and the number of replicas that it holds.
// Each replica goes to the least loaded broker that has no replica of the partition, and keeps its position in the
// replica list. For the reassignments in progress (under), it starts from their target, and skips those that already
// leave the broker, as when a drain is repeated. It returns an error if there are too few other brokers.
//
// It also skips a partition that has more replicas than its last move in submitted. Just after a move, Kafka's metadata can still
// list both the old and the new replicas.
func drainOf(
	meta kadm.Metadata, under kadm.ListPartitionReassignmentsResponses, submitted kadm.AlterPartitionAssignmentsReq, id int32,
) (moves kadm.AlterPartitionAssignmentsReq, held int, err error) {
	load := map[int32]int{}
	for _, b := range meta.Brokers {
		if b.NodeID != id {
			load[b.NodeID] = 0
		}
	}
	for _, topic := range meta.Topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			for _, replica := range p.Replicas {
				if _, there := load[replica]; there {
					load[replica]++
				}
			}
		}
	}
	for _, topic := range meta.Topics.Sorted() {
		for _, p := range topic.Partitions.Sorted() {
			now, moving := under[p.Topic][p.Partition]
			if moving {
				p.Replicas = now.Replicas
			}
			at := slices.Index(p.Replicas, id)
			if at < 0 {
				continue
			}
			held++
			next := slices.Clone(p.Replicas)
			if moving {
				next = slices.DeleteFunc(next, func(replica int32) bool { return slices.Contains(now.RemovingReplicas, replica) })
				if at = slices.Index(next, id); at < 0 {
					continue
				}
			}
			if last, found := submitted[p.Topic][p.Partition]; found && len(next) > len(last) {
				continue
			}
			if next[at] = leastLoaded(load, next); next[at] < 0 {
				err = cli.Failed(cli.ExitFailed, "%s-%d has %d replicas, but there are only %d other brokers: add a broker first, "+
					"or reduce the replicas of the topic with kafka-reassign-partitions", p.Topic, p.Partition, len(p.Replicas), len(load))
				continue
			}
			load[next[at]]++
			moves.Assign(p.Topic, p.Partition, next)
		}
	}
	return moves, held, err
}

// leastLoaded returns the broker in load with the fewest replicas that is not in exclude, or -1 if there is none.
func leastLoaded(load map[int32]int, exclude []int32) int32 {
	best := int32(-1)
	for _, id := range slices.Sorted(maps.Keys(load)) {
		if !slices.Contains(exclude, id) && (best < 0 || load[id] < load[best]) {
			best = id
		}
	}
	return best
}

// movePollInterval is the interval at which the progress of reassignments is polled.
const movePollInterval = 500 * time.Millisecond

// move submits the reassignments in moves and blocks until the broker has no replicas left, printing the progress. held
// is the initial number of replicas, including those that are already moving. Replicas that arrive meanwhile, such as
// those of a new topic, are moved too.
func (r removal) move(ctx context.Context, moves kadm.AlterPartitionAssignmentsReq, held int) error {
	submitted := kadm.AlterPartitionAssignmentsReq{}
	for left, reported := held, -1; ; {
		for topic, partitions := range moves {
			for partition, replicas := range partitions {
				submitted.Assign(topic, partition, replicas)
			}
		}
		if len(moves) > 0 {
			results, err := r.admin.AlterPartitionAssignments(ctx, moves)
			if err := errors.Join(err, results.Error()); err != nil {
				return fmt.Errorf("move the replicas of broker %d: %w", r.id, err)
			}
		}
		if held = max(held, left); left != reported {
			fmt.Fprintf(r.app.Err, "moved %d of %d replicas\n", held-left, held)
			reported = left
		}
		if left == 0 {
			return nil
		}
		if !sleep.For(ctx, movePollInterval) {
			return fmt.Errorf("%d of %d replicas of broker %d are not moved yet; the moves continue, see kafka-reassign-partitions --list: %w", left, held, r.id, ctx.Err())
		}
		err := r.app.Retry(ctx, func() (err error) { // the controller may restart
			moves, left, err = r.plan(ctx, true, submitted)
			return err
		})
		if err != nil {
			return fmt.Errorf("moving the replicas of broker %d: %w", r.id, err)
		}
	}
}
