package explain

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// findCause returns the cause of the rejected request p.e, and marks the events that led to it for display in the
// explanation. do is specific advice, or "" if the cause's standard advice applies.
func (p *past) findCause() (cause Cause, do string) {
	e := p.e
	if e.Injected {
		return Injected, ""
	}
	if e.Reset != nil && e.TopicCreated == nil {
		p.show(e.Reset)
		return AfterReset, remnantAdvice[e.Remnant]
	}
	if p.h.AsksForCleared(e) {
		return BehindAtClear, waitBeforeClear
	}
	if cause, do := permission(e.Event.Event); cause != "" {
		return cause, do
	}
	code := e.Err()
	switch code {
	case kerr.OutOfOrderSequenceNumber:
		cause = p.sequence()
		return cause, p.sequenceAdvice(cause)
	case kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend:
		if stored := e.StoredLate(); stored != nil {
			p.show(stored)
			do = "if the followers are only slow, raise offsets.commit.timeout.ms of the brokers"
		}
		return p.late(), do
	case kerr.NotEnoughReplicas:
		p.downBrokers()
	case kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch:
		p.leader()
	case kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID, kerr.RebalanceInProgress,
		kerr.FencedMemberEpoch, kerr.StaleMemberEpoch, kerr.UnreleasedInstanceID:
		removal := p.group()
		if v := verdictOf(e.Event.Event); code == kerr.UnknownMemberID && !v.final && removal != nil {
			return v.cause, p.adviceAfter(removal)
		}
		if removal := history.Last(p.h.Group(e.Group).Removals, e.IsCommitAfter); removal != nil && removal.Action == event.Leave {
			return verdictOf(e.Event.Event).cause, lateCommitAdvice(removal)
		}
	case kerr.InvalidRecordState:
		p.show(p.h.ExpiredLockBefore(e.Event))
	case kerr.UnknownTopicOrPartition:
		if e.TopicCreated != nil {
			p.show(e.TopicCreated)
			return NotYetCreated, ""
		}
	case kerr.UnstableOffsetCommit:
		p.pendingOffsets()
		return OffsetsPending, ""
	case kerr.InvalidTopicException:
		return invalidTopic(e.Event.Event), ""
	case kerr.UnknownServerError:
		if !e.Detailed && e.Reason != "" && e.Topic == "" { // without a reason, or with a topic, the code is from a response
			return Closed, ""
		}
		if e.API == int16(kmsg.Produce) && e.Topic != "" { // as in Kafka, records that cannot be read have no code of their own
			return verdicts[kerr.CorruptMessage].cause, verdicts[kerr.CorruptMessage].do
		}
	}
	if e.TransactionalID != "" {
		if cause, evidence := transactionalCause(p.h, e.Event); cause != "" {
			p.show(evidence...)
			return cause, transactionalAdvice(p.h, e.Event, cause)
		}
	}
	if code == kerr.InvalidProducerEpoch {
		p.newerEpoch()
		if e.TransactionalID != "" { // the events do not show what has ended the epoch
			return OlderEpoch, newProducer
		}
		return OlderEpoch, ""
	}
	if v := verdictOf(e.Event.Event); v.do != "" {
		return v.cause, v.do
	}
	if code.Retriable {
		p.downBrokers()
	}
	return Cause(code.Description), ""
}

// adviceAfter returns the advice for a consumer that went on after the removal of its member.
func (p *past) adviceAfter(removal *history.Event) string {
	switch readers.EndingOf(p.h, removal).Kind {
	case readers.TimedOut:
		const do = "if the work blocks the heartbeats, send them during the work, or " + longerSession
		if removal.State == progress.Stable { // so no rebalance has timed out
			return do
		}
		return do + ". If a rebalance timed out, " + pollSooner
	case readers.TooSlow:
		return pollSooner
	}
	return ""
}

// lateCommitAdvice returns the advice for a commit of a member that has left.
func lateCommitAdvice(leave *history.Event) string {
	const do = "commit before the consumer unsubscribes or closes"
	switch {
	case readers.ReportsPollTimeout(leave.Event):
		return pollSooner
	case leave.ClientReason != "": // it has left for another reason
		return do
	}
	return do + ". If its work took too long, " + pollSooner
}

// sequenceAdvice returns the part of the advice for a result of p.sequence that the history proves, or "".
func (p *past) sequenceAdvice(cause Cause) string {
	if cause == UnknownProducer && p.partition().CoversAllWrites() { // so the partition has had no batch that it could forget
		return startEpoch
	}
	if cause == Overtaken && slices.ContainsFunc(p.shown, func(e *history.Event) bool { return e != nil && e.Kind == event.Fault }) {
		return cause.Do() + ". " + spareFirstBatch
	}
	isFailure := func(e *history.Event) bool {
		return e != nil && e.Kind != event.Append && e.Err() != kerr.OutOfOrderSequenceNumber
	}
	switch failure := history.Last(p.shown, isFailure); {
	case cause != MissingBatch || failure == nil:
		return ""
	case failure.Code != 0 && !failure.Err().Retriable:
		return correctMissing
	}
	return "check that the client reported no error: " + resendsBoth
}

// pendingOffsets marks the newest offset in the topic of p.e of each transaction that was not complete.
// The event names no group, and no topic if the request has only topic ids.
func (p *past) pendingOffsets() {
	inTopic := func(c *history.Commit) bool { return p.e.Topic == "" || c.Topic == p.e.Topic }
	for _, t := range p.h.Transactions {
		if t.Completion != nil && t.Completion.Before(p.e.Event) {
			continue
		}
		if c := history.Last(history.Before(t.Offsets, p.e.Event), inTopic); c != nil {
			p.show(c.Event)
		}
	}
}

// invalidTopic returns the cause of an INVALID_TOPIC_EXCEPTION: an internal topic that clients may not change, an
// illegal name, or a name that is too similar to another.
func invalidTopic(e *event.Event) Cause {
	switch {
	case e.API == int16(kmsg.Produce), e.API == int16(kmsg.DeleteRecords):
		return CoordinatorsOwn
	case cluster.CheckTopicName(e.Topic) == nil:
		return SimilarName
	}
	return ImpossibleName
}

// sequence returns the cause of an out-of-order sequence number in p.e (a missing batch, an unknown producer, a late
// retry or an overlap), and marks the relevant events for display in the explanation.
func (p *past) sequence() Cause {
	e, stored := p.e, history.Before(p.ownBatches(), p.e.Event)
	newest := history.Newest(stored)
	p.showBatch(newest)
	switch {
	case e.WantSequence < 0 || e.Sequence < 0:
		return Cause(kerr.OutOfOrderSequenceNumber.Description)
	case (e.Sequence-e.WantSequence)&math.MaxInt32 < 1<<30: // it is ahead
		if found := p.missing(); !found && newest == nil && e.WantSequence == 0 {
			return UnknownProducer
		}
		return MissingBatch
	}
	isOriginal := func(b *history.Batch) bool { return b.Sequence == e.Sequence && b.LastSequence == e.LastSequence }
	overlaps := func(b *history.Batch) bool { return b.Sequence <= e.LastSequence && b.LastSequence >= e.Sequence }
	switch hasOriginal := p.showBatch(history.Last(stored, isOriginal)); {
	case newest == nil:
	case newest.Client != e.Client:
		return ReusedID
	case hasOriginal:
		return RepeatedLate
	case p.showBatch(history.Last(stored, overlaps)):
		return Overlaps
	case p.overtakenBy(stored[0]):
		return Overtaken
	}
	return SequenceBehind
}

// overtakenBy reports whether first has later sequence numbers than p.e, and is certainly its producer's first batch in the partition.
// For that, the events must reach back to the partition's first record, or to the request that gave the client its producer id.
// If so, it shows that batch and the first failure.
func (p *past) overtakenBy(first *history.Batch) bool {
	if first.Sequence <= p.e.LastSequence {
		return false
	}
	start := p.h.ProducerStart(p.e.Client)
	reachesBack := start != nil && start.Before(first.Event) || p.partition().Batches[0].Offset == 0
	if first.Offset > 0 && (!reachesBack || !p.h.CoversWritesSince(first.Event)) {
		return false
	}
	failures := history.Before(p.ownFailures(), p.e.Event)
	p.show(first.Event, history.First(failures, func(e *history.Event) bool { return e.Sequence == p.e.Sequence }))
	return true
}

// late returns the cause for a request that timed out or lacked replicas after the append: StoredAnyway if the leader
// stored the batch, and NoAnswer otherwise. It marks the events of brokers that were down for display in the
// explanation.
func (p *past) late() Cause {
	p.downBrokers()
	if p.e.Offset < 0 {
		return NoAnswer
	}
	return StoredAnyway
}

// permission returns the cause and the advice if e is an authorization failure, and empty values otherwise.
func permission(e *event.Event) (Cause, string) {
	switch {
	case e.Operation == "":
		return "", ""
	case e.State == "deny":
		return ForbiddenByACL, ForbiddenByACL.Do()
	}
	return MissingPermission, grant(e)
}

// grant returns advice with the oncelog acl add command that grants the permission missing in e. Clients first need
// describe to locate a topic or a coordinator, so their real operation often needs another permission.
func grant(e *event.Event) string {
	operation, resource, how := e.Operation, e.Resource, "grant the permission: "
	var flags []string
	if operation == "describe" && !strings.HasPrefix(resource, "cluster:") {
		how = "grant the permission (read and write include it): "
	}
	switch {
	case operation == acl.IdempotentWrite.String(): // it allows no write, and write on any topic replaces it
		operation, resource, how = "write", "topic:NAME", "grant write on the topic to which the client writes: "
	case strings.HasPrefix(resource, "cluster:"):
		resource = "cluster"
	case strings.HasSuffix(resource, "*"):
		flags = []string{"--literal"}
	}
	return how + "oncelog acl add " + shell.Arguments([]string{strings.TrimPrefix(e.Principal, "User:"), operation, resource}, flags...)
}
