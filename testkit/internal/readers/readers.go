// Package readers finds out which group was sent which offsets of a partition. It is a pure function of the brokers'
// history of fetches and of their events. A Fetch names no group, so it is inferred; decision 0512 has the reasons.
//
//	owners.go     who had the partition, and when
//	fit.go        how well a range of fetches fits an owner
//	attribute.go  which owner a range belongs to
//	starts.go     what that owner did before the range began
//	endings.go    how the reading of each range has ended
//	readers.go    the result: what each reader was sent, sent again, or skipped
package readers

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// reconnectTime is how soon a running client replaces a connection that it has closed.
const reconnectTime = time.Second

// A Range holds the consecutive fetches of one connection in one leader epoch. Its Group and Member are set if they are known.
type Range struct {
	fetching.Entry
	Share      bool     // of a share group
	Candidates []string // the groups that it may belong to, if Group is not known
	Reassigned bool     // its member was assigned the partition anew since its previous range
	// LookedUp is true if the client requested its group's committed offset before it began. GroupOffset is the result.
	LookedUp    bool
	GroupOffset int64
	Ending      Ending // of this range or, if its consumer has only continued it elsewhere, of the last range that does so

	lookup fetching.Entry // its Began is when the client requested GroupOffset
	owner  *owner         // nil if it is not known
	origin *Range         // nil if it continues no other range
	next   *Range         // the following one of its consumer; nil if none is known
}

// Origin returns the range with which r's consumer began to read, or last sought. That is r, unless r only continues another
// range on a new connection or with a new leader.
func (r *Range) Origin() *Range { return cmp.Or(r.origin, r) }

// SameConnection reports whether r and o were fetched on one connection.
func (r *Range) SameConnection(o *Range) bool { return r.Node == o.Node && r.Conn == o.Conn }

// Replaces reports whether r began just as the connection of o was closed. A client can cancel a waiting fetch only by
// closing its connection, as franz-go does for a seek.
func (r *Range) Replaces(o *Range) bool {
	return o.Closed != 0 && r.Began.After(o.Last) && time.Duration(r.Began.At-o.Closed).Abs() < reconnectTime
}

// WasShutDown reports whether the client has ended its fetch session and then its connection, which one that is killed cannot do.
// Not all clients use sessions, so false shows nothing.
func (r *Range) WasShutDown() bool { return r.SessionEnded && r.Closed != 0 }

// IsRetryTopic reports whether topic is named like one whose consumer waits until each record is due.
func IsRetryTopic(topic string) bool { return strings.Contains(strings.ToLower(topic), "retry") }

// A Reader is a group or, if Group is empty, the connections of one client id that belong to no known group.
type Reader struct {
	Group, Client string
	Ranges        []*Range // oldest first
	Possible      []*Range // those that may be the group's too
	Committed     int64    // the group's newest known offset; -1 if there is none
}

// Of returns the readers of a partition: groups by name, then other clients by id. h may be empty. now is when
// the fetches were read.
func Of(fetches *fetching.TopicHistory, topic string, partition int32, h *history.History, now time.Time) []*Reader {
	a := attribute(fetches, topic, partition, h)
	a.describeStarts()
	a.describeEndings(h, now.UnixNano())
	return a.readers(fetches.Missing == "")
}

// Assuming returns the ranges of a group, oldest first, on the assumption that no other group with its client id goes back behind its
// committed offset. A range that several groups fit is then this group's if all others had committed past its start.
func Assuming(group string, fetches *fetching.TopicHistory, topic string, partition int32, h *history.History, now time.Time) []*Range {
	a := attribute(fetches, topic, partition, h)
	a.byElimination(group)
	a.byConnections()
	a.describeStarts()
	a.describeEndings(h, now.UnixNano())
	return slices.DeleteFunc(a.ranges, func(r *Range) bool { return r.Group != group })
}

// attribute returns the ranges of a partition, with their groups as far as these are known.
func attribute(fetches *fetching.TopicHistory, topic string, partition int32, h *history.History) *attribution {
	p := fetches.Partition(partition)
	a := &attribution{commits: p.Commits, owners: findOwners(p.Assignments, p.Lookups, h)}
	a.writes = h.Partition(history.PartitionID{Topic: topic, Partition: partition}).Batches
	for _, e := range slices.Concat(shareStarts(topic, partition, h), p.Ranges) {
		a.ranges = append(a.ranges, &Range{Entry: e, Share: e.Group != ""})
	}
	slices.SortStableFunc(a.ranges, byBeginning)
	a.byOwners()
	a.byCommits()
	a.byConnections()
	return a
}

// shareStarts returns an empty range for each offset at which a share group began. A ShareFetch has no offset.
func shareStarts(topic string, partition int32, h *history.History) (starts []fetching.Entry) {
	for _, e := range h.Partition(history.PartitionID{Topic: topic, Partition: partition}).ShareStarts {
		start := fetching.Entry{Node: e.Node, Conn: -1, Group: e.Group, First: e.Offset, End: e.Offset}
		start.Began.At, start.Last.At = e.At, e.At
		starts = append(starts, start)
	}
	return starts
}

// IsShare reports whether the reader is a share group.
func (r *Reader) IsShare() bool { return len(r.Ranges) > 0 && r.Ranges[0].Share }

// Containing returns the ranges that include offset, in the order in which they sent it.
func Containing(ranges []*Range, offset int64) (found []*Range) {
	for _, r := range ranges {
		if r.Contains(offset) {
			found = append(found, r)
		}
	}
	slices.SortStableFunc(found, func(a, b *Range) int { return cmp.Compare(a.SentAt(offset).From, b.SentAt(offset).From) })
	return found
}

// A Finding holds the offsets from First up to End, which the range After has repeated or skipped.
type Finding struct {
	First, End int64
	// Before is the range that was sent First before, or that ends at the skipped offsets. It is nil if the reader began
	// after them.
	Before, After *Range
}

// As returns a copy of f whose ranges are assumed to belong to a group.
func (f Finding) As(group string) Finding {
	f.Before, f.After = new(*f.Before), new(*f.After)
	f.Before.Group, f.After.Group = group, group
	f.Before.Candidates = []string{group}
	return f
}

// WasCommittedBy reports whether commit shows that the group had an offset past f.First before f.After began.
func (f Finding) WasCommittedBy(commit fetching.Entry) bool {
	isBetween := commit.Last.After(f.Before.Began) && f.After.Began.After(commit.Last)
	return isBetween && commit.Group == f.After.Group && commit.End > f.First
}

// AtLookup returns a copy of f whose later range begins when its consumer looked up the group's offset, if it did. What is committed
// after that cannot change where the consumer begins.
func (f Finding) AtLookup() Finding {
	if f.After.LookedUp {
		f.After = new(*f.After)
		f.After.Began = f.After.lookup.Began
	}
	return f
}

// Repeats returns the offsets that a group was sent again. Without a group, only repeats on one connection count,
// because other connections may be those of other programs.
func (r *Reader) Repeats() (found []Finding) {
	for i, after := range r.Ranges {
		var overlaps []Finding
		for _, before := range slices.Backward(r.Ranges[:i]) {
			first, end := max(before.First, after.First), min(before.End, after.End)
			if first >= end || r.Group == "" && !before.SameConnection(after) {
				continue
			}
			overlaps = append(overlaps, Finding{first, end, before, after})
			if first == after.First && end == after.End {
				break
			}
		}
		slices.SortStableFunc(overlaps, func(a, b Finding) int { return cmp.Compare(a.First, b.First) })
		for j, o := range overlaps {
			if last := len(found) - 1; j > 0 && o.First <= found[last].End {
				found[last].End = max(found[last].End, o.End)
			} else {
				found = append(found, o)
			}
		}
	}
	return found
}

// Skips returns the offsets that the reader has passed, and was not sent. The history must be complete. Without a
// group, only jumps on one connection count.
//
// A skip shows only when the reader has fetched a later offset, and can include markers and aborted
// records.
func (r *Reader) Skips() (found []Finding) {
	if len(r.Ranges) == 0 {
		return nil
	}
	all := slices.Concat(r.Ranges, r.Possible)
	slices.SortStableFunc(all, func(a, b *Range) int { return cmp.Compare(a.First, b.First) })
	position, covered := r.Position(), r.Ranges[0].LogStart
	var before *Range
	for _, after := range all {
		isOneReader := r.Group != "" || before != nil && before.SameConnection(after)
		mayBeMember := r.Group == "" && len(after.Candidates) > 0 // other members may have had the partition in between
		if jumps := covered < after.First && after.First <= position; jumps && isOneReader && !mayBeMember {
			found = append(found, Finding{covered, after.First, before, after})
		}
		if after.End >= covered {
			covered, before = after.End, after
		}
	}
	return found
}

// Passed returns the offsets that a group was sent, and was not sent again although its next consumer found no committed offset.
// A consumer that seeks before it is sent anything keeps its offsets elsewhere.
//
// The program may still have processed them.
func (r *Reader) Passed() (found []Finding) {
	for i := 1; i < len(r.Ranges); i++ {
		before, after := r.Ranges[i-1], r.Ranges[i]
		beganAnew := after.LookedUp && after.GroupOffset < 0 && (after.Reassigned || after.owner != before.owner)
		hasOwnOffsets := after.First == after.End && after.next != nil && !after.next.LookedUp && after.next.First != after.End
		first, end := before.Origin().First, min(before.End, after.First)
		if !beganAnew || hasOwnOffsets || first >= end {
			continue
		}
		if later := slices.Concat(r.Ranges[i:], r.Possible); len(Containing(later, first)) == 0 {
			found = append(found, Finding{first, end, before.Origin(), after})
		}
	}
	return found
}

// Position returns the offset at which the reader continues, or -1 if it has never fetched.
func (r *Reader) Position() int64 {
	switch {
	case len(r.Ranges) == 0:
		return -1
	case r.IsShare(): // redeliveries lie before it, but a reset moves it back
		position := int64(0)
		for _, one := range r.Ranges {
			if one.End > position || one.First == one.End {
				position = one.End
			}
		}
		return position
	}
	return slices.MaxFunc(r.Ranges, func(a, b *Range) int { return a.Last.Compare(b.Last) }).End
}
