package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

const (
	shorterHeartbeats  = "keep heartbeat.interval.ms below a third of session.timeout.ms"
	unlessUnsubscribed = "unless the program unsubscribes by itself, " + pollSooner
	stayedConnected    = ", but stayed connected"
)

// repeatedRemovals finds a running consumer that loses its place again and again. That needs no loop: it may be idle, or
// commit a little each time. A program that restarts has a new connection each time, and is not counted.
func repeatedRemovals(f *facts) finding {
	if f.loop != nil {
		return finding{}
	}
	for _, e := range slices.Backward(f.recent(f.removals, 0)) {
		same := f.removalsOnConnection(e)
		if len(same) < 2 || f.history.DismissalOf(e) != nil {
			continue
		}
		verb := "left the group"
		if e.Action == event.Expire {
			verb = "timed out"
		}
		period := Seconds(time.Duration(e.At - same[0].At))
		return finding{
			text:   fmt.Sprintf("%s %s %d times in %s, and is still connected", e.Who(), verb, len(same), period),
			do:     f.stayInGroup(e),
			remark: e.Action == event.Leave, // a program may unsubscribe on purpose
		}
	}
	return finding{}
}

// removalsOnConnection returns the removals with e's action, up to e, of the members that got partitions on the same
// connection as e's member. It returns nil if that connection is closed or not known.
func (f *facts) removalsOnConnection(e *history.Event) (same []*history.Event) {
	i := slices.IndexFunc(f.assignments, func(a fetching.Entry) bool { return a.Member == e.Member && a.Closed == 0 })
	if i < 0 {
		return nil
	}
	own, members := f.assignments[i], map[string]bool{}
	for _, a := range f.assignments {
		if a.Node == own.Node && a.Conn == own.Conn {
			members[a.Member] = true
		}
	}
	for _, removal := range f.removals {
		if members[removal.Member] && removal.Action == e.Action && removal.At <= e.At && f.history.DismissalOf(removal) == nil {
			same = append(same, removal)
		}
	}
	return same
}

// removalFailure returns the failure of a consumer that has left or timed out after it was sent r.
func (f *facts) removalFailure(r *readers.Range, ending readers.Ending) Failure {
	removal, sent := ending.Removal, r.SentAt(r.First).From
	switch ending.Kind {
	case readers.TooSlow:
		return SlowFailure(removal, sent)
	case readers.Dismissed:
		hit := f.history.DismissalOf(removal)
		return Failure{injected, fmt.Sprintf("fault rule %s removed %s from the group", hit.Rule, removal.Who()), "", hit}
	case readers.TimedOut:
		return Failure{tooSlow, removalText(removal, sent) + stayedConnected, f.stayInGroup(removal), removal}
	}
	return Failure{restarts, removalText(removal, sent), setAside + commitNext, removal}
}

// SlowFailure describes the leave of a member whose ending is readers.TooSlow. sent is the time of a delivery, in Unix nanoseconds.
func SlowFailure(leave *history.Event, sent int64) Failure {
	if readers.ReportsPollTimeout(leave.Event) {
		return Failure{tooSlow, removalText(leave, sent), pollSooner, leave}
	}
	return Failure{tooSlow, removalText(leave, sent) + stayedConnected, unlessUnsubscribed, leave}
}

func removalText(removal *history.Event, sent int64) string {
	after := Seconds(time.Duration(max(removal.At-sent, 0)))
	if removal.Action == event.Expire {
		return fmt.Sprintf("%s timed out %s after a delivery", removal.Who(), after)
	}
	return fmt.Sprintf("%s left the group %s after a delivery%s", removal.Who(), after, reasonText(removal))
}

// stayInGroup returns the advice for a consumer that kept running after its removal.
func (f *facts) stayInGroup(removal *history.Event) string {
	if readers.ReportsPollTimeout(removal.Event) {
		return pollSooner
	}
	if removal.Action == event.Leave {
		return unlessUnsubscribed
	}
	do := "if the work blocks the heartbeats, send them during the work or raise " + sessionSettings[f.Type] + "; otherwise " + pollSooner
	if f.Type != progress.Classic { // the broker sets the interval
		return do
	}
	if !f.isBehind() { // without records, slow work is the less likely cause
		return shorterHeartbeats + ". Also, " + do
	}
	return do + ". In any case, " + shorterHeartbeats
}
