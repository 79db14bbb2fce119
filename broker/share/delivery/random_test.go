package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A judge models the delivery state of each offset, and checks a partition's behavior against it.
type judge struct {
	*world
	*rand.Rand
	locks map[int64]string // the member that holds a record; its change is stored before another member may get it
	count map[int64]int16  // how often it was delivered, as far as this leader knows
	done  map[int64]bool   // accepted or given up, and stored

	received map[string][]Batch // by member; it may have lost their locks since
}

var members = []string{"anna", "bert", "carl"}

// TestNoRecordIsLost runs random histories of a share partition with failing stores and leader changes. It checks that
// no record is locked by two members, none is delivered after it was completed, delivery counts only rise, and in the
// end all records are complete. With a dead-letter topic, a record that is given up is archived only after that
// intention was stored.
func TestNoRecordIsLost(t *testing.T) {
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			j := judge{
				world: newWorld(t), Rand: rand.New(rand.NewPCG(seed, 0)),
				locks: map[int64]string{}, count: map[int64]int16{}, done: map[int64]bool{}, received: map[string][]Batch{},
			}
			j.holds = true
			j.limits = Limits{Deliveries: int16(2 + j.IntN(5)), Locks: int64(5 + j.IntN(40)), DeadLetters: seed%2 == 0}
			for range 400 {
				j.step()
			}
			j.finish()
		})
	}
}

func (j *judge) step() {
	member := members[j.IntN(len(members))]
	switch n := j.IntN(100); {
	case n < 15:
		first := j.below
		if j.IntN(5) == 0 {
			first += int64(j.IntN(10)) // the batch before was compacted away
		}
		last := first + int64(j.IntN(8))
		j.log = append(j.log, Found{first, last, j.IntN(6) == 0})
		j.below = last + 1
	case n < 45:
		j.check(member, j.fetch(member, Demand{
			Records: int64(1 + j.IntN(12)), Exact: j.IntN(2) == 0, BatchSize: int64(j.IntN(5)), Skip: int64(j.IntN(10)),
		}))
	case n < 62:
		j.acknowledge(member)
	case n < 70:
		j.acknowledgeLate(member)
	case n < 75:
		j.change(j.p.Release(member, Left, j.limits))
	case n < 82:
		j.now = j.now.Add(time.Duration(j.IntN(40)) * time.Second)
		j.change(j.p.Expire(j.now, j.limits))
	case n < 85:
		j.archiveDue(int64(1 + j.IntN(5)))
	case n < 98:
		j.settleOldest(j.IntN(4) > 0)
	default:
		j.failover()
	}
}

// check fails the test if a record that member has acquired in got is already locked, complete or Archiving, or if its
// delivery count did not rise by one. It records the new locks in the model.
func (j *judge) check(member string, got []Batch) {
	j.received[member] = append(j.received[member], got...)
	for _, b := range got {
		for offset := b.First; offset <= b.Last; offset++ {
			switch {
			case j.locks[offset] != "":
				j.t.Fatalf("%s gets offset %d, which %s has", member, offset, j.locks[offset])
			case j.done[offset] || j.stored[offset].State == Archiving:
				j.t.Fatalf("%s gets offset %d, which is done with", member, offset)
			case b.Deliveries != j.count[offset]+1:
				j.t.Fatalf("offset %d comes with count %d after %d", offset, b.Deliveries, j.count[offset])
			}
			j.locks[offset], j.count[offset] = member, b.Deliveries
		}
	}
}

// acknowledge sends random acknowledgements for some of the records that a member holds.
func (j *judge) acknowledge(member string) {
	var acks []Ack
	for _, r := range j.p.Ranges() {
		if r.Member == member && j.IntN(2) == 0 {
			first := r.First + int64(j.IntN(int(r.Last-r.First+1)))
			acks = append(acks, j.drawAck(first, r.Last))
		}
	}
	j.send(member, acks)
}

// acknowledgeLate acknowledges one of the last ranges that a member has received. A client cannot know whether it still holds
// them: their locks may have expired, the leader may have changed, or an earlier attempt may have taken effect.
func (j *judge) acknowledgeLate(member string) {
	if all := j.received[member]; len(all) > 0 {
		b := all[len(all)-1-j.IntN(min(len(all), 4))]
		j.send(member, []Ack{j.drawAck(b.First, b.Last)})
	}
}

// drawAck returns an acknowledgement with one random type for the range or, as Java sends it, one for each offset.
func (j *judge) drawAck(first, last int64) Ack {
	types := make([]int8, 1+int64(j.IntN(2))*(last-first))
	for i := range types {
		types[i] = int8(j.IntN(5))
	}
	return Ack{first, last, types}
}

// send applies a member's acknowledgements. It fails the test if a rejected request changes the state, or if an accepted
// one names a record that is neither complete nor locked for the member.
func (j *judge) send(member string, acks []Ack) {
	before := j.p.Ranges()
	changes, err := j.p.Acknowledge(member, acks, j.limits, j.now.Add(lockTime))
	if err != nil && (len(changes) > 0 || !slices.Equal(before, j.p.Ranges())) {
		j.t.Fatalf("a refused request has changed something: %v", err)
	}
	for _, a := range acks {
		for offset := a.First; offset <= a.Last && err == nil; offset++ {
			if j.locks[offset] != member && !j.done[offset] {
				j.t.Fatalf("%s may acknowledge offset %d, which is locked for %q", member, offset, j.locks[offset])
			}
		}
	}
	j.change(changes)
}

func (j *judge) archiveDue(limit int64) {
	for _, c := range j.p.Archiving(j.limits, limit) {
		j.change(j.p.Archive(c.First, c.Last))
	}
}

func (j *judge) settleOldest(ok bool) {
	if len(j.held) == 0 {
		return
	}
	changes := j.held[0]
	j.held = j.held[1:]
	if ok {
		j.note(changes)
	}
	j.settle(changes, ok)
}

// note records stored changes in the model. It fails the test if a delivery count falls, a complete record changes, or
// a record is archived without the dead letter that it needs.
func (j *judge) note(changes []Change) {
	for _, b := range changes {
		for offset := b.First; offset <= b.Last; offset++ {
			if was := j.stored[offset]; b.Deliveries < was.Deliveries || j.done[offset] {
				j.t.Fatalf("offset %d is stored as %s after %s", offset, show(b.Batch), show(was))
			}
			if j.limits.DeadLetters && b.State == Archived && b.Action != "gap" && j.stored[offset].State != Archiving {
				j.t.Fatalf("offset %d is archived without a dead letter", offset)
			}
			j.done[offset] = b.State.isComplete()
			delete(j.locks, offset)
		}
	}
}

// failover simulates a new leader of the partition. All locks are lost, and the oldest pending change may or may not be stored.
func (j *judge) failover() {
	if j.IntN(2) == 0 {
		j.settleOldest(true)
	}
	j.lead()
	clear(j.locks)
	clear(j.count)
	for offset, b := range j.stored {
		j.count[offset] = b.Deliveries
	}
}

// finish makes one member accept all remaining records, and checks that none is lost.
func (j *judge) finish() {
	for range 10_000 {
		j.archiveDue(100)
		for len(j.held) > 0 {
			j.settleOldest(true)
		}
		if j.p.Start() == j.below {
			break
		}
		for _, member := range members {
			j.change(j.p.Release(member, Left, j.limits))
		}
		for len(j.held) > 0 {
			j.settleOldest(true)
		}
		got := j.fetch("anna", Demand{Records: 100, Skip: 100})
		j.check("anna", got)
		for _, b := range got {
			changes, err := j.p.Acknowledge("anna", []Ack{{b.First, b.Last, []int8{Accept}}}, j.limits, time.Time{})
			if err != nil {
				j.t.Fatal(err)
			}
			j.change(changes)
		}
	}
	if j.p.Start() != j.below {
		j.t.Fatalf("the group is stuck at offset %d of %d: %v", j.p.Start(), j.below, j.p.Ranges())
	}
	for _, b := range j.log {
		for offset := b.First; offset <= b.Last && !b.Hidden; offset++ {
			if !j.done[offset] {
				j.t.Fatalf("offset %d is lost", offset)
			}
		}
	}
}
