package explain

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// A past is the context of the event e, which is all[at]. Its methods find the events that led to e, and add them to shown.
type past struct {
	all   []event.Event
	at    int
	e     *event.Event
	shown []int // indexes in all
}

func (p *past) show(at ...int) { p.shown = append(p.shown, at...) }

// because returns the events collected in p.shown, which led to the problem p.e, as facts: oldest first and without duplicates.
func (p *past) because() []Fact {
	slices.Sort(p.shown)
	facts := []Fact{}
	for _, at := range slices.Compact(p.shown) {
		e := &p.all[at]
		facts = append(facts, Fact{At: time.Unix(0, e.At).UTC(), Text: e.String(), Event: *e})
	}
	return facts
}

// newest finds the last event before p.e that satisfies like, adds it to the evidence in p.shown, and returns its index
// in p.all. It returns -1 if there is none.
func (p *past) newest(like func(o *event.Event) bool) int {
	at := lastBefore(p.all, p.at, like)
	if at >= 0 {
		p.show(at)
	}
	return at
}

// lastBefore returns the index of the last event before all[at] that satisfies is, or -1 if there is none.
func lastBefore(all []event.Event, at int, is func(o *event.Event) bool) int {
	for at--; at >= 0; at-- {
		if is(&all[at]) {
			return at
		}
	}
	return -1
}

// sameProducer reports whether o has the same producer id, epoch and partition as p.e.
func (p *past) sameProducer(o *event.Event) bool {
	return o.ProducerID == p.e.ProducerID && o.ProducerEpoch == p.e.ProducerEpoch && samePartition(o, p.e)
}

func samePartition(a, b *event.Event) bool { return a.Topic == b.Topic && a.Partition == b.Partition }

// missing adds the events about the batches in the sequence gap of the rejected batch p.e (faults, rejections and late
// appends) to the evidence in p.shown, and reports whether it found any.
func (p *past) missing() (found bool) {
	gap := (p.e.Sequence - p.e.WantSequence) & math.MaxInt32
	for i := range p.all {
		o := &p.all[i]
		if i == p.at || !p.sameProducer(o) || o.Sequence < 0 || (o.Sequence-p.e.WantSequence)&math.MaxInt32 >= gap {
			continue
		}
		sameGap := o.Kind == event.Refused && o.Code == kerr.OutOfOrderSequenceNumber.Code
		late := o.Kind == event.Append && i > p.at
		if o.Kind == event.Fault || o.Kind == event.Refused && !sameGap || late {
			p.show(i)
			found = true
		}
	}
	return found
}

// newerEpoch adds to the evidence in p.shown the first append before the event p.e by the same producer with a newer epoch.
func (p *past) newerEpoch() {
	for i := range p.all[:p.at] {
		if o := &p.all[i]; o.ProducerID == p.e.ProducerID && o.ProducerEpoch > p.e.ProducerEpoch && o.Kind == event.Append {
			p.show(i)
			return
		}
	}
}

// leader adds to the evidence in p.shown the partition's last leader change before the event p.e.
func (p *past) leader() {
	p.newest(func(o *event.Event) bool { return o.Kind == event.Leader && samePartition(o, p.e) })
}

// downBrokers adds to the evidence in p.shown the last state change of each broker that was down at the time of the event p.e.
func (p *past) downBrokers() {
	seen := map[int32]bool{}
	for i := p.at - 1; i >= 0; i-- {
		o := &p.all[i]
		if o.Kind == event.Broker && !isClock(o) && !seen[o.Node] {
			seen[o.Node] = true
			if isDown(o) {
				p.show(i)
			}
		}
	}
}

// isDown reports whether a broker event has the state killed, stopped, paused or isolated.
func isDown(e *event.Event) bool {
	return slices.Contains([]string{"killed", "stopped", "paused", "isolated"}, e.State)
}

// group adds to the evidence in p.shown the last event about the group member of the event p.e, the next assignment
// after it, and the last state change of the group.
func (p *past) group() {
	next := -1
	for i := p.at - 1; i >= 0; i-- {
		o := &p.all[i]
		if o.Kind != event.Group || o.Group != p.e.Group || o.From != o.State {
			continue
		}
		if p.concerns(o) {
			p.show(i)
			if next >= 0 {
				p.show(next)
			}
			break
		}
		if o.Assigned {
			next = i
		}
	}
	p.newest(func(o *event.Event) bool { return o.Kind == event.Group && o.Group == p.e.Group && o.From != o.State })
}

// concerns reports whether the event o is about the same group member as p.e, or about its replacement. It compares
// client ids only if one of them has no member id, because several members may share a client id.
func (p *past) concerns(o *event.Event) bool {
	if o.Member == "" || p.e.Member == "" {
		return o.Client == p.e.Client
	}
	return o.Member == p.e.Member || o.Replaces == p.e.Member
}

// faultsOf returns the indexes of the fault events that belong to the same request as all[at].
func faultsOf(all []event.Event, at int) (found []int) {
	id, ok := all[at].RequestID()
	for i := range all {
		if of, _ := all[i].RequestID(); ok && all[i].Kind == event.Fault && of == id {
			found = append(found, i)
		}
	}
	return found
}
