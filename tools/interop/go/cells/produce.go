package cells

import (
	"context"
	"fmt"
	"slices"
)

// idempotent tests that 1,000 records from an idempotent producer, over three partitions, are read back once, in order
// and unchanged. It returns a summary, or fails the test.
func (s suite) idempotent(ctx context.Context) string {
	const partitions, records = 3, 1000
	topic := s.topic(ctx, "-idempotent", partitions)
	var sent []Record
	for i := range records {
		sent = append(sent, sample(i, int32(i%partitions)))
	}
	s.send(ctx, topic, sent)
	want := byPartition(sent)
	ends := map[int32]int64{}
	for p, written := range want {
		ends[p] = int64(len(written))
	}
	s.highWatermarks(ctx, topic, ends)
	read, err := s.library.Read(ctx, topic, partitions, false, func(r Record) bool { return r.Offset == ends[r.Partition]-1 })
	must("read", err)
	for p, all := range byPartition(read) {
		must("read", consecutive(all, p, 0, len(want[p])))
		for i, r := range all {
			must("read", equal(r, want[p][i]))
		}
	}
	return fmt.Sprintf("%d records", len(read))
}

// sample returns test record number i, with content that is easily corrupted: non-text bytes, an empty header and, in
// every hundredth, a null value.
func sample(i int, partition int32) Record {
	r := Record{
		Partition: partition,
		Key:       fmt.Appendf(nil, "key-%d", i),
		Value:     fmt.Appendf(nil, "value-%d-\x00\xff", i),
		Headers:   []Header{{"index", fmt.Append(nil, i)}, {"empty", []byte{}}, {"bytes", []byte{0, 0xff, 0x80}}},
	}
	if i%100 == 99 {
		r.Value = nil
	}
	return r
}

// txn runs five transactions, aborts the second and fourth, and checks that read_committed skips their records while
// read_uncommitted reads all. A marker takes one offset in each partition. It returns a summary, or fails the test.
func (s suite) txn(ctx context.Context) string {
	const partitions, transactions, records = 2, 5, 10
	topic := s.topic(ctx, "-txn", partitions)
	producer, err := s.library.Producer(ctx, s.prefix+"-txn")
	must("open a producer", err)
	defer producer.Close()
	for t := range transactions {
		must(fmt.Sprintf("transaction %d", t), oneTransaction(ctx, producer, topic, t, partitions, records))
	}
	const end = int64(transactions * (records + 1))
	for _, committedOnly := range []bool{true, false} {
		// The last offset is a marker's.
		read, err := s.library.Read(ctx, topic, partitions, committedOnly, func(r Record) bool { return r.Offset == end-2 })
		must(fmt.Sprintf("read, committed only %t", committedOnly), err)
		var want []string
		for t := range transactions {
			for r := range records {
				if t%2 == 0 || !committedOnly {
					want = append(want, fmt.Sprintf("%d:t%d-r%d", t*(records+1)+r, t, r))
				}
			}
		}
		for p, all := range byPartition(read) {
			var have []string
			for _, r := range all {
				have = append(have, fmt.Sprintf("%d:%s", r.Offset, r.Value))
			}
			if !slices.Equal(have, want) {
				fail("partition %d, committed only %t: read %v, want %v", p, committedOnly, have, want)
			}
		}
	}
	// Check this last: Kafka responds to a commit before it has written the markers, and the read_committed read above waits for them.
	s.highWatermarks(ctx, topic, each(partitions, end))
	return "3 committed, 2 aborted"
}

func oneTransaction(ctx context.Context, producer Producer, topic string, t int, partitions int32, records int) error {
	if err := producer.Begin(ctx); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	var all []Record
	for p := range partitions {
		for r := range records {
			all = append(all, Record{Partition: p, Value: fmt.Appendf(nil, "t%d-r%d", t, r)})
		}
	}
	if err := producer.Send(ctx, topic, all); err != nil {
		return fmt.Errorf("send: %w", err)
	}
	if t%2 == 1 {
		return producer.Abort(ctx)
	}
	return producer.Commit(ctx)
}
