package event

import "slices"

// The states of a Strict event, which are the behaviors of the strict mode.
const (
	LateMetadata       = "late-metadata"
	LateMarkers        = "late-markers"
	FirstRebalance     = "first-rebalance"
	UnreadyCoordinator = "unready-coordinator"
	OtherOrder         = "other-order"
	CutBatch           = "cut-batch"
)

// The states of a Registry event.
const (
	SchemaRefused    = "refused"    // the registry has responded with an error other than 404
	SchemaNotFound   = "not-found"  // it has responded with 404
	SchemaRegistered = "registered" // it has accepted a registration
	RuleSetDropped   = "no-rules"   // it has accepted a registration or a config, but without its rule set
	SentAsJSON       = "json-text"  // a test has sent JSON to Topic, and the subject did not exist
)

// The actions of a Registry event, which say what the request asked for. Other requests have none.
const (
	RegisterSchema = "register"
	FindSchema     = "find" // a schema of a subject, or whether one would be compatible
	ReadSetting    = "read-setting"
	DeleteSchema   = "delete"
)

// asideStates has a lane of a Ring for each state of a Strict or Registry event, so that a frequent one evicts no other.
var asideStates = [...]string{
	LateMetadata, LateMarkers, FirstRebalance, UnreadyCoordinator, OtherOrder, CutBatch,
	SchemaRefused, SchemaNotFound, SchemaRegistered, RuleSetDropped, SentAsJSON,
}

// asideSize is the most events that each of these lanes keeps.
const asideSize = 256

// IsAside reports whether events of this kind stand beside the history of records and groups: they belong to no request, evict no
// event of another kind, and their own eviction is no gap.
func (k Kind) IsAside() bool { return k == Strict || k == Registry }

// Aside returns the Strict or Registry events with the given state that are numbered above after, oldest first. It returns
// nil for a nil ring.
func (r *Ring) Aside(state string, after uint64) (found []Event) {
	at := slices.Index(asideStates[:], state)
	if r == nil || at < 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l := &r.aside[at]
	for i := l.after(after); i < l.kept; i++ {
		found = append(found, *l.at(i))
	}
	return found
}

// laneOf returns the lane that stores e.
func (r *Ring) laneOf(e *Event) *lane {
	switch {
	case e.Kind.frequent():
		return &r.often
	case e.Kind.IsAside():
		return &r.aside[max(slices.Index(asideStates[:], e.State), 0)]
	}
	return &r.rare
}
