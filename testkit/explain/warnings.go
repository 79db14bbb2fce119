package explain

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// Warning returns a cause and advice if e alone shows that a member or a transaction has timed out, or that a client cannot recover
// by itself. Otherwise it returns empty strings. The causes are a fixed set of texts.
// Errors that clients retry, rebalances, resets and clean restarts have no warning.
func Warning(e *event.Event) (cause, do string) {
	switch {
	case e.Kind == event.Group:
		return memberWarning(e)
	case e.Kind == event.Fence && e.API < 0: // no request has caused it
		return "a transaction timed out", fenceAdvice(TimedOut)
	case history.IsMissingRetry(e):
		return "a client created a topic by asking for it, got an error, and disconnected without asking again", diagnosis.CreateFirst(e.Topic)
	case e.Kind == event.Refused, e.Kind == event.Request && hasNoRefusedEvent(e):
		return rejectionWarning(e)
	}
	return "", ""
}

// memberWarning returns the warning for a member that was removed after a timeout, or has left because of one.
func memberWarning(e *event.Event) (cause, do string) {
	switch {
	case readers.ReportsPollTimeout(e):
		return "a consumer did not poll in time", pollSooner
	case e.Action != event.Expire:
		return "", ""
	case library.IsStreamThread(e.Client):
		return "", "" // Kafka Streams does not leave its group when it is closed, so each clean stop ends in a timeout.
	}
	return "a member of a group timed out",
		"if the consumer was killed, close it before the program exits: its partitions were not read meanwhile. " +
			missedHeartbeats
}

// hasNoRefusedEvent reports whether the Request event e is the only event of a rejection that deserves a warning.
func hasNoRefusedEvent(e *event.Event) bool {
	switch e.Code {
	case kerr.UnsupportedVersion.Code:
		return !describesGroup(e.API)
	case kerr.OffsetMetadataTooLarge.Code:
		return true
	case kerr.InvalidTopicException.Code:
		return e.API == kmsg.Metadata.Int16()
	}
	return false
}

// rejectionWarning returns the warning for a rejection that no retry can overcome.
func rejectionWarning(e *event.Event) (cause, do string) {
	v := verdictOf(e)
	switch api := kmsg.Key(e.API); kerr.TypedErrorForCode(cmp.Or(e.RealCode, e.Code)) {
	case kerr.InvalidTopicException:
		invalid := invalidTopic(e)
		return rejectionText(e, invalid), invalid.Do()
	case kerr.InvalidProducerEpoch:
		if e.TransactionalID != "" { // other producers begin a new epoch
			v = verdicts[kerr.ProducerFenced]
		}
	case kerr.UnknownMemberID: // the only sign of a poll timeout, if the client gives no reason for leaving
		v.final = api == kmsg.OffsetCommit || api == kmsg.TxnOffsetCommit
	}
	switch {
	case !v.final:
		return "", ""
	case connfail.IsLogin(e.Action):
		return "login failed: " + v.text, v.do
	}
	return cmp.Or(v.text, string(v.cause)), v.do
}

// Warnings returns a function that takes a broker's events in order. It returns a cause and advice if e shows that a member or a
// transaction has timed out, or that a client cannot recover by itself, and otherwise empty strings. It is not safe for concurrent use.
func Warnings() func(e *event.Event) (cause, do string) { return new(Warner).Warning }
