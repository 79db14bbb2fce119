package account

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// The endings that have another form in a count.
const (
	stillConnected = "is still connected"
	stillJoining   = "is still joining"
	left           = "left"
	mayHaveLeft    = "disconnected (it is not known whether it left)"
)

var plurals = map[string]string{
	stillConnected: "are still connected",
	stillJoining:   "are still joining",
	mayHaveLeft:    "disconnected (it is not known whether they left)",
}

// membersText returns how the members of a group have ended, in order, or "" if that is not known.
func (p *period) membersText(r *reading) string {
	switch len(r.endings) {
	case 0:
		return ""
	case 1:
		return r.endings[0]
	}
	var counts tally
	for _, ending := range r.endings {
		counts.add(ending, 1)
	}
	phrases := counts.phrases(func(ending string, n int64) string {
		switch {
		case ending == left: // "2 left" could mean that they remain
			ending = "left the group"
		case n > 1:
			ending = cmp.Or(plurals[ending], ending)
		}
		return fmt.Sprint(n, " ", ending)
	})
	return fmt.Sprintf("had %s: %s", counted(int64(len(r.endings)), "member", p.hasChanges), list(phrases))
}

// addEndings adds to r the ending of each member that has fetched or left in the period, in the order in which they began.
// The other members that the group has now follow.
func (p *period) addEndings(r *reading) {
	slices.SortStableFunc(r.ranges, func(a, b *readers.Range) int { return a.Began.Compare(b.Began) })
	var members []string
	last := map[string]*readers.Range{}
	for _, one := range r.ranges {
		if removal := one.Ending.Removal; removal != nil && removal.At < p.from { // a range goes on if its consumer joins again
			continue
		}
		if last[one.Member] == nil && one.Member != "" {
			members = append(members, one.Member)
		}
		if last[one.Member] == nil || one.Last.After(last[one.Member].Last) {
			last[one.Member] = one
		}
	}
	removals := map[string]*history.Event{}
	for _, e := range inPeriod(p, p.History.Group(r.group).Removals) {
		// A member that has timed out without a fetch may be one of an earlier time, unless no fetch is known.
		isOwn := e.Action == event.Leave || p.from == 0
		if last[e.Member] == nil && removals[e.Member] == nil && isOwn {
			members = append(members, e.Member)
			r.mention(e.At)
		}
		removals[e.Member] = e
	}
	for _, member := range members {
		var ending readers.Ending
		if last[member] != nil {
			ending = last[member].Ending
		}
		if ending.Removal == nil && removals[member] != nil { // it had lost its partitions before, or had none
			ending = readers.EndingOf(p.History, removals[member])
		}
		r.endings = append(r.endings, p.endingText(ending))
	}
	for _, m := range p.Members[r.group] {
		if last[m.ID] == nil && removals[m.ID] == nil {
			r.endings = append(r.endings, p.stateText(m))
		}
	}
	r.endings = withoutEmpty(r.endings...)
}

// stateText returns the state of a member without a known fetch in the period, or "" if it may be one of an earlier time.
func (p *period) stateText(m Member) string {
	switch {
	case m.IsJoining:
		return stillJoining
	case !m.IsClosed:
		return stillConnected
	case p.from == 0:
		return "disconnected without leaving"
	}
	return ""
}

func (p *period) endingText(e readers.Ending) string {
	hasOnlyClosed := e.Removal == nil && (e.Kind == readers.CleanStop || e.Kind == readers.Disconnected)
	if hasOnlyClosed && (e.MayHaveLeft || p.Partial) {
		return mayHaveLeft
	}
	switch e.Kind {
	case readers.CleanStop:
		if e.Removal != nil && e.Removal.Action == event.Leave {
			return left
		}
		return "closed without leaving"
	case readers.Disconnected:
		return "disconnected without leaving"
	case readers.Dismissed:
		return "got UNKNOWN_MEMBER_ID from a fault rule"
	case readers.TimedOut:
		return "timed out"
	case readers.TooSlow:
		if e.Removal != nil && readers.ReportsPollTimeout(e.Removal.Event) {
			return "did not poll in time"
		}
		return "left while the program kept running"
	case readers.Rebalanced, readers.Replaced:
		return "gave up partitions"
	}
	return stillConnected
}
