package bench

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Codecs maps Kafka's names of compression codecs to franz-go's codecs.
var Codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Acks maps the values of Kafka's acks setting to producer options. franz-go is idempotent only with acks=all.
var Acks = map[string][]kgo.Opt{
	"0":   {kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()},
	"1":   {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
	"all": nil,
	"-1":  nil,
}

// A sender is one producer: a client and its counters. Its own goroutine sends, and the client's goroutine runs the
// callbacks, one record at a time.
type sender struct {
	r          *run
	number     int32
	client     *kgo.Client
	pool       sync.Pool // of *pendingRecord
	roundRobin int64     // round-robin counter that selects the next partition
	next       []int64   // next sequence, by partition

	// Written by the client's goroutine; read after a flush.
	acked []int64 // by partition
	last  []int64 // last acknowledged offset, by partition
	wrong int64   // number of offsets that did not increase
}

// A pendingRecord is a reusable record, with its buffer, that is being produced.
type pendingRecord struct {
	record kgo.Record
	s      *sender
	due    time.Duration
	flags  uint32
	done   func(*kgo.Record, error) // allocated once, because the record is reused
}

// producerOptions returns the client options for the producer with the given number.
func (r *run) producerOptions(number int) []kgo.Opt {
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(r.s.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(Codecs[r.s.Compression]),
		kgo.ProducerBatchMaxBytes(r.s.BatchBytes), kgo.ProducerLinger(time.Duration(r.s.Linger)),
		kgo.MaxBufferedRecords(r.s.MaxBuffered), kgo.MetadataMinAge(250 * time.Millisecond),
	}
	if r.Kind == Txn {
		opts = append(opts, kgo.TransactionalID(fmt.Sprintf("oncelog-bench-%08x-%d", uint32(r.id), number)))
		if r.s.TransactionBackoff > 0 {
			opts = append(opts, kgo.ConcurrentTransactionsBackoff(time.Duration(r.s.TransactionBackoff)))
		}
	} else { // a record that fails ends the run, so no copy of it is sent later
		opts = append(opts, kgo.AllowIdempotentProduceCancellation())
	}
	return append(opts, Acks[r.s.Acks]...)
}

// openSenders creates the producers, and has each write one unmeasured record to set up its connections.
func (r *run) openSenders(ctx context.Context) error {
	for i := range r.s.Producers {
		client, err := r.dial(ctx, r.producerOptions(i)...)
		if err != nil {
			return err
		}
		s := &sender{
			r: r, number: int32(i), client: client, roundRobin: int64(i),
			next: make([]int64, r.s.Partitions), acked: make([]int64, r.s.Partitions), last: make([]int64, r.s.Partitions),
		}
		for p := range s.last {
			s.last[p] = -1
		}
		s.pool.New = s.newPendingRecord
		r.senders = append(r.senders, s)
		if err := s.open(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *sender) newPendingRecord() any {
	one := &pendingRecord{s: s, record: kgo.Record{Value: s.r.format.value()}}
	one.done = one.finish
	return one
}

// send hands the next benchmark record to the client, for the next partition in round-robin order. Its value carries
// flags and due, the time since the start of the run at which it was scheduled. It blocks while the client's buffer is
// full.
func (s *sender) send(ctx context.Context, due time.Duration, flags uint32) {
	one := s.pool.Get().(*pendingRecord)
	p := int32(s.roundRobin % int64(s.r.s.Partitions))
	s.roundRobin++
	stamp := stamp{producer: s.number, flags: flags, due: due}
	if flags&flagAborted == 0 {
		stamp.sequence = s.next[p]
		s.next[p]++
	}
	one.due, one.flags = due, flags
	one.record = kgo.Record{Value: one.record.Value, Partition: p}
	s.r.format.put(one.record.Value, stamp)
	s.client.Produce(ctx, &one.record, one.done)
}

// finish is the produce callback. It counts the acknowledgment, checks its offset and records the latency; an error stops the run.
func (one *pendingRecord) finish(record *kgo.Record, err error) {
	s, r := one.s, one.s.r
	if err != nil {
		r.meter.failed(fmt.Errorf("produce to %s-%d: %w", r.s.Topic, record.Partition, err))
		r.stopping.Store(true)
		return
	}
	p := record.Partition
	if one.flags&flagAborted == 0 {
		s.acked[p]++
	}
	if r.s.Acks != "0" { // acks=0 returns no offsets
		if record.Offset <= s.last[p] {
			s.wrong++
		}
		s.last[p] = record.Offset
	}
	switch r.Kind {
	case Produce:
		r.meter.done("ack", one.due, r.meter.now(), 1, len(record.Value))
	case EndToEnd:
		r.meter.took("ack", one.due, r.meter.now())
	}
	s.pool.Put(one)
}

// unmeasured is the sentinel due time of a record that is excluded from the measurements.
const unmeasured = time.Duration(-1)

// open writes one unmeasured record and waits for its acknowledgment, so that connections, metadata and the producer id
// exist when the measurement starts.
func (s *sender) open(ctx context.Context) error {
	if s.r.Kind == Txn {
		return s.transaction(ctx, unmeasured, 1, true)
	}
	s.send(ctx, unmeasured, 0)
	return s.flush(ctx)
}

// flush waits until all buffered records have been acknowledged or have failed.
func (s *sender) flush(ctx context.Context) error {
	if err := s.client.Flush(ctx); err != nil {
		return fmt.Errorf("wait for the responses: %w", err)
	}
	return nil
}

// A plan determines when, and how much, the producers send.
type plan struct {
	schedule
	start, end time.Duration // since the run began
	limit      int64         // records or transactions of all producers; 0 means no limit
}

// load sends this producer's records or transactions according to p, and waits for their results.
func (s *sender) load(ctx context.Context, p plan) error {
	if s.r.Kind == Txn {
		return s.transact(ctx, p)
	}
	work := context.WithoutCancel(ctx)
	s.pace(ctx, p, func(due time.Duration) bool {
		s.send(work, due, 0)
		return true
	})
	return s.flush(work)
}

// pace calls do for each of this producer's sends in p when it is due, passing the scheduled time since the start of
// the run. It stops at the plan's end or limit, when the run is stopping, or when do returns false.
func (s *sender) pace(ctx context.Context, p plan, do func(due time.Duration) bool) {
	r := s.r
	if p.rate > 0 {
		runtime.LockOSThread() // preciseSleep blocks the thread
		defer runtime.UnlockOSThread()
	}
	for n := int64(s.number); p.limit == 0 || n < p.limit; n += int64(r.s.Producers) {
		now := r.meter.now()
		due := now
		if p.rate > 0 {
			due = p.start + p.due(n)
			if due > now && due < p.end {
				if !sleepUntil(ctx, r.meter.began.Add(due)) {
					return
				}
				now = r.meter.now()
			}
			if late := now - due; late > coarse && due < p.end {
				r.meter.lagged(late)
			}
		}
		if due >= p.end || r.stopping.Load() || !do(due) {
			return
		}
	}
}

// sendAll runs all producers concurrently according to p and waits for them. The first error stops the load.
func (r *run) sendAll(ctx context.Context, p plan) error {
	defer r.progress()()
	err := each(r.senders, func(s *sender) error { return s.load(ctx, p) })
	if r.stopping.Load() {
		r.meter.end(r.meter.now())
	}
	return err
}
