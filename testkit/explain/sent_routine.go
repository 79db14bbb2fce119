package explain

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// This file finds the repeated deliveries that healthy programs cause. The text counts them, and JSON lists them like all others.
// A repeat gets an entry of its own instead if
//
//   - the consumer had not committed at all. The exceptions are a retry topic, and a member that had held the records for less
//     than stopTime, if it commits later or another instance has committed;
//   - its last commit was rejected, or a fault rule dropped it;
//   - it crashed, timed out, or left the group while it kept running. A member that leaves within a second of committing a new
//     offset has stopped cleanly, however long its shutdown takes;
//   - it ended without leaving the group or ending its fetch session. Kafka Streams only ends the session when it is closed;
//   - it went back behind its committed offset, or has no group, except in a changelog;
//   - its offset seems to be one too low; see isOneShort.

// A habit is a way in which healthy programs get records again.
type habit int

const (
	noHabit        habit = iota
	fetchedAhead         // a consumer discards what it has not processed when it stops, seeks or loses a partition
	abortedToMove        // a pipeline aborts its transaction when its partitions are revoked
	restoringState       // an engine reads a changelog from wherever its local state ends
)

const (
	// handOverTime is how long a member can have records without a chance to process and commit one.
	handOverTime = int64(time.Second)
	// stopTime is like handOverTime, but includes the time that the member takes to stop.
	stopTime = 2 * handOverTime
)

// judgeRepeat returns the reason for the repeat f, and the habit of healthy programs that fits its events.
func (p *readership) judgeRepeat(f readers.Finding) (reason, habit) {
	if f.Before.Began.After(f.After.Began) { // a former member went on fetching
		f.Before, f.After = f.After, f.Before
	}
	why := p.whyRepeated(f)
	if ending := f.Ending(); ending.Kind == readers.TooSlow && (why.cause == LeftUncommitted || why.cause == CommitFailed) {
		return p.asTooSlow(why, f, ending.Removal), noHabit
	}
	switch why.cause {
	case OffsetsAborted, AttemptAborted:
		if p.isAbortForRebalance(f.Before, history.Newest(why.events)) && f.Ending().IsOrderly() {
			return why, abortedToMove
		}
	case LeftUncommitted, TimedOutUncommitted, Rebalanced, Uncommitted, Repositioned:
		if lost := p.lostCommit(f); lost != nil {
			why.text += ". A commit of " + lost.Who() + " never reached the broker"
			why.events = append(why.events, lost)
		} else if p.mayBeFetchedAhead(f) {
			return asFetchedAhead(why, f), fetchedAhead
		}
	}
	return why, noHabit
}

// asTooSlow returns why with the leave that has preceded it, and with the advice that prevents that leave.
func (p *readership) asTooSlow(why reason, f readers.Finding, leave *history.Event) reason {
	slow := diagnosis.SlowFailure(leave, f.Before.SentAt(f.First).From)
	why.text, why.do = slow.Text, slow.Do+". Also "+safeToRepeat
	if why.cause == CommitFailed {
		why.text += ", and its commit was rejected with " + p.rejectedCommit(f).CodeName()
		why.events = append(evidence{leave}, why.events...)
	}
	return why
}

// withoutLateCommits removes the rejected commits of members that were too slow, if a repeat in found already names them.
func withoutLateCommits(found []Explanation) []Explanation {
	leaves := map[string][]*history.Event{} // by group
	for _, x := range found {
		if x.Cause == CommitFailed && x.Range.ending.Kind == readers.TooSlow {
			leaves[x.Range.Group] = append(leaves[x.Range.Group], x.Range.ending.Removal)
		}
	}
	return slices.DeleteFunc(found, func(x Explanation) bool {
		return x.rejection != nil && slices.ContainsFunc(leaves[x.rejection.Group], x.rejection.IsCommitAfter)
	})
}

// asFetchedAhead returns why without the claim that the consumer should have committed more.
func asFetchedAhead(why reason, f readers.Finding) reason {
	const unknown = "The program may have processed the records from there on, or only fetched them ahead"
	switch who := clientOf(f.Before); why.cause {
	case LeftUncommitted, TimedOutUncommitted:
		why.text = fmt.Sprintf("%s was closed, and the group resumed at offset %d. %s", who, f.After.First, unknown)
	case Rebalanced:
		why.text = fmt.Sprintf("the group rebalanced, and resumed at offset %d. %s", f.After.First, unknown)
	}
	if why.do != "" {
		why.do = "nothing, if the program had not processed the records yet. Otherwise " + why.do
	}
	return why
}

// mayBeFetchedAhead reports whether f.Before belongs to a consumer that commits, and that gave the records up in good order.
// A broker cannot see whether it had processed them.
func (p *readership) mayBeFetchedAhead(f readers.Finding) bool {
	if f.Before.Group == "" { // it may belong to any group with its client id
		return slices.ContainsFunc(p.readers, func(r *readers.Reader) bool {
			hasClient := slices.ContainsFunc(r.Possible, func(o *readers.Range) bool { return o.Client == f.Before.Client })
			return hasClient && p.mayBeFetchedAhead(f.As(r.Group))
		})
	}
	if p.wasCommitted(f) {
		return false
	}
	if p.rejectedCommit(f) != nil || p.lostCommit(f) != nil {
		return false
	}
	if !f.Ending().IsOrderly() {
		return false
	}
	if readers.IsRetryTopic(p.topic) { // its consumer commits nothing until a record is due
		return true
	}
	if p.hadCommitted(f) {
		return true
	}
	return p.hadNoTimeToCommit(f)
}

// hadNoTimeToCommit reports whether the consumer of f.Before belongs to a program that commits, and had only just got the records when
// it sought, lost the partition, or was closed.
func (p *readership) hadNoTimeToCommit(f readers.Finding) bool {
	before := f.Before
	sent := before.SentAt(f.First).From
	if before.Last.At-sent >= handOverTime {
		return false
	}
	if staysMember := before.Member != "" && f.Ending().Removal == nil; staysMember && p.commitsUntil(before, math.MaxInt64) {
		return true
	}
	// Many clients do not fetch while their program works.
	if heldUntil := min(f.After.Began.At, cmp.Or(before.Closed, math.MaxInt64)); heldUntil-sent >= stopTime {
		return false
	}
	if before.Member == "" {
		return p.commitsUntil(before, math.MaxInt64)
	}
	// Only its other instances can then show that the program commits.
	return p.anyCommit(f.Before.Group, 0, f.Before.Last.At, func(c *history.Commit) bool { return c.Client == f.Before.Client })
}

// wasCommitted reports whether the group had committed past f.First before it got that record again.
func (p *readership) wasCommitted(f readers.Finding) bool { return p.committedBetween(f) > f.First }

// committedBetween returns the highest offset that the group has committed after f.Before began and before f.After did, or -1.
func (p *readership) committedBetween(f readers.Finding) int64 {
	highest := int64(-1)
	for _, c := range between(p.commits(f.After.Group), f.Before.Began.At, f) {
		if c.TookEffect() {
			highest = max(highest, c.Offset)
		}
	}
	for _, c := range p.fetches.Partition(p.partition).Commits {
		if f.WasCommittedBy(c) {
			highest = max(highest, c.End)
		}
	}
	return highest
}

// hadCommitted reports whether the consumer of f.Before had committed in any partition before the repeat.
func (p *readership) hadCommitted(f readers.Finding) bool {
	// The lookup shows this even if the broker has discarded the events of the commits.
	hasAdvanced := f.After.LookedUp && f.After.GroupOffset > f.Before.Origin().First
	return hasAdvanced || p.commitsUntil(f.Before, f.After.Began.At)
}

// commitsUntil reports whether the consumer of r has committed in any partition up to the given time.
func (p *readership) commitsUntil(r *readers.Range, until int64) bool {
	return p.anyCommit(r.Group, 0, until, func(c *history.Commit) bool {
		if c.Member != "" && r.Member != "" {
			return c.Member == r.Member
		}
		// With assign(), and in the transactions of some clients, a commit names no member.
		isInTime := c.At >= r.Origin().Began.At || len(r.Candidates) > 0
		return isInTime && (c.Client == r.Client || c.Transaction != nil)
	})
}

// anyCommit reports whether a commit of a group in any partition, between two times, took effect and satisfies is.
func (p *readership) anyCommit(group string, from, to int64, is func(*history.Commit) bool) bool {
	for _, commits := range p.history.Group(group).Commits {
		if history.Last(history.During(commits, from, to), func(c *history.Commit) bool { return c.TookEffect() && is(c) }) != nil {
			return true
		}
	}
	return false
}

// isAbortForRebalance reports whether the member of r itself has aborted a transaction with the event end while its group rebalanced.
func (p *readership) isAbortForRebalance(r *readers.Range, end *history.Event) bool {
	assigned := end.At // the rebalance in which it got its first partition does not count
	for _, partition := range p.fetches.Partitions {
		for _, e := range partition.Assignments {
			if e.Member == r.Member {
				assigned = min(assigned, e.Began.At+int64(time.Microsecond))
			}
		}
	}
	group, from := p.history.Group(r.Group), max(assigned, end.At-readers.NoticeTime)
	// With KIP-848, members can come and go without the group becoming stable in between.
	ofOther := func(e *history.Event) bool { return e.Member != "" && e.Member != r.Member }
	othersChanged := slices.ContainsFunc(history.During(group.Changes, from, end.At), ofOther)
	return end.API == kmsg.EndTxn.Int16() && (othersChanged || group.RebalanceDuring(from, end.At) != nil)
}

// rejectedCommit returns the newest rejection of a commit of the consumer of f.Before, unless a later commit has made up for it.
//
// A commit that has timed out and was stored later counts as stored, unless the coordinator has
// changed meanwhile.
func (p *readership) rejectedCommit(f readers.Finding) *history.Rejection {
	before := f.Before
	rejections := between(p.history.Group(before.Group).Rejections, before.SentAt(f.First).From, f)
	rejected := history.Last(rejections, func(r *history.Rejection) bool {
		sameMember := r.Member == "" || r.Injected || r.Member == before.Member
		return r.API == kmsg.OffsetCommit.Int16() && r.Client == before.Client && sameMember && r.StoredLate() == nil
	})
	if rejected == nil || p.isCommittedAfter(rejected.Event, f) {
		return nil
	}
	// A client repeats the whole commit after such an error, so this partition was not in it.
	isRepeated := rejected.Err() != nil && rejected.Err().Retriable
	isOwn := func(c *history.Commit) bool { return c.Member == before.Member && c.After(rejected.Event) }
	if isRepeated && !rejected.Injected && p.anyCommit(before.Group, rejected.At, f.After.Began.At, isOwn) {
		return nil
	}
	return rejected
}

// lostCommit is like rejectedCommit for a commit that was dropped on its way.
func (p *readership) lostCommit(f readers.Finding) *history.Event {
	dropped := between(p.history.Group(f.Before.Group).DroppedCommits, f.Before.SentAt(f.First).From, f)
	lost := history.Last(dropped, func(e *history.Event) bool { return e.Client == f.Before.Client })
	if lost == nil || p.isCommittedAfter(lost, f) {
		return nil
	}
	return lost
}

// isCommittedAfter reports whether the group has committed in this partition between e and the repeat.
func (p *readership) isCommittedAfter(e *history.Event, f readers.Finding) bool {
	return len(history.After(between(p.commits(f.After.Group), 0, f), e)) > 0
}

// habitsLine returns the sentences that count the repeats of healthy programs, or "" if there are none.
func habitsLine(repeats []Explanation) string {
	var sentences []string
	for _, one := range []struct {
		habit  habit
		format string
	}{
		{abortedToMove, "Sent again after an abort during a rebalance: %s of %s. An abort does not undo work outside of Kafka."},
		{fetchedAhead, "Sent again after a clean stop, a rebalance or a seek: %s of %s. " +
			"The broker cannot see whether the program processed such a record twice, or had only fetched it ahead."},
	} {
		offsets, groups := 0, []string{}
		for _, x := range repeats {
			if x.Range.habit == one.habit {
				offsets, groups = offsets+int(x.Range.Last-x.Range.First+1), append(groups, x.Range.reader)
			}
		}
		count := phrase.Count(offsets, "record")
		if offsets > 1 {
			count = "up to " + count // a range can include markers
		}
		if slices.Sort(groups); offsets > 0 {
			sentences = append(sentences, fmt.Sprintf(one.format, count, firstNames(slices.Compact(groups))))
		}
	}
	return phrase.Printable(strings.Join(sentences, " "))
}
