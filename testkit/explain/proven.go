package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// This file decides what a failed test prints above the account. Most tests fail for a reason that no broker can see, and they
// restart, kill and clean up on the way. So a problem stands there only if the events prove its cause, and if correct programs
// do not cause it in these steps. All else is at most a line of the account, without advice.

// provenRejections lists the causes of rejections that need the history. Those that the error alone proves have a final verdict.
var provenRejections = []Cause{
	MissingPermission, ForbiddenByACL, CoordinatorsOwn, SimilarName, ImpossibleName,
	NewerInstance, EndedByCommand, TimedOut, ExpiredID, ReusedID, NoMajority, verdicts[kerr.NotEnoughReplicas].cause,
}

// isProven reports whether a failed test prints x above the account, with its cause and its advice.
//
// Equal records after a fault count too: no event can prove that an application has sent a record
// again, and a test that has injected the fault must not miss the duplicate.
func (x *Explanation) isProven() bool {
	switch x.Problem {
	case Lost, Duplicated, Unavailable, Stuck, AbortedSent, InputPassed:
		return true
	case Partial, InputRepeated:
		return !slices.Contains([]Cause{MaybeLateEnd, MaybeSendFailed, MaybeLowOffset, MaybeInFlight, Unexplained}, x.Cause)
	case Equal:
		return x.mayBeDuplicate()
	case Skipped:
		return x.Cause == DeletedUnread || x.Cause == BehindAtClear || x.Range.precedesCommits
	case Redelivered: // correct consumers get records again too, after a kill, a rebalance or a seek
		ending := x.Range.ending
		return ending.Kind == readers.TooSlow && (x.Cause == CommitFailed || readers.ReportsPollTimeout(ending.Removal.Event))
	case Refused:
		return x.isProvenRejection()
	}
	return false
}

// mayBeDuplicate reports whether x is about equal records of which the first has met a fault, or had no successful response.
func (x *Explanation) mayBeDuplicate() bool {
	return x.Cause == NewProducer || x.Problem == Equal && x.copy != nil && x.copy.followsFault()
}

func (x *Explanation) isProvenRejection() bool {
	switch r := x.rejection; {
	case x.byRule: // the test has asked for it
		return false
	case x.Cause == AfterReset: // the clients of an earlier test get such errors while they close
		return r.API == kmsg.Produce.Int16() || r.Remnant == history.OldProducer || r.Persists
	case r.Err() == kerr.UnknownTopicOrPartition:
		isCleanup := r.API == kmsg.DeleteTopics.Int16() || r.TopicDeleted
		return r.API == kmsg.Produce.Int16() || !isCleanup && r.TopicCreated == nil
	case isCommit(r) && slices.ContainsFunc(x.Because, func(f Fact) bool { return f.Event.Kind == event.Group && f.Event.Action != "" }):
		return true // its member had left or timed out
	}
	return verdictOf(x.Refused).final || slices.Contains(provenRejections, x.Cause)
}

func isCommit(r *history.Rejection) bool {
	return r.Group != "" && (r.API == kmsg.OffsetCommit.Int16() || r.API == kmsg.TxnOffsetCommit.Int16())
}

// needsNoLine reports whether the counts of the account say all that is known about x, which is not proven.
func (x *Explanation) needsNoLine(hasAccount bool) bool {
	switch r := x.rejection; x.Problem {
	case Equal:
		return x.copy.evidence == nil // nothing has touched the first connection
	case Redelivered:
		return hasAccount && x.Cause == Unexplained
	case Refused:
		return hasAccount && !x.mayBeLoss && (r.Injected || isCommit(r) || r.API == kmsg.Produce.Int16())
	}
	return false
}

// fact returns what has happened in one line, without advice.
func (x *Explanation) fact() string {
	switch {
	case x.copy != nil:
		return x.subject() + " (" + x.copy.original() + ")"
	case x.Records != "":
		return x.subject() + "; records " + x.Records
	case x.Range != nil && x.Range.reason != "":
		return x.subject() + ": " + x.Range.reason
	}
	return x.subject()
}
