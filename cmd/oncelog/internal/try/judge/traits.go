package judge

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol"
)

// Traits is a set of properties of a program and its input. They decide which hazards apply.
type Traits uint

// The traits.
const (
	Consumes Traits = 1 << iota
	ReadsUncommitted
	Produces
	Acks0
	Acks1
	Idempotent
	Plain // it writes outside transactions
	Transacts
	TV1             // it uses the older transaction protocol
	NoGeneration    // its transactions commit offsets without the member's generation
	SideEffects     // it has results outside Kafka
	RepeatsKeys     // several input records have the same key
	WritesChangelog // it has a state store
	OutOfOrder      // outside transactions, it writes the results of a partition in another order than that of their offsets
)

// Has reports whether t contains all of the given traits.
func (t Traits) Has(all Traits) bool { return t&all == all }

// Traits returns the traits that the run shows.
func (e *Observation) Traits() (t Traits) {
	add := func(trait Traits, shown bool) {
		if shown {
			t |= trait
		}
	}
	add(Consumes, !e.Producer)
	add(SideEffects, len(e.Services)+len(e.Sources) > 0)
	for _, r := range e.Input {
		add(RepeatsKeys, len(e.inputsOf(story.Identity(r.Key, r.Value))) > 1)
	}
	for _, l := range e.Story {
		add(ReadsUncommitted, l.Uncommitted && l.HasRecords())
		add(Transacts, l.Txid != "")
		add(TV1, l.TV1)
		add(NoGeneration, l.NoGeneration)
		if l.API == "Produce" {
			t |= Produces
			add(WritesChangelog, slices.ContainsFunc(l.Topics(), protocol.IsChangelog))
			add(Acks0, l.Acks == 0)
			add(Acks1, l.Acks == 1)
			add(Idempotent, l.ProducerID >= 0)
			add(Plain, l.Txid == "")
		}
	}
	add(OutOfOrder, !t.Has(Transacts) && e.writesOutOfOrder())
	return t
}

// WeakAcks returns the traits Acks0 and Acks1 for each topic that the run has written to with them.
func (e *Observation) WeakAcks() map[string]Traits {
	all := map[string]Traits{}
	for _, l := range e.lines(func(l *story.Line) bool { return l.API == "Produce" }) {
		for _, topic := range l.Topics() {
			switch l.Acks {
			case 0:
				all[topic] |= Acks0
			case 1:
				all[topic] |= Acks1
			}
		}
	}
	return all
}
