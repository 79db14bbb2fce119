package explain_test

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/logread"
)

// This file has the consumer that TestGeneratedConsumers generates. It keeps its own lists of what it has done.

// A commitStyle is when a consumer commits.
type commitStyle string

const (
	byTimer       commitStyle = "by a timer"
	afterPoll     commitStyle = "after a poll"
	afterRecord   commitStyle = "after each record"
	inTransaction commitStyle = "in a transaction"
	oneTooLow     commitStyle = "one offset too low"
)

// A reaction is what a consumer does at the record that it cannot process.
type reaction string

const (
	restarts      reaction = "ends and is restarted"
	seeksForEver  reaction = "seeks back for ever"
	givesUp       reaction = "seeks back some times"
	stopsFetching reaction = "stops fetching"
	skips         reaction = "skips the record"
)

var (
	commitStyles = []commitStyle{byTimer, afterPoll, afterRecord, inTransaction, oneTooLow}
	reactions    = []reaction{restarts, seeksForEver, givesUp, stopsFetching, skips}
)

const (
	liveRecords = 4 // of each partition, which are written while the consumer runs
	maxStarts   = 5
	runTime     = time.Minute
)

// A consumerProgram describes a consumer of the group g, and its input.
type consumerProgram struct {
	commits  commitStyle
	reaction reaction
	tries    int           // if it gives up
	backoff  time.Duration // before a seek
	crashes  bool          // or else it leaves the group when it ends

	hasOffsets, latest, newProtocol bool
	batch                           int // the records of a poll
	fetchesAhead                    bool
	isIdempotent                    bool // a second delivery of a record has no effect

	partitions int32
	old        int64 // the records of each partition before the first start
	trickles   bool  // the live records come one by one
	hasLate    bool  // each partition gets one more record much later
	bad        position
}

// A position identifies a record of the test topic.
type position struct {
	partition int32
	offset    int64
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func drawProgram(random *rand.Rand, commits commitStyle, reaction reaction) consumerProgram {
	either := func() bool { return oneOf(random, false, true) }
	p := consumerProgram{
		commits: commits, reaction: reaction, tries: oneOf(random, 2, 3, 10), crashes: either(),
		backoff:    oneOf(random, 0, 1500*time.Millisecond),
		hasOffsets: oneOf(random, false, false, true), latest: either(), newProtocol: either(),
		batch: oneOf(random, 1, 3), fetchesAhead: either(),
		partitions: oneOf[int32](random, 1, 1, 3, 7), trickles: either(), hasLate: either(),
	}
	if p.hasOffsets || either() {
		p.old = 2
	}
	p.bad = position{random.Int32N(p.partitions), p.old + oneOf[int64](random, 0, 0, 1, liveRecords-1)}
	if reaction == seeksForEver {
		p.backoff = 1500 * time.Millisecond
	}
	if commits == inTransaction && reaction == stopsFetching { // a session commits all that it has polled
		p.batch = 1
	}
	return p
}

// A consumerRun holds what a consumerProgram has really done.
type consumerRun struct {
	consumerProgram
	s *stage

	mu        sync.Mutex       // guards sent
	sent      map[position]int // to its library
	polled    map[position]int
	retried   map[position]int  // the attempts that began with the record, after the program had got it before
	processed map[position]int  // the effects outside of Kafka
	passed    map[position]bool // were sent, but their partition had no offset when a consumer began at its end
	committed map[int32]int64
	ends      map[int32]int64
	failures  int
	isBlocked bool // it cannot get past the bad record

	why, brief string // what oncelog why and a failed test print at the end
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered.
func (r *consumerRun) OnFetchRecordBuffered(record *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent[position{record.Partition, record.Offset}]++
}

func (r *consumerRun) timesSent(at position) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sent[at]
}

// runConsumer runs p for runTime. Its last instance then stays connected, but does no more work.
func runConsumer(t *testing.T, p consumerProgram) *consumerRun {
	properties := map[string]string{"group.consumer.min.session.timeout.ms": "6000", "group.consumer.session.timeout.ms": "6000",
		"group.consumer.min.heartbeat.interval.ms": "2000", "group.consumer.heartbeat.interval.ms": "2000"}
	maps.Copy(properties, keepForever)
	r := &consumerRun{
		consumerProgram: p, s: newStage(t, 1, properties), sent: map[position]int{}, polled: map[position]int{}, retried: map[position]int{},
		processed: map[position]int{}, passed: map[position]bool{}, committed: map[int32]int64{}, ends: map[int32]int64{},
	}
	r.prepare()
	ctx, cancel := context.WithTimeout(t.Context(), runTime)
	defer cancel()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for starts := 1; r.start().work(ctx) && starts < maxStarts; starts++ {
			time.Sleep(time.Second)
		}
	})
	r.writeLive()
	<-ctx.Done()
	time.Sleep(3 * time.Second) // until its last step is over
	r.forgetUnfetched()
	return r
}

// forgetUnfetched removes the records from r.passed behind which no fetch has begun. An instance can fail in one partition before it
// has found the end of another.
func (r *consumerRun) forgetUnfetched() {
	histories, err := logread.FetchHistories(r.s.t.Context(), r.s.client("asks"), topic)
	r.s.must(err)
	maps.DeleteFunc(r.passed, func(at position, _ bool) bool {
		isBehind := func(e fetching.Entry) bool { return e.First > at.offset }
		return !slices.ContainsFunc(histories[topic].Partition(at.partition).Ranges, isBehind)
	})
}

// prepare creates the topics, the old records and the group's offsets.
func (r *consumerRun) prepare() {
	for range r.partitions - 1 {
		r.s.addPartition()
	}
	r.s.must(r.s.create("results"))
	if r.old > 0 {
		r.write(int(r.old))
	}
	if !r.hasOffsets {
		return
	}
	earlier := r.s.consume("g", "app")
	r.s.must(earlier.commit())
	earlier.Close()
	maps.Copy(r.committed, r.ends)
}

// write adds a batch to each partition.
func (r *consumerRun) write(records int) {
	for partition := range r.partitions {
		r.s.sendValues(partition, time.Now().UnixMilli(), numbered(time.Now().String(), records)...)
		r.ends[partition] += int64(records)
	}
}

// writeLive writes at odd times, because a record that is sent just as the consumer seeks or ends would not be counted.
func (r *consumerRun) writeLive() {
	const odd = 137 * time.Microsecond
	time.Sleep(3*time.Second + odd)
	if !r.trickles {
		r.write(liveRecords)
	}
	for i := 0; r.trickles && i < liveRecords; i++ {
		r.write(1)
		time.Sleep(time.Second + odd)
	}
	if time.Sleep(25*time.Second + odd); r.hasLate {
		r.write(1)
	}
}

// An instance is one process of a consumerProgram.
type instance struct {
	*consumerRun
	client     *kgo.Client
	session    *kgo.GroupTransactSession // nil without transactions
	kill       func()
	next, done map[int32]int64 // the offsets after the last record that it has polled, and that it is done with
	lastCommit time.Time
}

func (r *consumerRun) start() *instance {
	r.mu.Lock()
	for at := range r.sent {
		if _, hasOffset := r.committed[at.partition]; r.latest && !hasOffset {
			r.passed[at] = true
		}
	}
	r.mu.Unlock()
	r.isBlocked = r.isBlocked && !r.passed[r.bad]
	i := &instance{consumerRun: r, next: map[int32]int64{}, done: map[int32]int64{}, lastCommit: time.Now()}
	alive, kill := context.WithCancel(context.Background())
	options := append(r.s.optionsFor("app"), kgo.WithContext(alive), kgo.Dialer(r.s.dialWhile(alive)), kgo.WithHooks(r),
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.ConnIdleTimeout(15*time.Minute),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(2*time.Second), map[bool]kgo.Opt{false: eager, true: newProtocol}[r.newProtocol])
	if r.latest {
		options = append(options, atEnd)
	}
	if !r.fetchesAhead {
		options = append(options, kgo.MaxConcurrentFetches(0))
	}
	var err error
	if r.commits != inTransaction {
		i.client, err = kgo.NewClient(options...)
	} else if i.session, err = kgo.NewGroupTransactSession(append(options, kgo.TransactionalID("app"))...); err == nil {
		i.client = i.session.Client()
	}
	if err != nil {
		panic(err) // the options are wrong
	}
	i.kill = kill
	r.s.t.Cleanup(i.client.Close)
	return i
}

// dialWhile returns a dialer whose connections end when alive is done, as those of a process do.
func (s *stage) dialWhile(alive context.Context) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if alive.Err() != nil {
			return nil, net.ErrClosed
		}
		conn, err := s.servers[0].Dial(ctx, network, address)
		if err == nil {
			context.AfterFunc(alive, func() { _ = conn.Close() }) // it may be closed already
		}
		return conn, err
	}
}

func (i *instance) check(err error) {
	if err != nil {
		i.s.t.Error(err)
	}
}

// work processes records until ctx is done or the instance stops fetching. It returns true if the instance has ended instead.
func (i *instance) work(ctx context.Context) (hasEnded bool) {
	for ctx.Err() == nil && !i.s.t.Failed() {
		if i.commits == byTimer && time.Since(i.lastCommit) >= 5*time.Second {
			i.commit()
		}
		records := i.poll(ctx)
		if len(records) == 0 {
			continue
		}
		rest := i.handle(records)
		switch i.isBlocked = len(rest) > 0; {
		case !i.isBlocked:
			i.finish()
		case i.reaction == restarts:
			i.end()
			return true
		case i.reaction == stopsFetching:
			return false
		default:
			i.goBack(rest)
		}
	}
	return false
}

func (i *instance) poll(ctx context.Context) []*kgo.Record {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	fetches := i.client.PollRecords(ctx, i.batch)
	if err := fetches.Err(); !errors.Is(err, context.DeadlineExceeded) {
		i.check(err)
	}
	for _, r := range fetches.Records() {
		at := position{r.Partition, r.Offset}
		if next, hasPolled := i.next[r.Partition]; i.polled[at] > 0 && (!hasPolled || next != r.Offset) {
			i.retried[at]++
		}
		i.polled[at]++
		i.next[r.Partition] = r.Offset + 1
	}
	return fetches.Records()
}

// handle works on the records of a poll. If it fails, it returns them from the bad one on.
func (i *instance) handle(records []*kgo.Record) (rest []*kgo.Record) {
	if i.session != nil {
		i.check(i.session.Begin())
	}
	for n, r := range records {
		time.Sleep(70 * time.Millisecond)
		at := position{r.Partition, r.Offset}
		if i.session != nil && (at != i.bad || i.reaction != stopsFetching) {
			i.check(i.client.ProduceSync(context.Background(), &kgo.Record{Topic: "results", Value: r.Value}).FirstErr())
		}
		if at == i.bad {
			if i.failures++; i.reaction != skips && (i.reaction != givesUp || i.failures < i.tries) {
				return records[n:]
			}
		} else if !i.isIdempotent || i.processed[at] == 0 {
			i.processed[at]++
		}
		if i.done[r.Partition] = r.Offset + 1; i.commits == afterRecord {
			i.commit()
		}
	}
	return nil
}

// finish ends a poll whose records are all done.
func (i *instance) finish() {
	switch i.commits {
	case afterPoll, oneTooLow:
		i.commit()
	case inTransaction:
		committed, err := i.session.End(context.Background(), kgo.TryCommit)
		if i.check(err); !committed {
			i.s.t.Error("the transaction was aborted")
		}
		maps.Copy(i.committed, i.done)
		clear(i.done)
	}
}

func (i *instance) commit() {
	var last []*kgo.Record
	for partition, next := range i.done {
		if i.commits == oneTooLow {
			next--
		}
		last, i.committed[partition] = append(last, &kgo.Record{Topic: topic, Partition: partition, Offset: next - 1, LeaderEpoch: -1}), next
	}
	i.check(i.client.CommitRecords(context.Background(), last...))
	i.lastCommit = time.Now()
	clear(i.done)
}

// goBack seeks to the first of the records in each partition, as Spring Kafka does. A transaction is aborted instead.
func (i *instance) goBack(records []*kgo.Record) {
	time.Sleep(i.backoff)
	if i.session != nil {
		_, err := i.session.End(context.Background(), kgo.TryAbort)
		i.check(err)
		clear(i.done)
		return
	}
	offsets := map[int32]kgo.EpochOffset{}
	for _, r := range records {
		if _, exists := offsets[r.Partition]; !exists {
			offsets[r.Partition] = kgo.EpochOffset{Epoch: -1, Offset: r.Offset}
		}
	}
	i.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: offsets})
}

func (i *instance) end() {
	if i.crashes {
		i.kill()
		tick()
	}
	i.client.Close()
}
