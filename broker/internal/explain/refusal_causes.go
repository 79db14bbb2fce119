package explain

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/txn"
)

// findCause returns the cause of the rejected request p.e, and marks the events that led to it for display in the
// explanation. do is specific advice, or "" if the cause's standard advice applies.
func (p *past) findCause() (cause Cause, do string) {
	e := p.e
	if e.Kind == event.Fault {
		return Injected, ""
	}
	if cause, do := permission(e); cause != "" {
		return cause, do
	}
	code := kerr.TypedErrorForCode(realCode(e))
	switch code {
	case kerr.OutOfOrderSequenceNumber:
		cause := p.sequence()
		return cause, cmp.Or(cause.Do(), SequenceBehind.Do())
	case kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend:
		return p.late(), ""
	case kerr.NotEnoughReplicas:
		p.downBrokers()
	case kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch:
		p.leader()
	case kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID, kerr.RebalanceInProgress,
		kerr.FencedMemberEpoch, kerr.StaleMemberEpoch, kerr.UnreleasedInstanceID:
		p.group()
	case kerr.InvalidRecordState:
		p.newest(func(o *event.Event) bool {
			return o.Kind == event.Delivery && o.Client == e.Client && o.Action == event.Expire
		})
	case kerr.UnknownTopicOrPartition:
		if created := createdSince(p.all, p.at); created >= 0 {
			p.show(created)
			return NotYetCreated, ""
		}
	case kerr.UnstableOffsetCommit:
		p.pendingOffsets()
		return OffsetsPending, ""
	case kerr.InvalidTopicException:
		return invalidTopic(e), ""
	case kerr.UnknownServerError:
		if e.Kind == event.Request {
			return Closed, ""
		}
		if e.API == int16(kmsg.Produce) {
			code = kerr.CorruptMessage // as in Kafka, records that cannot be read have no code of their own
		}
	}
	if e.TransactionalID != "" {
		if cause := p.transactional(); cause != "" {
			return cause, ""
		}
	}
	if code == kerr.InvalidProducerEpoch {
		p.newerEpoch()
		return OlderEpoch, ""
	}
	if v, ok := verdicts[code]; ok {
		return v.cause, v.do
	}
	if code.Retriable {
		p.downBrokers()
		return Cause(code.Description), NoAnswer.Do()
	}
	return Cause(code.Description), "correct what the reason names, and send the request again"
}

// pendingOffsets marks the newest offset in the topic of p.e of each transaction that was not complete.
// The event names no group, and no topic if the request has only topic ids.
func (p *past) pendingOffsets() {
	seen := map[string]bool{"": true}
	for i := p.at - 1; i >= 0; i-- {
		o := &p.all[i]
		if o.Kind == event.Commit && (p.e.Topic == "" || o.Topic == p.e.Topic) && !seen[o.TransactionalID] {
			p.show(i)
			seen[o.TransactionalID] = true
		} else if o.State == txn.CompleteCommit.String() || o.State == txn.CompleteAbort.String() {
			seen[o.TransactionalID] = true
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
	e := p.e
	newest := p.newest(func(o *event.Event) bool { return o.Kind == event.Append && p.sameProducer(o) })
	switch {
	case e.WantSequence < 0 || e.Sequence < 0:
		return Cause(kerr.OutOfOrderSequenceNumber.Description)
	case (e.Sequence-e.WantSequence)&math.MaxInt32 < 1<<30: // it is ahead
		if found := p.missing(); !found && newest < 0 && e.WantSequence == 0 {
			return UnknownProducer
		}
		return MissingBatch
	}
	original := p.newest(func(o *event.Event) bool {
		return o.Kind == event.Append && p.sameProducer(o) && o.Sequence == e.Sequence && o.LastSequence == e.LastSequence
	})
	overlapping := lastBefore(p.all, p.at, func(o *event.Event) bool {
		return o.Kind == event.Append && p.sameProducer(o) && o.Sequence <= e.LastSequence && o.LastSequence >= e.Sequence
	})
	switch {
	case newest >= 0 && p.all[newest].Client != e.Client:
		return ReusedID
	case original >= 0:
		return RepeatedLate
	case overlapping >= 0:
		p.show(overlapping)
		return Overlaps
	case p.overtaken():
		return Overtaken
	}
	return SequenceBehind
}

// overtaken reports whether the events cover all writes of the producer of p.e to its partition: they reach back to the partition's
// first record, or to the request that gave the client its producer id. If so, it marks the first write and the first failure.
func (p *past) overtaken() bool {
	first := slices.IndexFunc(p.all[:p.at], func(o event.Event) bool { return o.Kind == event.Append && p.sameProducer(&o) })
	if first < 0 || p.all[first].Sequence <= p.e.LastSequence {
		return false
	}
	begin := lastBefore(p.all, first+1, func(o *event.Event) bool {
		started := o.Kind == event.Request && o.API == kmsg.InitProducerID.Int16() && o.Client == p.e.Client
		return started || o.Kind == event.Append && samePartition(o, p.e) && o.Offset == 0
	})
	if begin < 0 || p.all[first].Offset > 0 && !seesWritesSince(p.all, first) {
		return false
	}
	p.show(first)
	failed := slices.IndexFunc(p.all[:p.at], func(o event.Event) bool { return p.sameProducer(&o) && o.Sequence == p.e.Sequence })
	if failed >= 0 {
		p.show(failed)
	}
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
	resource, literal, how := e.Resource, "", "grant the permission: "
	if e.Operation == "describe" && !strings.HasPrefix(resource, "cluster:") {
		how = "grant the permission (read and write include it): "
	}
	switch {
	case strings.HasPrefix(resource, "cluster:"):
		resource = "cluster"
	case strings.HasSuffix(resource, "*"):
		literal = " --literal"
	}
	return how + "oncelog acl add " + quote(strings.TrimPrefix(e.Principal, "User:")) + " " + e.Operation + " " + quote(resource) + literal
}

// quote quotes a word for a POSIX shell, if it has any special characters.
func quote(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-:/@=,", r)
	}
	if word != "" && strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
