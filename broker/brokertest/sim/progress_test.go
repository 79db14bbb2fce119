//go:build synctests

package sim_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/protocol/record"
)

// The topics of the coordinators.
const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"
	sharesTopic       = "__share_group_state"
)

// progressTime is how long a partition may be stuck while a healthy majority runs. It exceeds returnTime because
// faults have just ended: requests may still have to time out, and replicas to catch up.
const progressTime = 15 * time.Second

// drawCore returns nodes that include a healthy majority of the metadata's voters, or all nodes if there is none.
func (n *nemesis) drawCore(random *rand.Rand) []int32 {
	nodes := shuffled(random, n.nodes())
	majority := n.brokers/2 + 1
	core := slices.Clone(nodes[:max(majority, n.brokers-1-random.IntN(3))])
	for _, node := range nodes[len(core):] {
		if !n.ledger.metadata.hasMajority(core) && n.ledger.metadata.isHealthy(node) {
			core = append(core, node)
		}
	}
	if !n.ledger.metadata.hasMajority(core) {
		return nodes
	}
	return core
}

// leaveMajorityAlone ends all faults on a random majority of the nodes, and kills or cuts off the others. It returns an
// anomaly for each partition that has an intact majority on the remaining nodes but accepts no write. Finally it ends
// those faults too.
func (n *nemesis) leaveMajorityAlone(ctx context.Context) []verify.Anomaly {
	n.updateLedger(ctx)
	random := rand.New(rand.NewPCG(n.seed, 9))
	core := n.drawCore(random)
	n.logger.Info("a majority is left alone", "nodes", core)
	ends := []func(){n.hold()}
	for _, node := range n.nodes() {
		if !slices.Contains(core, node) {
			f := fault{kind: oneOf(random, killed, killed, stalled), node: node}
			n.logger.Info("begin", "fault", f)
			ends = append(ends, n.inject(ctx, f, nil)...)
		}
	}
	for _, m := range n.machines {
		m.delays = nil // a leader reads entry by entry for a follower, which may never catch up with a slow disk
		m.applyRules()
	}
	n.endAll()
	var stuck []verify.Anomaly
	if len(core) < n.brokers {
		var served int
		served, stuck = n.awaitProgress(ctx, core, func(g group) bool { return g.hasMajority(core) })
		n.counts[servedByMajority] += served
	}
	n.logger.Info("all faults end")
	for _, end := range ends {
		end()
	}
	return stuck
}

// awaitProgress waits until each partition whose Raft group satisfies required has accepted a write on one of nodes. It
// returns the number of those that did, and a "stuck" anomaly for each that did not within progressTime.
func (n *nemesis) awaitProgress(ctx context.Context, nodes []int32, required func(group) bool) (int, []verify.Anomaly) {
	served, since := map[partition]bool{}, map[partition]time.Time{}
	for {
		var stuck []verify.Anomaly
		waiting := false
		states, lookErr := n.look(ctx, nodes)
		for _, p := range n.ledger.existing() {
			g := n.ledger.partitions[p]
			if served[p] || !required(g) {
				continue
			}
			if since[p].IsZero() {
				since[p] = time.Now()
			}
			err := lookErr
			if err == nil {
				err = n.probe(ctx, n.operator, p, states[p].leader, nodes)
			}
			switch {
			case err == nil:
				served[p] = true
			case time.Since(since[p]) < progressTime:
				waiting = true
			default:
				stuck = append(stuck, anomaly("stuck", "%v accepts no write for %v while %v run without a fault: %v; it is %+v, and was %+v",
					p, progressTime, nodes, err, states[p], g))
			}
		}
		if !waiting {
			return len(served), stuck
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// probe tests that p accepts a write at leader, which must be one of nodes. For the offsets and transaction topics it
// sends a request that makes the coordinator write; for the share state topic, having a leader is enough.
func (n *nemesis) probe(ctx context.Context, o *operator, p partition, leader int32, nodes []int32) error {
	if !slices.Contains(nodes, leader) {
		return fmt.Errorf("its leader is %d", leader)
	}
	switch p.topic {
	case offsetsTopic:
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = "probe"
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "sim-plain", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}
		resp, err := ask[*kmsg.OffsetCommitResponse](ctx, o, leader, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	case transactionsTopic:
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = kmsg.StringPtr("probe"), 1000
		resp, err := ask[*kmsg.InitProducerIDResponse](ctx, o, leader, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	case sharesTopic:
		return nil // it has a leader, which has committed an entry; a write would change a share group
	}
	return n.produce(ctx, o, p, leader)
}

// probePrefix is the prefix of the record values that probe writes.
const probePrefix = "probe/"

func isProbe(value string) bool { return strings.HasPrefix(value, probePrefix) }

// A position is the place of a record.
type position struct {
	partition partition
	offset    int64
}

// A probeLog numbers the records that the nemesis writes, and remembers those that its own topics have acknowledged.
type probeLog struct {
	mu    sync.Mutex // guards the fields while probes run concurrently
	count int
	late  map[string]position // by value
}

func (l *probeLog) nextValue() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count++
	return fmt.Sprint(probePrefix, l.count)
}

func (l *probeLog) acknowledge(value string, at position) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.late[value] = at
}

// produce sends one record to p at broker leader with acks=all. If the topic belongs to the workload of package verify,
// the send and its acknowledgement are added to the history that is checked later.
func (n *nemesis) produce(ctx context.Context, o *operator, p partition, leader int32) error {
	value := n.written.nextValue()
	e := verify.Event{Kind: verify.Send, Process: value, Topic: p.topic, Partition: p.index, Value: value}
	recorded := !n.judged && !p.isLate() &&
		p.topic != compacted && p.topic != trimmed && p.topic != abortedTopic && p.topic != letterTopic
	if recorded {
		n.recorder.Add(e)
	}
	batch, key := record.NewBuilder(record.NoProducer()), []byte(nil)
	if p.topic == compacted {
		key = []byte(value)
	}
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: key, Value: []byte(value)})
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.index, Records: batch.Build()}}},
	}
	resp, err := ask[*kmsg.ProduceResponse](ctx, o, leader, req)
	if err != nil {
		return err
	}
	result := resp.Topics[0].Partitions[0]
	if result.ErrorCode == 0 && p.isLate() {
		n.written.acknowledge(value, position{p, result.BaseOffset})
	}
	if result.ErrorCode == 0 && recorded {
		e.Kind, e.Offset = verify.Ack, result.BaseOffset
		n.recorder.Add(e)
	}
	return kerr.ErrorForCode(result.ErrorCode)
}

// awaitRecovery returns anomalies unless the cluster settles, and then each partition accepts a write.
func (n *nemesis) awaitRecovery(ctx context.Context) []verify.Anomaly {
	missing := n.settle(ctx)
	if len(missing) == 0 {
		_, missing = n.awaitProgress(ctx, n.nodes(), func(group) bool { return true })
	}
	return missing
}

// settleTime bounds the wait until all brokers run, all moves have ended and all replicas are in sync.
const settleTime = time.Minute

// settle waits for at most settleTime until all brokers run, all partitions have leaders, no reassignment is in
// progress, all replicas are in sync and no leader epoch is lower than before. It returns an anomaly for each remaining problem.
func (n *nemesis) settle(ctx context.Context) (missing []verify.Anomaly) {
	for began := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		if missing = n.unsettled(ctx); len(missing) == 0 || time.Since(began) > settleTime {
			return missing
		}
	}
}

func (n *nemesis) unsettled(ctx context.Context) (missing []verify.Anomaly) {
	for _, node := range n.nodes() {
		if n.isDown(node) {
			missing = append(missing, anomaly("stuck", "node %d does not finish its start", node))
		}
	}
	if len(missing) > 0 {
		return missing
	}
	for _, node := range n.nodes() { // only a leader knows which replicas are in sync
		states, err := n.operator.describe(ctx, node)
		if err != nil {
			return []verify.Anomaly{anomaly("stuck", "%v", err)}
		}
		for _, p := range n.ledger.existing() {
			switch s := states[p]; {
			case s.leader <= 0:
				missing = append(missing, anomaly("stuck", "%v has no leader, says node %d: %+v", p, node, s))
			case s.epoch < n.ledger.epochs[p]:
				missing = append(missing, anomaly("epoch-fell", "%v is below epoch %d, says node %d: %+v", p, n.ledger.epochs[p], node, s))
			case s.moving:
				missing = append(missing, anomaly("stuck", "the move of %v does not end, says node %d: %+v", p, node, s))
			case len(s.inSync) < len(s.replicas):
				missing = append(missing, anomaly("replica-behind", "%v is not in sync, says node %d: %+v", p, node, s))
			}
		}
		if len(missing) > 0 {
			break
		}
	}
	return missing
}
