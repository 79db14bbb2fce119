package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const topic = "orders"

// A layout describes the records of the topic. Each value follows from its partition and offset.
type layout struct {
	partitions int
	each       int // records in a partition
	size       int // bytes in a value
}

// megabytes returns a layout of 12 partitions with n batches each, which have nearly the default maximum of 1 MB.
func megabytes(n int) layout { return layout{partitions: 12, each: n * 990, size: 1000} }

func (l layout) records() int { return l.partitions * l.each }

// noise contains all values.
var noise = func() []byte {
	b := make([]byte, 1<<20)
	random := rand.New(rand.NewPCG(1, 1))
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}()

func (l layout) value(partition int32, offset int64) []byte {
	return noise[int(offset)*l.partitions+int(partition):][:l.size]
}

func (l layout) record(partition, offset int) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: int32(partition), Value: l.value(int32(partition), int64(offset))}
}

// A tally checks the records that one consumer gets.
type tally struct {
	layout
	ordered bool // each partition's records must arrive once and in order, which a share group does not guarantee
	seen    []bool
	count   int
}

func newTally(l layout, ordered bool) *tally {
	return &tally{layout: l, ordered: ordered, seen: make([]bool, l.records())}
}

func (t *tally) done() bool { return t.count == t.records() }

func (t *tally) add(r *kgo.Record) error {
	written := int(r.Partition) < t.partitions && r.Offset < int64(t.each)
	if !written || !bytes.Equal(r.Value, t.value(r.Partition, r.Offset)) {
		return fmt.Errorf("partition %d has a record at offset %d that was not written there", r.Partition, r.Offset)
	}
	i := int(r.Partition)*t.each + int(r.Offset)
	isNext := !t.seen[i] && (r.Offset == 0 || t.seen[i-1])
	if t.ordered && !isNext {
		return fmt.Errorf("offset %d of partition %d arrived twice or out of order", r.Offset, r.Partition)
	}
	if !t.seen[i] {
		t.seen[i] = true
		t.count++
	}
	return nil
}

// A checker checks records until it has seen all.
type checker interface {
	add(*kgo.Record) error
	done() bool
}

// read passes the records of client to c until it is done.
func read(ctx context.Context, client *kgo.Client, c checker) error {
	for count := 0; !c.done(); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("after %d records: %w", count, err)
		}
		for r := range fetches.RecordsAll() {
			if err := c.add(r); err != nil {
				return err
			}
			count++
		}
	}
	return nil
}

// createTopic creates the topic with the brokers' default replication factor.
func createTopic(ctx context.Context, client *kgo.Client, partitions int, configs map[string]*string) error {
	admin := kadm.NewClient(client)
	return until(ctx, func() error { // the brokers of a new cluster may not have registered yet
		_, err := admin.CreateTopic(ctx, int32(partitions), -1, configs, topic)
		return err
	})
}

// producer returns a client that writes each record uncompressed to the partition that it names.
func (t *trial) producer(options ...kgo.Opt) (*kgo.Client, error) {
	return t.client(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// produce sends the records that next returns for 0 to count-1, and waits until all are acknowledged.
func produce(ctx context.Context, client *kgo.Client, count int, next func(int) *kgo.Record) error {
	var acknowledged atomic.Int64
	var failure atomic.Pointer[error]
	promise := func(_ *kgo.Record, err error) {
		if err != nil {
			failure.CompareAndSwap(nil, new(err))
			return
		}
		acknowledged.Add(1)
	}
	for i := 0; i < count && ctx.Err() == nil; i++ {
		client.Produce(ctx, next(i), promise)
	}
	err := client.Flush(ctx)
	if first := failure.Load(); first != nil {
		err = *first
	}
	if n := acknowledged.Load(); n != int64(count) {
		return errors.Join(fmt.Errorf("%d of %d records were acknowledged", n, count), err)
	}
	return err
}

// fill creates the topic, and writes the records of l in batches and requests that are as large as the options allow.
func (t *trial) fill(ctx context.Context, l layout, options ...kgo.Opt) error {
	client, err := t.producer(append(options, kgo.ManualFlushing(), kgo.MaxBufferedRecords(l.records()))...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := createTopic(ctx, client, l.partitions, nil); err != nil {
		return err
	}
	nth := func(i int) *kgo.Record { return l.record(i%l.partitions, i/l.partitions) }
	// Until the client has the topic's metadata, it forms no batches. So the first record goes alone.
	if err := produce(ctx, client, 1, nth); err != nil {
		return err
	}
	return produce(ctx, client, l.records()-1, func(i int) *kgo.Record { return nth(i + 1) })
}
