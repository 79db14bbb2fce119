package share

import (
	"errors"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	// firstBatchBytes is the assumed size of a batch until one has been read. It is the producers' default batch.size.
	firstBatchBytes = 16 << 10
	// skipBytes is the largest amount of unneeded log data that is read between two acquired records instead of starting
	// another read. It is about the cost of another read.
	skipBytes = 64 << 10
)

// A Fetch holds the parameters and remaining limits of a member's fetch from one partition. It can be reused for the
// next partition.
type Fetch struct {
	Settings  Settings // the group's settings
	Member    string
	Records   int64 // as in delivery.Demand
	Exact     bool
	BatchSize int64
	MaxBytes  int
	First     bool // one batch is delivered even if it is larger than MaxBytes
	// Grow returns b with capacity for size more bytes.
	Grow func(b []byte, size int) []byte
	// Cause describes the request for events. It is nil if events are disabled.
	Cause *event.Event

	found   []delivery.Found
	aborted []log.AbortedTxn
}

// Reset returns an empty Fetch that reuses the capacity of f's slices.
func (f *Fetch) Reset() Fetch { return Fetch{found: f.found[:0], aborted: f.aborted[:0]} }

// Read acquires records for the member of f. It appends the batches that contain them to dst, as they are stored, and
// returns dst and the acquired ranges. It reduces f.Records and f.MaxBytes by the amount delivered. Read may be called
// concurrently; each record is still acquired by only one member.
//
// Errors: those of log.Log.Read; the error with which the partition was closed.
func (p *Partition) Read(dst []byte, f *Fetch) ([]byte, []delivery.Batch, error) {
	var all []delivery.Batch
	next := int64(0)      // the offset after the last acquired record
	lastSent := int64(-1) // the last offset of the batch that contains this record
	for {
		begin := len(dst)
		view := p.view()
		d := f.demand(&view)
		d.From = next
		plan, size, err := p.plan(f, &d, view.StartOffset())
		// A batch cannot be sent twice in a response, and later records must not overtake its remaining records.
		if err != nil || plan.IsEmpty() || plan.From <= lastSent {
			return dst, all, errorIfEmpty(all, err)
		}
		read, largest, err := f.read(dst, &view, plan, d.Below, size)
		dst = read[:begin]
		if errors.Is(err, log.ErrOutOfRange) && view.StartOffset() > plan.From {
			continue // the records were deleted meanwhile
		}
		if err != nil || len(read) == begin {
			return dst, all, errorIfEmpty(all, err)
		}
		got := p.acquire(plan, f, d, int64(len(read)-begin), largest)
		if len(got) == 0 {
			continue // other members acquired these records first, or they are hidden from the group
		}
		dst = keepAcquired(read, begin, got)
		if all == nil {
			all = got // the common case
		} else {
			all = append(all, got...)
		}
		f.take(got, len(dst)-begin)
		if plan.Alone || f.Records <= 0 || f.MaxBytes <= 0 {
			return dst, all, nil
		}
		next = got[len(got)-1].Last + 1
		lastSent = f.found[slices.IndexFunc(f.found, func(b delivery.Found) bool { return b.Last >= next-1 })].Last
	}
}

// errorIfEmpty returns err if no records were acquired. Otherwise it returns nil, so that Read delivers the records.
func errorIfEmpty(got []delivery.Batch, err error) error {
	if len(got) > 0 {
		return nil
	}
	return err
}

// take subtracts the acquired records and their size in bytes from the fetch's remaining limits.
func (f *Fetch) take(got []delivery.Batch, size int) {
	for _, b := range got {
		f.Records -= b.Last - b.First + 1
	}
	f.MaxBytes = max(0, f.MaxBytes-size)
	f.First = false
}

// read appends to dst the log's batches that cover the offset range of plan, stopping before the offset below, and
// lists them in f.found. It returns the extended dst and the size of the largest batch.
//
// size is an estimate of their total size. If it is too low, read continues up to f.MaxBytes, so that the member gets
// as many records as it requested.
func (f *Fetch) read(dst []byte, view *log.View, plan delivery.Plan, below int64, size int) (all []byte, largest int, err error) {
	begin := len(dst)
	f.found = f.found[:0]
	for next := plan.From; next < plan.To && size > 0; next = f.found[len(f.found)-1].Last + 1 {
		end := len(dst)
		read, err := f.readOnce(f.Grow(dst, size), view, next, below, size)
		if err != nil {
			return read[:begin], 0, err
		}
		if len(read) == end || len(read)-begin > f.MaxBytes && !(f.First && end == begin) {
			return read[:end], largest, nil
		}
		largest = max(largest, f.examine(read[end:]))
		dst = read
		size = min(largest, f.MaxBytes-(len(dst)-begin))
	}
	return dst, largest, nil
}

// readOnce appends about size bytes of batches between the offsets from and below to dst. If the group reads only
// committed records, it stores their aborted transactions in f.aborted.
func (f *Fetch) readOnce(dst []byte, view *log.View, from, below int64, size int) (read []byte, err error) {
	f.aborted = f.aborted[:0]
	if !f.Settings.ReadCommitted {
		return view.Read(dst, from, below, size, true)
	}
	read, f.aborted, err = view.ReadCommitted(dst, f.aborted, from, below, size, true)
	return read, err
}

// view returns a view of the partition's log at the current high watermark.
func (p *Partition) view() log.View {
	highWatermark := p.log.HighWatermark() // first, so that the log reaches it
	return p.log.Log().View(highWatermark)
}

// demand returns the member's current limits for a partition, including the offset up to which its isolation level lets it read.
func (f *Fetch) demand(view *log.View) delivery.Demand {
	d := delivery.Demand{Limits: f.Settings.limits(), Records: f.Records, Exact: f.Exact, BatchSize: f.BatchSize}
	if d.Below = view.HighWatermark(); f.Settings.ReadCommitted {
		d.Below = view.LastStableOffset()
	}
	return d
}

// plan returns the offsets to read from the log for a share fetch, and an estimate of their size in bytes. It first
// advances the delivery state to start, the log start offset, and sets d.Skip, the longest run of unneeded records to
// read across.
func (p *Partition) plan(f *Fetch, d *delivery.Demand, start int64) (delivery.Plan, int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.refused {
		p.served = time.Now()
	}
	if p.state == nil {
		return delivery.Plan{}, 0, p.failure
	}
	p.state.Advance(start)
	d.Skip = skipBytes / p.recordBytes
	plan := p.state.Plan(*d)
	return plan, int(min(int64(f.MaxBytes), (plan.To-plan.From)*p.recordBytes+p.batchBytes)), nil
}

// examine appends the offset range of each batch in records to f.found, and returns the size of the largest batch.
func (f *Fetch) examine(records []byte) (largest int) {
	for len(records) > 0 {
		b := record.Batch(records)
		f.found = append(f.found, delivery.Found{First: b.BaseOffset(), Last: b.LastOffset(), Hidden: f.isAborted(b)})
		largest = max(largest, b.Size())
		records = records[b.Size():]
	}
	return largest
}

// isAborted reports whether a batch of the last read contains records of an aborted transaction.
func (f *Fetch) isAborted(b record.Batch) bool {
	if !b.IsTransactional() || b.IsControl() {
		return false
	}
	return slices.ContainsFunc(f.aborted, func(t log.AbortedTxn) bool {
		return b.ProducerID() == t.ProducerID && b.BaseOffset() >= t.FirstOffset && b.BaseOffset() < t.LastOffset
	})
}

// acquire locks the records in f.found that are still available for the member, and returns their ranges. size and
// largest, the bytes read and the size of the largest batch, update the partition's size estimates.
func (p *Partition) acquire(plan delivery.Plan, f *Fetch, d delivery.Demand, size int64, largest int) []delivery.Batch {
	lock := delivery.Lock{Member: f.Member, Until: time.Now().Add(f.Settings.LockDuration)}
	records := f.found[len(f.found)-1].Last - f.found[0].First + 1
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recordBytes = size/records + 1
	p.batchBytes = int64(largest)
	if p.state == nil {
		return nil
	}
	got := p.state.Acquire(plan, f.found, d, lock)
	p.emitAcquired(f, got)
	if len(got) > 0 {
		p.setAlarmLocked(lock.Until)
	}
	return got
}

// keepAcquired removes from b[begin:], in place, the batches that contain none of the records in got.
func keepAcquired(b []byte, begin int, got []delivery.Batch) []byte {
	kept := begin
	for at := begin; at < len(b); {
		batch := record.Batch(b[at:])
		size := batch.Size()
		for len(got) > 0 && got[0].Last < batch.BaseOffset() {
			got = got[1:]
		}
		if len(got) == 0 {
			break
		}
		if got[0].First <= batch.LastOffset() {
			if kept < at {
				copy(b[kept:], b[at:at+size])
			}
			kept += size
		}
		at += size
	}
	return b[:kept]
}

// Bytes returns an estimate of the number of bytes that could be delivered to the group now. It is 0 only if there
// are none, or the partition has failed.
func (p *Partition) Bytes(f *Fetch) int64 {
	view := p.view()
	d := f.demand(&view)
	plan, _, err := p.plan(f, &d, view.StartOffset())
	if err != nil || plan.IsEmpty() {
		return 0
	}
	l := p.log.Log()
	before, err := l.SizeBefore(plan.From)
	if err != nil {
		return 1 // Read reports the error
	}
	all, err := l.SizeBefore(d.Below)
	if err != nil {
		return 1
	}
	return max(all-before, 1)
}
