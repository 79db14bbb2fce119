package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	heldEach   = 6   // the producers of each kind that connect before an outage, and send only when it has begun
	maxRunning = 120 // of one kind; no new one starts while so many wait
	leadTime   = 500 * time.Millisecond
)

// intervals has the time between two new producers of one kind. Those of Java need more CPU time.
var intervals = map[string]time.Duration{"librdkafka": 70 * time.Millisecond, "java": 400 * time.Millisecond}

// paces give each record a batch of its own. New producers take them in turn.
var paces = []pace{{0, 10 * time.Millisecond}, {5 * time.Millisecond, 50 * time.Millisecond}, {0, 2 * time.Millisecond}}

// lingering is the pace of a producer that begins just before an outage. With TV1, the coordinator has then added the partition
// to the transaction, but the first of two batches arrives during the outage.
var lingering = pace{time.Second, 400 * time.Millisecond}

// A producerTrial repeats the outage of one situation, while new producers start, write and close.
type producerTrial struct {
	operator
	situation situation
	processes map[string]*producerProcess // by client
	kinds     []kind
	outages   []outage
}

// tryProducers runs the producers of the client libraries in names, and prints a line for each kind. It returns
// an error unless all succeed, and a read_committed consumer gets exactly the records that they reported.
func tryProducers(ctx context.Context, c *cluster, s situation, names []string) (err error) {
	if len(names) == 0 {
		return fmt.Errorf("-clients must name one of %s for this outage", strings.Join(producerClients, ","))
	}
	t := &producerTrial{cluster: c, brokers: s.brokers, situation: s, processes: map[string]*producerProcess{}}
	if t.client, err = c.client(kgo.RetryTimeout(*stepTimeout)); err != nil {
		return err
	}
	defer t.client.Close()
	if err := t.createOrders(ctx); err != nil {
		return err
	}
	for _, name := range names {
		p, startErr := startProducerProcess(ctx, c, name, ordersTopic)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, p.stop()) }()
		t.processes[name] = p
		t.kinds = append(t.kinds, kind{name, false}, kind{name, true})
	}
	for len(t.outages) == 0 || !*quick && !t.hasEnough() {
		if err := t.round(ctx); err != nil {
			return fmt.Errorf("outage %d: %w", len(t.outages), err)
		}
	}
	return t.judge(ctx)
}

// hasEnough reports whether librdkafka has run the producers that the situation requires. Without it, a tenth of them is enough.
func (t *producerTrial) hasEnough() bool {
	p, weight := t.processes["librdkafka"], 1
	if p == nil {
		p, weight = t.processes["java"], 10
	}
	counts := map[bool]int{}
	for _, r := range p.results() {
		counts[r.transactional] += weight
	}
	return counts[false] >= t.situation.idempotent && counts[true] >= t.situation.transactional
}

// round causes one outage, starts producers until the cluster has recovered, and waits until all are done. So no producer needs
// to outlast two outages, and none has a reason to time out.
func (t *producerTrial) round(ctx context.Context) error {
	t.outages = append(t.outages, outage{})
	early, earlyErr := t.hold(ctx, 2, lingering)
	held, heldErr := t.hold(ctx, heldEach, paces[1])
	if err := errors.Join(earlyErr, heldErr); err != nil {
		return err
	}
	starting, stopStarting := context.WithCancel(ctx)
	var starters sync.WaitGroup
	errs := make([]error, len(t.kinds))
	for i, k := range t.kinds {
		starters.Go(func() { errs[i] = t.keepStarting(starting, k) })
	}
	err := t.disturb(ctx, &t.outages[len(t.outages)-1], early, held)
	stopStarting()
	starters.Wait()
	if err = errors.Join(append(errs, err)...); err != nil {
		return err
	}
	return t.awaitNone(ctx, "all producers are done", func(*report) bool { return true })
}

// disturb performs the outage, notes its times in o, and waits until the cluster has recovered. The producers in early begin to
// send just before the outage, and those in held when it has begun.
func (t *producerTrial) disturb(ctx context.Context, o *outage, early, held map[string]*producerProcess) (err error) {
	s := t.situation
	var victims []int32
	if s.victims != nil {
		if victims, err = s.victims(t, ctx); err != nil {
			return err
		}
	}
	time.Sleep(leadTime)
	if err := t.release(ctx, early); err != nil {
		return err
	}
	time.Sleep(lingering.linger / 5) // for AddPartitionsToTxn
	if err := t.actOnAll(ctx, "kill", victims); err != nil {
		return err
	}
	o.began = time.Now()
	if err := t.release(ctx, held); err != nil {
		return err
	}
	time.Sleep(s.down)
	if s.change != nil {
		if err := s.change(t, ctx); err != nil {
			return err
		}
	}
	o.ended = time.Now()
	if err := t.actOnAll(ctx, "restart", victims); err != nil {
		return err
	}
	_, err = t.awaitInSync(ctx)
	return err
}

// hold opens n producers of each kind, waits until they are ready, and returns their processes by their names.
func (t *producerTrial) hold(ctx context.Context, n int, pace pace) (map[string]*producerProcess, error) {
	held := map[string]*producerProcess{}
	for _, k := range slices.Repeat(t.kinds, n) {
		p := t.processes[k.client]
		name, err := p.open(k.transactional, pace)
		if err != nil {
			return nil, err
		}
		held[name] = p
	}
	return held, t.awaitNone(ctx, "the first producers are ready", func(r *report) bool { return !r.ready })
}

// release lets producers of hold send, and waits until they have begun.
func (t *producerTrial) release(ctx context.Context, held map[string]*producerProcess) error {
	for name, p := range held {
		if err := p.send(name); err != nil {
			return err
		}
	}
	return t.awaitNone(ctx, "the first producers send", func(r *report) bool { return held[r.name] != nil && r.sent.IsZero() })
}

// keepStarting starts producers of one kind at a steady rate until ctx ends.
func (t *producerTrial) keepStarting(ctx context.Context, k kind) error {
	p, interval := t.processes[k.client], intervals[k.client]
	if k == (kind{"librdkafka", true}) {
		interval /= time.Duration(max(t.situation.speed, 1))
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		running, err := p.count(func(r *report) bool { return r.kind == k })
		if err != nil {
			return err
		}
		if running >= maxRunning {
			continue
		}
		name, err := p.open(k.transactional, paces[n%len(paces)])
		if err == nil {
			err = p.send(name)
		}
		if err != nil {
			return err
		}
	}
}

// awaitNone waits until all producers that match are done, or no longer match.
func (t *producerTrial) awaitNone(ctx context.Context, what string, matches func(*report) bool) error {
	var last string
	err := waitFor(ctx, what, func() (bool, error) {
		for _, p := range t.processes {
			n, err := p.count(func(r *report) bool {
				if matches(r) {
					last = r.name
				}
				return matches(r)
			})
			if n > 0 || err != nil {
				return false, err
			}
		}
		return true, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s hangs, and its client's log ends with the stacks: %w", last, err)
	}
	return err
}

// judge reads the topic, compares it with the reports, and prints a line for each kind of producer.
func (t *producerTrial) judge(ctx context.Context) (failure error) {
	seen := observations{outages: t.outages, blocks: t.situation.blocks}
	var err error
	if seen.stored, err = readCommitted(ctx, t.cluster, ordersTopic); err != nil {
		return fmt.Errorf("read the topic: %w", err)
	}
	for _, p := range t.processes {
		seen.reports = append(seen.reports, p.results()...)
	}
	if java := t.processes["java"]; java != nil {
		log, err := os.ReadFile(java.log.Name())
		if err != nil {
			return err
		}
		seen.javaLog = string(log)
	}
	verdicts, failure := checkProducers(seen, t.kinds)
	for _, v := range verdicts {
		word := "ok  "
		if len(v.problems) > 0 {
			word = "FAIL"
		}
		fmt.Printf("%s %s, %v\n", word, t.situation.name, v)
	}
	return failure
}

// readCommitted returns the values that a read_committed consumer gets from a topic with one partition.
func readCommitted(ctx context.Context, c *cluster, topic string) (values []string, err error) {
	client, err := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	records, err := readAll(ctx, client, topic)
	for _, r := range records {
		if !r.Attrs.IsControl() {
			values = append(values, string(r.Value))
		}
	}
	return values, err
}
