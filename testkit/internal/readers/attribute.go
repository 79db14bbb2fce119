package readers

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// An attribution finds the groups of a partition's ranges.
type attribution struct {
	ranges  []*Range // oldest first
	owners  map[string][]*owner
	commits []fetching.Entry
	writes  []*history.Batch
}

// byOwners gives each range to the owner that fits best, unless one of another group fits as well.
func (a *attribution) byOwners() {
	ofConnection := map[[2]int64]*owner{}
	for i := 0; i < len(a.ranges); i++ { // a split adds a later range
		r := a.ranges[i]
		if r.Share {
			continue
		}
		o, fitting := a.choose(r, ofConnection[r.connection()])
		if o != nil {
			r.attributeTo(&o.Entry, o)
			ofConnection[r.connection()] = o
			a.splitAtReturn(r)
			o.current = lastFetched(o.current, r)
			continue
		}
		for _, o := range fitting {
			r.Candidates = append(r.Candidates, o.Group)
		}
		r.Candidates = slices.Compact(slices.Sorted(slices.Values(r.Candidates)))
	}
}

// choose returns the owner of r or, if that is not known, those that may be. earlier had a range on the same connection.
func (a *attribution) choose(r *Range, earlier *owner) (chosen *owner, fitting []*owner) {
	if o := earlier.termAt(r); o != nil {
		return o, nil
	}
	best := possible
	for _, o := range a.owners[r.Client] {
		if f := o.fit(r); f > best {
			best, fitting = f, []*owner{o}
		} else if f == best {
			fitting = append(fitting, o)
		}
	}
	if best == possible {
		return earlier, fitting
	}
	newest := fitting[len(fitting)-1]
	if len(newest.doubtful) == 0 && !slices.ContainsFunc(fitting, func(o *owner) bool { return o.Group != newest.Group }) {
		return newest, nil
	}
	for _, o := range fitting {
		o.addDoubtful(r)
	}
	return nil, fitting
}

// byCommits gives a range without a group to the group for which its client has committed, if no other range explains
// that commit. This finds consumers that neither join nor look up an offset, or did so before the history began.
func (a *attribution) byCommits() {
	claims := map[*Range]*fetching.Entry{} // nil if several groups claim it
	for i := range a.commits {
		c := &a.commits[i]
		var explaining []*Range
		for _, r := range a.ranges {
			wasOpen := r.Closed == 0 || r.Closed >= c.Began.At
			mayBeOfGroup := r.Group == c.Group || r.Group == "" && wasOpen
			if mayBeOfGroup && r.explains(c) {
				explaining = append(explaining, r)
			}
		}
		if len(explaining) != 1 || explaining[0].Group != "" || a.isUnchanged(c) {
			continue
		}
		if other, claimed := claims[explaining[0]]; claimed && (other == nil || other.Group != c.Group) {
			c = nil
		}
		claims[explaining[0]] = c
	}
	for r, c := range claims {
		if c != nil {
			r.attributeTo(c, a.committerOf(c, r))
		}
	}
}

// committerOf returns the owner that has sent the commit c, and had the partition when r began, or nil.
func (a *attribution) committerOf(c *fetching.Entry, r *Range) *owner {
	return history.Last(a.owners[c.Client], func(o *owner) bool { return o.hasSent(c) && o.ownsAt(&r.Entry) })
}

// isUnchanged reports whether c only repeats the offset that its member has looked up, as a commit by a timer does before any fetch.
func (a *attribution) isUnchanged(c *fetching.Entry) bool {
	o := history.Last(a.owners[c.Client], func(o *owner) bool { return o.hasSent(c) && c.Began.After(o.Began) })
	if o == nil || o.Member == "" {
		return false
	}
	lookup := o.firstLookup()
	return lookup != nil && c.Began.After(lookup.Began) && lookup.First == c.End
}

// byConnections gives a range without a group to the owner that has the other ranges of its connection, if it had the partition then.
func (a *attribution) byConnections() {
	first, isShared := map[[2]int64]*owner{}, map[[2]int64]bool{}
	for _, r := range a.ranges {
		if id := r.connection(); r.owner != nil {
			first[id] = cmp.Or(first[id], r.owner)
			isShared[id] = isShared[id] || first[id].Group != r.Group
		}
	}
	for _, r := range a.ranges {
		if r.Group != "" || isShared[r.connection()] {
			continue
		}
		if o := first[r.connection()].termAt(r); o != nil && slices.Contains(r.Candidates, o.Group) {
			r.attributeTo(&o.Entry, o)
		}
	}
}

// byElimination gives group each range that it shares with other candidates, if all of those had committed past its start.
func (a *attribution) byElimination(group string) {
	for _, r := range a.ranges {
		mayNeed := func(other string) bool { return other != group && !a.hadCommitted(other, r) }
		if len(r.Candidates) < 2 || !slices.Contains(r.Candidates, group) || slices.ContainsFunc(r.Candidates, mayNeed) {
			continue
		}
		if o := history.Last(a.owners[r.Client], func(o *owner) bool { return o.Group == group && o.ownsAt(&r.Entry) }); o != nil {
			r.attributeTo(&o.Entry, o)
		}
	}
}

// hadCommitted reports whether the newest known offset of a group was past the start of r when r began.
func (a *attribution) hadCommitted(group string, r *Range) bool {
	var newest fetching.Entry
	for _, c := range a.commits {
		if c.Last.After(r.Began) { // an entry has only the first and the last commit of a connection
			c.Last, c.End = c.Began, min(c.First, c.End)
		}
		if c.Group == group && r.Began.After(c.Last) && c.Last.After(newest.Last) {
			newest = c
		}
	}
	return newest.End > r.First
}

// attributeTo gives r the group and the member of e. o may be nil.
func (r *Range) attributeTo(e *fetching.Entry, o *owner) {
	r.Group, r.Member = e.Group, e.Member
	r.owner, r.Candidates = o, nil
}

func (r *Range) connection() [2]int64 { return [2]int64{int64(r.Node), r.Conn} }

// explains reports whether r was sent the record before the newest offset that its client id has committed in c.
func (r *Range) explains(c *fetching.Entry) bool {
	return r.Client == c.Client && r.Contains(c.End-1) && c.Last.After(r.Began)
}

// outsiders returns the client ids that have committed offsets for a group after reading them, without being members.
func (a *attribution) outsiders(group string) map[string]bool {
	clients := map[string]bool{}
	for i := range a.commits {
		if c := &a.commits[i]; c.Group == group && c.Member == "" && !clients[c.Client] {
			clients[c.Client] = slices.ContainsFunc(a.ranges, func(r *Range) bool { return r.explains(c) })
		}
	}
	return clients
}

// readers groups the ranges. complete is false if the history may lack assignments.
func (a *attribution) readers(complete bool) []*Reader {
	all := map[[2]string]*Reader{}
	of := func(group, client string) *Reader {
		key := [2]string{group, client}
		all[key] = cmp.Or(all[key], &Reader{Group: group, Client: client, Committed: -1})
		return all[key]
	}
	for _, r := range a.ranges {
		client := r.Client
		if r.Group != "" {
			client = ""
		}
		reader := of(r.Group, client)
		reader.Ranges = append(reader.Ranges, r)
	}
	byTime := func(x, y fetching.Entry) int { return x.Last.Compare(y.Last) }
	for _, c := range slices.SortedFunc(slices.Values(a.commits), byTime) {
		of(c.Group, "").Committed = c.End
	}
	owners := map[string][]*owner{} // by group
	for _, o := range slices.Concat(slices.Collect(maps.Values(a.owners))...) {
		owners[o.Group] = append(owners[o.Group], o)
		if o.Member != "" {
			of(o.Group, "")
		}
	}
	unattributed := slices.DeleteFunc(slices.Clone(a.ranges), func(r *Range) bool { return r.Group != "" })
	for _, reader := range all {
		available := unattributed
		if len(reader.Ranges) == 0 { // its member may use a connection that another group has used before
			available = a.ranges
		}
		if reader.Group != "" && !reader.IsShare() {
			reader.Possible = a.possible(reader, available, owners[reader.Group], complete)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(x, y *Reader) int {
		return cmp.Or(cmp.Compare(x.Client, y.Client), cmp.Compare(x.Group, y.Group))
	})
}

// possible returns the available ranges that may belong to a group with the given owners. None of them is attributed to it.
func (a *attribution) possible(group *Reader, available []*Range, owners []*owner, complete bool) (found []*Range) {
	// Without an owner that fetches, the group may commit with one client id and fetch with another.
	traced := complete && slices.ContainsFunc(owners, func(o *owner) bool { return o.Member != "" || o.current != nil })
	clients, outsiders := map[string]bool{}, a.outsiders(group.Group)
	for _, r := range group.Ranges {
		clients[r.Client] = true
	}
	idle := slices.DeleteFunc(slices.Clone(owners), func(o *owner) bool { return o.current != nil || o.Member == "" })
	for _, r := range available {
		if r.Share {
			continue
		}
		// A member that seems not to fetch may use a connection that another consumer has used before.
		shared := slices.ContainsFunc(idle, func(o *owner) bool {
			return o.Client == r.Client && r.Last.After(o.Began) && r.Began.At <= o.removed
		})
		clientFits := !complete || len(clients) == 0 || clients[r.Client]
		mayCommit := !traced && clientFits || outsiders[r.Client]
		untraced := r.Group == "" && mayCommit
		if shared || untraced || slices.Contains(r.Candidates, group.Group) {
			found = append(found, r)
		}
	}
	return found
}
