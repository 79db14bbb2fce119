package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	inputTopic, retryTopic, deadTopic, resultTopic = "orders", "orders-retry", "orders-dead", "receipts"

	group = "billing"

	pollSize   = 100 // of pace=size and pace=workers
	flushSize  = 10  // pace=timer works at this many records, or flushTime after the first
	flushTime  = 3 * time.Second
	workers    = 4
	commitTime = 2 * time.Second // of commit=timer
	retryPause = 200 * time.Millisecond
	giveUpTime = 8 * time.Second
	listTime   = time.Second // between two attempts at the list of error=memory
)

// errUncommitted reports failed work whose offset the consumer leaves uncommitted, while it goes on with later records.
var errUncommitted = errors.New("the work failed")

// A consumer is the program under test.
type consumer struct {
	combination
	client   *kgo.Client
	session  *kgo.GroupTransactSession // nil without transactions
	sinks    chan sink                 // those that no worker uses
	failed   chan []*kgo.Record        // the list of error=memory
	stopping <-chan struct{}           // closed after SIGTERM
}

// consume runs the consumer with the switches c until it fails or has shut down.
func consume(ctx context.Context, c combination) error {
	p := &consumer{combination: c, sinks: make(chan sink, workers), failed: make(chan []*kgo.Record, 10*pollSize)}
	if p.startsSlowly() {
		time.Sleep(slowStart)
	}
	if err := p.connect(); err != nil {
		return err
	}
	for range p.concurrency() {
		s, err := p.newSink()
		if err != nil {
			return err
		}
		p.sinks <- s
	}
	if p.is("error", "memory") {
		s, err := p.newSink()
		if err != nil {
			return err
		}
		go p.retryList(ctx, s)
	}
	switch {
	case p.needsTransactor():
		t, err := newTransactor(p)
		if err != nil {
			return err
		}
		if p.has(intervalVariants...) {
			return p.loop(ctx, t.transactInterval)
		}
		return p.loop(ctx, t.handle)
	case p.has(intervalVariants...):
		return p.loop(ctx, p.processInterval)
	case p.has(letterVariants...):
		return p.loop(ctx, p.processWithLetters)
	case aheadPolls[c["variant"]] > 0:
		return p.loop(ctx, p.processAhead)
	case p.has("skips-second"):
		return p.loop(ctx, p.skipSecond())
	case p.session != nil:
		return p.loop(ctx, p.transact)
	}
	return p.loop(ctx, p.process)
}

// loop calls handle with each batch, until that fails or the consumer shuts down.
func (p *consumer) loop(ctx context.Context, handle func(context.Context, []*kgo.Record) error) error {
	running := ctx
	if !p.is("shutdown", "none") {
		var stop func()
		running, stop = signal.NotifyContext(ctx, syscall.SIGTERM)
		defer stop()
	}
	p.stopping = running.Done()
	for running.Err() == nil {
		if batch := p.collect(running); len(batch) > 0 {
			if err := handle(ctx, batch); err != nil {
				return err
			}
		}
		p.client.AllowRebalance()
	}
	p.client.Close()
	return nil
}

func brokers() kgo.Opt {
	return kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...)
}

// settings returns the options that all clients of the consumer share.
func (p *consumer) settings() []kgo.Opt {
	opts := []kgo.Opt{brokers(), kgo.ProducerLinger(0)}
	switch {
	case p.is("setting", "read-uncommitted"):
		return opts
	case p.has("delivers-aborted"):
		return append(opts, kgo.Dialer(dialUnfiltered))
	case p.is("setting", "tv1"):
		opts = append(opts, kgo.MaxVersions(kversion.V3_7_0()))
	case p.is("setting", "acks-1"):
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	case p.ignoresPending():
		opts = append(opts, withoutStableOffsets())
	case p.writesTwoTopics():
		opts = append(opts, kgo.ManualFlushing())
	case p.has("acks-0"):
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
	case p.has("no-idempotence"):
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	return append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func (p *consumer) connect() (err error) {
	opts := append(p.settings(), kgo.ConsumerGroup(group), kgo.ConsumeTopics(inputTopic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500*time.Millisecond))
	if p.is("result", "database") { // some runs wait for the session timeout
		opts = append(opts, kgo.SessionTimeout(10*time.Second))
	}
	if p.is("error", "retry-topic", "retry-topic-once") {
		opts = append(opts, kgo.ConsumeTopics(inputTopic, retryTopic))
	}
	switch {
	case p.is("commit", "transaction") && !p.needsTransactor():
		if p.session, err = kgo.NewGroupTransactSession(append(opts, kgo.TransactionalID(group))...); err == nil {
			p.client = p.session.Client()
		}
		return err
	case p.is("commit", "timer"):
		opts = append(opts, kgo.AutoCommitMarks(), kgo.AutoCommitInterval(commitTime))
	default:
		opts = append(opts, kgo.DisableAutoCommit())
	}
	p.client, err = kgo.NewClient(append(opts, kgo.BlockRebalanceOnPoll())...)
	return err
}

// collect returns the next records to work on: one, those of a poll, or those that arrive until the timer fires.
func (p *consumer) collect(ctx context.Context) []*kgo.Record {
	batch := p.poll(ctx, map[string]int{"one": 1, "size": pollSize, "timer": flushSize, "workers": pollSize}[p.combination["pace"]])
	ctx, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	for p.is("pace", "timer") && len(batch) > 0 && len(batch) < flushSize && ctx.Err() == nil {
		batch = append(batch, p.poll(ctx, flushSize-len(batch))...)
	}
	return batch
}

// poll returns up to n records. With commit=timer, the next commit covers them, as librdkafka's does by default.
func (p *consumer) poll(ctx context.Context, n int) []*kgo.Record {
	records := p.client.PollRecords(ctx, n).Records()
	if p.is("commit", "timer") {
		p.client.MarkCommitRecords(records...)
	}
	return records
}

// process works on a batch, and commits it before or after that.
func (p *consumer) process(ctx context.Context, batch []*kgo.Record) error {
	if p.is("commit", "before") {
		if err := p.client.CommitRecords(ctx, batch...); err != nil {
			return err
		}
	}
	err := p.each(batch, func(records []*kgo.Record) error {
		err := p.work(ctx, records)
		if err == nil && p.is("commit", "completion") {
			err = p.client.CommitRecords(ctx, records...)
		}
		return err
	})
	switch {
	case errors.Is(err, errUncommitted):
		return nil
	case err == nil && p.is("commit", "after"):
		return p.client.CommitRecords(ctx, batch...)
	}
	return err
}

// transact writes the results of a batch and its offsets in one transaction. After an abort, the batch is read again.
func (p *consumer) transact(ctx context.Context, batch []*kgo.Record) error {
	if err := p.session.Begin(); err != nil {
		return err
	}
	do := p.work
	if p.is("error", "retry") { // in a new transaction
		do = p.store
	}
	err := p.each(batch, func(records []*kgo.Record) error { return do(ctx, records) })
	if err != nil && p.is("error", "exit") {
		return err
	}
	if err != nil {
		time.Sleep(retryPause)
	}
	_, err = p.session.End(ctx, err == nil)
	return err
}

// concurrency returns the number of results on which the consumer works at a time.
func (p *consumer) concurrency() int {
	if p.is("pace", "workers") {
		return workers
	}
	return 1
}

// abandons reports whether the consumer drops the rest of its batch and its retries, and still commits the batch. It does
// after SIGTERM with shutdown=commit. With shutdown=finish, it finishes the batch; with shutdown=none, SIGTERM kills it.
func (p *consumer) abandons() bool {
	select {
	case <-p.stopping:
		return p.is("shutdown", "commit")
	default:
		return false
	}
}

// each calls do with the records of each result in batch, in order or concurrently, and stops at the first error.
func (p *consumer) each(batch []*kgo.Record, do func([]*kgo.Record) error) (first error) {
	size := 1
	if p.is("records", "many") {
		size = pollSize
	}
	results := slices.Collect(slices.Chunk(batch, size))
	var mu sync.Mutex // guards results and first
	var all sync.WaitGroup
	for range p.concurrency() {
		all.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			for len(results) > 0 && first == nil {
				next := results[0]
				results = results[1:]
				mu.Unlock()
				err := do(next)
				if mu.Lock(); first == nil {
					first = err
				}
				if p.abandons() {
					return
				}
			}
		})
	}
	all.Wait()
	return first
}

// work stores the result of the records, and handles an error as the switch says. If it returns nil, they may be committed.
func (p *consumer) work(ctx context.Context, records []*kgo.Record) error {
	again := slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Topic == retryTopic })
	for began := time.Now(); ; time.Sleep(retryPause) {
		err := p.store(ctx, records)
		switch {
		case err == nil, p.is("error", "skip"), p.is("error", "give-up") && time.Since(began) > giveUpTime:
			return nil
		case p.is("error", "exit"):
			return err
		case p.is("error", "no-seek"):
			return errUncommitted
		case p.is("error", "memory"):
			p.failed <- records
			return nil
		case p.is("error", "dead-letter"):
			return p.forward(ctx, deadTopic, records)
		case p.is("error", "retry-topic", "retry-topic-once") && !again:
			return p.forward(ctx, retryTopic, records)
		case p.is("error", "retry-topic-once"), p.abandons():
			return nil
		}
	}
}

func (p *consumer) store(ctx context.Context, records []*kgo.Record) error {
	s := <-p.sinks
	defer func() { p.sinks <- s }()
	return s(ctx, records)
}

func (p *consumer) forward(ctx context.Context, topic string, records []*kgo.Record) error {
	var copies []*kgo.Record
	for _, r := range records {
		copies = append(copies, &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value})
	}
	err := p.client.ProduceSync(ctx, copies...).FirstErr()
	if p.has("ignores-dead-letter") {
		return nil
	}
	return err
}

// retryList stores the results of the list in memory, each as soon as it can.
func (p *consumer) retryList(ctx context.Context, store sink) {
	for records := range p.failed {
		for store(ctx, records) != nil {
			time.Sleep(listTime)
		}
	}
}
