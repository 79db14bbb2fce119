package readers

import (
	"math"
	"slices"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// An owner is a consumer that reads the partition for a group: a member to which it is assigned, or a client with
// assign(), which has no Member and has looked up the group's offset. The entry is that assignment or lookup.
type owner struct {
	fetching.Entry
	assignments []fetching.Entry  // a rebalance can confirm the first
	lookups     []*fetching.Entry // all with its group and client id, oldest first
	removed     int64             // when the member was removed from the group, in Unix nanoseconds
	successor   *owner

	current  *Range   // the one with the newest fetch, of those that were attributed to it so far
	doubtful []*Range // the newest ranges that may be this owner's or another's; if there are any, current proves nothing
}

// ownsAt reports whether o had the partition when e began.
func (o *owner) ownsAt(e *fetching.Entry) bool {
	isReplaced := o.successor != nil && !o.successor.Began.After(e.Began)
	return e.Began.After(o.Began) && e.Began.At <= o.removed && !isReplaced
}

// nextTerm returns the owner that stands for o's member when it gets the partition back from another member, or nil.
func (o *owner) nextTerm() *owner {
	next := o.successor
	for next != nil && next.Member != o.Member {
		next = next.successor
	}
	return next
}

// termAt returns the owner that stands for o's member when r began, or nil if it did not have the partition then. o may be nil.
func (o *owner) termAt(r *Range) *owner {
	for o != nil && !o.ownsAt(&r.Entry) {
		o = o.nextTerm()
	}
	return o
}

// coordinatorClosed returns when the connection of o's newest assignment, or of its lookup, was closed. It returns 0 if that is open.
func (o *owner) coordinatorClosed() int64 {
	if n := len(o.assignments); n > 0 {
		return o.assignments[n-1].Closed
	}
	return o.Closed
}

// maxDoubtful limits the connections that are followed for one owner, and so the time that each range takes.
const maxDoubtful = 8

// addDoubtful notes that r may belong to o. It replaces the earlier range of its connection.
func (o *owner) addDoubtful(r *Range) {
	o.doubtful = append(slices.DeleteFunc(o.doubtful, r.SameConnection), r)
	o.doubtful = o.doubtful[max(0, len(o.doubtful)-maxDoubtful):]
}

// hasSent reports whether a commit names the group and the member of o.
func (o *owner) hasSent(c *fetching.Entry) bool {
	return c.Group == o.Group && c.Member == o.Member
}

// firstLookup returns the first lookup of o's client while o had the partition, or nil.
func (o *owner) firstLookup() *fetching.Entry { return history.First(o.lookups, o.ownsAt) }

// findOwners returns the owners of a partition by client id, oldest first.
func findOwners(assignments, lookups []fetching.Entry, h *history.History) map[string][]*owner {
	entries := slices.Concat(assignments, lookups)
	slices.SortFunc(entries, func(a, b fetching.Entry) int { return a.Began.Compare(b.Began) })
	owners, members := map[string][]*owner{}, map[string]*owner{} // the latter has the newest of each group
	ownLookups := map[[2]string][]*fetching.Entry{}
	for i, e := range entries {
		if key := [2]string{e.Group, e.Client}; e.Member == "" {
			ownLookups[key] = append(ownLookups[key], &entries[i])
		}
	}
	for _, e := range entries {
		last := members[e.Group]
		if last != nil && last.ownsAt(&e) {
			if e.Member == last.Member {
				last.assignments = append(last.assignments, e)
				continue
			}
			if e.Member == "" && e.Client == last.Client {
				continue // the member's own lookup
			}
		}
		o := &owner{Entry: e, lookups: ownLookups[[2]string{e.Group, e.Client}], removed: math.MaxInt64}
		owners[e.Client] = append(owners[e.Client], o)
		if e.Member == "" {
			continue
		}
		removals := history.During(h.Group(e.Group).Removals, e.Began.At, math.MaxInt64)
		if removal := history.First(removals, func(r *history.Event) bool { return r.Member == e.Member }); removal != nil {
			o.removed = removal.At
		}
		if last != nil {
			last.successor = o
		}
		members[e.Group] = o
	}
	return owners
}
