package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// This file finds the members to which a fault rule has sent UNKNOWN_MEMBER_ID. A correct client then gives up its member id without
// leaving, but the group keeps that member until its session expires. That is no mistake of the program.

// DismissalTime is how long after such an error the timeout of a member counts as its effect, in nanoseconds. The event of a timeout
// does not show when the member fell silent, so this is a little more than the default session timeout of 45 s.
const DismissalTime = int64(time.Minute)

// IsDismissal reports whether e is a fault that has sent UNKNOWN_MEMBER_ID to the member e.Member.
func IsDismissal(e *event.Event) bool {
	return e.Kind == event.Fault && e.Code == kerr.UnknownMemberID.Code && e.Member != ""
}

// dismissal returns the newest dismissal of a member between two times, or nil. A later commit shows that it has kept its id.
func (f *facts) dismissal(member string, from, until int64) *history.Event {
	hit := history.Last(history.During(f.hits, from, until), func(hit *history.Hit) bool {
		return IsDismissal(hit.Event.Event) && hit.Group == f.name && hit.Member == member
	})
	if hit == nil {
		return nil
	}
	for _, commits := range f.history.Group(f.name).Commits {
		if slices.ContainsFunc(history.After(commits, hit.Event), func(c *history.Commit) bool { return c.Member == member }) {
			return nil
		}
	}
	return hit.Event
}

// dismissalOf returns the dismissal since which m has shown no sign of life, or nil.
func (f *facts) dismissalOf(m *progress.Member) *history.Event {
	return f.dismissal(m.ID, f.now.Add(-f.sessions[m.ID].Silent).UnixNano()-history.ResponseWindow, f.now.UnixNano())
}

// dismissalBefore returns the dismissal that has led to a removal, or nil.
func (f *facts) dismissalBefore(removal *history.Event) *history.Event {
	if removal.Action != event.Expire {
		return nil
	}
	return f.dismissal(removal.Member, removal.At-DismissalTime, removal.At)
}

const anotherCode = "to avoid this wait, give the rule another code"

// dismissedMember takes the place of absentMember and rebalancing for a member that its client has given up after a dismissal.
func dismissedMember(f *facts) finding {
	for _, m := range f.Members {
		s, hit := f.sessions[m.ID], f.dismissalOf(&m)
		if isGivenUp := s.Closed || s.Silent > patience; hit == nil || !isGivenUp || !f.matters(&m) {
			continue
		}
		const format = "%s got UNKNOWN_MEMBER_ID from fault rule %s, which does not remove it from the group, and %s"
		found := finding{text: fmt.Sprintf(format, f.memberText(&m), hit.Rule, f.absenceText(&m)), remark: f.isAbsenceHarmless()}
		switch {
		case found.remark:
		case f.Type == progress.Classic && hit.IsCommit():
			found.do = anotherCode + ", such as ILLEGAL_GENERATION"
		default:
			found.do = anotherCode
		}
		return found
	}
	return finding{}
}
