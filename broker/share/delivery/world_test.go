package delivery

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A world is a partition with a log to read and a store that may fail.
type world struct {
	t      testing.TB
	now    time.Time
	limits Limits
	log    []Found // all batches
	below  int64   // the end of the readable range
	p      *Partition
	held   [][]Change // changes that are being stored, if holds is set
	holds  bool
	why    []string // the reasons of the last command

	start  int64
	stored map[int64]Batch // the stored state of each offset, as a batch of one
}

const lockTime = 30 * time.Second

func newWorld(t testing.TB) *world {
	w := &world{t: t, now: time.Unix(0, 0), limits: Limits{Deliveries: 5, Locks: 2000}, stored: map[int64]Batch{}}
	w.lead()
	return w
}

// lead rebuilds the partition from the stored state, as a new leader does.
func (w *world) lead() {
	s := Snapshot{StateEpoch: 7, Start: w.start}
	for offset := range w.below {
		if b, ok := w.stored[offset]; ok && offset >= w.start {
			s.Batches = append(s.Batches, b)
		}
	}
	p, err := New(s, 3)
	if err != nil {
		w.t.Fatal(err)
	}
	w.p, w.held = p, nil
}

// change records changes for the scenario's output and stores them, or queues them as pending if w.holds is set.
func (w *world) change(changes []Change) {
	if len(changes) == 0 {
		return
	}
	for _, c := range changes {
		w.why = append(w.why, fmt.Sprintf("%s, %s of %s", show(c.Batch), c.Action, c.Member))
	}
	if w.holds {
		w.held = append(w.held, changes)
		return
	}
	w.settle(changes, true)
}

func (w *world) settle(changes []Change, ok bool) {
	if ok {
		u := w.p.Update(changes)
		w.start = max(w.start, u.Start)
		for _, b := range u.Batches {
			for offset := b.First; offset <= b.Last; offset++ {
				w.stored[offset] = Batch{offset, offset, b.State, b.Deliveries}
			}
		}
	}
	w.p.Settle(changes, ok)
}

// fetch repeatedly plans, reads and acquires batches, until the member's demand is met or nothing is left. It returns
// the acquired ranges.
func (w *world) fetch(member string, d Demand) (all []Batch) {
	d.Limits, d.Below = w.limits, w.below
	for d.Records > 0 {
		plan := w.p.Plan(d)
		from := slices.IndexFunc(w.log, func(b Found) bool { return b.Last >= plan.From })
		if plan.IsEmpty() || from < 0 {
			break
		}
		to := from + 1
		for to < len(w.log) && w.log[to].First < plan.To {
			to++
		}
		got := w.p.Acquire(plan, w.log[from:to], d, Lock{member, w.now.Add(lockTime)})
		for _, b := range got {
			d.Records -= b.Last - b.First + 1
		}
		if all = append(all, got...); plan.Alone {
			break
		}
		if len(got) > 0 {
			d.From = w.log[to-1].Last + 1
		}
	}
	return all
}

func show(b Batch) string {
	return fmt.Sprintf("%d-%d %v x%d", b.First, b.Last, b.State, b.Deliveries)
}
