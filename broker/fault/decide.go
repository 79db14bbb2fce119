package fault

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// Decide counts e in all fault rules that match it, and returns the fault to inject for the first rule that acts on it,
// or nil. Later rules count the event as a match, and keep their hits for later events. The caller
// carries out the Hit and then calls its Done.
func (s *Set) Decide(e Event) *Hit {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := decision.Detach(&e)
	state.NeedsPartitions = false
	var hit *Hit
	for _, r := range s.rules {
		if r.hasExpired() {
			continue
		}
		if hit == nil && !state.NeedsPartitions {
			hit = s.refuseLocked(r, &e, state)
		}
		switch {
		case hit == nil && state.NeedsPartitions:
		case r.Rule.AtOnce() || !s.isDueLocked(r, &e, state):
		case hit == nil:
			hit, state.FailsPartitions = s.hitLocked(r, r.Rule.Match.abridge(e)), r.Rule.failsPartitions(&e)
			r.countFor(&e).hits++
			r.noteLeaderless(&e)
		case state.FailsPartitions && r.Rule.failsPartitions(&e):
			state.Due = append(state.Due, r.ID)
		}
	}
	return hit
}

// isDueLocked counts e in r if it matches, at most once for each state, and reports whether r would act on it.
func (s *Set) isDueLocked(r *activeRule, e *Event, state *decision.State) bool {
	switch at := slices.Index(state.Due, r.ID); {
	case !r.Rule.Match.Matches(e) || !r.Rule.canAffect(e):
		if r.Matched == 0 && state.Stage != decision.Remainder {
			r.missed.see(&r.Rule, e)
		}
		return false
	case at >= 0:
		state.Due = slices.Delete(state.Due, at, at+1)
		return !r.isSpentFor(e) // another request may have had the last hit meanwhile
	case state.Stage == decision.Remainder || slices.Contains(state.Counted, r.ID):
		return false
	case state.Stage == decision.Arrival && r.Rule.skipsIdle(e, state.Changes):
		r.missed.idle = true
		return false
	case r.Rule.lacksPartitions(e):
		state.NeedsPartitions = !r.isSpentFor(e)
		return false
	case state.Stage == decision.Delivery && kmsg.Key(e.Key) == kmsg.ShareFetch && !r.Rule.actsOnResponse():
		// The broker has acquired the records, so the fault would cost them a delivery that the rule does not ask for.
		if !r.isSpent() {
			r.missed.acquired = true
			traffic.Of(s).Contents.SeeEscape(r.ID)
		}
		return false
	}
	state.Counted = append(state.Counted, r.ID)
	r.Matched++
	return r.countMatch(e)
}

// skipsIdle reports whether the rule ignores the arrival of e, which has these changes. A fetch can still match by its response.
func (r *Rule) skipsIdle(e *Event, changes traffic.Changes) bool {
	selects := func(at traffic.Partition) bool {
		return r.Match.selects(e, &Part{Topic: at.Topic, Partition: at.Index, ProducerID: -1, Sequence: -1})
	}
	return r.Idle == "no" && decision.CanBeIdle(e.Key) && changes.In(selects) == 0
}

// lacksPartitions reports whether the rule has an error for partitions, and e is a fetch that names none.
func (r *Rule) lacksPartitions(e *Event) bool {
	isForPartitions := decision.IsPartitionError(kmsg.Fetch.Int16(), r.Code) && !decision.IsSessionError(e.Key, r.Code)
	return r.Act == Error && protocol.IsFetch(e.Key) && isForPartitions && len(e.requested()) == 0
}

// actsOnResponse reports whether the rule lets the broker execute a request before its fault.
func (r *Rule) actsOnResponse() bool { return r.Act == LoseAnswer || r.At == "response" }

// failsPartitions reports whether the rule gives an error only to the partitions of e that it selects.
func (r *Rule) failsPartitions(e *Event) bool {
	return r.Act == Error && (r.Match.Topic != "" || r.Match.Partition != nil) && decision.IsPartitionError(e.Key, r.Code)
}

// abridge returns a copy of e with at most maxParts parts and groups. It keeps the first part that m selects.
func (m *Match) abridge(e Event) Event {
	selected := m.part(&e)
	e.Parts, e.Groups = slices.Clone(e.Parts[:min(len(e.Parts), maxParts)]), slices.Clone(e.Groups[:min(len(e.Groups), maxParts)])
	if e.forgotten = 0; selected != nil && m.part(&e) == nil {
		e.Parts[maxParts-1] = *selected
	}
	return e
}
