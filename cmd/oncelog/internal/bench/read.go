package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A reader is a consumer of some of the partitions. It is used by one goroutine at a time.
type reader struct {
	r      *run
	client *kgo.Client
	parts  map[int32]*readPart
	passes int

	read, damaged, foreign, aborted, backwards int64
	late, duplicates, missing                  int64
}

// A readPart holds a reader's position in one partition and the sequences that it has seen there.
type readPart struct {
	begin, position int64
	streams         []stream // by producer
}

// fetchTimer is a client hook that records the latency of each Fetch, from writing the request to reading the response.
type fetchTimer struct{ m *meter }

func (f fetchTimer) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key == int16(kmsg.Fetch) && e2e.Err() == nil {
		at := f.m.now()
		f.m.took("fetch", at-e2e.DurationE2E(), at)
	}
}

// readers creates the consumers and divides the partitions among them. Each partition is read from its offset in
// r.begin, normally its end before the run.
func (r *run) readers(ctx context.Context, extra ...kgo.Opt) (all []*reader, err error) {
	for i := range min(r.s.Consumers, int(r.s.Partitions)) {
		c := &reader{r: r, parts: map[int32]*readPart{}}
		from := map[int32]kgo.Offset{}
		for p := int32(i); p < r.s.Partitions; p += int32(r.s.Consumers) {
			from[p] = kgo.NewOffset().At(r.begin[p])
			c.parts[p] = &readPart{begin: r.begin[p], position: r.begin[p], streams: make([]stream, r.s.Producers)}
		}
		opts := append([]kgo.Opt{
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.s.Topic: from}), kgo.MetadataMinAge(250 * time.Millisecond),
			kgo.KeepControlRecords(), // the last record before the end may be one
		}, extra...)
		if r.Kind == Txn {
			opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		}
		if r.s.Rack != "" {
			opts = append(opts, kgo.Rack(r.s.Rack), kgo.WithHooks(&r.sources))
		}
		if c.client, err = r.dial(ctx, opts...); err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// poll fetches once, and checks and counts the records that arrive. It returns nil if ctx is done.
func (c *reader) poll(ctx context.Context) error {
	fetches := c.client.PollFetches(ctx)
	at := c.r.meter.now()
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if part := c.parts[p.Partition]; part != nil && len(p.Records) > 0 {
			c.take(part, p.Records, at)
		}
	})
	if ctx.Err() != nil {
		return nil
	}
	for _, failure := range fetches.Errors() {
		return fmt.Errorf("fetch from %s-%d: %w", c.r.s.Topic, failure.Partition, failure.Err)
	}
	return nil
}

// take checks and counts the records that were fetched from one partition at time at, and advances the position.
func (c *reader) take(part *readPart, records []*kgo.Record, at time.Duration) {
	bytes, data := 0, 0
	if c.r.Kind == Consume && c.read+c.foreign == 0 && c.passes == 0 {
		c.r.meter.first(at)
	}
	for _, record := range records {
		if record.Offset < part.position {
			c.backwards++
		}
		part.position = record.Offset + 1
		if record.Attrs.IsControl() {
			continue
		}
		data++
		bytes += len(record.Value)
		c.checkRecord(part, record.Value, at)
	}
	if c.r.Kind == Consume {
		c.r.meter.done("", 0, at, data, bytes)
	}
}

// checkRecord classifies one record value as foreign (not from this benchmark run), damaged, aborted, out of order,
// duplicate or correct, and updates the counters. It also records the end-to-end or visibility latency up to the time
// at.
func (c *reader) checkRecord(part *readPart, value []byte, at time.Duration) {
	stamp, ours, whole := c.r.format.parse(value)
	switch {
	case !ours:
		c.foreign++
		return
	case !whole || int(stamp.producer) >= len(part.streams) || stamp.producer < 0:
		c.damaged++
		return
	case stamp.flags&flagAborted != 0:
		c.aborted++
		return
	}
	c.read++
	switch part.streams[stamp.producer].see(stamp.sequence) {
	case late:
		c.late++
	case duplicate:
		c.duplicates++
	}
	switch {
	case c.r.Kind == EndToEnd:
		c.r.meter.done("e2e", stamp.due, at, 1, len(value))
	case c.r.Kind == Txn && stamp.flags&flagLast != 0:
		c.r.meter.took("visible", stamp.due, at)
	}
}

// follow polls and checks records until ctx is done or a fetch fails.
func (c *reader) follow(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := c.poll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readTo polls until each partition has reached its offset in ends or ctx is done. It fails if a partition makes no
// progress for the run's timeout.
func (c *reader) readTo(ctx context.Context, ends map[int32]int64) error {
	for {
		partition, part := c.behind(ends)
		if part == nil || ctx.Err() != nil {
			return nil
		}
		position := part.position
		wait, cancel := context.WithTimeout(ctx, c.r.Timeout)
		err := c.poll(wait)
		gaveUp := wait.Err() != nil && ctx.Err() == nil
		cancel()
		if err != nil {
			return err
		}
		if gaveUp && part.position == position {
			return fmt.Errorf("read nothing of %s-%d for %v, at offset %d of %d", c.r.s.Topic, partition, c.r.Timeout, position, ends[partition])
		}
	}
}

// behind returns the number and state of a partition that has not been read up to its offset in ends, or a nil state if
// there is none.
func (c *reader) behind(ends map[int32]int64) (int32, *readPart) {
	for number, part := range c.parts {
		if part.position < ends[number] {
			return number, part
		}
	}
	return 0, nil
}

// rewind moves the reader back to its starting offset in each partition, and forgets the sequence numbers that it has seen.
func (c *reader) rewind() {
	offsets := map[int32]kgo.EpochOffset{}
	for number, part := range c.parts {
		offsets[number] = kgo.EpochOffset{Epoch: -1, Offset: part.begin}
		part.position = part.begin
		clear(part.streams)
	}
	c.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{c.r.s.Topic: offsets})
}

// endPass ends a pass over the partitions, and counts the acknowledged records that were not seen as missing. If whole
// is false, the pass was cut short, and only the gaps before the last record seen count.
func (c *reader) endPass(whole bool) {
	c.passes++
	for number, part := range c.parts {
		for i, s := range c.r.senders {
			written := s.acked[number]
			if !whole {
				written = min(written, part.streams[i].next)
			}
			c.missing += part.streams[i].lacks(written)
		}
	}
}

// each calls do concurrently for all elements, waits for the calls, and returns their joined errors.
func each[T any](all []T, do func(T) error) error {
	errs := make([]error, len(all))
	var wait sync.WaitGroup
	for i, one := range all {
		wait.Go(func() { errs[i] = do(one) })
	}
	wait.Wait()
	return errors.Join(errs...)
}
