package explain

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// passing lists the errors that Kafka does not call retriable, but after which clients go on by themselves.
var passing = []*kerr.Error{
	kerr.ConcurrentTransactions, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.FencedLeaderEpoch,
}

// isBeingRetried reports whether r is an error of normal operation that is too new for the events to show its retry.
func (a *Audit) isBeingRetried(r *history.Rejection) bool {
	isNormal := retried(r) || r.Err() == kerr.UnstableOffsetCommit
	return isNormal && !r.Injected && a.until-r.At < history.ResponseWindow
}

// recovered reports whether the rejection r is temporary, and later events show that its client has got past it.
// That is so if its records were stored later or, for other requests, if the same client id had a successful request afterwards.
// An injected error never counts, because the user wants to see its effect.
func (a *Audit) recovered(r *history.Rejection) bool {
	code := r.Err()
	switch {
	case r.Injected || code == nil || rejectsContents(code):
		return false
	case code == kerr.TopicAlreadyExists: // programs create their topics at each start
		return true
	case a.followsLeave(r):
		return true
	case r.Reset != nil:
		return a.survivedReset(r)
	case r.API == kmsg.Produce.Int16():
		// Any other error needs the same sequence numbers: with new ones, the order of the records may have changed.
		if fates, _ := a.fatesOf(r); fates[fateMissing] || fates[fateOtherHeaders] || fates[fateStored] && code.Retriable {
			return fates[fateStored]
		}
	case code == kerr.UnknownTopicOrPartition, code == kerr.UnknownTopicID:
		if r.TopicCreated == nil {
			return false
		}
	case code == kerr.OffsetOutOfRange && a.history.AsksForCleared(r): // the clear has given a note about its group
	case !code.Retriable && !slices.Contains(passing, code):
		return false
	}
	return a.history.SucceededAfter(r)
}

// leaveWindow is how far from the leave of a member, in nanoseconds, the broker can respond to its last request.
const leaveWindow = int64(5 * time.Second)

// followsLeave reports whether r has only ended the rebalance of a member that was being closed, or that a rule has removed.
func (a *Audit) followsLeave(r *history.Rejection) bool {
	isJoining := r.API == kmsg.JoinGroup.Int16() || r.API == kmsg.SyncGroup.Int16()
	if !isJoining || r.Err() != kerr.UnknownMemberID {
		return false
	}
	removals := history.During(a.history.Group(r.Group).Removals, r.At-leaveWindow, r.At+leaveWindow)
	return slices.ContainsFunc(removals, func(e *history.Event) bool {
		isOwn, kind := e.Member == r.Member && e.Client == r.Client, readers.EndingOf(a.history, e).Kind
		return isOwn && (kind == readers.CleanStop || kind == readers.Dismissed)
	})
}
