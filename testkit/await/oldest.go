package await

import (
	"bytes"
	"cmp"
	"container/heap"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordOverhead and headerOverhead approximate the bytes that a record and a header take in memory besides their contents.
const recordOverhead, headerOverhead = 200, 48

// An aged is a record with the highest timestamp up to its offset in its partition, so that a record is never older
// than its predecessor.
type aged struct {
	*kgo.Record
	time int64
}

func (a aged) compare(b aged) int {
	return cmp.Or(cmp.Compare(a.time, b.time), byPosition(a.Record, b.Record))
}

func byPosition(a, b *kgo.Record) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
}

// oldest keeps the oldest records that it is offered. It is a heap with the newest on top.
type oldest struct {
	count   int // the number to keep; 0 for all
	records []aged
	bytes   int64
	more    bool // it was offered more than count
}

func (o *oldest) Len() int           { return len(o.records) }
func (o *oldest) Less(i, j int) bool { return o.records[i].compare(o.records[j]) > 0 }
func (o *oldest) Swap(i, j int)      { o.records[i], o.records[j] = o.records[j], o.records[i] }
func (o *oldest) Push(r any)         { o.records = append(o.records, r.(aged)) }

func (o *oldest) Pop() any {
	last := len(o.records) - 1
	r := o.records[last]
	o.records = slices.Delete(o.records, last, last+1)
	return r
}

// offer adds a copy of r, evicting the newest record if the heap is full. It returns false, and adds nothing, if the
// heap is full of older records.
func (o *oldest) offer(r aged) bool {
	if o.count > 0 && o.Len() == o.count {
		o.more = true
		if r.compare(o.records[0]) > 0 {
			return false
		}
		o.bytes -= sizeOf(heap.Pop(o).(aged).Record)
	}
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value) // otherwise it would retain a whole response
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	heap.Push(o, r)
	o.bytes += sizeOf(r.Record)
	return true
}

// sorted returns the records in the order of their partitions and offsets.
func (o *oldest) sorted() (records []*kgo.Record) {
	for _, r := range o.records {
		records = append(records, r.Record)
	}
	slices.SortFunc(records, byPosition)
	return records
}

func sizeOf(r *kgo.Record) int64 {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return int64(size)
}
