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

// request does what an operator does to a cluster. A request may fail, as the cluster may have no controller.
func (n *nemesis) request(ctx context.Context, f fault) {
	n.updateLedger(ctx)
	node, _ := n.newest(n.nodes())
	if node == 0 {
		return
	}
	if f.kind == elected {
		req := kmsg.NewPtrElectLeadersRequest()
		req.TimeoutMillis = int32(requestTimeout.Milliseconds())
		n.counts[string(elected)]++
		n.operator.background.Go(func() {
			_, err := ask[*kmsg.ElectLeadersResponse](ctx, n.operator, node, req)
			n.logger.Info("elected the preferred leaders", "error", err)
		})
		return
	}
	n.move(ctx, node, f)
	if f.kind == canceled {
		n.after(f.delay/4, func() { n.cancelMoves(ctx) })
	}
}

// move requests the moves of a fault, except those after which too many replicas of a partition would have lost entries.
func (n *nemesis) move(ctx context.Context, node int32, f fault) {
	random, targets := f.random(), map[partition][]int32{}
	oneIn := 1 + random.IntN(3)
	for _, p := range sorted(n.ledger.partitions) {
		g := n.ledger.partitions[p]
		to := g.previous
		if f.kind != movedBack {
			to = n.drawReplicas(random, g.target())
		}
		if chosen := f.kind == movedBack || random.IntN(oneIn) == 0; chosen && to != nil && g.afterMove(to).isSafe() {
			n.logger.Info("move", "partition", p, "from", g.sets, "to", to)
			n.ledger.partitions[p] = g.afterMove(to)
			targets[p] = to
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
	n.counts[string(f.kind)] += min(accepted, 1)
	n.counts[movedPartitions] += accepted
}

// drawReplicas returns any replicas, or the present ones with one replaced.
func (w world) drawReplicas(random *rand.Rand, present []int32) []int32 {
	nodes := shuffled(random, w.nodes())
	other := slices.IndexFunc(nodes, func(node int32) bool { return !slices.Contains(present, node) })
	if other < 0 || random.IntN(3) > 0 {
		return nodes[:w.fewest+random.IntN(w.brokers-w.fewest+1)]
	}
	replicas := slices.Clone(present)
	replicas[random.IntN(len(replicas))] = nodes[other]
	return replicas
}

func shuffled(random *rand.Rand, nodes []int32) []int32 {
	random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// cancelMoves cancels all moves. That leads back to replicas which the ledger lists already. The response comes only when they
// have their partitions again, so faults go on meanwhile.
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
	n.counts[canceledPartitions] += len(targets)
	node, _ := n.newest(n.nodes())
	n.logger.Info("cancel", "partitions", sorted(targets))
	n.operator.background.Go(func() {
		accepted, err := n.operator.reassign(ctx, node, targets)
		n.logger.Info("canceled", "accepted", accepted, "error", err)
	})
}

// askForOffsets is a client that still takes a node for the coordinator of its group. The node's responses go into the history.
func (n *nemesis) askForOffsets(ctx context.Context, node int32) {
	for _, group := range []string{"sim-readers", "sim-etl"} {
		asked := n.recorder.Now()
		resp, err := ask[*kmsg.OffsetFetchResponse](ctx, n.operator, node, &kmsg.OffsetFetchRequest{Group: group, RequireStable: true})
		if err != nil || resp.ErrorCode != 0 {
			continue // the node is down, or knows better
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
