package demo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
)

// others returns the ids of all brokers except the given one.
func (sc *Scene) others(than int32) []int32 {
	return slices.DeleteFunc(slices.Clone(sc.stage.nodes), func(node int32) bool { return node == than })
}

func hostName(node int32) string { return fmt.Sprint("broker ", node) }

// Part isolates a broker from the other brokers until Heal is called. Clients still reach it.
func (sc *Scene) Part(ctx context.Context, node int32) {
	sc.inject(ctx, fault.Isolate, node, "loses contact with the other brokers; clients can still reach it")
}

// Kill stops a broker abruptly until Heal is called. The data that it has written stays on its disk.
func (sc *Scene) Kill(ctx context.Context, node int32) {
	sc.inject(ctx, fault.Kill, node, "is killed")
}

// inject applies a fault to a broker that lasts until Heal, and adds the text what to the demo's narration.
func (sc *Scene) inject(ctx context.Context, act fault.Act, node int32, what string) {
	_, end, err := sc.stage.inside.Do(ctx, fault.Rule{Act: act}, fault.Event{Node: node})
	if err != nil {
		sc.must(fmt.Errorf("%s broker %d: %w", act, node, err))
	}
	sc.brokerFaults[node] = end
	sc.Breaks(hostName(node), "%s", what)
}

// Heal ends the fault on a broker: it restarts a killed broker, or reconnects an isolated one.
func (sc *Scene) Heal(ctx context.Context, node int32) { sc.must(sc.heal(ctx, node)) }

func (sc *Scene) heal(ctx context.Context, node int32) error {
	end := sc.brokerFaults[node]
	delete(sc.brokerFaults, node)
	outcome, err := end(ctx)
	if err != nil {
		return fmt.Errorf("heal broker %d: %w", node, err)
	}
	sc.Does("network", "", "%s", outcome)
	return nil
}

// healAll ends all faults that the demo scene has injected into brokers and not ended yet, and returns the joined errors.
func (sc *Scene) healAll(ctx context.Context) error {
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(sc.brokerFaults)) {
		errs = append(errs, sc.heal(ctx, node))
	}
	return errors.Join(errs...)
}

// Agreed waits until all brokers report the same leader for partition 0 of sc.Topic.
func (sc *Scene) Agreed(ctx context.Context) {
	sc.must(until(ctx, func() error {
		leaders := map[int32]bool{}
		for _, node := range sc.stage.nodes {
			leader, err := sc.reportedLeader(ctx, node, 0)
			if err != nil {
				return err
			}
			leaders[leader] = true
		}
		if len(leaders) != 1 || leaders[-1] {
			return fmt.Errorf("%d brokers are said to lead %s-0: %w", len(leaders), sc.Topic, errNotYet)
		}
		return nil
	}))
}

// pollInterval is the delay between two attempts of until.
const pollInterval = 10 * time.Millisecond

// Leader waits until a broker without an injected fault reports a leader without one for a partition of sc.Topic, and
// returns the leader's id.
func (sc *Scene) Leader(ctx context.Context, partition int32) (leader int32) {
	sc.must(until(ctx, func() (err error) {
		for _, node := range sc.stage.nodes {
			if sc.brokerFaults[node] != nil {
				continue
			}
			leader, err = sc.reportedLeader(ctx, node, partition)
			if err == nil && leader >= 0 && sc.brokerFaults[leader] == nil {
				return nil
			}
		}
		return fmt.Errorf("%s-%d is led by %d: %w", sc.Topic, partition, leader, errors.Join(err, errNotYet))
	}))
	return leader
}

var errNotYet = errors.New("not yet")

// until calls try repeatedly until it returns nil. If ctx is done first, it returns the last error.
func until(ctx context.Context, try func() error) error {
	err := try()
	for err != nil {
		if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("%w: %w", err, ctx.Err())
		}
		err = try()
	}
	return nil
}

// reportedLeader returns the leader of a partition of sc.Topic according to the metadata of broker node.
func (sc *Scene) reportedLeader(ctx context.Context, node, partition int32) (int32, error) {
	request := kmsg.NewPtrMetadataRequest()
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = &sc.Topic
	request.Topics = append(request.Topics, topic)
	response, err := sc.stage.plain.Broker(int(node)).Request(ctx, request)
	if err != nil {
		return -1, err
	}
	for _, t := range response.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			if p.Partition == partition {
				return p.Leader, kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	return -1, kerr.UnknownTopicOrPartition
}
