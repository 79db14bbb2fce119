package explain

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file lists the errors that oncelog conformance and oncelog verify get from a healthy broker. All others are shown. So a new case
// of the suite that provokes another error needs an entry here.

// unavailability has the errors that both commands get while they create and delete topics, or ask the wrong broker. An outage
// causes them too.
var unavailability = []*kerr.Error{
	kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch,
	kerr.UnknownLeaderEpoch, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator,
	kerr.ConcurrentTransactions, kerr.UnstableOffsetCommit,
}

// provokedByBoth has the errors of replaced producers, of members that come and go, and of requests that arrive late or twice.
var provokedByBoth = []*kerr.Error{
	kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.InvalidTxnState, kerr.InvalidProducerIDMapping,
	kerr.TransactionAbortable, kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.MemberIDRequired,
	kerr.FencedInstanceID, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch, kerr.GroupIDNotFound, kerr.NonEmptyGroup,
	kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.InvalidRecordState, kerr.ShareSessionNotFound,
	kerr.InvalidShareSessionEpoch,
}

// provokedBySuite has the errors of the suite's invalid requests.
var provokedBySuite = []*kerr.Error{
	kerr.OffsetOutOfRange, kerr.CorruptMessage, kerr.OffsetMetadataTooLarge, kerr.InvalidTopicException, kerr.InvalidRequiredAcks,
	kerr.InconsistentGroupProtocol, kerr.InvalidGroupID, kerr.UnsupportedVersion, kerr.TopicAlreadyExists, kerr.InvalidReplicaAssignment,
	kerr.InvalidConfig, kerr.InvalidRequest, kerr.OperationNotAttempted, kerr.ElectionNotNeeded, kerr.NoReassignmentInProgress,
	kerr.GroupSubscribedToTopic, kerr.InvalidRecord, kerr.ResourceNotFound, kerr.InvalidUpdateVersion, kerr.InconsistentTopicID,
	kerr.TransactionalIDNotFound, kerr.UnreleasedInstanceID, kerr.UnsupportedAssignor, kerr.InvalidRegularExpression,
}

// provokedByCases has the errors that a setting or a failure of the broker can cause in any case, and the cases that provoke them.
var provokedByCases = map[*kerr.Error][]string{
	kerr.UnknownServerError:                 {"produce/codec"},
	kerr.UnsupportedCompressionType:         {"produce/codec"},
	kerr.MessageTooLarge:                    {"produce/batch", "topic/config"},
	kerr.InvalidTimestamp:                   {"produce/batch", "produce/time", "topic/config"},
	kerr.InvalidSessionTimeout:              {"group/join"},
	kerr.InvalidPartitions:                  {"topic/create"},
	kerr.InvalidReplicationFactor:           {"topic/create", "topic/reassign"},
	kerr.InvalidTransactionTimeout:          {"txn/unknown"},
	kerr.TransactionalIDAuthorizationFailed: {"txn/unknown"}, // for a request without a transactional id
	kerr.ThrottlingQuotaExceeded:            {"quota/partitions"},
}

// failedConnections has the actions of the events about a connection that its client cannot use.
var failedConnections = []string{
	connfail.WrongProtocol, connfail.UntrustedBroker, connfail.Handshake, connfail.Login, connfail.Version, connfail.TooLarge,
	connfail.TooMany, connfail.SlowHandshake,
}

// isProvoked reports whether the command of e has the problem of e with a healthy broker too. c has seen e.
//
// A real problem can look like a provoked one, and is then hidden: a timeout, a fenced producer, a
// wrong sequence number, an invalid request of the suite, or a missing leader just after an outage.
func isProvoked(c *history.Checkers, e *event.Event) bool {
	isSuite := history.CheckerOf(e) == checkers.Suite
	code := kerr.TypedErrorForCode(cmp.Or(e.RealCode, e.Code))
	switch {
	case e.Kind == event.Append: // a stored batch that is lost or a duplicate
		return false
	case isLostLetter(e):
		return isSuite
	case code == nil: // a fence, a timeout, or records that were sent again
		return true
	case e.Kind == event.Refused && slices.Contains(failedConnections, e.Action):
		return isSuite && isProvokedFailure(c, e)
	case isDenial(e, code):
		return checkers.IsSuiteUser(e.Principal)
	case slices.Contains(unavailability, code):
		return !c.IsDuringOutage(e)
	case slices.Contains(provokedByBoth, code):
		return true
	}
	isOfCase := func(id string) bool {
		return checkers.IsOfCase(e.Topic, id) || checkers.IsOfCase(e.Group, id) || checkers.IsOfCase(e.TransactionalID, id)
	}
	return isSuite && (slices.Contains(provokedBySuite, code) || slices.ContainsFunc(provokedByCases[code], isOfCase))
}

// isDenial reports whether e, which has the error code, is about a missing permission.
func isDenial(e *event.Event, code *kerr.Error) bool {
	if code == kerr.TransactionalIDAuthorizationFailed {
		return e.Operation != "" || checkers.IsSuiteUser(e.Principal)
	}
	return code == kerr.TopicAuthorizationFailed || code == kerr.GroupAuthorizationFailed || code == kerr.ClusterAuthorizationFailed
}

// isProvokedFailure reports whether a case of the suite provokes the failed connection or login e. A run with a wrong or missing
// login has the same events as the cases for these mistakes, but it ends before any case.
//
// So such a run is hidden for 3 s after the cases of another run, and the failed login of a case
// that runs first can be shown.
func isProvokedFailure(c *history.Checkers, e *event.Event) bool {
	switch api := kmsg.Key(e.API); e.Action {
	case connfail.Login:
		return c.IsAmongCases(e)
	case connfail.Version:
		return api == kmsg.AddPartitionsToTxn // the versions for brokers
	case connfail.WrongProtocol:
		if api == kmsg.SASLHandshake { // where there are no logins; the case tries two versions, and a run with wrong flags only one
			return !c.IsOnlyHandshake(e)
		}
		return api == kmsg.SASLAuthenticate || api == kmsg.Metadata && c.IsAmongCases(e)
	}
	return false
}
