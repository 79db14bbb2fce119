package delivery

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// A Partition is what has become of the records of one partition in one share group, as its leader knows it.
//
// It begins at the first record that is not done with, and ends before the first one that nobody was ever given. It holds
// runs of records, not records: one consumer that accepts what it gets needs one run, however many records that are.
//
// What must survive the leader is stored first. Acknowledge, Release and Expire return the changes, and nobody gets these
// records until Settle says whether they were stored. A lock is never stored: the next leader does not know of it.
type Partition struct {
	created                 int64
	stateEpoch, leaderEpoch int32
	unused                  bool // see Snapshot.IsUnused

	start int64
	runs  []run // in order and without gaps, from start on
}

// A run is a range of records that share their fate.
type run struct {
	first, last int64
	state       RecordState // what is stored, or Acquired
	storing     bool        // another state is being stored
	held        bool        // they are Acquired, and get dead letters if they are given up
	rejected    bool        // they are Archiving, because a member has rejected them
	deliveries  int16
	cohort      int64     // how many records were delivered together at first, or are stored together; see Limits.together
	member      string    // who has them, if they are Acquired
	until       time.Time // when its lock ends
}

func (r *run) size() int64       { return r.last - r.first + 1 }
func (r *run) isAvailable() bool { return r.state == Available }
func (r *run) isStoring() bool   { return r.storing }
func (r *run) isLocked() bool    { return r.state == Acquired && !r.storing }

// isComplete says that nobody will get these records any more.
func (s RecordState) isComplete() bool { return s == Acknowledged || s == Archived }

func (s RecordState) isStored() bool { return s == Available || s == Archiving || s.isComplete() }

func (r *run) equals(o *run) bool {
	return r.state == o.state && r.storing == o.storing && r.deliveries == o.deliveries && r.cohort == o.cohort &&
		r.held == o.held && r.rejected == o.rejected && r.member == o.member && r.until.Equal(o.until)
}

// New goes on with a stored state as the leader of an epoch. The state must have a start.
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

// IsUnused says that the group can begin somewhere else: see Snapshot.IsUnused.
func (p *Partition) IsUnused() bool { return p.unused }

// Start is the first offset that is not done with.
func (p *Partition) Start() int64 { return p.start }

// end is the first offset that nobody was ever given.
func (p *Partition) end() int64 {
	if len(p.runs) == 0 {
		return p.start
	}
	return p.runs[len(p.runs)-1].last + 1
}

// cover adds records that nobody was given yet, up to last.
func (p *Partition) cover(last int64) {
	if end := p.end(); end <= last {
		p.runs = append(p.runs, run{first: end, last: last})
	}
}

// find returns the place of the first run that ends at or after an offset.
func (p *Partition) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(p.runs, offset, func(r run, offset int64) int { return cmp.Compare(r.last, offset) })
	return i
}

// update changes the records from first to last for which is holds. Runs that reach beyond are cut.
func (p *Partition) update(first, last int64, is func(*run) bool, change func(*run)) {
	for i := p.find(first); i < len(p.runs) && p.runs[i].first <= last; i++ {
		if is(&p.runs[i]) {
			i = p.cut(i, first, last)
			change(&p.runs[i])
		}
	}
}

// cut makes a run of its own of those records of run i that lie from first to last, and returns its place.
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

// tidy moves the start past what is done with, joins runs of the same fate, and forgets at the end what nobody was given.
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

// Advance forgets what lies before the log start offset: it was deleted, so nobody will get it. Records that may still need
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

// Update is what to store for some changes, which are in order.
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

// Settle ends changes that were stored, or that could not be. Then the records go back to the members that have them.
func (p *Partition) Settle(changes []Change, stored bool) {
	p.unused = p.unused && !stored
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

// A Range is a run of records as people see it.
type Range struct {
	Batch
	Member string    // who has them, if State is Acquired
	Until  time.Time // when its lock ends
}

// Ranges lists the records that were given to somebody, without those before Start.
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

// looksLike says that two ranges differ only in their offsets.
func (r Range) looksLike(o Range) bool {
	return r.State == o.State && r.Deliveries == o.Deliveries && r.Member == o.Member && r.Until.Equal(o.Until)
}
