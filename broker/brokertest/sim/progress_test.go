//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/log/vfs"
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

// These are how many times the delay of a slow disk or link may add to the time until a partition
// accepts a write, without and with oncelog.fsync=always (guarantee 29).
const slowOperations, slowSyncedOperations = 15, 30

// copyOperations is how many more a slow disk gets if its replica may first have to copy a compacted log. The guarantees do not
// bound the time to catch up, which grows with the number of files.
const copyOperations = 150

// slack returns the time that the plan's lingering slowness may add until a partition accepts a write.
func (p plan) slack() time.Duration {
	operations := slowOperations
	if p.synced {
		operations = slowSyncedOperations
	}
	if copies := p.smallSegments || p.tidies; copies && p.lingering.kind != slow {
		operations += copyOperations
	}
	return time.Duration(operations) * p.lingering.delay
}

// leaveMajorityAlone ends the plan's faults, and gives the nodes outside a random majority a fault that lasts. One
// node of the majority may be slow meanwhile. It returns an anomaly for each partition that has an intact majority on the
// remaining nodes but accepts no write. Finally it ends those faults too.
func (n *nemesis) leaveMajorityAlone(ctx context.Context) []verify.Anomaly {
	n.updateLedger(ctx)
	random := rand.New(rand.NewPCG(n.seed, 9))
	core := n.drawCore(random)
	n.logger.Info("a majority is left alone", "nodes", core)
	faults, mayLead := n.drawLastingFaults(random, core)
	ends := []func(){n.hold()}
	for _, f := range faults {
		n.logger.Info("begin", "fault", f)
		ends = append(ends, n.inject(ctx, f, nil)...)
	}
	if n.hasVerySlowDisk() { // the guarantees require that the replicas can keep up with the producers
		n.network.setClientLatency(n.lingering.delay)
		ends = append(ends, func() { n.network.setClientLatency(latency) })
	}
	n.endReadDelays()
	n.endAll()
	var stuck []verify.Anomaly
	if n.hasVerySlowDisk() {
		stuck = n.awaitSlowStart(ctx, n.machines[n.lingering.node])
	}
	if len(stuck) == 0 {
		stuck = n.awaitMajority(ctx, core, mayLead)
	}
	n.checkCoordinators(ctx)
	n.logger.Info("all faults end")
	n.isParted = false
	for _, end := range ends {
		end()
	}
	return stuck
}

// drawLastingFaults returns a fault for each node outside core, and the lingering slowness, whose node it sets. mayLead
// has the nodes that can lead a partition meanwhile.
func (n *nemesis) drawLastingFaults(random *rand.Rand, core []int32) (faults []fault, mayLead []int32) {
	for _, node := range n.nodes() {
		if !slices.Contains(core, node) {
			k := oneOf(random, killed, killed, killed, killed, stalled, cutOff, deaf, mute, parted, full)
			faults = append(faults, fault{kind: k, node: node, seed: random.Uint64()})
		}
	}
	if n.lingering.kind != "" {
		n.lingering.node = oneOf(random, core...)
		faults = append(faults, n.lingering)
	}
	mayLead = slices.Clone(core)
	for i, f := range faults {
		if f.kind == parted && n.cutsOffAStart(f, core) {
			faults[i].kind = killed
			continue
		}
		n.isParted = n.isParted || f.kind == parted
		if f.kind == parted || f.kind == full { // it leads for as long as it reaches a majority, or until a write fails
			mayLead = append(mayLead, f.node)
		}
	}
	return faults, mayLead
}

// cutsOffAStart reports whether the fault f parts its node, which may be the controller, from a broker of core that has yet to
// start. That broker could not register, so the majority would not be running.
func (n *nemesis) cutsOffAStart(f fault, core []int32) bool {
	other := linksOf(f, n.nodes())[0][0].to
	return slices.ContainsFunc(core, func(node int32) bool {
		return brokertest.HostName(node) == other && (n.isDown(node) || n.restartsSlowly && node == n.lingering.node)
	})
}

// awaitMajority returns an anomaly for each partition that has an intact majority on core, but accepts no write on one of
// mayLead. The bound allows for the plan's lingering slowness.
func (n *nemesis) awaitMajority(ctx context.Context, core, mayLead []int32) []verify.Anomaly {
	if n.hasVerySlowDisk() {
		return n.awaitSlowProgress(ctx, core, mayLead)
	}
	o, err := newOperator(n.addresses, n.cluster.Network, n.slack())
	if err != nil {
		return []verify.Anomaly{anomaly("broken", "create a client: %v", err)}
	}
	defer o.close()
	served, stuck := n.awaitProgress(ctx, o, mayLead, func(g group) bool { return g.hasMajority(core) })
	if len(core) < n.brokers {
		n.counts[servedBeside(n.lingering.kind)] += served
	}
	return stuck
}

// endReadDelays ends the normal read latency of all disks. The guarantees require that the replicas can keep up with the
// producers, but a leader reads batch by batch for a follower that lags, and 10 ms for each is slower than the clients write.
func (n *nemesis) endReadDelays() {
	for _, m := range n.machines {
		m.delays = slices.DeleteFunc(m.delays, func(r vfs.Rule) bool { return r.Op == vfs.OpRead })
		m.applyRules()
	}
}

// awaitProgress waits until each partition whose Raft group satisfies required has accepted a write on one of nodes. It
// returns the number of those that did, and a "stuck" anomaly for each that did not within the limit for the
// slack of o, which sends the writes.
func (n *nemesis) awaitProgress(ctx context.Context, o *operator, nodes []int32, required func(group) bool) (int, []verify.Anomaly) {
	served, since := map[partition]bool{}, map[partition]time.Time{}
	limits := map[partition]func() time.Duration{}
	for round := 0; ; round++ {
		var stuck []verify.Anomaly
		waiting, asked := false, nodes
		if n.isParted { // a broker names no leader that it cannot reach, so a client must ask the next
			asked = []int32{nodes[round%len(nodes)]}
		}
		looked := time.Now() // on a slow disk, the probes of one round can take longer than the limit
		states, lookErr := n.look(ctx, asked)
		for _, p := range n.ledger.existing() {
			g := n.ledger.partitions[p]
			if served[p] || !required(g) {
				continue
			}
			if since[p].IsZero() {
				since[p], limits[p] = time.Now(), n.limitFor(p, o.slack)
			}
			err := lookErr
			if err == nil {
				err = n.probe(ctx, o, p, states[p].leader, nodes)
			}
			switch limit := limits[p](); {
			case err == nil:
				served[p] = true
			case looked.Sub(since[p]) < limit:
				waiting = true
			default:
				stuck = append(stuck, anomaly("stuck", "%v accepts no write for %v while %v are available: %v; it is %+v, and was %+v",
					p, limit, nodes, err, states[p], g))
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
		return n.probeOffsets(ctx, o, leader)
	case transactionsTopic:
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = new("probe"), 1000
		if n.isParted { // a new id needs a producer id, and the coordinator gets those from the controller
			req.TransactionalID = new(knownTransactionalID)
		}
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

// probeOffsets commits an offset at leader. A slow follower that must catch up can make each commit outlast
// offsets.commit.timeout.ms, as in Kafka. It then requires that a commit of o has taken effect after its timeout.
func (n *nemesis) probeOffsets(ctx context.Context, o *operator, leader int32) error {
	const group = "probe"
	offset := o.created.UnixMilli()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: plainTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
	resp, err := ask[*kmsg.OffsetCommitResponse](ctx, o, leader, req)
	if err != nil {
		return err
	}
	refusal := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	if refusal != kerr.CoordinatorNotAvailable || o.slack == 0 {
		return refusal
	}
	fetched, err := ask[*kmsg.OffsetFetchResponse](ctx, o, leader, &kmsg.OffsetFetchRequest{Group: group})
	if err == nil && len(fetched.Topics) == 1 && fetched.Topics[0].Partitions[0].Offset == offset {
		return nil
	}
	return errors.Join(refusal, err)
}

// knownTransactionalID gets its producer id before the first fault.
const knownTransactionalID = "known-probe"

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
	isOfSide := slices.Contains([]string{compacted, trimmed, abortedTopic}, p.topic) || slices.Contains(semantics, semantic(p.topic))
	recorded := !n.judged && !p.isLate() && !isOfSide && p.topic != letterTopic
	if recorded {
		n.recorder.Add(e)
	}
	batch, key := record.NewBuilder(record.NoProducer()), []byte(nil)
	if p.topic == compacted {
		key = []byte(value)
	}
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: key, Value: []byte(value)})
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, max(req.TimeoutMillis, int32(o.slack.Milliseconds()))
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
		_, missing = n.awaitProgress(ctx, n.operator, n.nodes(), func(group) bool { return true })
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
