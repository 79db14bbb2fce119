package history

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Group holds what happened in a consumer group or a share group.
type Group struct {
	Changes    []*Event // of its state if From differs from State, and otherwise of a member
	Removals   []*Event // of members: Action is event.Leave or event.Expire
	Rebalances []*Event // it ceased to be stable
	Commits    map[PartitionID][]*Commit
	Rejections []*Rejection

	DroppedCommits []*Event // on their way to the broker, without an error

	commits []*Commit // of all partitions
	later   laterCommits
}

// A Commit is an offset that was stored for a group.
type Commit struct {
	*Event
	Transaction *Transaction // nil if it has none
}

// TookEffect reports whether c belongs to no transaction, or to a committed one.
func (c *Commit) TookEffect() bool { return c.Transaction == nil || c.Transaction.Committed }

// IsCommit reports whether e belongs to a request that commits offsets, in a transaction or outside of one.
func (e *Event) IsCommit() bool {
	return e.API == kmsg.OffsetCommit.Int16() || e.API == kmsg.TxnOffsetCommit.Int16()
}

// StoredLate returns the first offset that the broker has stored although the commit r had timed out, or nil.
func (r *Rejection) StoredLate() *Event {
	if r.Request == nil || r.Kind != event.Refused {
		return nil
	}
	return First(r.Request.Events, func(e *Event) bool { return e.timeout().Is(r.Event) })
}

// timeout returns the error that the client got for a commit that was stored too late. It is nil for all other events.
func (e *Event) timeout() *Event {
	if e.Kind != event.Commit || e.Request == nil {
		return nil
	}
	return First(e.Request.refusals, func(r *Event) bool { return r.Err() == kerr.RequestTimedOut })
}

// Group returns what happened in a group. It is never nil.
func (h *History) Group(name string) *Group {
	g := entry(h.groups, name)
	if g.Commits == nil {
		g.Commits = map[PartitionID][]*Commit{}
	}
	return g.from(h.first)
}

// RebalanceDuring returns the newest start of a rebalance between two times, or nil. With KIP-848, one can follow another without the
// group becoming stable in between. A new target assignment then shows it, or a member that begins to reconcile.
func (g *Group) RebalanceDuring(from, to int64) *Event {
	if start := Newest(During(g.Rebalances, from, to)); start != nil {
		return start
	}
	return Last(During(g.Changes, from, to), func(e *Event) bool { return e.State == "Reconciling" && e.Action == "" })
}

// IsCommitAfter reports whether the broker has rejected the commit r because its member was removed in the event removal.
func (r *Rejection) IsCommitAfter(removal *Event) bool {
	// librdkafka forgets its member id when it leaves, but keeps its generation.
	isOwn := r.Member == removal.Member || r.Member == "" && r.Client == removal.Client && r.Generation == removal.Generation
	return r.IsCommit() && isOwn && r.Group == removal.Group && r.Err() == kerr.UnknownMemberID && !r.Injected && r.After(removal)
}

// ExpiredLockBefore returns the newest event before e in which a lock of e's client on records of a share group expired, or nil.
func (h *History) ExpiredLockBefore(e *Event) (newest *Event) {
	for _, p := range h.partitions {
		expired := Last(Before(p.Deliveries, e), func(o *Event) bool { return o.Client == e.Client && o.Action == event.Expire })
		if expired.After(newest) {
			newest = expired
		}
	}
	return newest
}

func (h *History) findGroups() {
	for e := range h.all {
		switch e.Kind {
		case event.Group:
			g := h.Group(e.Group)
			g.Changes = append(g.Changes, e)
			if e.Action != "" {
				g.Removals = append(g.Removals, e)
			}
			if e.From == "Stable" && e.State != e.From {
				g.Rebalances = append(g.Rebalances, e)
			}
		case event.Fault:
			if e.API == kmsg.OffsetCommit.Int16() && e.Forwarded == event.Dropped && e.Code == 0 {
				g := h.Group(e.Group)
				g.DroppedCommits = append(g.DroppedCommits, e)
			}
		case event.Commit:
			c, id := &Commit{Event: e}, e.PartitionID()
			g, p := h.Group(e.Group), h.Partition(id)
			g.Commits[id], p.Commits = append(g.Commits[id], c), append(p.Commits, c)
			g.commits = append(g.commits, c)
		}
	}
}

// LastStepBack returns the newest of the commits of one group and partition that took effect and lowered the offset, and the one
// before it. Both are nil if there is none.
func LastStepBack(commits []*Commit) (from, to *Commit) {
	var previous *Commit
	for _, c := range commits {
		if !c.TookEffect() {
			continue
		}
		if previous != nil && 0 <= c.Offset && c.Offset < previous.Offset {
			from, to = previous, c
		}
		previous = c
	}
	return from, to
}
