package readers

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

const (
	// NoticeTime is how long, in nanoseconds, a member can take to notice a rebalance: a heartbeat interval, and its current work.
	NoticeTime = int64(10 * time.Second)
	// closeTime is how long a consumer that stops takes from its last work to leaving, and from leaving to closing its connections.
	closeTime = int64(time.Second)
)

// An EndingKind is a way in which a consumer ceases to read a partition at consecutive offsets.
type EndingKind int

// The kinds of endings.
const (
	Running      EndingKind = iota // nothing shows an end
	CleanStop                      // its program has left the group, or has closed the consumer
	Disconnected                   // as in a crash. Without fetch sessions, the clean stop of a consumer that never leaves looks the same.
	TimedOut                       // the group has removed it, but it stayed connected
	TooSlow                        // it has left with a poll timeout, or has left without a sign of work and stayed connected
	Dismissed                      // a fault rule has removed it from the group
	Rebalanced                     // it was assigned the partition anew, or another member was
	Sought                         // it went on at another offset
	Refetched                      // it repeated its last fetch on a new connection, so it may not have got the response
	Replaced                       // another member got the partition, and the events do not show why
)

var endingNames = [...]string{
	Running: "running", CleanStop: "clean stop", Disconnected: "disconnected", TimedOut: "timed out", TooSlow: "too slow",
	Dismissed: "dismissed", Rebalanced: "rebalanced", Sought: "sought", Refetched: "refetched", Replaced: "replaced",
}

func (k EndingKind) String() string { return endingNames[k] }

// An Ending is how a consumer's reading has ended, and the events that show it.
type Ending struct {
	Kind EndingKind
	// Removal is the event in which the member left or timed out, or a static member took its place. It is nil if there is none.
	Removal *history.Event
	// Rebalance is the start of the rebalance if Kind is Rebalanced. It is nil if that is not known.
	Rebalance *history.Event
	// MayHaveLeft is true if a member has closed its connections, and the event in which it left before that could be gone.
	// Disconnected is then no sign of a crash.
	MayHaveLeft bool
}

// IsOrderly reports whether the consumer went on running in its group, or was closed by its program.
func (e Ending) IsOrderly() bool {
	return slices.Contains([]EndingKind{CleanStop, Rebalanced, Sought, Refetched}, e.Kind)
}

// Ending returns the last ending of the consumer of f.Before before f.After began.
func (f Finding) Ending() Ending {
	r := f.Before
	for r.next != nil && f.After.Began.After(r.next.Began) {
		r = r.next
	}
	if removal := r.Ending.Removal; removal != nil && removal.At > f.After.Began.At {
		return Ending{}
	}
	return r.Ending
}

// ReportsPollTimeout reports whether a member has left in e with the reason that its program did not poll in time.
// Only some clients give a reason.
func ReportsPollTimeout(e *event.Event) bool {
	return e.Action == event.Leave && strings.Contains(e.ClientReason, "poll")
}

// EndingOf returns the ending that the events alone show for the removal of a member. The Ending of a range is more precise,
// because it also uses the connections. Without them, any timeout is TimedOut.
func EndingOf(h *history.History, removal *history.Event) Ending {
	if removal.Action == event.Expire {
		return Ending{Kind: TimedOut, Removal: removal}
	}
	return Ending{Kind: kindOfLeave(h, removal, conduct{}), Removal: removal}
}

// conduct holds what the fetches show of a member around its removal.
type conduct struct {
	hadJustBegun    bool // to read, or had just sought
	stayedConnected bool
}

// kindOfLeave distinguishes a program that stops, a client that leaves because its program does not poll, and a rule that leaves
// in the member's name.
//
// A slow member that has just committed looks like one that has stopped cleanly.
func kindOfLeave(h *history.History, leave *history.Event, c conduct) EndingKind {
	switch g := h.Group(leave.Group); {
	case h.DismissalOf(leave) != nil:
		return Dismissed
	case ReportsPollTimeout(leave.Event):
		return TooSlow
	case c.hadJustBegun, hadJustCommitted(g, leave):
		return CleanStop
	case c.stayedConnected, commitsLater(g, leave):
		return TooSlow
	}
	return CleanStop
}

// hadJustCommitted reports whether the member committed a new offset just before it left. An unchanged offset is no sign of work,
// because a timer also commits it while the program is blocked.
func hadJustCommitted(g *history.Group, leave *history.Event) bool {
	for _, commits := range g.Commits {
		for _, c := range history.During(commits, leave.At-closeTime, leave.At) {
			previous := history.Newest(history.Before(commits, c.Event))
			if c.Member == leave.Member && (previous == nil || previous.Offset != c.Offset) {
				return true
			}
		}
	}
	return false
}

// commitsLater reports whether the member tried to commit well after it had left.
func commitsLater(g *history.Group, leave *history.Event) bool {
	later := history.During(g.Rejections, leave.At+closeTime, math.MaxInt64)
	return slices.ContainsFunc(later, func(r *history.Rejection) bool { return r.IsCommitAfter(leave) })
}

// An aftermath holds what followed a range.
type aftermath struct {
	history  *history.History
	group    *history.Group
	now      int64
	handOver int64 // when another member got the partition; math.MaxInt64 if none did
	isReused bool  // a later range has the same connection
}

// describeEndings sets the Ending of each range.
func (a *attribution) describeEndings(h *history.History, now int64) {
	ofConnection, ofMember, ofGroup := map[[2]int64]*Range{}, map[string]*Range{}, map[string]*Range{} // the ranges that follow
	continuing := map[*Range]*Range{}                                                                  // by their origin
	for _, r := range slices.Backward(a.ranges) {
		if r.Share && r.Member == "" { // only the offset at which a share group began
			continue
		}
		sameConnection := ofConnection[r.connection()]
		if r.next = ofMember[r.Member]; r.Member == "" {
			r.next = cmp.Or(continuing[r.Origin()], sameConnection)
		}
		r.Ending = r.ending(aftermath{h, h.Group(r.Group), now, r.handOver(ofGroup[r.Group]), sameConnection != nil})
		ofConnection[r.connection()], ofMember[r.Member] = r, r
		ofGroup[r.Group], continuing[r.Origin()] = r, r
	}
}

// handOver returns when the next member got the partition of r, or math.MaxInt64. following is the group's next range, or nil.
func (r *Range) handOver(following *Range) int64 {
	switch {
	case r.Share || r.Member == "":
	case r.owner != nil && r.owner.successor != nil:
		return r.owner.successor.Began.At
	case r.owner == nil && following != nil && following.Member != r.Member: // the history lacks the assignments
		return following.Began.At
	}
	return math.MaxInt64
}

// ending returns the Ending of r. That of r.next must be set.
func (r *Range) ending(after aftermath) Ending {
	next, until := r.next, after.handOver
	if next != nil {
		until = min(until, next.Began.At)
	}
	removal := r.removalUntil(after.group, until)
	isSameTerm := next != nil && next.owner == r.owner
	switch {
	case next != nil && next.Origin() == r.Origin(), next != nil && r.Share && removal == nil:
		return next.Ending
	case removal != nil && (!isSameTerm || next.LookedUp): // or else it has not noticed its removal yet
		return Ending{Kind: r.kindOfRemoval(removal, after), Removal: removal}
	case next != nil && next.Began.At <= after.handOver && !next.Reassigned:
		return Ending{Kind: r.kindOfJump()}
	case until == math.MaxInt64:
		return r.endingWithoutRemoval(after.history, until, Running)
	}
	rebalance := after.group.RebalanceDuring(r.Origin().Began.At-NoticeTime, until)
	if rebalance == nil && next == nil { // the event of a timeout may be missing too
		return r.endingWithoutRemoval(after.history, until, Replaced)
	}
	return Ending{Kind: Rebalanced, Rebalance: rebalance}
}

// endingWithoutRemoval is like kindOfClose, for a consumer that no event shows to be removed.
func (r *Range) endingWithoutRemoval(h *history.History, until int64, ifConnected EndingKind) Ending {
	kind := r.kindOfClose(until, ifConnected)
	hasClosed := kind != ifConnected && r.Member != ""
	return Ending{Kind: kind, MayHaveLeft: hasClosed && !h.CoversChangesSince(time.Unix(0, r.Origin().Began.At))}
}

// removalUntil returns the first event in which the member of r was removed or replaced since it got the partition, or nil.
func (r *Range) removalUntil(g *history.Group, until int64) *history.Event {
	if r.Member == "" {
		return nil
	}
	from := r.Origin().Began.At
	if r.owner != nil {
		from = r.owner.Began.At
	}
	return history.First(history.During(g.Changes, from, until), func(e *history.Event) bool {
		return e.Replaces == r.Member || e.Member == r.Member && e.Action != ""
	})
}

func (r *Range) kindOfRemoval(removal *history.Event, after aftermath) EndingKind {
	staysOpen := func(closed int64) bool { return cmp.Or(closed, after.now)-removal.At > closeTime }
	stayedConnected := after.isReused || staysOpen(r.Closed)
	switch {
	case removal.Action == event.Leave:
		return kindOfLeave(after.history, removal, conduct{removal.At-r.Origin().Began.At < closeTime, stayedConnected})
	case r.WasShutDown() && r.Closed <= removal.At: // static members and Kafka Streams do not leave when they are closed
		return CleanStop
	case removal.Action != event.Expire:
		return r.kindOfClose(removal.At+closeTime, Replaced)
	case stayedConnected, r.Closed == 0, staysOpen(r.coordinatorClosed()):
		return TimedOut
	}
	return Disconnected
}

// kindOfJump returns the ending of r if its consumer has kept the partition, and r.next begins at another offset.
func (r *Range) kindOfJump() EndingKind {
	if isUnconfirmed := r.Position <= r.next.First && r.next.First <= r.End; isUnconfirmed && !r.SameConnection(r.next) {
		return Refetched
	}
	return Sought
}

// kindOfClose returns the ending of a consumer that has closed its connections by the time until, and otherwise ifConnected.
//
// A static member does not leave when it is closed, so it can look like one that has crashed.
func (r *Range) kindOfClose(until int64, ifConnected EndingKind) EndingKind {
	isClosed := func(closed int64) bool { return closed != 0 && closed <= until }
	switch {
	case !isClosed(r.Closed) || !isClosed(r.coordinatorClosed()):
		return ifConnected
	case r.WasShutDown():
		return CleanStop
	}
	return Disconnected
}

// coordinatorClosed returns when the member of r closed the connection on which it was last assigned the partition, or 0 if that is
// open. A client can close the connection of its fetches and go on running. If there is no such member, it returns r.Closed.
func (r *Range) coordinatorClosed() int64 {
	if r.owner == nil || r.owner.Member == "" {
		return r.Closed
	}
	return r.owner.coordinatorClosed()
}
