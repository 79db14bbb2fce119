package explain_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A pipeline has two workers in the group g. They read the test topic, and write each record's offset to the topic out.
type pipeline struct {
	*stage
	tv1       bool
	workers   [2]*txnWorker // the first has the partition
	batch     int           // the records of a transaction
	written   int64
	acked     map[string]int64 // the offsets of values that were written to the topic side
	got       [2][]*kgo.Record // by the readers of out: with read_uncommitted, and with read_committed
	restarted bool
	steps     []string
	network   *faultyNetwork // if it is set, new clients of the workers use it
	pairs     *pairWriter
}

// A txnWorker is a group member with a transactional producer.
type txnWorker struct {
	name               string
	consumer, producer *kgo.Client
}

func newPipeline(t *testing.T, brokers int, tv1 bool) *pipeline {
	p := &pipeline{stage: newStage(t, brokers, keepForever), tv1: tv1, batch: 1, acked: map[string]int64{}}
	p.must(p.servers[0].EnsureTopic(t.Context(), "out", 1))
	p.workers = [2]*txnWorker{{name: "anna"}, {name: "ben"}}
	p.start(p.workers[0])
	p.play("write")
	return p
}

// connect returns a new client that retries.
func (p *pipeline) connect(name string, more ...kgo.Opt) *kgo.Client {
	options := []kgo.Opt{
		kgo.SeedBrokers(p.servers[0].Address()), kgo.Dialer(p.servers[0].Dial), kgo.ClientID(name), kgo.ConnIdleTimeout(15 * time.Minute),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}
	if isWorker := name == "anna" || name == "ben"; isWorker && p.network != nil {
		options = append(options, kgo.SeedBrokers(p.network.proxy.Address()), kgo.Dialer(p.network.Dial))
	}
	if p.tv1 {
		options = append(options, kgo.MaxVersions(kversion.V3_8_0()))
	}
	c, err := kgo.NewClient(append(options, more...)...)
	p.must(err)
	p.t.Cleanup(c.Close)
	return c
}

// start gives w a new producer, which aborts its open transaction, and a new consumer.
func (p *pipeline) start(w *txnWorker) {
	w.producer = p.connect(w.name, kgo.TransactionalID(w.name), kgo.TransactionTimeout(10*time.Minute))
	_, _, err := w.producer.ProducerID(p.t.Context())
	p.must(err)
	w.consumer = p.connect(w.name, kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
}

// handOver moves the partition to the other worker.
func (p *pipeline) handOver() {
	p.workers[0].consumer.Close()
	slices.Reverse(p.workers[:])
	p.start(p.workers[0])
}

func (p *pipeline) produce(c *kgo.Client, topic, value string) int64 {
	p.t.Helper()
	r, err := c.ProduceSync(p.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).First()
	p.must(err)
	tick()
	return r.Offset
}

// tick advances the virtual clock, so that steps have an order in time.
func tick() { time.Sleep(10 * time.Millisecond) }

// poll returns the offsets of the next records of the active worker. It writes one if there is none.
func (p *pipeline) poll() (offsets []int64) {
	for range 30 {
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Second)
		p.workers[0].consumer.PollRecords(ctx, p.batch).EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) })
		if cancel(); len(offsets) > 0 {
			tick()
			return offsets
		}
		p.write(1)
	}
	p.t.Fatal("the worker gets no records: ", p.steps)
	return nil
}

func (p *pipeline) write(count int) {
	shop := p.connect("shop")
	defer shop.Close()
	for range count {
		p.written = p.produce(shop, topic, fmt.Sprint(p.written)) + 1
	}
}

// work begins a transaction with the results of input, and returns the offset that follows it.
func (p *pipeline) work(w *txnWorker, input []int64) (next int64) {
	p.must(w.producer.BeginTransaction())
	for _, offset := range input {
		p.produce(w.producer, "out", fmt.Sprint(offset))
	}
	return input[len(input)-1] + 1
}

// sendOffset adds an offset to the transaction of w. A worker without the partition sends no generation.
func (p *pipeline) sendOffset(w *txnWorker, offset int64) {
	id, epoch, err := w.producer.ProducerID(p.t.Context())
	p.must(err)
	if p.tv1 {
		add := kmsg.AddOffsetsToTxnRequest{TransactionalID: w.name, ProducerID: id, ProducerEpoch: epoch, Group: "g"}
		added, err := add.RequestWith(p.t.Context(), w.producer)
		p.must(err)
		p.must(kerr.ErrorForCode(added.ErrorCode))
	}
	topics, err := kadm.NewClient(w.producer).ListTopics(p.t.Context(), topic)
	p.must(err)
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Group = w.name, id, epoch, "g"
	if w == p.workers[0] {
		r.MemberID, r.Generation = w.consumer.GroupMetadata()
	}
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	response, err := r.RequestWith(p.t.Context(), w.producer)
	p.must(err)
	p.must(kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode))
	tick()
}

func (p *pipeline) finish(w *txnWorker, how kgo.TransactionEndTry) {
	p.must(w.producer.EndTransaction(p.t.Context(), how))
	tick()
}

// process handles input in one transaction with its offset.
func (p *pipeline) process(w *txnWorker, input []int64, how kgo.TransactionEndTry) []int64 {
	p.sendOffset(w, p.work(w, input))
	p.finish(w, how)
	return input
}

func (w *txnWorker) seek(offset int64) {
	w.consumer.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: offset}}})
}

// play runs the steps that script names.
func (p *pipeline) play(script string) {
	for step := range strings.FieldsSeq(script) {
		p.steps = append(p.steps, fmt.Sprintf("%s/%d", step, p.batch))
		pipelineSteps[step](p, p.workers[0])
		time.Sleep(100 * time.Millisecond)
	}
}

// pipelineSteps has the steps of scripts. w is the worker that has the partition.
var pipelineSteps = map[string]func(p *pipeline, w *txnWorker){
	"write":  func(p *pipeline, _ *txnWorker) { p.write(3) },
	"commit": func(p *pipeline, w *txnWorker) { p.process(w, p.poll(), kgo.TryCommit) },
	"abort":  func(p *pipeline, w *txnWorker) { w.seek(p.process(w, p.poll(), kgo.TryAbort)[0]) },
	"early-abort": func(p *pipeline, w *txnWorker) {
		input := p.poll()
		p.work(w, input)
		p.finish(w, kgo.TryAbort)
		w.seek(input[0])
	},
	"from-memory": func(p *pipeline, w *txnWorker) { p.process(w, p.process(w, p.poll(), kgo.TryAbort), kgo.TryCommit) },
	"fan-out":     func(p *pipeline, w *txnWorker) { p.process(w, slices.Repeat(p.poll(), 2), kgo.TryCommit) },
	"rebalance":   func(p *pipeline, _ *txnWorker) { p.handOver() },
	"restart":     func(p *pipeline, w *txnWorker) { w.consumer.Close(); p.start(w) },
	"crash":       func(p *pipeline, w *txnWorker) { p.sendOffset(w, p.work(w, p.poll())); w.consumer.Close(); p.start(w) },
	"stall": func(p *pipeline, w *txnWorker) {
		p.work(w, p.poll())
		p.handOver()
		p.poll()
		p.finish(w, kgo.TryAbort)
	},
	"finish": func(p *pipeline, w *txnWorker) {
		p.write(1)
		for p.batch = 100; slices.Max(p.process(w, p.poll(), kgo.TryCommit)) < p.written-1; {
		}
	},
	"read": func(p *pipeline, _ *txnWorker) {
		p.got[1] = append(p.got[1], p.read("bank", "out", kgo.ReadCommitted())...)
	},
	"leader":         func(p *pipeline, _ *txnWorker) { p.replaceLeader(topic, func() {}) },
	"restart-broker": func(p *pipeline, _ *txnWorker) { p.restartBroker() },

	// The faulty steps.
	"dirty-read": func(p *pipeline, _ *txnWorker) {
		p.got[0] = append(p.got[0], p.read("mail", "out", kgo.ReadUncommitted())...)
	},
	"no-seek":       func(p *pipeline, w *txnWorker) { p.process(w, p.poll(), kgo.TryAbort) },
	"early-no-seek": func(p *pipeline, w *txnWorker) { p.work(w, p.poll()); p.finish(w, kgo.TryAbort) },
	"seek":          func(p *pipeline, w *txnWorker) { w.seek(p.process(w, p.poll(), kgo.TryCommit)[0]) },
	"repeat":        func(p *pipeline, w *txnWorker) { p.process(w, p.process(w, p.poll(), kgo.TryCommit), kgo.TryCommit) },
	"no-offsets":    func(p *pipeline, w *txnWorker) { p.work(w, p.poll()); p.finish(w, kgo.TryCommit) },
	"last-offset":   func(p *pipeline, w *txnWorker) { p.sendOffset(w, p.work(w, p.poll())-1); p.finish(w, kgo.TryCommit) },
	"outside":       func(p *pipeline, w *txnWorker) { p.must(w.consumer.CommitUncommittedOffsets(p.t.Context())) },
	"low-offset": func(p *pipeline, w *txnWorker) {
		p.sendOffset(w, p.work(w, slices.Concat(p.poll(), p.poll(), p.poll()))-2)
		p.finish(w, kgo.TryCommit)
	},
	"in-flight": func(p *pipeline, w *txnWorker) {
		w.consumer.Close()
		w.consumer = p.connect(w.name, kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.Balancers(kgo.RangeBalancer())) // revokes all partitions in a rebalance
		kept := p.poll()
		w.consumer.ForceRebalance()
		time.Sleep(10 * time.Second)
		again := p.poll()
		p.process(w, kept, kgo.TryCommit)
		p.process(w, again, kgo.TryCommit)
	},
	"zombie": func(p *pipeline, w *txnWorker) {
		input := p.poll()
		p.handOver()
		p.batch = p.batch%3 + 1
		p.process(p.workers[0], p.poll(), kgo.TryCommit)
		p.process(w, input, kgo.TryCommit)
	},
	"lose-leader": func(p *pipeline, _ *txnWorker) {
		p.must(p.servers[0].EnsureTopic(p.t.Context(), "side", 1))
		hasty := p.connect("hasty", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		write := func() { value := fmt.Sprint(len(p.acked)); p.acked[value] = p.produce(hasty, "side", value) }
		write()
		p.replaceLeader("side", write)
	},
}

func (p *pipeline) leaderOf(name string) int32 {
	topics, err := kadm.NewClient(p.connect("asks")).ListTopics(p.t.Context(), name)
	p.must(err)
	return topics[name].Partitions[0].Leader
}

// replaceLeader cuts the leader of a topic off from the other brokers, calls meanwhile, and lets it return after an election.
func (p *pipeline) replaceLeader(name string, meanwhile func()) {
	if p.cluster == nil {
		return
	}
	leader := p.leaderOf(name)
	for _, other := range []int32{leader%3 + 1, (leader+1)%3 + 1} {
		p.cluster.Network.Cut(brokertest.HostName(leader), brokertest.HostName(other))
		p.cluster.Network.Cut(brokertest.HostName(other), brokertest.HostName(leader))
	}
	meanwhile()
	time.Sleep(8 * time.Second)
	p.cluster.Network.HealAll()
	time.Sleep(8 * time.Second)
}

func (p *pipeline) restartBroker() {
	if p.cluster != nil {
		leader := p.leaderOf(topic)
		p.must(p.cluster.Kill(leader))
		p.must(p.cluster.Start(p.t.Context(), leader))
		p.restarted = true
		time.Sleep(10 * time.Second)
	}
}

// read returns the records that a group gets from a topic, and commits them.
func (p *pipeline) read(group, name string, level kgo.IsolationLevel) (got []*kgo.Record) {
	probe := p.connect("asks")
	defer probe.Close()
	stored := readtest.ToEnd(p.t, probe, level, name)
	c := p.connect(group, kgo.ConsumerGroup(group), kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(level), kgo.DisableAutoCommit())
	defer c.Close()
	offsets, err := kadm.NewClient(probe).FetchOffsets(p.t.Context(), group)
	if !errors.Is(err, kerr.GroupIDNotFound) {
		p.must(err)
	}
	if len(stored) > 0 && stored[len(stored)-1].Offset >= offsets[name][0].At {
		got = p.pollThrough(c, stored[len(stored)-1].Offset)
	}
	p.must(c.CommitUncommittedOffsets(p.t.Context()))
	return got
}

// pollThrough returns the records that the consumer of one partition gets until it has the one at offset last.
func (p *pipeline) pollThrough(c *kgo.Client, last int64) (got []*kgo.Record) {
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Minute)
	defer cancel()
	for len(got) == 0 || got[len(got)-1].Offset < last {
		if got = append(got, c.PollFetches(ctx).Records()...); ctx.Err() != nil {
			p.t.Fatalf("the consumer got %d records, but not the one at offset %d", len(got), last)
		}
	}
	return got
}

// results returns how many results the read_committed reader got for each offset of the input.
func (p *pipeline) results() map[int64]int {
	count := map[int64]int{}
	for _, r := range p.got[1] {
		offset, err := strconv.ParseInt(string(r.Value), 10, 64)
		p.must(err)
		count[offset]++
	}
	return count
}

// abortedReads returns the offsets that only the read_uncommitted reader got.
func (p *pipeline) abortedReads() (offsets []int64) {
	for _, r := range p.got[0] {
		if !slices.ContainsFunc(p.got[1], func(o *kgo.Record) bool { return o.Offset == r.Offset }) {
			offsets = append(offsets, r.Offset)
		}
	}
	return offsets
}

// lostWrites returns the offsets of the acknowledged values that a reader of the topic side does not get.
func (p *pipeline) lostWrites() (offsets []int64) {
	if len(p.acked) == 0 {
		return nil
	}
	stored := p.read("auditor", "side", kgo.ReadCommitted())
	for value, offset := range p.acked {
		if !slices.ContainsFunc(stored, func(r *kgo.Record) bool { return string(r.Value) == value }) {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

// why returns all problems, and reports whether everything was checked.
func (s *stage) why() (found []explain.Explanation, complete bool) {
	delete(s.clients, "asks") // it does not retry on a closed connection
	found, audit := s.problems(s.ring.Kept())
	reading, unknown := s.readingProblems()
	return append(found, reading...), len(audit.Gaps)+len(unknown) == 0
}
