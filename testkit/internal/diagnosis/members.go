package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const (
	// recentTime is how long an event counts as a part of the present.
	recentTime = time.Minute
	// patience is longer than a healthy member needs to notice a rebalance or to commit, with the default intervals of 3 and 5 s.
	patience = 6 * time.Second
	// manyRebalances is how many rebalances without progress are worth mentioning.
	manyRebalances = 5
)

const closeConsumer = "close the consumer before the program exits, also on Ctrl-C and SIGTERM"

// recent returns those of the events that happened within recentTime, and after a time in Unix nanoseconds.
func (f *facts) recent(events []*history.Event, after int64) []*history.Event {
	return history.During(events, max(after, f.now.Add(-recentTime).UnixNano()), f.now.UnixNano())
}

func noGroup(f *facts) finding {
	return finding{text: phrase.NoSuch("group", f.name, f.groups), remark: true}
}

// otherGroups finds a program that may use another group id than the wait.
func otherGroups(f *facts) finding {
	if len(f.assignees) == 0 || phrase.DidYouMean(f.name, f.groups) != "" {
		return finding{}
	}
	return finding{
		text:   "the partitions were assigned to group " + namesText(f.assignees),
		do:     "if that is your program, use the same group id in the program and in the wait",
		remark: true,
	}
}

// rejectedJoin finds a consumer that cannot join. A later rebalance may have admitted it, so that ends the finding.
func rejectedJoin(f *facts) finding {
	rejected := f.recent(f.rejectedJoins, f.stabilized)
	if len(rejected) == 0 {
		return finding{}
	}
	e := rejected[len(rejected)-1]
	text := fmt.Sprintf("%s could not join it %s, with %s", e.Who(), f.ago(e.At), e.CodeName())
	if e.Reason != "" {
		text += ": " + strings.TrimSuffix(e.Reason, ".")
	}
	return finding{text: text}
}

// closedByBroker finds a member that has sent a request in a version that the broker does not serve.
func closedByBroker(f *facts) finding {
	for _, m := range f.Members {
		if e := f.closingOf(&m); e != nil {
			return finding{text: fmt.Sprintf("the broker closed a connection of %s, %s: %s", e.Who(), f.ago(e.At), e.Reason)}
		}
	}
	return finding{}
}

// closingOf returns the newest request with the client id of m that has made the broker close the connection, or nil.
func (f *facts) closingOf(m *progress.Member) *history.Event {
	return history.Last(f.recent(f.closed, f.advanced), func(e *history.Event) bool { return e.Client == m.Client })
}

// absentMember finds a member whose program seems to have ended or stopped. It keeps its partitions, and holds up a
// rebalance, until its session expires.
func absentMember(f *facts) finding {
	m := f.absent()
	if m == nil || f.haveAllEnded() {
		return finding{}
	}
	s, setting := f.sessions[m.ID], sessionSettings[f.Type]
	sign, do := "has closed its connection without leaving", "if its program has ended, "+closeConsumer+", or lower "+setting
	switch {
	case !s.Closed:
		sign, do = "has sent no heartbeat for "+Seconds(s.Silent), "check whether its program is blocked, or paused in a debugger"
		if f.Type == progress.Classic {
			do += ", and " + shorterHeartbeats
		}
	case m.Static:
		do = "a static member does not leave when it closes, so start it again with the same group.instance.id"
	case f.Type == progress.Classic:
		do += ", at most down to group.min.session.timeout.ms of the broker, with heartbeat.interval.ms below a third of it"
	}
	return finding{fmt.Sprintf("%s %s, and %s", f.memberText(m), sign, f.absenceText(m)), do, f.isAbsenceHarmless()}
}

// absenceText returns a clause on the effect of an absent member, and on when that ends.
func (f *facts) absenceText(m *progress.Member) string {
	s, effect := f.sessions[m.ID], "keeps its partitions"
	isWaiting := func(other progress.Member) bool { return other.ID != m.ID && !f.sessions[other.ID].Closed }
	if s.RebalanceLeft > 0 && slices.ContainsFunc(f.Members, isWaiting) {
		effect = "the other members wait for it"
	} else if s.RebalanceLeft > 0 {
		effect = "stays in the group"
	}
	end := fmt.Sprintf("its session timeout of %s ends in %s", Seconds(s.Timeout), Seconds(s.Left))
	if s.RebalanceLeft > 0 && s.RebalanceLeft < s.Left {
		end = "the rebalance times out in " + Seconds(s.RebalanceLeft)
	}
	return effect + " until " + end
}

// isAbsenceHarmless reports whether an absent member keeps no record from the group. In a share group, other members can have the
// same partitions.
func (f *facts) isAbsenceHarmless() bool {
	return f.Type == progress.Share || !f.isBehind() && f.State == progress.Stable
}

// matters reports whether m has partitions, or a rebalance waits for it.
func (f *facts) matters(m *progress.Member) bool {
	return len(m.Assigned) > 0 || f.sessions[m.ID].RebalanceLeft > 0
}

// haveAllEnded reports whether records are left, and all members have closed their connections. Nobody waits for their sessions
// then, so these do not explain the records. Tests often kill their service before they ask.
func (f *facts) haveAllEnded() bool {
	isConnected := func(m progress.Member) bool { return !f.sessions[m.ID].Closed }
	return f.isBehind() && f.absent() != nil && !slices.ContainsFunc(f.Members, isConnected)
}

// endedMembers takes the place of absentMember if no member is left to wait.
func endedMembers(f *facts) finding {
	if !f.haveAllEnded() {
		return finding{}
	}
	return finding{text: f.memberText(f.absent()) + " has closed its connection without leaving"}
}

var sessionSettings = map[progress.Type]string{
	progress.Classic:  "session.timeout.ms",
	progress.Consumer: "the group's consumer.session.timeout.ms",
	progress.Share:    "the group's share.session.timeout.ms",
}

// absent returns the member that others wait for the longest, of those without a connection or heartbeats, or nil.
func (f *facts) absent() (absent *progress.Member) {
	for i, m := range f.Members {
		s := f.sessions[m.ID]
		isAbsent := s.Closed || s.Silent > max(s.Timeout/2, patience) // clients are advised to send three heartbeats in a session
		if !isAbsent || !f.matters(&m) || f.closingOf(&m) != nil {
			continue
		}
		if absent == nil || s.Left > f.sessions[absent.ID].Left {
			absent = &f.Members[i]
		}
	}
	return absent
}

// rebalancing names the member that a rebalance waits for. A short rebalance is normal.
func rebalancing(f *facts) finding {
	if len(f.Members) == 0 || f.State == progress.Stable || f.absent() != nil {
		return finding{}
	}
	found := finding{text: fmt.Sprintf("its partitions are still being assigned (state %s)", f.State), remark: !f.isBehind()}
	i := slices.IndexFunc(f.Members, func(m progress.Member) bool { return m.Revoking || f.sessions[m.ID].RebalanceLeft > 0 })
	if i < 0 {
		return found
	}
	m, step := &f.Members[i], "join again"
	if m.Revoking {
		step = "give up partitions"
	} else if f.State == "CompletingRebalance" {
		step = "send the assignment"
	}
	found.text += fmt.Sprintf(", and it waits for %s to %s", f.memberText(m), step)
	if s := f.sessions[m.ID]; s.Awaited > patience {
		found.text += fmt.Sprintf(", for %s so far and at most %s more", Seconds(s.Awaited), Seconds(s.RebalanceLeft))
		found.do = "if its program is running, let it poll more often: most consumers take part in a rebalance only when they poll"
		found.remark = false
	}
	return found
}

const hasNoMembers = "it has no members"

func noMembers(f *facts) finding {
	if len(f.Members) > 0 || !f.isBehind() {
		return finding{}
	}
	return finding{text: hasNoMembers}
}

// frequentRebalances finds a group that rebalances instead of working. Starting many members at once looks the same.
func frequentRebalances(f *facts) finding {
	rebalances := f.recent(f.rebalances, f.advanced)
	hasWork := len(f.Members) > 0 && f.isBehind()
	if len(rebalances) < manyRebalances || !hasWork || f.loop != nil {
		return finding{}
	}
	return finding{
		text:   fmt.Sprintf("it has rebalanced %d times in %s without a new commit", len(rebalances), Seconds(f.since(rebalances[0].At))),
		remark: true,
	}
}
