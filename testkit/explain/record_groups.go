package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/snapshot"
)

// A groupReading describes a group's progress relative to a record.
type groupReading struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// State is "past" if the group's offset is after the record, which does not prove that it was processed. Events can
	// refine this: "passed" if a member has moved it there from before the record, "began_past" if its first known commit
	// was already there, and "set" if a client outside the group has put it there. It is "before" if the offset is not
	// after the record, "rewound" if it was after it earlier, "none" without an offset in the partition, or "unknown".
	// Share groups also have "skipped" if they began after the record, and the states of Delivered.
	State     string `json:"state"`
	Committed int64  `json:"committed"` // its offset in the partition; -1 if there is none
	Members   int    `json:"members"`   // -1 if it is not known
	Text      string `json:"text"`
	Do        string `json:"do,omitempty"`
}

// A position is a group's offset in the record's partition.
type position struct {
	snapshot.Offset
	group *snapshot.GroupOverview
	end   int64 // of the log when the offset was fetched; -1 if it is not known
}

func (h *historian) groups() []groupReading {
	sharings := map[string]*sharing{}
	for _, s := range h.sharings(h.offset) {
		sharings[s.group] = s
	}
	all := []groupReading{}
	for i := range h.overview.Groups {
		g := &h.overview.Groups[i]
		p := position{snapshot.Offset{Committed: -1, Lag: -1}, g, -1}
		for _, o := range g.Offsets {
			if o.Partition == h.partition {
				p.Offset, p.end = o.Offset, o.End
			}
		}
		n, state := h.part(), "unknown"
		switch {
		case g.Error != "":
			n.addf("Its offsets are not known: %s.", strings.TrimSuffix(g.Error, "."))
		case p.Committed > max(p.end, h.HighWatermark):
			n.addf("Its offset %d is beyond the end of the log, so it does not come from reading this partition.", p.Committed)
		case g.Type == "share":
			state = h.shareState(n, p, cmp.Or(sharings[g.Name], &sharing{group: g.Name, began: -1}))
		case p.Committed > h.offset:
			state = h.past(n, p, h.history.Group(g.Name).Commits[h.id()])
		default:
			state = h.notPast(n, p, h.history.Group(g.Name).Commits[h.id()])
		}
		answer := n.answer()
		all = append(all, groupReading{g.Name, g.Type, state, p.Committed, g.Members, answer.Text, answer.Do})
	}
	return all
}

// past adds sentences to n about a consumer group whose committed offset is after the record, and returns how it got
// there: "passed" (by consuming), "set" (from outside), "began_past", "unknown", or "past" if the events show no more.
func (h *historian) past(n *recordNarrator, p position, commits []*history.Commit) (state string) {
	n.addf("Its committed offset is %d.", p.Committed)
	passed := len(commits) // the first of the newest commits that are all past the record
	for passed > 0 && commits[passed-1].Offset > h.offset {
		passed--
	}
	if passed == len(commits) {
		return "past"
	}
	switch e := commits[passed]; {
	case e.Before(h.write):
		n.addf("It committed an offset after this one before the record was written, so it may have skipped it.")
		return "unknown"
	case e.Generation < 0 && e.TransactionalID == "":
		n.addf("The commit that passed the record, of offset %d, came from the client %s, which is no member of the group: "+
			"a tool that moves offsets, or a consumer that assigns its own partitions.", e.Offset, e.Who())
		return "set"
	case passed == 0 && !h.ranSinceStoring(p.group.Name, e.Event):
		if h.isSentKnown(p) {
			return "began_past"
		}
		n.addf("Its first known commit here, by %s, was already past the record. "+
			"If it began with auto.offset.reset=latest, it has skipped the record.", e.Who())
		return "began_past"
	case (passed == 0 || commits[passed-1].Offset < h.LogStart) && h.isSentKnown(p):
	case passed == 0:
		n.addf("It was running when the record was written, but its first known commit here, by %s, was already past the record.", e.Who())
	case commits[passed-1].Offset < h.LogStart:
		n.addf("The records at its earlier offset %d have been deleted. If that came first, auto.offset.reset may have skipped this record.",
			commits[passed-1].Offset)
	case e.TransactionalID == "": // otherwise the event does not show whether the transaction was committed
		n.addf("Its member %s committed past the record at %s.", e.Who(), timeOf(e.Event.Event))
		return "passed"
	}
	return "past"
}

// isSentKnown reports whether the history of fetches shows if the group was sent the record, which leaves nothing to
// infer from its commits.
func (h *historian) isSentKnown(p position) bool {
	to := h.sent.to(p.group.Name)
	return to.Times > 0 || to.State == "never" || to.State == "not-yet"
}

// ranSinceStoring reports whether a group had its partitions before the record was written, and had no group event from
// then up to until.
func (h *historian) ranSinceStoring(group string, until *history.Event) bool {
	last := history.Newest(history.Before(h.history.Group(group).Changes, until))
	if last == nil || !last.Before(h.write) {
		return false
	}
	return last.State == "Stable" || last.Assigned
}

// notPast adds sentences to n about a consumer group that has no committed offset after the record, and returns the
// groupReading state: "none", "before" or "rewound".
func (h *historian) notPast(n *recordNarrator, p position, commits []*history.Commit) (state string) {
	state = "before"
	switch {
	case p.Committed < 0:
		state = "none"
		n.addf("It has no committed offset in partition %d.", h.partition)
	case p.Committed == h.offset:
		n.addf("Its committed offset is %d, so this record is its next.", p.Committed)
	default:
		n.addf("Its committed offset is %d, and the record has offset %d.", p.Committed, h.offset)
	}
	if last := len(commits) - 1; last > 0 && h.write != nil && commits[last].Offset == p.Committed {
		passed := func(c *history.Commit) bool { return c.Offset > h.offset && c.Transaction == nil }
		if slices.ContainsFunc(history.After(commits, h.write), passed) {
			n.addf("It was past the record earlier, and has been moved back.")
			state = "rewound"
		}
	}
	switch {
	case p.group.Members == 0:
		n.addf("It has no members now.")
	case p.group.Members > 0 && !h.isSentKnown(p):
		n.addf("A member may have read it without committing yet.")
	}
	return state
}

// shareState adds sentences to n on what a share group has done with the record, and returns the record's delivery
// state, such as "acknowledged", or else "skipped", "past", "before", "none" or "unknown". The leader's current state
// takes precedence over the events.
func (h *historian) shareState(n *recordNarrator, p position, s *sharing) (state string) {
	held := slices.IndexFunc(p.Records, func(r snapshot.Delivered) bool { return r.First <= h.offset && h.offset <= r.Last })
	last := ""
	if len(s.moves) > 0 {
		last = s.moves[len(s.moves)-1].State
	}
	final := last == "acknowledged" || last == "archived" || last == "archiving"
	atEnd, listsAll := p.Committed >= 0 && p.Lag == 0, p.Records != nil && p.More == 0
	switch {
	case final, held >= 0 && p.Records[held].State == last, last != "" && p.Records == nil && p.Committed <= h.offset:
		n.delivered(s)
		n.deadLetters(s)
		if len(s.letters) > 0 {
			return s.letters[len(s.letters)-1].State
		}
		return last
	case held >= 0:
		r := p.Records[held]
		n.addf("The leader has it as %s, after %s.", r.State, deliveries(r.Deliveries))
		return r.State
	case s.began > h.offset:
		n.undelivered(s, h.offset)
		return "skipped"
	case p.Committed > h.offset || atEnd && h.offset < p.end:
		n.addf("It is done with the record, or began after it. The broker does not keep whether it was accepted or rejected.")
		return "past"
	case p.Committed < 0:
		n.addf("It has not begun to read partition %d.", h.partition)
		return "none"
	case listsAll && n.sent.Complete && n.sent.to(s.group).Times == 0:
		n.addf("It has not delivered the record yet. Its start offset is %d.", p.Committed)
		return "before"
	}
	n.addf("Its start offset is %d. The broker does not report the state of single records after that.", p.Committed)
	return "unknown"
}

func deliveries(n int16) string {
	if n == 1 {
		return "one delivery"
	}
	return fmt.Sprintf("%d deliveries", n)
}
