package verify

import (
	"maps"
	"slices"
	"time"
)

// An ownership is a partition that a group assigned to a member in one generation or epoch.
type ownership struct {
	groupPartition
	generation int32
}

// owners checks that no partition has two owners in one epoch of its group, and reports group-two-owners.
//
// An empty group that changes its protocol restarts its epochs, as in Kafka, and a member whose session has expired may
// not know that yet. So epochs are not compared across a protocol change if they are more than a session timeout apart.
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
		case e.Kind == Disown: // the client's epoch may be newer than that of the assignment
			maps.DeleteFunc(owner, func(other ownership, own *Event) bool {
				return own.Process == e.Process && other.groupPartition == of.groupPartition
			})
		case before == nil || before.Process == e.Process || changed > before.At && e.At-before.At > sessionTimeout:
			x.compared[comparedAssignments]++
			owner[of] = e
		default:
			x.report(i, "group-two-owners", "%s of group %s belongs to %s and to %s in epoch %d",
				e.partition(), e.Group, before.Process, e.Process, e.Generation)
		}
	}
}

// taken checks that each consumer group whose deliveries are in the history (as Take events) received every committed
// record, and reports the anomaly group-lost-record.
func taken(x *index) {
	groups := map[string]received{}
	for _, e := range x.history.each(Take) {
		if e.Deliveries > 0 {
			continue // from a share group, which may read other topics; see shares
		}
		if groups[e.Group] == nil {
			groups[e.Group] = received{}
		}
		groups[e.Group].add(e.place())
	}
	committed := x.recordSetOf(x.shown)
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		x.countComparisons(comparedGroupRecords, committed.size)
		for _, missing := range committed.missing(groups[group], nil) {
			first := &x.history[missing.first]
			x.report(missing.first, "group-lost-record", "no member of group %s was given %s at %s%s", group, first.Value, first.place(), missing)
		}
	}
}
