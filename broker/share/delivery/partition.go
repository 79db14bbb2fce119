package delivery

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// A Partition is the leader's in-memory state of the records of one partition in one share group.
//
// It extends from the first incomplete record up to the first record that was never delivered. It holds runs of
// records, not single records: one consumer that accepts everything needs one run, regardless of the number of records.
//
// Changes that must survive a leader change are stored first. Acknowledge, Release and Expire return the changes, and
// the records cannot be acquired until the caller passes the result of storing them to Settle. Locks are never stored,
// so the next leader does not know about them.
type Partition struct {
	created                 int64
	stateEpoch, leaderEpoch int32
	unused                  bool // see Snapshot.IsUnused

	start int64
	runs  []run // in order and without gaps, from start on
}

// A run is a range of consecutive records with the same state.
type run struct {
	first, last int64
	state       RecordState // the stored state, or Acquired
	storing     bool        // another state is being stored
	held        bool        // they are Acquired, and get dead letters if they are given up
	rejected    bool        // they are Archiving, because a member has rejected them
	deliveries  int16
	cohort      int64     // how many records were first delivered together, or are stored together; see Limits.maxPerFetch
	member      string    // the lock holder, if they are Acquired
	until       time.Time // when the lock expires
}

func (r *run) size() int64       { return r.last - r.first + 1 }
func (r *run) isAvailable() bool { return r.state == Available }
func (r *run) isStoring() bool   { return r.storing }
func (r *run) isLocked() bool    { return r.state == Acquired && !r.storing }

// isComplete reports whether records in this state are never delivered again.
func (s RecordState) isComplete() bool { return s == Acknowledged || s == Archived }

func (s RecordState) isStored() bool { return s == Available || s == Archiving || s.isComplete() }

func (r *run) equals(o *run) bool {
	return r.state == o.state && r.storing == o.storing && r.deliveries == o.deliveries && r.cohort == o.cohort &&
		r.held == o.held && r.rejected == o.rejected && r.member == o.member && r.until.Equal(o.until)
}

// New returns the Partition that continues the stored state s in the given leader epoch. It returns an error if s has
// no start offset or has an invalid batch.
func New(s Snapshot, leaderEpoch int32) (*Partition, error) {
	p := &Partition{created: s.Created, stateEpoch: s.StateEpoch, leaderEpoch: leaderEpoch, unused: s.IsUnused(), start: s.Start}
	if s.Start < 0 {
		return nil, fmt.Errorf("the stored state begins at offset %d", s.Start)
	}
	for _, b := range s.Batches {
		first := max(b.First, p.start)
		if b.First > b.Last || b.Last >= p.start && first < p.end() || !b.State.isStored() {
			return nil, fmt.Errorf("the stored state has an invalid batch: offsets %d to %d in state %d", b.First, b.Last, b.State)
		}
		if b.Last < p.start {
			continue
		}
		p.cover(first - 1)
		p.runs = append(p.runs, run{first: first, last: b.Last, state: b.State, deliveries: b.Deliveries, cohort: b.Last - first + 1})
	}
	p.tidy()
	return p, nil
}

// IsUnused reports whether the group's start offset was chosen by share.auto.offset.reset and has not been used: no
// change was stored, and this leader has delivered no record.
func (p *Partition) IsUnused() bool { return p.unused }

// Start returns the offset of the first incomplete record.
func (p *Partition) Start() int64 { return p.start }

// end returns the offset after the last tracked record. No record from there on was ever delivered.
func (p *Partition) end() int64 {
	if len(p.runs) == 0 {
		return p.start
	}
	return p.runs[len(p.runs)-1].last + 1
}

// cover extends the tracked offset ranges up to and including last, with records that are available and were never delivered.
func (p *Partition) cover(last int64) {
	if end := p.end(); end <= last {
		p.runs = append(p.runs, run{first: end, last: last})
	}
}

// find returns the index of the first run (a range of records in the same state) that ends at or after offset, or
// len(p.runs) if there is none.
func (p *Partition) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(p.runs, offset, func(r run, offset int64) int { return cmp.Compare(r.last, offset) })
	return i
}

// update calls change for each run (a range of records in the same state) that satisfies is and overlaps the offsets
// from first to last. Runs that extend beyond these offsets are split first.
func (p *Partition) update(first, last int64, is func(*run) bool, change func(*run)) {
	for i := p.find(first); i < len(p.runs) && p.runs[i].first <= last; i++ {
		if is(&p.runs[i]) {
			i = p.cut(i, first, last)
			change(&p.runs[i])
		}
	}
}

// cut splits the offset range p.runs[i] so that its records from first to last form a separate run, and returns that run's index.
func (p *Partition) cut(i int, first, last int64) int {
	whole := p.runs[i]
	if last < whole.last {
		rest := whole
		rest.first = last + 1
		p.runs = slices.Insert(p.runs, i+1, rest)
		p.runs[i].last = last
	}
	if first > whole.first {
		before := whole
		before.last = first - 1
		p.runs = slices.Insert(p.runs, i, before)
		i++
		p.runs[i].first = first
	}
	return i
}

// tidy advances the start offset past complete records, merges adjacent runs (offset ranges) in the same state, and
// drops a trailing run that was never delivered.
func (p *Partition) tidy() {
	kept := p.runs[:0]
	for i := range p.runs {
		r := p.runs[i]
		switch n := len(kept); {
		case n == 0 && r.state.isComplete():
			p.start = r.last + 1
		case n > 0 && kept[n-1].equals(&r):
			kept[n-1].last = r.last
		default:
			kept = append(kept, r)
		}
	}
	if n := len(kept); n > 0 && kept[n-1].isAvailable() && kept[n-1].deliveries == 0 {
		kept = kept[:n-1]
	}
	clear(p.runs[len(kept):])
	p.runs = kept
}

// Advance discards the state of the deleted records before start, the log start offset. Records that may still need
// dead letters are kept.
func (p *Partition) Advance(start int64) {
	if start <= p.start {
		return
	}
	if p.holdsBefore(start) {
		p.archive(p.start, start-1)
		p.tidy()
		return
	}
	p.runs = slices.Delete(p.runs, 0, p.find(start))
	if len(p.runs) > 0 {
		p.runs[0].first = max(p.runs[0].first, start)
	}
	p.start = start
	p.tidy()
}

// Update returns the Update that stores changes, which must be sorted by offset.
func (p *Partition) Update(changes []Change) Update {
	u := Update{Created: p.created, StateEpoch: p.stateEpoch, LeaderEpoch: p.leaderEpoch, Start: p.start}
	u.Batches = make([]Batch, 0, len(changes))
	complete := int64(0)
	for i := range p.runs {
		if p.runs[i].state.isComplete() {
			complete += p.runs[i].size()
		}
	}
	for _, c := range changes {
		if c.State.isComplete() {
			complete += max(0, c.Last-max(c.First, p.start)+1)
		}
		u.Batches = append(u.Batches, c.Batch)
	}
	u.Complete = int32(min(complete, math.MaxInt32))
	return u
}

// Settle finishes changes after the attempt to store them. If stored is true, the records take their new state.
// Otherwise they keep the old state and stay with their members.
func (p *Partition) Settle(changes []Change, stored bool) {
	for _, b := range changes {
		p.update(b.First, b.Last, (*run).isStoring, func(r *run) {
			r.storing = false
			if !stored {
				return
			}
			r.state, r.member = b.State, ""
			r.until = time.Time{}
			r.held, r.rejected = false, b.State == Archiving && b.Action == actions[Reject]
			if b.State != Available {
				r.cohort = 0
			}
		})
	}
	p.tidy()
}

// A Range is a run of records as it is shown to users.
type Range struct {
	Batch
	Member string    // the lock holder, if State is Acquired
	Until  time.Time // when the lock expires
}

// Ranges returns the states of the records from Start to the last delivered record, merging adjacent ranges that look the same.
func (p *Partition) Ranges() []Range {
	all := make([]Range, 0, len(p.runs))
	for _, r := range p.runs {
		next := Range{Batch{r.first, r.last, r.state, r.deliveries}, r.member, r.until}
		if n := len(all); n > 0 && all[n-1].looksLike(next) {
			all[n-1].Last = next.Last
			continue
		}
		all = append(all, next)
	}
	return all
}

// looksLike reports whether two ranges differ only in their offsets.
func (r Range) looksLike(o Range) bool {
	return r.State == o.State && r.Deliveries == o.Deliveries && r.Member == o.Member && r.Until.Equal(o.Until)
}
