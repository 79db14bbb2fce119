package explain

import (
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/testkit/internal/history"
)

// factsOf returns events as facts: oldest first, without duplicates and without nil.
func factsOf(events ...*history.Event) []Fact {
	facts := []Fact{}
	for _, e := range slices.CompactFunc(slices.SortedFunc(slices.Values(events), (*history.Event).Compare), (*history.Event).Is) {
		if e != nil {
			facts = append(facts, Fact{At: time.Unix(0, e.At).UTC(), Text: e.String(), Event: *e.Event})
		}
	}
	return facts
}

func partitionID(topic string, partition int32) history.PartitionID {
	return history.PartitionID{Topic: topic, Partition: partition}
}

// A past is the context of the rejection e. Its methods find the events that led to e, and add them to shown.
type past struct {
	h     *history.History
	e     *history.Rejection
	shown []*history.Event
}

func (p *past) show(events ...*history.Event) { p.shown = append(p.shown, events...) }

// showBatch shows b unless it is nil, and reports whether it has.
func (p *past) showBatch(b *history.Batch) bool {
	if b != nil {
		p.show(b.Event)
	}
	return b != nil
}

func (p *past) partition() *history.Partition { return p.h.Partition(p.e.PartitionID()) }

// ownBatches returns the batches that the producer of p.e has stored in its partition, in the same epoch.
func (p *past) ownBatches() []*history.Batch {
	return slices.DeleteFunc(slices.Clone(p.partition().Batches), func(b *history.Batch) bool { return !b.SameEpoch(p.e.Event) })
}

// ownFailures returns the faults and rejections that have hit batches of that producer there.
func (p *past) ownFailures() []*history.Event {
	found := slices.Clone(p.partition().Faults)
	for _, r := range p.h.Rejections {
		if !r.Injected && r.PartitionID() == p.e.PartitionID() {
			found = append(found, r.Event)
		}
	}
	slices.SortFunc(found, (*history.Event).Compare)
	return slices.DeleteFunc(found, func(e *history.Event) bool { return !e.SameEpoch(p.e.Event) || e.Sequence < 0 })
}

// missing shows the faults, rejections and late appends of the batches in the sequence gap before p.e, and reports whether it found any.
func (p *past) missing() bool {
	distance := func(e *history.Event) int32 { return (e.Sequence - p.e.WantSequence) & math.MaxInt32 }
	gap, before := distance(p.e.Event), len(p.shown)
	for _, e := range p.ownFailures() {
		if sameGap := e.WantSequence >= 0; distance(e) < gap && !sameGap {
			p.show(e)
		}
	}
	for _, b := range history.After(p.ownBatches(), p.e.Event) {
		if distance(b.Event) < gap {
			p.show(b.Event)
		}
	}
	return len(p.shown) > before
}

// newerEpoch shows the first batch before p.e of the same producer with a newer epoch.
func (p *past) newerEpoch() {
	p.showBatch(history.First(history.Before(p.h.Batches, p.e.Event), func(b *history.Batch) bool {
		return b.ProducerID == p.e.ProducerID && b.ProducerEpoch > p.e.ProducerEpoch
	}))
}

// leader shows the partition's last change of leader before p.e.
func (p *past) leader() { p.show(history.Newest(history.Before(p.partition().Leaders, p.e.Event))) }

// downBrokers shows the last change of each broker that was down at the time of p.e.
func (p *past) downBrokers() { p.show(p.h.DownAt(p.e.Event)...) }

// group shows the last change of the member of p.e, the next assignment after it, and the last change of the group's state.
// It returns the removal of that member, or nil.
func (p *past) group() (removal *history.Event) {
	changes := history.Before(p.h.Group(p.e.Group).Changes, p.e.Event)
	if own := history.Last(changes, func(e *history.Event) bool { return e.From == e.State && p.concerns(e) }); own != nil {
		p.show(own, history.First(history.After(changes, own), func(e *history.Event) bool { return e.From == e.State && e.Assigned }))
		if own.Action != "" {
			removal = own
		}
	}
	p.show(history.Last(changes, func(e *history.Event) bool { return e.From != e.State }))
	return removal
}

// concerns reports whether the event o is about the same group member as p.e, or about its replacement. It compares
// client ids only if one of them has no member id, because several members may share a client id.
func (p *past) concerns(o *history.Event) bool {
	if o.Member == "" || p.e.Member == "" {
		return o.Client == p.e.Client
	}
	return o.Member == p.e.Member || o.Replaces == p.e.Member
}
