//go:build synctests

package sim_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
)

// loseAllCopies destroys every copy of a new partition, and of others that are on the same brokers. Their records are
// gone, but each must begin a higher leader epoch, and all partitions must accept writes and transactions again.
func (n *nemesis) loseAllCopies(ctx context.Context) []verify.Anomaly {
	random := rand.New(rand.NewPCG(n.seed, 13))
	k, victims := n.drawVictims(random)
	n.create(ctx, n.nextTopic(), victims)
	n.create(ctx, n.nextTopic(), n.nodes())
	n.restart(ctx, restarted, victims, nil) // which raises the epochs
	if found := n.requireNewWork(ctx); len(found) > 0 {
		return found
	}
	var lost []partition
	var directories []string
	for _, p := range n.ledger.existing() {
		survives := slices.ContainsFunc(n.ledger.partitions[p].holders(), func(node int32) bool { return !slices.Contains(victims, node) })
		if !survives && (k == wiped || random.IntN(2) == 0) {
			lost, directories = append(lost, p), append(directories, n.ledger.directories[p])
		}
	}
	time.Sleep(time.Second) // the copies that survive get the last records
	n.logger.Info("all copies are lost", "how", k, "nodes", victims, "partitions", lost)
	n.counts[lostAllCopies(k)] += len(lost)
	n.ledger.emptied = append(n.ledger.emptied, lost...)
	for _, p := range lost {
		n.ledger.epochs[p]++
	}
	maps.DeleteFunc(n.written.late, func(_ string, at position) bool { return slices.Contains(lost, at.partition) })
	n.restart(ctx, k, victims, directories)
	n.electUnclean(ctx, slices.DeleteFunc(lost, func(p partition) bool { return !n.ledger.partitions[p].moved }))
	return n.requireNewWork(ctx)
}

// drawVictims returns the nodes that lose data, and how. They get new disks only if the metadata survives that.
func (n *nemesis) drawVictims(random *rand.Rand) (_ kind, victims []int32) {
	nodes := shuffled(random, n.nodes())[:oneOf(random, 1, 1+random.IntN(n.brokers))]
	metadata := n.ledger.metadata
	for _, node := range nodes {
		if after := metadata.afterLoss(node); after.isSafe() && (len(nodes) == 1 || !n.wipesFounder(fault{kind: wiped, node: node})) {
			metadata, victims = after, append(victims, node)
		}
	}
	if n.loss == removed || len(victims) == 0 {
		return removed, nodes
	}
	return wiped, victims
}

// restart takes all of nodes down with a fault of kind k, and starts them a second later.
func (n *nemesis) restart(ctx context.Context, k kind, nodes []int32, directories []string) {
	for _, node := range nodes {
		defer n.takeDown(ctx, n.machines[node], fault{kind: k}, directories)()
	}
	time.Sleep(time.Second)
}

// electUnclean requests the unclean election that a partition needs to begin empty if it was ever moved.
func (n *nemesis) electUnclean(ctx context.Context, partitions []partition) {
	if len(partitions) == 0 {
		return
	}
	time.Sleep(progressTime)
	req := &kmsg.ElectLeadersRequest{ElectionType: 1, TimeoutMillis: int32(progressTime.Milliseconds())}
	for _, p := range partitions {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.topic, Partitions: []int32{p.index}})
	}
	_, err := n.operator.client.Request(ctx, req)
	n.logger.Info("an unclean election", "partitions", partitions, "error", err)
}

// requireNewWork returns anomalies unless the cluster settles, each partition accepts a write, and a new transaction becomes visible.
func (n *nemesis) requireNewWork(ctx context.Context) []verify.Anomaly {
	if found := n.awaitRecovery(ctx); len(found) > 0 {
		return found
	}
	if err := n.transact(ctx); err != nil {
		return []verify.Anomaly{anomaly("stuck", "a new transaction fails: %v", err)}
	}
	return n.readLateTopics(ctx)
}

// transact commits a transaction with one record for each partition of the nemesis' topics.
func (n *nemesis) transact(ctx context.Context) error {
	client, err := kgo.NewClient(append(n.clientOptions(), kgo.TransactionalID("late"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, progressTime)
	defer cancel()
	context.AfterFunc(ctx, client.Close) // which fails the records that are in flight
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	for _, p := range n.ledger.existing() {
		if !p.isLate() {
			continue
		}
		r := &kgo.Record{Topic: p.topic, Partition: p.index, Value: []byte(n.written.nextValue())}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
		n.written.acknowledge(string(r.Value), position{p, r.Offset})
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}
