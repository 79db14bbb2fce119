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
	// firstBatchBytes is how large a batch is taken to be before one was read: batch.size of producers.
	firstBatchBytes = 16 << 10
	// skipBytes is how much of the log is read in vain between two records that a member gets, rather than to read again behind it:
	// about as much as another read costs.
	skipBytes = 64 << 10
)

// A Fetch is what a member takes from one partition. It can be used again for the next one.
type Fetch struct {
	Settings  Settings // of its group
	Member    string
	Records   int64 // as in delivery.Demand
	Exact     bool
	BatchSize int64
	MaxBytes  int
	First     bool // one batch is delivered even if it is larger than MaxBytes
	// Grow makes room for so many bytes behind b.
	Grow func(b []byte, size int) []byte
	// Cause describes the request for events; nil: nobody listens.
	Cause *event.Event

	found   []delivery.Found
	aborted []log.AbortedTxn
}

// Reset returns an empty Fetch with the room of this one's lists.
func (f *Fetch) Reset() Fetch { return Fetch{found: f.found[:0], aborted: f.aborted[:0]} }

// Read appends the batches to dst in which the member gets records, as they are stored, and lists these records. The fetch takes so
// many records and bytes less then. Others may read at the same time: then each record is still given to one of them.
//
// Errors: those of log.Log.Read; why the partition is closed.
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
		// A batch cannot be sent twice in a response, and later records must not overtake those that it still has.
		if err != nil || plan.IsEmpty() || plan.From <= lastSent {
			return dst, all, errorOfNothing(all, err)
		}
		read, largest, err := f.read(dst, &view, plan, d.Below, size)
		dst = read[:begin]
		if errors.Is(err, log.ErrOutOfRange) && view.StartOffset() > plan.From {
			continue // the records were deleted meanwhile
		}
		if err != nil || len(read) == begin {
			return dst, all, errorOfNothing(all, err)
		}
		got := p.acquire(plan, f, d, int64(len(read)-begin), largest)
		if len(got) == 0 {
			continue // others were faster, or the group must not see these records
		}
		dst = keepAcquired(read, begin, got)
		if all == nil {
			all = got // almost always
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

// errorOfNothing is the error of a Read. If the member has got records before it, these are the answer.
func errorOfNothing(got []delivery.Batch, err error) error {
	if len(got) > 0 {
		return nil
	}
	return err
}

// take notes what the member gets.
func (f *Fetch) take(got []delivery.Batch, size int) {
	for _, b := range got {
		f.Records -= b.Last - b.First + 1
	}
	f.MaxBytes = max(0, f.MaxBytes-size)
	f.First = false
}

// read appends the batches of a plan to dst, and lists them. It returns the bytes of the largest.
//
// size is about how many bytes they have. If they have more, it reads on: the member gets as many records as it takes.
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

// readOnce appends batches to dst. If the group reads committed records only, it lists their aborted transactions.
func (f *Fetch) readOnce(dst []byte, view *log.View, from, below int64, size int) (read []byte, err error) {
	f.aborted = f.aborted[:0]
	if !f.Settings.ReadCommitted {
		return view.Read(dst, from, below, size, true)
	}
	read, f.aborted, err = view.ReadCommitted(dst, f.aborted, from, below, size, true)
	return read, err
}

// view returns the partition's log as it is now.
func (p *Partition) view() log.View {
	highWatermark := p.log.HighWatermark() // first, so that the log reaches it
	return p.log.Log().View(highWatermark)
}

// demand is what the member takes of a partition now.
func (f *Fetch) demand(view *log.View) delivery.Demand {
	d := delivery.Demand{Limits: f.Settings.limits(), Records: f.Records, Exact: f.Exact, BatchSize: f.BatchSize}
	if d.Below = view.HighWatermark(); f.Settings.ReadCommitted {
		d.Below = view.LastStableOffset()
	}
	return d
}

// plan chooses what to read from the log, and about how many bytes.
func (p *Partition) plan(f *Fetch, d *delivery.Demand, start int64) (delivery.Plan, int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == nil {
		return delivery.Plan{}, 0, p.failure
	}
	p.state.Advance(start)
	d.Skip = skipBytes / p.recordBytes
	plan := p.state.Plan(*d)
	return plan, int(min(int64(f.MaxBytes), (plan.To-plan.From)*p.recordBytes+p.batchBytes)), nil
}

// examine lists the batches of the last read, and returns the bytes of the largest.
func (f *Fetch) examine(records []byte) (largest int) {
	for len(records) > 0 {
		b := record.Batch(records)
		f.found = append(f.found, delivery.Found{First: b.BaseOffset(), Last: b.LastOffset(), Hidden: f.isAborted(b)})
		largest = max(largest, b.Size())
		records = records[b.Size():]
	}
	return largest
}

// isAborted reports whether a batch of the last read holds records that the group must not see.
func (f *Fetch) isAborted(b record.Batch) bool {
	if !b.IsTransactional() || b.IsControl() {
		return false
	}
	return slices.ContainsFunc(f.aborted, func(t log.AbortedTxn) bool {
		return b.ProducerID() == t.ProducerID && b.BaseOffset() >= t.FirstOffset && b.BaseOffset() < t.LastOffset
	})
}

// acquire gives the member what is still available of the records that were read.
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

// keepAcquired removes the batches from begin on in which the member gets nothing.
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

// Bytes is about how many bytes the group could be given now.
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
		return 0
	}
	all, err := l.SizeBefore(d.Below)
	if err != nil {
		return 0
	}
	return all - before
}
