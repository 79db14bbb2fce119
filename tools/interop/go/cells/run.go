package cells

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// cellTimeout is far above what a cell takes. A library that hangs fails its cell, not the whole program.
const cellTimeout = 60 * time.Second

// A suite runs the cells with one library, under one name prefix.
type suite struct {
	library Library
	prefix  string
}

// Main runs the cells (the tests that every client library must pass) with the library that open returns, and prints a
// result line for each. lacks maps the names of the cells that the library does not support to the reason; those are
// reported as n/a.
func Main(open func(bootstrap string) (Library, error), lacks map[string]string) {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: "+os.Args[0]+" BOOTSTRAP PREFIX")
		os.Exit(2)
	}
	library, err := open(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	s := suite{library, os.Args[2]}
	type cell struct {
		name string
		run  func(context.Context) string
	}
	all := []cell{
		{"idempotent", s.idempotent}, {"group", s.group}, {"txn", s.txn}, {"etl", s.etl}, {"list", s.list}, {"pattern", s.pattern}, {"odd", s.odd},
	}
	if _, shares := library.(Sharer); shares && os.Getenv("GROUP_PROTOCOL") == "" {
		all = append(all, cell{"share", s.share})
	}
	for _, cell := range all {
		verdict, detail := "n/a", lacks[cell.name]
		if detail == "" {
			verdict, detail = judge(cell.run)
		}
		fmt.Printf("%s\t%s\t%s\n", cell.name, verdict, strings.Join(strings.Fields(detail), " "))
	}
}

// A failure is the panic value that ends a cell; judge recovers it.
type failure struct{ error }

// judge runs cell, one test of a client library, with a timeout. It returns "ok" and the test's summary, or "fail" and the error.
func judge(cell func(context.Context) string) (verdict, detail string) {
	ctx, cancel := context.WithTimeout(context.Background(), cellTimeout)
	defer cancel()
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case failure:
			verdict, detail = "fail", reason.Error()
		default:
			panic(reason)
		}
	}()
	return "ok", cell(ctx)
}

// fail ends the current test as failed, with the formatted message, by panicking.
func fail(format string, args ...any) { panic(failure{fmt.Errorf(format, args...)}) }

// must ends the current test as failed if err is not nil. step names the operation.
func must(step string, err error) {
	if err != nil {
		fail("%s: %w", step, err)
	}
}

// topic creates a topic whose name is the suite's prefix followed by name, and returns the full name.
func (s suite) topic(ctx context.Context, name string, partitions int32) string {
	must("create topic", s.library.CreateTopic(ctx, s.prefix+name, partitions))
	return s.prefix + name
}

// send writes records to topic with a new producer, and fails the test on an error.
func (s suite) send(ctx context.Context, topic string, records []Record) {
	producer, err := s.library.Producer(ctx, "")
	must("open a producer", err)
	defer producer.Close()
	must("send", producer.Send(ctx, topic, records))
}

// highWatermarks fails the test unless the high watermarks of topic's partitions match want.
func (s suite) highWatermarks(ctx context.Context, topic string, want map[int32]int64) {
	got, err := s.library.HighWatermarks(ctx, topic)
	must("ask for high watermarks", err)
	must("high watermarks", sameOffsets(got, want))
}

// byPartition groups records by partition, keeping their order.
func byPartition(records []Record) map[int32][]Record {
	all := map[int32][]Record{}
	for _, r := range records {
		all[r.Partition] = append(all[r.Partition], r)
	}
	return all
}

// equal returns an error if the key, value or headers of two records differ. A null value differs from an empty one.
func equal(got, want Record) error {
	if string(got.Key) != string(want.Key) || string(got.Value) != string(want.Value) || (got.Value == nil) != (want.Value == nil) {
		return fmt.Errorf("partition %d offset %d holds %q=%q, want %q=%q", got.Partition, got.Offset, got.Key, got.Value, want.Key, want.Value)
	}
	same := func(a, b Header) bool { return a.Key == b.Key && string(a.Value) == string(b.Value) }
	if !slices.EqualFunc(got.Headers, want.Headers, same) {
		return fmt.Errorf("partition %d offset %d has the headers %q, want %q", got.Partition, got.Offset, got.Headers, want.Headers)
	}
	return nil
}

// sameOffsets returns an error unless got has the same offset as want for each partition in want.
func sameOffsets(got, want map[int32]int64) error {
	for p, offset := range want {
		if g, found := got[p]; !found || g != offset {
			return fmt.Errorf("they are %v, want %v", got, want)
		}
	}
	return nil
}

// each returns a map that gives each of the partitions the same offset.
func each(partitions int32, offset int64) map[int32]int64 {
	all := map[int32]int64{}
	for p := range partitions {
		all[p] = offset
	}
	return all
}
