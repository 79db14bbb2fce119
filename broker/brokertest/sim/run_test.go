//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/brokertest/internal/intercept"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log/vfs"
)

const (
	transactionTimeout = 2 * time.Second
	recordLock         = 2 * time.Second // of the share group
	letterTopic        = "dlq.sim"       // its dead-letter topic, which package verify creates
)

// groupMembers run if the workload has their group. share-0 holds its records for longer than their locks last.
var groupMembers = []string{"share-0", "share-1", "share-2", "upgrade-0", "upgrade-1"}

// An outcome is the result of a run.
type outcome struct {
	plan      plan
	anomalies []verify.Anomaly
	counts    counts
	history   verify.History
	log       logBuffer // of the brokers and the nemesis

	repeatable bool // the seed gives this run again
}

// run runs the cluster, clients and faults of o.plan in a synctest bubble, and sets the anomalies, the history and the
// counts. It writes the log to out.
func (o *outcome) run(t *testing.T, out io.Writer) {
	synctest.Test(t, func(t *testing.T) {
		left := newLeftovers()
		logger := slog.New(slog.NewTextHandler(io.MultiWriter(out, left), &slog.HandlerOptions{Level: logLevel}))
		n := newNemesis(t, o.plan, logger, o.counts)
		n.leftovers = left
		defer n.operator.close()
		o.anomalies = n.play(t.Context())
		o.anomalies = append(o.anomalies, n.problems...)
		o.history = n.recorder.History()
		timed, late := n.responses.result()
		o.counts[timedResponses] += timed
		o.anomalies = append(o.anomalies, late...)
		for _, m := range n.machines {
			m.crash(vfs.Killed, 0)
		}
	})
}

// newNemesis starts the cluster that p describes, and returns the fault injector for it, which counts events in counted.
func newNemesis(t *testing.T, p plan, logger *slog.Logger, counted counts) *nemesis {
	founders := p.brokers
	if p.grown {
		founders = 1
	}
	c := brokertest.StartCluster(t, founders, brokertest.Options{Properties: p.properties(), Racks: p.brokerRacks(), Logger: logger})
	var problems []verify.Anomaly
	for range p.brokers - founders {
		problems = append(problems, join(t, c)...)
	}
	operator, err := newOperator(c.Addresses(), c.Network, 0)
	if err != nil {
		t.Fatal(err)
	}
	n := &nemesis{
		plan: p, cluster: c, recorder: verify.NewRecorder(), logger: logger.With("by", "nemesis"), counts: counted,
		network: newNetwork(c.Network, p), machines: map[int32]*machine{}, operator: operator,
		ledger:    &ledger{partitions: map[partition]group{}, directories: map[partition]string{}, epochs: map[partition]int32{}},
		addresses: c.Addresses(), problems: problems, leftovers: newLeftovers(), written: probeLog{late: map[string]position{}},
		responses: newResponseTimer(),
	}
	t.Cleanup(intercept.Register(c.Network, n.responses.wrap))
	for _, node := range p.nodes() {
		n.machines[node] = newMachine(c, node, p.diskDelays(), n.logger)
	}
	n.logger.Info("the history begins")
	n.recorder.Add(verify.Event{Kind: verify.Round})
	return n
}

// play runs one simulation and returns its anomalies: it starts the clients, injects the faults, requires progress and
// recovery, checks the clients' history, and compares the replicas. If the cluster does not recover, the final logs
// cannot be read, so the history is not checked.
func (n *nemesis) play(ctx context.Context) (found []verify.Anomaly) {
	working, abandon := context.WithCancel(ctx)
	defer abandon()
	c, err := n.startClients(working)
	if err != nil {
		return []verify.Anomaly{anomaly("broken", "start the clients: %v", err)}
	}
	if n.check("prepare", n.prepare(ctx, c.options)); len(n.problems) == 0 {
		n.run(ctx)
		found = n.leaveMajorityAlone(ctx)
	}
	c.load.Calm()
	if missing := n.awaitRecovery(ctx); len(missing) > 0 {
		abandon()
		n.logger.Info("the clients are abandoned", "error", errors.Join(c.stopSides(), c.load.Finish(working)))
		return append(found, missing...)
	}
	defer time.AfterFunc(finishTime, abandon).Stop()
	found = append(found, n.judge(working, c)...)
	n.judged = true
	n.countFollowerReads()
	found = append(found, n.checkReplicas(ctx)...)
	if len(found) > 0 {
		return found
	}
	return n.playEpilogue(ctx)
}

// checkReplicas waits for the cluster to settle, reads the nemesis' topics, kills all brokers and compares their replicas.
func (n *nemesis) checkReplicas(ctx context.Context) []verify.Anomaly {
	found := append(n.settle(ctx), n.readLateTopics(ctx)...)
	different, err := n.compareReplicas(ctx)
	n.check("compare the replicas", err)
	return append(found, different...)
}

// playEpilogue runs the steps of the plan's epilogue, and returns the anomalies of the first one that fails.
func (n *nemesis) playEpilogue(ctx context.Context) []verify.Anomaly {
	if n.epilogue == (epilogue{}) {
		return nil
	}
	n.logger.Info("the epilogue begins")
	n.ledger.recovered()
	steps := []func(context.Context) []verify.Anomaly{n.startAll, n.settle}
	if n.outage > 0 {
		steps = append(steps, n.outlastOutage, n.settle)
	}
	if n.absence > 0 {
		steps = append(steps, n.returnToMajority, n.settle)
	}
	if n.loss != "" {
		steps = append(steps, n.loseAllCopies)
	}
	for _, step := range steps {
		if found := step(ctx); len(found) > 0 {
			return found
		}
	}
	return n.checkReplicas(ctx)
}

// finishTime bounds how long the clients may take to finish in a cluster without faults.
const finishTime = 10 * time.Minute

// judge stops the clients, and returns the anomalies in what they wrote and read.
func (n *nemesis) judge(ctx context.Context, c *clients) (found []verify.Anomaly) {
	n.check("stop the clients", c.stopSides())
	n.check("finish the load", c.load.Finish(ctx))
	for _, side := range c.sides {
		more, err := side.judge(ctx)
		n.check("judge a side", err)
		found = append(found, more...)
	}
	history := n.recorder.History()
	v := verify.Judge(history, verify.Floors{})
	n.counts.addFigures(v.Figures)
	v.Anomalies = slices.DeleteFunc(v.Anomalies, func(a verify.Anomaly) bool { // the pipeline is not the only writer of its output
		return a.Name == "etl-phantom" && isProbe(history[a.Event].Value)
	})
	return slices.Concat(v.Anomalies, v.NotJudged, found)
}

// A side is a workload that is judged without the history, for example because its topics lose records.
type side interface {
	run(context.Context) error
	judge(context.Context) ([]verify.Anomaly, error)
}

// clients holds all workloads of a run.
type clients struct {
	options   []kgo.Opt
	load      *verify.Load
	sides     []side
	stopSides func() error
}

// dialOutside dials a broker from the clients' host in the simulated network. A failed dial takes 10 ms, because
// franz-go retries some requests without a pause, which would stop virtual time while all brokers are down.
func (n *nemesis) dialOutside(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := n.cluster.Network.Host(outside).Dial(ctx, network, address)
	if err != nil {
		sleep.For(ctx, 10*time.Millisecond)
	}
	return c, err
}

func (n *nemesis) clientOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(n.addresses...), kgo.Dialer(n.dialOutside), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }), kgo.RequestRetries(1000), kgo.ProducerLinger(0),
	}
}

func (n *nemesis) startClients(ctx context.Context) (c *clients, err error) {
	c = &clients{options: n.clientOptions()}
	if n.aborts {
		a, err := newAborter(ctx, n.seed, c.options)
		if err != nil {
			return nil, err
		}
		a.racks = n.clientRacks()
		c.sides = append(c.sides, a)
	}
	if n.tidies {
		w, err := newTidier(ctx, n.seed, c.options)
		if err != nil {
			return nil, err
		}
		c.sides = append(c.sides, w)
	}
	if n.recreates {
		c.sides = append(c.sides, &recreator{options: c.options, random: rand.New(rand.NewPCG(n.seed, 21)), counts: n.counts})
	}
	if n.administers {
		a, err := newAdministrator(n.seed, c.options, n.counts)
		if err != nil {
			return nil, err
		}
		c.sides = append(c.sides, a)
	}
	if n.pipelines {
		p, err := newPipeliners(ctx, n.seed, c.options, n.dialOutside, n.counts)
		if err != nil {
			return nil, err
		}
		c.sides = append(c.sides, p)
	}
	var sides errgroup.Group
	running, cancel := context.WithCancel(ctx)
	for _, s := range c.sides {
		sides.Go(func() error { return s.run(running) })
	}
	c.stopSides = func() error {
		cancel()
		return sides.Wait()
	}
	c.load, err = verify.Start(ctx, n.recorder, verify.Options{
		Brokers: n.cluster.Addresses(), TransactionTimeout: transactionTimeout, Settle: 15 * time.Second, Seed: n.seed, Name: "sim",
		Dial: n.dialOutside, Pace: 80, Mishaps: n.mishaps, Shares: n.shares, Lock: recordLock, Upgrades: n.upgrades,
		Racks: n.clientRacks(), NoDeadLetters: n.seed%5 == 0, Style: n.style,
		Only: func(process string) bool {
			return slices.Contains(n.clients, process) || slices.Contains(groupMembers, process)
		},
	})
	if err != nil {
		return nil, errors.Join(err, c.stopSides())
	}
	return c, nil
}

// prepare waits until the clients have caused all topics to be created, records their replica sets, and creates
// knownTransactionalID. If the plan asks for it, it also gives the coordinators' topics small segments.
func (n *nemesis) prepare(ctx context.Context, options []kgo.Opt) error {
	internal := []string{offsetsTopic, transactionsTopic}
	if n.shares {
		internal = append(internal, sharesTopic)
	}
	for began := time.Now(); ; {
		time.Sleep(500 * time.Millisecond)
		err := n.fillLedger(ctx, internal)
		if err == nil {
			break
		}
		if time.Since(began) > progressTime {
			return err
		}
	}
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.TransactionalID(knownTransactionalID))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if _, _, err := client.ProducerID(ctx); err != nil || !n.smallSegments {
		return err
	}
	results, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "internal.segment.bytes", Value: new("2000")}, {Name: "min.cleanable.dirty.ratio", Value: new("0.01")},
	}, offsetsTopic, transactionsTopic)
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
}

func (n *nemesis) fillLedger(ctx context.Context, internal []string) error {
	states, err := n.look(ctx, n.nodes())
	if err != nil {
		return err
	}
	for _, topic := range internal {
		if states[partition{topic, 0}].leader <= 0 {
			return fmt.Errorf("%s has no leader", topic)
		}
	}
	voters, err := n.operator.metadataVoters(ctx, 1)
	if len(voters) == 0 || n.brokers >= 3 && len(voters) < 3 {
		return errors.Join(err, fmt.Errorf("the voters of the metadata are %v", voters))
	}
	n.ledger.metadata = group{sets: [][]int32{voters}}
	for _, p := range sorted(states) {
		n.logger.Info("partition", "name", p, "directory", states[p].directory, "replicas", states[p].replicas)
	}
	return nil
}
