package readers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/logread"
)

// startTime is how soon a consumer normally sends its first fetch. A later one may be that of another program.
const startTime = int64(30 * time.Second)

// A fit is the strength of the evidence that a range belongs to an owner with the same client id.
type fit int

const (
	excluded fit = iota
	possible     // nothing shows it, and nothing rules it out
	seeking      // the owner is about to begin or to continue, though not at this offset, or not on this connection
	expected     // the owner is about to begin or to continue at this offset
)

// An attribution finds the groups of a partition's ranges.
type attribution struct {
	ranges           []*Range // oldest first
	owners           map[string][]*owner
	lookups, commits []logread.FetchEntry
}

// byOwners gives each range to the owner that fits best, unless one of another group fits as well.
func (a *attribution) byOwners() {
	ofConnection := map[[2]int64]*owner{}
	for _, r := range a.ranges {
		if r.Share {
			continue
		}
		connection := [2]int64{int64(r.Node), r.Conn}
		o, fitting := a.choose(r, ofConnection[connection])
		if o == nil {
			for _, o := range fitting {
				r.Candidates = append(r.Candidates, o.Group)
			}
			r.Candidates = slices.Compact(slices.Sorted(slices.Values(r.Candidates)))
			continue
		}
		r.Group, r.Member = o.Group, o.Member
		r.Reassigned = o.isReassignedBefore(r)
		r.GroupOffset, r.LookedUp = a.lookupBefore(o, r)
		ofConnection[connection] = o
		if o.current != nil && o.current.End == r.First && !r.LookedUp {
			r.origin = o.current.Origin()
		}
		if o.current == nil || r.Last.After(o.current.Last) {
			o.current = r
		}
	}
}

// choose returns the owner of r or, if that is not known, those that may be. earlier had a range on the same connection.
func (a *attribution) choose(r *Range, earlier *owner) (chosen *owner, fitting []*owner) {
	if earlier != nil && earlier.ownsAt(&r.FetchEntry) {
		return earlier, nil
	}
	best := possible
	for _, o := range a.owners[r.Client] {
		if f := a.fit(o, r); f > best {
			best, fitting = f, []*owner{o}
		} else if f == best {
			fitting = append(fitting, o)
		}
	}
	if best == possible {
		return earlier, fitting
	}
	newest := fitting[len(fitting)-1]
	if !newest.ambiguous && !slices.ContainsFunc(fitting, func(o *owner) bool { return o.Group != newest.Group }) {
		return newest, nil
	}
	for _, o := range fitting {
		o.ambiguous = true
	}
	return nil, fitting
}

func (a *attribution) fit(o *owner, r *Range) fit {
	isNear := max(r.Began.At-o.Began.At, o.Began.At-r.Last.At) < startTime
	if !o.ownsAt(&r.FetchEntry) {
		if o.current == nil && isNear && r.Began.After(o.Began) { // its first fetch came late
			return possible
		}
		return excluded
	}
	if c := o.current; c != nil {
		continues := c.Position <= r.First && r.First <= c.End
		reconnects := continues && o.Member != "" && r.Replaces(c) // a member that exits leaves its group
		isBusy := c.Last.After(r.Began)                            // a consumer fetches a partition on one connection at a time
		isInterrupted := !isBusy && !o.isReassignedBefore(r)
		switch {
		case isInterrupted && o.mayHaveEndedBefore(r) && !reconnects:
			return possible
		case continues && isInterrupted && c.staysOpenBeside(r): // it has only paused, so it needs no new connection
			return seeking
		case continues && (!isBusy || c.Node != r.Node):
			return expected
		case isBusy && (!continues || c.Last.After(r.Last)):
			return excluded
		case isInterrupted && r.Replaces(c):
			return seeking
		case isBusy, isInterrupted:
			return possible
		}
	} else if !isNear {
		return possible
	}
	switch offset, known := a.lookupBefore(o, r); {
	case !known || offset < r.LogStart || offset == r.First:
		return expected
	case o.Member == "":
		return possible
	}
	return seeking
}

// staysOpenBeside reports whether the connection of r was still open well after o began on the same broker.
func (r *Range) staysOpenBeside(o *Range) bool {
	return r.Node == o.Node && (r.Closed == 0 || time.Duration(r.Closed-o.Began.At) > reconnectTime)
}

// mayHaveEndedBefore reports whether o's program seems to have ended before r: the connection of its current range was
// closed long ago, or together with that to its coordinator.
func (o *owner) mayHaveEndedBefore(r *Range) bool {
	closed, coordinator := o.current.Closed, o.Closed
	if n := len(o.assignments); n > 0 {
		coordinator = o.assignments[n-1].Closed
	}
	together := coordinator != 0 && coordinator <= r.Began.At && time.Duration(coordinator-closed).Abs() < reconnectTime
	return closed != 0 && (together || r.Began.At-closed > startTime)
}

// isReassignedBefore reports whether o was assigned the partition again between its current range and r.
func (o *owner) isReassignedBefore(r *Range) bool {
	return o.current != nil && slices.ContainsFunc(o.assignments, func(e logread.FetchEntry) bool {
		return r.Began.After(e.Began) && e.Began.After(o.current.Last)
	})
}

// lookupBefore returns the newest committed offset that o's client looked up before r, and after its previous range began.
func (a *attribution) lookupBefore(o *owner, r *Range) (offset int64, known bool) {
	newest := o.Began
	if o.current != nil {
		newest = o.current.Began
	}
	for i := range a.lookups {
		e := &a.lookups[i]
		at, result := e.Last, e.End
		if at.After(r.Began) {
			at, result = e.Began, e.First
		}
		isOwn := e.Group == o.Group && e.Client == o.Client
		if isOwn && !newest.After(at) && r.Began.After(at) {
			newest = at
			offset, known = result, true
		}
	}
	return offset, known
}

// byCommits gives a range without a group to the group for which its client has committed, if no other range explains
// that commit. This finds consumers that neither join nor look up an offset, or did so before the history began.
func (a *attribution) byCommits() {
	claims := map[*Range]*logread.FetchEntry{} // nil if several groups claim it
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
		if len(explaining) != 1 || explaining[0].Group != "" {
			continue
		}
		if other, claimed := claims[explaining[0]]; claimed && (other == nil || other.Group != c.Group) {
			c = nil
		}
		claims[explaining[0]] = c
	}
	for r, c := range claims {
		if c != nil {
			r.Group, r.Member = c.Group, c.Member
			r.Candidates = nil
		}
	}
}

// explains reports whether r was sent the record before the newest offset that its client id has committed in c.
func (r *Range) explains(c *logread.FetchEntry) bool {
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
	byTime := func(x, y logread.FetchEntry) int { return x.Last.Compare(y.Last) }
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
	for _, reader := range all {
		if reader.Group != "" && !reader.IsShare() {
			reader.Possible = a.possible(reader, owners[reader.Group], complete)
		}
	}
	return slices.SortedFunc(maps.Values(all), func(x, y *Reader) int {
		return cmp.Or(cmp.Compare(x.Client, y.Client), cmp.Compare(x.Group, y.Group))
	})
}

// possible returns the ranges that are not attributed to a group with the given owners, but may be its own.
func (a *attribution) possible(group *Reader, owners []*owner, complete bool) (found []*Range) {
	// Without an owner that fetches, the group may commit with one client id and fetch with another.
	traced := complete && slices.ContainsFunc(owners, func(o *owner) bool { return o.Member != "" || o.current != nil })
	clients, outsiders := map[string]bool{}, a.outsiders(group.Group)
	for _, r := range group.Ranges {
		clients[r.Client] = true
	}
	idle := slices.DeleteFunc(slices.Clone(owners), func(o *owner) bool { return o.current != nil || o.Member == "" })
	for _, r := range a.ranges {
		if r.Share || r.Group == group.Group {
			continue
		}
		// A member that seems not to fetch may use a connection that another consumer or group has used before.
		isAvailable := r.Group == "" || len(group.Ranges) == 0
		shared := isAvailable && slices.ContainsFunc(idle, func(o *owner) bool {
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
