package account

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/broker/internal/readers"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

const stillConnected, left = "is still connected", "left"

// membersText returns how the members of a group have ended, in order, or "" if that is not known.
func (p *period) membersText(r *reading) string {
	if r.group == "" {
		return ""
	}
	endings := p.endingsOf(r)
	switch {
	case len(endings) == 0:
		return ""
	case len(endings) == 1:
		return endings[0]
	}
	var counts tally
	for _, ending := range endings {
		counts.add(ending, 1)
	}
	phrases := counts.phrases(func(ending string, n int64) string {
		switch {
		case ending == left: // "2 left" could mean that they remain
			ending = "left the group"
		case n > 1 && ending == stillConnected:
			ending = "are still connected"
		}
		return fmt.Sprint(n, " ", ending)
	})
	return fmt.Sprintf("had %s: %s", protocol.Count(len(endings), "member"), list(phrases))
}

// endingsOf returns the ending of each member that has fetched or left in the period, in the order in which they began.
func (p *period) endingsOf(r *reading) (endings []string) {
	slices.SortStableFunc(r.ranges, func(a, b *readers.Range) int { return a.Began.Compare(b.Began) })
	var members []string
	last := map[string]*readers.Range{}
	for _, one := range r.ranges {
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
		endings = append(endings, endingText(ending))
	}
	return endings
}

func endingText(e readers.Ending) string {
	switch e.Kind {
	case readers.CleanStop:
		if e.Removal != nil && e.Removal.Action == event.Leave {
			return left
		}
		return "closed without leaving"
	case readers.Disconnected:
		return "disconnected without leaving"
	case readers.TimedOut:
		return "timed out"
	case readers.TooSlow:
		return "left while the program kept running"
	case readers.Rebalanced, readers.Replaced:
		return "gave up partitions"
	}
	return stillConnected
}
