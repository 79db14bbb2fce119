package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// A log holds the records that a topic must have, and its end offsets.
type log struct {
	topic   string
	records []harness.Record
	ends    []int64 // by partition
}

// next appends n records to the partitions in turn, and returns them. Their contents are easily corrupted: bytes that are not
// text, an empty header and, in every hundredth, a null value. The argument headers is appended to those of each record.
func (l *log) next(n int, headers string) []harness.Record {
	for range n {
		i := len(l.records)
		value := fmt.Sprintf("%x", fmt.Sprint("value-", i, strings.Repeat("\x00\xff", i%150)))
		if i%100 == 99 {
			value = "-"
		}
		key, timestamp := fmt.Sprint(l.topic, "-", i), time.Now().Add(-time.Hour).UnixMilli()+int64(i)
		l.add(int32(i%len(l.ends)), fmt.Sprintf("%d,%x,%s,%x,,%x,00ff80%s", timestamp, key, value, "empty", "bytes", headers))
	}
	return l.records[len(l.records)-n:]
}

func (l *log) add(partition int32, contents string) harness.Record {
	r := harness.Record{Partition: partition, Offset: l.ends[partition], Contents: contents}
	l.records = append(l.records, r)
	l.ends[partition]++
	return r
}

// addMarkers ends a transaction that has written to all partitions.
func (l *log) addMarkers() {
	for partition := range l.ends {
		l.ends[partition]++
	}
}

// sameRecords returns an error unless each partition has the same records in both lists, in the same order.
func sameRecords(got, want []harness.Record) error {
	byPartition := func(a, b harness.Record) int { return cmp.Compare(a.Partition, b.Partition) }
	got, want = slices.SortedStableFunc(slices.Values(got), byPartition), slices.SortedStableFunc(slices.Values(want), byPartition)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("got %+v, want %+v", got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d records, want %d", len(got), len(want))
	}
	return nil
}

// sameInAnyOrder is like sameRecords, but ignores the order.
func sameInAnyOrder(got, want []harness.Record) error {
	order := func(a, b harness.Record) int {
		return cmp.Or(cmp.Compare(a.Contents, b.Contents), a.Deliveries-b.Deliveries)
	}
	return sameRecords(slices.SortedFunc(slices.Values(got), order), slices.SortedFunc(slices.Values(want), order))
}
