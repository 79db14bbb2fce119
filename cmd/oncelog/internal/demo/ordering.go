package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var ordering = Demo{
	Name:      "ordering",
	Title:     "A retry that comes too late",
	Question:  "When do records change their order, and what does it cost to prevent this?",
	Scenarios: []int{13, 14, 37, 38},
	Summary: "With several requests in flight, a retry can change the order of a partition's records, unless the " +
		"producer is idempotent.",
	Moral: []string{
		"If a producer has several requests in flight, a retry can arrive after later requests. Then the records are stored in another order.",
		"With one request in flight, the order is kept, but the producer waits for each response, and a lost response still " +
			"causes a duplicate. With idempotence, five are possible: the broker rejects a batch that comes too early.",
		"Records are ordered only within a partition. Records that must stay in order need the same key, the same partitioner " +
			"and an unchanged number of partitions. The default partitioner of kafka-go ignores the key.",
	},
	Correction: "\"max.in.flight.requests.per.connection must be 1 for order.\" Only without idempotence, and only if the producer " +
		"retries. With idempotence, five are safe. That is the default in Java and franz-go; librdkafka needs " +
		"enable.idempotence=true. In KafkaJS 2.2.4, concurrent idempotent sends can lose records.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"fiveAtOnce", "oneAtATime", "idempotent"},
	Scenes: []Plan{
		{Name: "five requests in flight, without idempotence", Doubled: Some,
			Code: []string{"fiveAtOnce"}, Play: overtaking(5, fiveAtOnce())},
		{Name: "one request in flight, without idempotence",
			Code: []string{"oneAtATime"}, Play: overtaking(1, oneAtATime())},
		{Name: "five requests in flight, with idempotence",
			About: producerState, Code: []string{"idempotent"}, Play: overtaking(5, idempotent())},
		{Name: "two partitions", Partitions: 2,
			Code: []string{"idempotent"}, Play: playTwoPartitions},
		{Name: "the cost of waiting, with brokers 30 ms away", Away: 30 * time.Millisecond, Quiet: true, Play: playWaiting},
	},
}

// fiveAtOnce returns the options of a producer with up to five requests in
// flight (max.in.flight.requests.per.connection=5, enable.idempotence=false).
func fiveAtOnce() []kgo.Opt {
	return []kgo.Opt{
		kgo.DisableIdempotentWrite(),
		kgo.MaxProduceRequestsInflightPerBroker(5),
	}
}

// oneAtATime returns the options of a producer that waits for each response
// (max.in.flight.requests.per.connection=1, enable.idempotence=false).
func oneAtATime() []kgo.Opt {
	return []kgo.Opt{
		kgo.DisableIdempotentWrite(),
		kgo.MaxProduceRequestsInflightPerBroker(1),
	}
}

// single returns how plus options that limit batches to 512 uncompressed bytes, so that each 400-byte record of
// Client.steps needs its own batch and request.
func single(how []kgo.Opt) []kgo.Opt {
	return append(how, kgo.ProducerBatchMaxBytes(512), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// steps sends the records with the keys what-first to what-last, each of which fills a batch, and waits for their results.
func (c *Client) steps(ctx context.Context, what string, first, last int) {
	for i := first; i <= last; i++ {
		c.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, what, "-", i), Value: make([]byte, 400)}, nil)
	}
	c.scene.must(c.Flush(ctx))
}

// A responseGate is a client hook that holds back Produce responses until the client has written a number of requests.
type responseGate struct {
	missing atomic.Int32 // the requests still to be written; set it once, while none is in flight
	opened  <-chan struct{}
	open    func()
}

func (g *responseGate) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Produce.Int16() && (g.missing.Add(-1) == 0 || err != nil) {
		g.open()
	}
}

func (g *responseGate) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() && g.missing.Load() > 0 {
		<-g.opened
	}
}

// overtaking returns the Plan.Play function for a producer with the options how, which allow depth requests in flight.
func overtaking(depth int32, how []kgo.Opt) func(context.Context, *Scene) {
	return func(ctx context.Context, sc *Scene) { overtake(ctx, sc, depth, how) }
}

// overtake runs the demo scene in which the second of six Produce requests fails once. The producer gets the error when
// depth requests are in flight. It checks that the log is out of order exactly if the scene expects duplicates.
func overtake(ctx context.Context, sc *Scene, depth int32, how []kgo.Opt) {
	sc.Ask("step-3", "The broker rejects the second request once, as it does when the leader changes.")
	ordered := sc.plan.Doubled == 0
	held, release := context.WithCancel(ctx)
	defer release()
	gate := &responseGate{opened: held.Done(), open: release}
	producer := sc.Producer("producer", append(single(how), kgo.WithHooks(gate))...)
	producer.steps(ctx, "step", 1, 1) // franz-go sends one request at a time until one has succeeded
	rule := sc.Fault("error code=NOT_LEADER_OR_FOLLOWER api=Produce topic=" + sc.Topic)
	gate.missing.Store(depth)
	producer.steps(ctx, "step", 2, 6)
	sc.Struck(ctx, rule)
	log := sc.Log(ctx)
	sc.Check(slices.IsSorted(log[0]) == ordered, "the log holds %v", log[0])
	if ordered && depth > 1 {
		sc.Explain("The broker also rejected the requests after step-2, because their sequence numbers left a gap. So none could " +
			"overtake step-2.")
	}
	if ordered {
		sc.EndsWell("in order", "The records were stored in the order in which they were sent")
		return
	}
	overtaken := lateKeys(log[0])
	sc.Mark(markLate, overtaken...)
	sc.EndsBadly("out of order, with duplicates", strings.Join(overtaken,
		", ")+" was stored after later records, which were then stored again")
	sc.Explain("franz-go sends the failed batch again, and also all batches after it. Kafka's Java client would send only " +
		"step-2 again, which would be out of order too.")
}

// lateKeys returns the keys that first appear in log after a greater key.
func lateKeys(log []string) (late []string) {
	for i, key := range log {
		if key < slices.Max(log[:i+1]) && !slices.Contains(log[:i], key) {
			late = append(late, key)
		}
	}
	return late
}

func playTwoPartitions(ctx context.Context, sc *Scene) {
	sc.Explain("Odd steps go to partition 0, and even steps to partition 1. One consumer reads both partitions.")
	producer := sc.Producer("producer", kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range 6 {
		producer.send(ctx, &kgo.Record{Key: fmt.Append(nil, "step-", i+1), Partition: int32(i % 2)})
	}
	log := sc.Log(ctx)
	sc.Check(slices.IsSorted(log[0]) && slices.IsSorted(log[1]), "each partition is to be in order: %v", log)
	consumer := sc.Consumer("consumer")
	var read []string
	sc.must(consumer.Each(ctx, func() error {
		fetches := consumer.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { read = append(read, keyOf(r)) })
		return fetches.Err()
	}))
	sc.Check(!slices.IsSorted(read), "the consumer is to read the partitions in turns, and reads %v", read)
	sc.EndsBadly("read out of order", "Each partition is in order, but the consumer read "+strings.Join(read, ", "))
}

// inFlight is a client hook that counts the Produce requests in flight, and their maximum.
type inFlight struct {
	mu        sync.Mutex // guards the fields below
	now, peak int
}

func (f *inFlight) add(key int16, n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if key == kmsg.Produce.Int16() {
		f.now += n
		f.peak = max(f.peak, f.now)
	}
}

func (f *inFlight) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	f.add(key, 1)
}

func (f *inFlight) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	f.add(key, -1)
}

// playWaiting runs the demo scene that times 20 requests with each of three producers: one request in flight, five, and
// idempotent. It checks that only the first never has several in flight.
func playWaiting(ctx context.Context, sc *Scene) {
	const batches = 20
	var times []string
	for _, way := range []struct {
		name string
		how  []kgo.Opt
	}{{"one-at-a-time", oneAtATime()}, {"five-at-once", fiveAtOnce()}, {"idempotent", idempotent()}} {
		requests := new(inFlight)
		producer := sc.Producer(way.name, append(single(way.how), kgo.WithHooks(requests))...)
		producer.steps(ctx, "first-"+way.name, 1, 1) // warm-up: connects to the brokers
		began := time.Now()
		producer.steps(ctx, way.name, 1, batches)
		took := time.Since(began).Round(time.Millisecond)
		times = append(times, fmt.Sprint(way.name, " ", took))
		sc.finds(way.name, timed(fmt.Sprintf("Time for %d requests", batches), way.name, took), "%d requests in %v", batches, took)
		sc.Check((requests.peak == 1) == (way.name == "one-at-a-time"), "%s: %d requests were in flight", way.name, requests.peak)
	}
	sc.EndsWell("idempotence need not wait", fmt.Sprintf("Time for %d requests: %s", batches, strings.Join(times, ", ")))
}
