package cells

import (
	"context"
	"fmt"
	"time"
)

// group tests consumer groups: two members share six partitions and commit, then one leaves and a third resumes from
// the committed offsets. It returns a summary, or fails the test.
func (s suite) group(ctx context.Context) string {
	const partitions, half = 6, 50
	topic, group := s.topic(ctx, "-group", partitions), s.prefix+"-group"
	first, err := s.library.Member(ctx, group, topic)
	must("join", err)
	defer func() { first.Close() }()
	second, err := s.library.Member(ctx, group, topic)
	must("join", err)
	defer second.Close()
	for i, who := range []string{"first and second member", "second and third member"} {
		must(who, share(ctx, first, second, partitions/2))
		s.fill(ctx, topic, partitions, half)
		// Committed records must not be delivered again, and each new record goes to one of the two members.
		read, err := drain(ctx, first, second, partitions*half)
		must(who, err)
		must(who, inOrder(read, int64(i*half), partitions, half))
		for _, m := range []Member{first, second} {
			must(who+": commit", m.Commit(ctx))
		}
		must(who, s.committed(ctx, group, topic, each(partitions, int64((i+1)*half))))
		if i == 0 {
			first.Close()
			first, err = s.library.Member(ctx, group, topic)
			must("join", err)
		}
	}
	return fmt.Sprintf("%d records, three members", 2*partitions*half)
}

// share polls two members until each is assigned part partitions. It returns an error if a poll yields a record,
// because all earlier ones were committed.
func share(ctx context.Context, a, b Member, part int) error {
	for a.Assigned() != part || b.Assigned() != part {
		if ctx.Err() != nil {
			return fmt.Errorf("have %d and %d partitions, want %d each: %w", a.Assigned(), b.Assigned(), part, ctx.Err())
		}
		for _, m := range []Member{a, b} {
			read, err := m.Poll(ctx)
			if err != nil {
				return err
			}
			if len(read) > 0 {
				return fmt.Errorf("partition %d offset %d was consumed again", read[0].Partition, read[0].Offset)
			}
		}
	}
	return nil
}

// fill writes the given number of records to each partition of topic.
func (s suite) fill(ctx context.Context, topic string, partitions int32, records int) {
	var all []Record
	for p := range partitions {
		for i := range records {
			all = append(all, Record{Partition: p, Value: fmt.Appendf(nil, "p%d-%d", p, i)})
		}
	}
	s.send(ctx, topic, all)
}

// drain polls two members until they have read the given number of records in total, and returns them. It is an error
// if either member read none.
func drain(ctx context.Context, a, b Member, records int) ([]Record, error) {
	var all []Record
	counts := [2]int{}
	for len(all) < records {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("read %d records, want %d: %w", len(all), records, ctx.Err())
		}
		for i, m := range []Member{a, b} {
			read, err := m.Poll(ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, read...)
			counts[i] += len(read)
		}
	}
	if counts[0] == 0 || counts[1] == 0 {
		return nil, fmt.Errorf("the members read %d and %d records: the work is not shared", counts[0], counts[1])
	}
	return all, nil
}

// inOrder returns an error unless read has, for each partition, exactly the given number of records at consecutive
// offsets starting at from.
func inOrder(read []Record, from int64, partitions int32, records int) error {
	all := byPartition(read)
	for p := range partitions {
		if err := consecutive(all[p], p, from, records); err != nil {
			return err
		}
	}
	return nil
}

// consecutive returns an error unless read has exactly the given number of records, at consecutive offsets starting at
// from. partition is used only in the message.
func consecutive(read []Record, partition int32, from int64, records int) error {
	if len(read) != records {
		return fmt.Errorf("partition %d: read %d records, want %d", partition, len(read), records)
	}
	for i, r := range read {
		if r.Offset != from+int64(i) {
			return fmt.Errorf("partition %d: offset %d where %d was expected", partition, r.Offset, from+int64(i))
		}
	}
	return nil
}

// etl tests consume-transform-produce: output and input offsets are written in the same transaction, and the first
// attempt is aborted and redone. It returns a summary, or fails the test.
func (s suite) etl(ctx context.Context) string {
	const partitions, records = 2, 100
	from, to, group := s.topic(ctx, "-etl-in", partitions), s.topic(ctx, "-etl-out", partitions), s.prefix+"-etl"
	transformer, err := s.library.Transformer(ctx, s.prefix+"-etl", group, from, to)
	must("open a transformer", err)
	defer transformer.Close()
	var aborted, consumed []Record
	for half := range 2 {
		s.fill(ctx, from, partitions, records/2)
		if half == 0 {
			aborted, err = attempts(ctx, transformer, 1, false)
			must("the aborted attempt", err)
		}
		read, err := attempts(ctx, transformer, partitions*records/2, true)
		must("transform", err)
		consumed = append(consumed, read...)
	}
	must("input", inOrder(consumed, 0, partitions, records))
	s.output(ctx, to, partitions, consumed)
	must("wait for the commit", s.settled(ctx, group, from, each(partitions, records)))
	return fmt.Sprintf("%d records, %d of them redone after an abort", partitions*records, len(aborted))
}

// attempts runs consume-transform-produce transactions on transformer, which prefix each value with "out-", until at
// least the given number of records has been consumed. It commits or aborts each, and returns the consumed records.
func attempts(ctx context.Context, transformer Transformer, records int, commit bool) ([]Record, error) {
	var all []Record
	for len(all) < records {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("consumed %d records, want %d: %w", len(all), records, ctx.Err())
		}
		consumed, err := transformer.Attempt(ctx, commit, func(r Record) Record {
			return Record{Partition: r.Partition, Value: append([]byte("out-"), r.Value...)}
		})
		if err != nil {
			return nil, err
		}
		all = append(all, consumed...)
	}
	return all, nil
}

// output appends an end record to each partition of topic, and fails the test unless the committed records before it
// are exactly those of input, prefixed with "out-" and in order.
func (s suite) output(ctx context.Context, topic string, partitions int32, input []Record) {
	var ends []Record
	for p := range partitions {
		ends = append(ends, Record{Partition: p, Value: []byte("end")})
	}
	s.send(ctx, topic, ends)
	read, err := s.library.Read(ctx, topic, partitions, true, func(r Record) bool { return string(r.Value) == "end" })
	must("read the output", err)
	got, want := byPartition(read), byPartition(append(input, ends...))
	for p := range partitions {
		if len(got[p]) != len(want[p]) {
			fail("output: partition %d: read %d records, want %d", p, len(got[p]), len(want[p]))
		}
		for i, r := range got[p][:len(got[p])-1] {
			if string(r.Value) != "out-"+string(want[p][i].Value) {
				fail("output: partition %d record %d is %q, want %q", p, i, r.Value, "out-"+string(want[p][i].Value))
			}
		}
	}
}

// committed returns an error unless the group's committed offsets for topic match want.
func (s suite) committed(ctx context.Context, group, topic string, want map[int32]int64) error {
	got, err := s.library.Committed(ctx, group, topic)
	if err == nil {
		err = sameOffsets(got, want)
	}
	if err != nil {
		return fmt.Errorf("committed offsets: %w", err)
	}
	return nil
}

// settled waits until the group's committed offsets match want, or ctx is done. Kafka responds to a transaction's
// commit before its offsets are visible, and not every library requests stable offsets.
func (s suite) settled(ctx context.Context, group, topic string, want map[int32]int64) error {
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		err := s.committed(ctx, group, topic, want)
		if err == nil {
			return nil
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return err
		}
	}
}
