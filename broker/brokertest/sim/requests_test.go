//go:build synctests

package sim_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
)

// request carries out the operator action that f names: a preferred leader election, a new partition, or a random
// reassignment that may be canceled or reversed later. A failure is ignored, because the cluster may have no controller.
func (n *nemesis) request(ctx context.Context, f fault) {
	if f.kind == elected {
		n.elect(ctx)
		return
	}
	n.updateLedger(ctx)
	if f.kind == created {
		n.createRandom(ctx, f.random())
		return
	}
	targets, former := n.drawTargets(f.random()), map[partition][]int32{}
	for p := range targets {
		former[p] = n.ledger.partitions[p].target()
	}
	n.move(ctx, moved, targets)
	switch f.kind {
	case canceled:
		n.after(f.length, func() { n.cancelMoves(ctx) })
	case movedBack:
		n.after(f.length, func() {
			n.updateLedger(ctx)
			n.move(ctx, movedBack, former)
		})
	}
}

func (n *nemesis) elect(ctx context.Context) {
	node, _ := n.newest(n.nodes())
	if node == 0 {
		return
	}
	req := kmsg.NewPtrElectLeadersRequest()
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	n.counts[string(elected)]++
	n.operator.background.Go(func() {
		_, err := ask[*kmsg.ElectLeadersResponse](ctx, n.operator, node, req)
		n.logger.Info("elected the preferred leaders", "error", err)
	})
}

// drawTargets returns random reassignment targets for all partitions, or for some. Their replica counts come from one
// range for all partitions. Some partitions keep all replicas but one.
func (n *nemesis) drawTargets(random *rand.Rand) map[partition][]int32 {
	targets, oneIn := map[partition][]int32{}, oneOf(random, 1, 1, 2, 3)
	fewest := n.fewest + random.IntN(n.brokers-n.fewest+1)
	most := fewest + random.IntN(n.brokers-fewest+1)
	fewest = oneOf(random, fewest, fewest, n.fewest)
	for _, p := range n.ledger.existing() {
		present, nodes := n.ledger.partitions[p].target(), shuffled(random, n.nodes())
		other := slices.IndexFunc(nodes, func(node int32) bool { return !slices.Contains(present, node) })
		switch {
		case random.IntN(oneIn) > 0:
		case other >= 0 && len(present) >= fewest && random.IntN(3) == 0:
			targets[p] = slices.Clone(present)
			targets[p][random.IntN(len(present))] = nodes[other]
		default:
			targets[p] = nodes[:fewest+random.IntN(most-fewest+1)]
		}
	}
	return targets
}

// move requests the reassignments in targets, except those after which too many replicas of a partition would have lost
// entries. If any is accepted, it counts one event of kind k.
func (n *nemesis) move(ctx context.Context, k kind, targets map[partition][]int32) {
	node, _ := n.newest(n.nodes())
	if node == 0 {
		return
	}
	for _, p := range sorted(targets) {
		if g := n.ledger.partitions[p].afterMove(targets[p]); g.isSafe() {
			n.logger.Info("move", "partition", p, "replicas", g.sets)
			n.ledger.partitions[p] = g
		} else {
			delete(targets, p)
		}
	}
	if len(targets) == 0 {
		return
	}
	began := time.Now()
	accepted, err := n.operator.reassign(ctx, node, targets)
	if err != nil || time.Since(began) >= requestTimeout {
		n.logger.Info("the moves may or may not begin", "error", err)
		n.ledger.unsure = true
		n.lastEnd = time.Now()
		return
	}
	n.ledger.offset = max(n.ledger.offset, n.machines[node].server().MetadataOffset())
	n.counts[string(k)] += min(accepted, 1)
	n.counts[movedPartitions] += accepted
}

func shuffled(random *rand.Rand, nodes []int32) []int32 {
	random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// cancelMoves cancels all reassignments in progress, which restores replicas that the simulation already counts as
// possible voters. The response arrives only when these replicas have their partitions again, so the request runs in
// the background while faults continue.
func (n *nemesis) cancelMoves(ctx context.Context) {
	states, err := n.look(ctx, n.nodes())
	if err != nil {
		return
	}
	targets := map[partition][]int32{}
	for p, s := range states {
		if s.moving {
			targets[p] = nil
		}
	}
	n.counts[string(canceled)] += min(len(targets), 1)
	n.counts[canceledPartitions] += len(targets)
	node, _ := n.newest(n.nodes())
	n.logger.Info("cancel", "partitions", sorted(targets))
	n.operator.background.Go(func() {
		accepted, err := n.operator.reassign(ctx, node, targets)
		n.logger.Info("canceled", "accepted", accepted, "error", err)
	})
}

// askForOffsets sends OffsetFetch for the workload's groups to node, like a client that still believes it to be their
// coordinator. The offsets that it returns are added to the history that is checked later.
func (n *nemesis) askForOffsets(ctx context.Context, node int32) {
	for _, group := range []string{"sim-readers", "sim-etl"} {
		asked := n.recorder.Now()
		resp, err := ask[*kmsg.OffsetFetchResponse](ctx, n.operator, node, &kmsg.OffsetFetchRequest{Group: group, RequireStable: true})
		if err != nil || resp.ErrorCode != 0 {
			continue // the node is down, or knows that it is not the coordinator
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					n.recorder.Add(verify.Event{
						Kind: verify.Position, Process: "latecomer", Since: asked, Group: group, Topic: t.Topic, Partition: p.Partition, Offset: p.Offset,
					})
				}
			}
		}
	}
}
