package verify

import (
	"maps"
	"slices"
	"time"
)

// An ownership is a partition that a group gave to a member in one generation, or epoch.
type ownership struct {
	groupPartition
	generation int32
}

// owners wants no partition to have two owners in one epoch of its group: group-two-owners.
//
// An empty group that changes its protocol numbers its epochs anew, as in Kafka. A member whose session has expired may not know
// that yet. So epochs are not compared across a change of protocol if more than a session lies between them.
func owners(x *index) {
	owner := map[ownership]*Event{}
	var changed time.Duration // when a member last changed its protocol
	for i, e := range x.history.each(Own, Disown, Mishap) {
		of := ownership{e.groupPartition(), e.Generation}
		switch before := owner[of]; {
		case e.Kind == Mishap:
			if e.Value == ProtocolChange {
				changed = e.At
			}
		case e.Kind == Disown: // the epoch of the client may be newer than that of the assignment
			maps.DeleteFunc(owner, func(other ownership, own *Event) bool {
				return own.Process == e.Process && other.groupPartition == of.groupPartition
			})
		case before == nil || before.Process == e.Process || changed > before.At && e.At-before.At > sessionTimeout:
			owner[of] = e
		default:
			x.report(i, "group-two-owners", "%s of group %s belongs to %s and to %s in epoch %d",
				e.partition(), e.Group, before.Process, e.Process, e.Generation)
		}
	}
}

// taken wants every committed record to have been given to a member of each group whose members
// tell what they take: group-lost-record.
func taken(x *index) {
	groups := map[string]map[place]bool{}
	for _, e := range x.history.each(Take) {
		if e.Deliveries > 0 {
			continue // by a share group, which may read other topics: see shares
		}
		if groups[e.Group] == nil {
			groups[e.Group] = map[place]bool{}
		}
		groups[e.Group][e.place()] = true
	}
	for i, e := range x.history.each(View) {
		for _, group := range slices.Sorted(maps.Keys(groups)) {
			if !groups[group][e.place()] {
				x.report(i, "group-lost-record", "no member of group %s was given %s at %s", group, e.Value, e.place())
			}
		}
	}
}
