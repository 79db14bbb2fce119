package delivery

import (
	"math"
	"time"
)

// Limits are a group's limits for each partition.
type Limits struct {
	Deliveries int16 // share.delivery.count.limit
	Locks      int64 // share.partition.max.record.locks
	// DeadLetters makes records that are given up Archiving, until Archive is called for them.
	DeadLetters bool
}

// A Demand is what a member asks for.
type Demand struct {
	Limits
	From      int64 // it gets records before this offset in the same answer already; 0: none
	Below     int64 // the offset up to which the group may read
	Records   int64 // how many it takes
	Exact     bool  // not one more than Records, else the batch with the last of them comes whole (share.acquire.mode)
	BatchSize int64 // a range of acquired records ends with the batch that reaches this size; 0: it has no limit
	// Skip is how many records of others may lie between two that it gets. They are read in vain.
	Skip int64
}

// A Plan says which records to read from the log for a member: those from From on, and before To.
type Plan struct {
	From, To int64
	Exact    bool // nothing else may be acquired, else the rest of the last batch too
	Alone    bool // the answer must not have other records
}

// IsEmpty says that there is nothing to deliver.
func (p Plan) IsEmpty() bool { return p.From >= p.To }

// Plan chooses the first records that are available. Some time may pass until they are acquired: meanwhile others may get
// them.
func (p *Partition) Plan(d Demand) Plan {
	plan := Plan{Exact: d.Exact}
	planned, most := int64(0), d.Records
	add := func(first, last int64) {
		if plan.IsEmpty() {
			plan.From = first
		}
		plan.To = min(last+1, first+most-planned, d.Below)
		planned += plan.To - first
	}
	isFar := func(first int64) bool { return !plan.IsEmpty() && first-plan.To > d.Skip }
	for i := p.find(d.From); i < len(p.runs); i++ {
		r := &p.runs[i]
		first := max(r.first, d.From)
		if first >= d.Below || planned >= most || isFar(first) {
			return plan
		}
		if !r.isAvailable() {
			continue
		}
		together := d.together(r)
		alone := together < math.MaxInt64
		if d.From > 0 && alone || planned > 0 && (alone != plan.Alone || together <= planned) {
			plan.Exact = true
			return plan
		}
		plan.Alone, plan.Exact = alone, plan.Exact || alone
		most = min(most, together)
		add(first, r.last)
	}
	first := max(p.end(), d.From)
	last := min(d.Below, p.start+d.Locks) - 1
	if first <= last && planned < most && !plan.Alone && !isFar(first) {
		add(first, last)
	}
	return plan
}

// together is with how many others a member gets the records of a run at most, itself included. A record that makes its consumer
// fail takes the others with it. So records that came back often are delivered in ever smaller numbers, without others, and each
// alone for the last time.
//
// Source: SharePartition.acquireSubsetBatchRecords, throttleRecordsDeliveryLimit.
func (l Limits) together(r *run) int64 {
	often := max(2, (l.Deliveries+1)/2)
	switch {
	case r.deliveries < often:
		return math.MaxInt64
	case r.deliveries >= l.Deliveries-1:
		return 1
	}
	return max(1, r.cohort>>(r.deliveries-often+1))
}

// A Found batch is one of the log, as it was read for a plan.
type Found struct {
	First, Last int64
	Hidden      bool // its transaction was aborted, and the group reads committed records only
}

// A Lock is who gets records, and for how long.
type Lock struct {
	Member string
	Until  time.Time
}

// Acquire gives a member the records of a plan that are still available, and lists them. found has all batches that the log has
// from plan.From on, up to some offset. What lies between them does not exist any more.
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
			last = min(last, end-1) // no lock is left for a record that nobody was given yet
		}
		got = p.acquire(got, b.First, max(b.First, plan.From), last, plan.Exact, d, lock)
	}
	for _, b := range got {
		if b.Deliveries == 1 {
			p.update(b.First, b.Last, (*run).isLocked, func(r *run) { r.cohort = b.Last - b.First + 1 })
		}
	}
	p.tidy()
	return got
}

// acquire gives a member what is available from first to last, in the batch that begins at base, and appends it to got.
// Records that came back often are only delivered if they are planned exactly.
func (p *Partition) acquire(got []Batch, base, first, last int64, exact bool, d Demand, lock Lock) []Batch {
	p.cover(last)
	fits := func(r *run) bool { return r.isAvailable() && (exact || d.together(r) == math.MaxInt64) }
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

// archive gives up records that nobody can get: the log does not have them, or the group must not see them. That is not
// stored, because the next leader finds it out in the same way.
func (p *Partition) archive(first, last int64) {
	if first > last {
		return
	}
	p.cover(last)
	p.update(first, last, (*run).isAvailable, func(r *run) { r.state, r.cohort = Archived, 0 })
}
