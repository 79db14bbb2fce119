package delivery

import (
	"math"
	"time"
)

// Limits are a group's limits for each partition.
type Limits struct {
	Deliveries int16 // share.delivery.count.limit
	Locks      int64 // share.partition.max.record.locks
	// DeadLetters keeps rejected or exhausted records in the state Archiving until Archive is called for them.
	DeadLetters bool
}

// A Demand holds the limits of a member's fetch.
type Demand struct {
	Limits
	From      int64 // the current response already covers the offsets before this one; 0 if it is empty
	Below     int64 // the offset up to which the group may read
	Records   int64 // the number of records requested
	Exact     bool  // never exceed Records; otherwise the last batch is delivered whole (share.acquire.mode)
	BatchSize int64 // a range of acquired records ends with the batch that reaches this size; 0 means no limit
	// Skip is the largest number of unavailable records between two acquired ones. They are read and discarded.
	Skip int64
}

// A Plan is the range of offsets to read from the log for a member, from From up to but excluding To.
type Plan struct {
	From, To int64
	Exact    bool // acquire only this range; otherwise also the rest of the last batch
	Alone    bool // the response must not contain other records
}

// IsEmpty reports whether there is nothing to deliver.
func (p Plan) IsEmpty() bool { return p.From >= p.To }

// Plan returns the offset range to read for a fetch: the first available records within the limits of d. It does not
// lock them, so other members may acquire them before Acquire is called.
func (p *Partition) Plan(d Demand) Plan {
	plan := Plan{Exact: d.Exact}
	planned, limit := int64(0), d.Records
	add := func(first, last int64) {
		if plan.IsEmpty() {
			plan.From = first
		}
		plan.To = min(last+1, first+limit-planned, d.Below)
		planned += plan.To - first
	}
	isFar := func(first int64) bool { return !plan.IsEmpty() && first-plan.To > d.Skip }
	for i := p.find(d.From); i < len(p.runs); i++ {
		r := &p.runs[i]
		first := max(r.first, d.From)
		if first >= d.Below || planned >= limit || isFar(first) {
			return plan
		}
		if !r.isAvailable() {
			continue
		}
		perFetch := d.maxPerFetch(r)
		alone := perFetch < math.MaxInt64
		if d.From > 0 && alone || planned > 0 && (alone != plan.Alone || perFetch <= planned) {
			plan.Exact = true
			return plan
		}
		plan.Alone, plan.Exact = alone, plan.Exact || alone
		limit = min(limit, perFetch)
		add(first, r.last)
	}
	first := max(p.end(), d.From)
	last := min(d.Below, p.start+d.Locks) - 1
	if first <= last && planned < limit && !plan.Alone && !isFar(first) {
		add(first, last)
	}
	return plan
}

// maxPerFetch returns the largest number of records that may be delivered in a fetch that includes records of r, or
// math.MaxInt64 if there is no limit. A record that crashes its consumer also fails the records delivered with it. So
// records that were often redelivered are delivered in ever smaller groups, apart from other records, and one at a time
// on the last attempt.
//
// Source: SharePartition.acquireSubsetBatchRecords, throttleRecordsDeliveryLimit.
func (l Limits) maxPerFetch(r *run) int64 {
	often := max(2, (l.Deliveries+1)/2)
	switch {
	case r.deliveries < often:
		return math.MaxInt64
	case r.deliveries >= l.Deliveries-1:
		return 1
	}
	return max(1, r.cohort>>(r.deliveries-often+1))
}

// A Found is the offset range of a batch that was read from the log for a plan.
type Found struct {
	First, Last int64
	Hidden      bool // its transaction was aborted, and the group reads committed records only
}

// A Lock specifies the member that acquires records, and when its lock expires.
type Lock struct {
	Member string
	Until  time.Time
}

// Acquire locks the records of plan that are still available for a member, and returns their ranges. found must list
// all batches of the log from plan.From up to some offset. Offsets between these batches no longer exist and are
// archived.
func (p *Partition) Acquire(plan Plan, found []Found, d Demand, lock Lock) []Batch {
	var got []Batch
	next := plan.From
	for _, b := range found {
		if b.First >= plan.To && len(got) > 0 {
			break
		}
		p.archive(next, b.First-1)
		next = b.Last + 1
		if b.Hidden {
			p.archive(b.First, b.Last)
			continue
		}
		last := b.Last
		if plan.Exact {
			last = min(last, plan.To-1)
		}
		if end := p.end(); end >= p.start+d.Locks {
			last = min(last, end-1) // the lock limit allows no record that was never delivered
		}
		got = p.acquire(got, b.First, max(b.First, plan.From), last, plan.Exact, d, lock)
	}
	for _, b := range got {
		if b.Deliveries == 1 {
			p.update(b.First, b.Last, (*run).isLocked, func(r *run) { r.cohort = b.Last - b.First + 1 })
		}
	}
	p.unused = p.unused && len(got) == 0
	p.tidy()
	return got
}

// acquire locks the available records from first to last, in the batch with base offset base, and appends their ranges
// to got. Records that maxPerFetch throttles are acquired only if exact is true.
func (p *Partition) acquire(got []Batch, base, first, last int64, exact bool, d Demand, lock Lock) []Batch {
	p.cover(last)
	fits := func(r *run) bool { return r.isAvailable() && (exact || d.maxPerFetch(r) == math.MaxInt64) }
	p.update(first, last, fits, func(r *run) {
		r.state, r.member = Acquired, lock.Member
		r.until, r.held = lock.Until, d.DeadLetters
		r.deliveries++
		if n := len(got); n > 0 && got[n-1].Last+1 == r.first && got[n-1].Deliveries == r.deliveries {
			if full := d.BatchSize > 0 && r.first == base && base-got[n-1].First >= d.BatchSize; !full {
				got[n-1].Last = r.last
				return
			}
		}
		got = append(got, Batch{r.first, r.last, Acquired, r.deliveries})
	})
	return got
}

// archive marks the available records from first to last as Archived. It is for records that the log lacks or that are
// hidden from the group. The change is not stored, because the next leader detects them in the same way.
func (p *Partition) archive(first, last int64) {
	if first > last {
		return
	}
	p.cover(last)
	p.update(first, last, (*run).isAvailable, func(r *run) { r.state, r.cohort = Archived, 0 })
}
