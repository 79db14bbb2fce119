package idle

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

// SeekTime is how long a consumer that has begun behind a record may take to seek back to it.
const SeekTime = time.Second

// maxNamed limits the topics that a message names.
const maxNamed = 5

// An Obstacle is a reason why a service is not idle.
type Obstacle struct {
	Text   string
	Advice []string  // whole sentences, without their last period
	Until  time.Time // when it ends by itself; zero if it does not
	Final  bool      // it never ends
	Behind *Group    // the group that has records left, if that is the reason

	Committer string // the client id of a group whose timer for commits may be the cause, or ""
}

// Decide returns the first reason why a wait that was called at the given time cannot end yet, or nil. A cause comes before its
// effects.
func Decide(f *Facts, called time.Time) *Obstacle {
	o := first(skipped(f), stalled(f), unready(f), behind(f, true), openTransaction(f), behindAborted(f), unreadInput(f), noConsumer(f),
		rejoining(f), rewriting(f), retrying(f), busy(f, called))
	if o != nil {
		o.Committer = f.slowCommitter(o, called)
	}
	return o
}

// DecideRead is like Decide for a read. It waits only for connected groups and for faults, and its quiet period can begin before
// the call.
func DecideRead(f Facts) *Obstacle {
	f.Groups = slices.DeleteFunc(slices.Clone(f.Groups), func(g Group) bool { return !g.Connected })
	return first(stalled(&f), unready(&f), behind(&f, false), behindAborted(&f),
		rejoining(&f), rewriting(&f), retrying(&f), busy(&f, time.Time{}))
}

// first returns the first obstacle that is not nil. If several end by themselves, it gets the latest of their times.
func first(obstacles ...*Obstacle) (found *Obstacle) {
	for _, o := range obstacles {
		switch {
		case found == nil:
			found = o
		case o != nil && !found.Until.IsZero() && o.Until.After(found.Until):
			found.Until = o.Until
		}
	}
	return found
}

func skipped(f *Facts) *Obstacle {
	for _, g := range f.Groups {
		s := g.Skip
		if s == nil {
			continue
		}
		who := "group " + g.Name
		if s.IsShared {
			who = fmt.Sprintf("one of the groups %s, which share the client id %s,", phrase.FirstOf(s.After.Candidates, maxNamed), s.After.Client)
		}
		o := &Obstacle{Text: fmt.Sprintf("%s has skipped offset %d of %s: %s", who, s.Offset, s.Place, s.cause())}
		o.Final = s.IsFinal(f.Now)
		o.Advice = append([]string{s.Advice}, f.IgnoreAdvice(g.Name)...)
		if s.IsShared {
			o.Advice = []string{s.Advice, "To see which, give each its own client id"}
		}
		return o
	}
	return nil
}

// IsFinal reports whether the consumer has had the time to seek back.
func (g Gap) IsFinal(now time.Time) bool {
	return g.After == nil || now.Sub(time.Unix(0, g.After.Began.At)) >= SeekTime
}

// FollowsReset reports whether the consumer has found no offset to begin at, so that its setting has chosen the end of the log.
func (g Gap) FollowsReset() bool {
	return g.After != nil && (g.After.Share || g.First <= g.After.LogStart || g.After.LookedUp && g.After.GroupOffset < g.After.LogStart)
}

func (g Gap) cause() string {
	switch {
	case g.After == nil:
		return fmt.Sprintf("it has committed offset %d, but was never sent that record", g.End)
	case g.WasSent:
		return fmt.Sprintf("one consumer did not commit it, and the next found no committed offset, and began at offset %d", g.After.First)
	case g.FollowsReset():
		return fmt.Sprintf("it began at offset %d, behind the records that were there", g.After.First)
	}
	return fmt.Sprintf("it went on at offset %d, and was never sent that record", g.After.First)
}

func stalled(f *Facts) *Obstacle {
	i := slices.IndexFunc(f.Stalls, func(s traffic.Stalled) bool {
		return s.Dead == nil && s.Ended.IsZero() && f.hasFault(s.Rule.ID, s.API, s.Groups, s.Topics)
	})
	if i < 0 {
		return killed(f)
	}
	s := f.Stalls[i]
	return &Obstacle{
		Text:   fmt.Sprintf("rule %s (%s) has hit a %s request of client %s, which is still open", s.Rule.ID, s.Rule.Act, s.API.Name(), s.Client),
		Advice: []string{"Give the client a shorter timeout than the wait, or end the fault first"},
	}
}

// rejoining allows the members from before a reset the time to notice it. They do so with their next heartbeat, if they still run.
func rejoining(f *Facts) *Obstacle {
	for _, group := range slices.Sorted(maps.Keys(f.Past.Former)) {
		if f.Now.Sub(f.Past.Former[group]) < fetching.HoldTime {
			text := fmt.Sprintf("group %s had members before the reset, which may still join again", group)
			o := &Obstacle{Text: text, Advice: []string{"Allow a longer timeout"}}
			if len(f.Groups) > 0 { // otherwise it may be the service
				o.Advice = append(o.Advice, f.IgnoreAdvice(group)...)
			}
			return o
		}
	}
	return nil
}

func (f *Facts) since(t time.Time) string { return diagnosis.Seconds(max(f.Now.Sub(t), 0)) }

func unready(f *Facts) *Obstacle {
	for i, g := range f.Groups {
		o := &Obstacle{Advice: f.IgnoreAdvice(g.Name)}
		switch {
		case g.Rebalancing:
			o.Text, o.Behind = fmt.Sprintf("group %s is rebalancing", g.Name), &f.Groups[i]
		case g.Unplaced != "":
			o.Text = fmt.Sprintf("group %s has not fetched %s yet", g.Name, g.Unplaced)
		default:
			continue
		}
		return o
	}
	return nil
}

// behind finds a group with records left. Those behind a transaction count only with blocked.
func behind(f *Facts, blocked bool) *Obstacle {
	for i, g := range f.Groups {
		left := g.Unread
		if blocked {
			left = slices.Concat(left, g.Blocked)
		}
		if len(left) == 0 {
			continue
		}
		o := &Obstacle{Text: fmt.Sprintf("group %s has not committed all records of %s", g.Name, left[0]), Behind: &f.Groups[i]}
		if !g.Connected {
			o.Advice = []string{"The service may have exited, or may still be starting, so read its output"}
		}
		if !g.Connected && len(f.Groups) > 1 {
			o.Advice = append(o.Advice, fmt.Sprintf("If %s belongs to an earlier test, stop its consumers, and then clear the broker", g.Name))
		}
		o.Advice = append(o.Advice, f.IgnoreAdvice(g.Name)...)
		return o
	}
	return nil
}

// behindAborted finds a group that works on aborted records.
func behindAborted(f *Facts) *Obstacle {
	const text = "group %s reads with read_uncommitted, and has not committed the aborted record at offset %d of %s"
	const advice = "If the service must not process aborted records, let it read with read_committed"
	for _, g := range f.Groups {
		if r := g.Aborted; r != nil {
			o := &Obstacle{Text: fmt.Sprintf(text, g.Name, r.Offset, r.Place)}
			o.Advice = append([]string{advice}, f.IgnoreAdvice(g.Name)...)
			return o
		}
	}
	return nil
}

func openTransaction(f *Facts) *Obstacle {
	if len(f.Transactions) == 0 {
		return nil
	}
	return &Obstacle{
		Text:   fmt.Sprintf("transaction %s has not ended", f.Transactions[0]),
		Advice: []string{"If its producer was killed, skip its timeout with clock. If a rule holds its markers, end the fault first"},
	}
}

// unreadInput returns an obstacle if the test's input has no reader. Each topic of a send needs a group, and so does at least one
// topic of a fixture. A consumer without a group commits no offsets. So it counts only if it fills a table for a group, which shows
// in its name or in other input that a group reads.
func unreadInput(f *Facts) *Obstacle {
	hasGroup := func(in Input) bool { return len(f.groupsOf(in.Topic)) > 0 }
	anyHasGroup := slices.ContainsFunc(f.Inputs, hasGroup)
	isRead := func(in Input) bool {
		return hasGroup(in) || in.IsTable || in.Reader != "" && anyHasGroup
	}
	fixtureIsRead := slices.ContainsFunc(f.Inputs, func(in Input) bool { return in.Fixture && isRead(in) })
	unread := slices.DeleteFunc(slices.Clone(f.Inputs), func(in Input) bool { return isRead(in) || !in.Sent && fixtureIsRead })
	if len(unread) == 0 {
		return nil
	}
	var names []string
	for _, in := range unread {
		if in.Reader != "" {
			return f.untraceable(in.Reader, in.Topic)
		}
		names = append(names, in.Topic)
	}
	o := &Obstacle{Text: fmt.Sprintf("no group has read %s, which the test has written%s", phrase.FirstOf(names, maxNamed), f.otherTopics())}
	o.Advice = append([]string{f.readerAdvice(names[0])}, f.IgnoreAdvice(names[0])...)
	return o
}

// otherTopics returns a clause with what the groups do read, or "".
func (f *Facts) otherTopics() string {
	var clauses []string
	for _, g := range f.Groups[:min(len(f.Groups), maxNamed)] {
		clauses = append(clauses, fmt.Sprintf("; group %s reads %s", g.Name, phrase.FirstOf(g.Topics, maxNamed)))
	}
	return strings.Join(clauses, "")
}

// noConsumer finds a service that has not started yet, or not again after a crash.
func noConsumer(f *Facts) *Obstacle {
	if slices.ContainsFunc(f.Groups, func(g Group) bool { return !g.Died }) {
		return nil
	}
	if len(f.Groups) > 0 {
		return &Obstacle{
			Text:   fmt.Sprintf("the consumers of group %s have ended without leaving, and none has come back", f.Groups[0].Name),
			Advice: []string{"Wait while the service runs. If it is still starting, allow a longer timeout"},
		}
	}
	if len(f.Tails) > 0 {
		return unsettledTails(f)
	}
	o := &Obstacle{Text: "no consumer has joined a group, or fetches without one", Advice: []string{startAdvice, countAdvice}}
	if len(f.ignore) > 0 {
		o.Text += fmt.Sprintf(", apart from the groups and topics of %s=%s", IgnoreSetting, strings.Join(f.ignore, ","))
	}
	return o
}

func (f *Facts) quietText() string {
	return fmt.Sprintf("the quiet period of %s is not over", diagnosis.Seconds(f.Quiet))
}

// busy finds a quiet period that is not over. It begins with the last activity, and no earlier than from.
func busy(f *Facts, from time.Time) *Obstacle {
	o := &Obstacle{Until: from.Add(f.Quiet)}
	o.Text = f.quietText()
	o.Advice = []string{"Allow a longer timeout"}
	if last := &f.Past.Last; !last.IsZero() && !last.Time().Before(from) {
		o.Text += fmt.Sprintf(": %s %s ago", last, f.since(last.Time()))
		if o.Until = last.Time().Add(f.Quiet); last.Name() != "" {
			o.Advice = append([]string{"If the work is not done yet, allow a longer timeout"}, f.IgnoreAdvice(last.Name())...)
		}
	}
	if !f.Now.Before(o.Until) {
		return nil
	}
	return o
}
