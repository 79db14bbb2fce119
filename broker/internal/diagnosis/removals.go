package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/internal/fetching"
	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/broker/internal/progress"
	"github.com/oncelog/oncelog/protocol/event"
)

const shorterHeartbeats = "keep heartbeat.interval.ms below a third of session.timeout.ms"

// repeatedRemovals finds a running consumer that loses its place again and again. That needs no loop: it may be idle, or
// commit a little each time. A program that restarts has a new connection each time, and is not counted.
func repeatedRemovals(f *facts) finding {
	if f.loop != nil {
		return finding{}
	}
	for _, e := range slices.Backward(f.recent(f.removals, 0)) {
		same := f.removalsOnConnection(e)
		if len(same) < 2 {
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
		if members[removal.Member] && removal.Action == e.Action && removal.At <= e.At {
			same = append(same, removal)
		}
	}
	return same
}

// stayInGroup returns the advice for a consumer that kept running after its removal.
func (f *facts) stayInGroup(removal *history.Event) string {
	if removal.Action == event.Leave {
		return "unless the program unsubscribes by itself, " + pollSooner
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
