package event

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/apiname"
)

// String describes the event in a sentence for readers who do not know the protocol. Names in it come from clients. The
// frequent kinds avoid fmt, because the console page receives thousands of them per second.
func (e *Event) String() string {
	switch e.Kind {
	case Request:
		if e.Code == kerr.UnknownServerError.Code && e.Reason != "" { // the broker may have closed the connection instead of responding
			return fmt.Sprintf("Broker %d could not serve %s: %s", e.Node, e.requestFor(), e.Reason)
		}
		if e.Code != 0 {
			return fmt.Sprintf("Broker %d responded to %s with %s", e.Node, e.requestFor(), e.codeAndReason())
		}
		if e.Action == Disconnect && e.Topic != "" {
			const text = "%s created topic %s by asking for it, got UNKNOWN_TOPIC_OR_PARTITION as with Kafka, and disconnected without asking again"
			return fmt.Sprintf(text, e.Subject(), e.Topic)
		}
		if e.Action == Disconnect {
			return fmt.Sprintf("Broker %d carried out %s, but the client had closed the connection", e.Node, e.request())
		}
		return "Broker " + number(e.Node) + " carried out " + e.request()
	case Append:
		return e.Place() + " stored " + Records(e.Offset, e.LastOffset) + " from " + e.Who() + " at " + Offsets(e.Offset, e.LastOffset) + e.sequences()
	case Advance:
		return e.readable()
	case Duplicate:
		return fmt.Sprintf("%s sent %s to %s again%s. The broker recognized the retry, and did not store %s again",
			e.Subject(), Records(e.Offset, e.LastOffset), e.Place(), e.sequences(), Pronoun(e.Offset, e.LastOffset))
	case Refused:
		return e.refusal()
	case Transaction:
		return e.transaction()
	case Fence:
		return e.fence()
	case Marker:
		if e.Offset < 0 {
			return fmt.Sprintf("The %s marker of %s in %s is %s", e.State, e.TransactionalID, e.Place(), e.Reason)
		}
		return fmt.Sprintf("%s stored %s marker at offset %d", e.Place(), Article(e.State), e.Offset)
	case Truncate:
		return fmt.Sprintf("Broker %d removed %s from its replica of %s, because the new leader does not have %s",
			e.Node, Offsets(e.Offset, e.LastOffset), e.Place(), Pronoun(e.Offset, e.LastOffset))
	case Group:
		if e.From == e.State {
			return fmt.Sprintf("Group %s: %s", e.Group, e.Reason)
		}
		return fmt.Sprintf("Group %s is now in state %s: %s", e.Group, e.State, e.Reason)
	case Commit:
		if e.Offset < 0 {
			return fmt.Sprintf("Group %s has no committed offset for %s any more", e.Group, e.Place())
		}
		if e.TransactionalID != "" {
			return fmt.Sprintf("Group %s has the pending offset %d for %s, which counts only if the transaction of %s commits",
				e.Group, e.Offset, e.Place(), e.TransactionalID)
		}
		return fmt.Sprintf("Group %s committed offset %d for %s", e.Group, e.Offset, e.Place())
	case Leader:
		if e.Leader < 0 {
			return e.Place() + " has no leader"
		}
		return fmt.Sprintf("Broker %d is now the leader of %s, in epoch %d", e.Leader, e.Place(), e.LeaderEpoch)
	case Broker:
		return fmt.Sprintf("Broker %d %s", e.Node, e.brokerState())
	case Fault:
		if e.API < 0 {
			return fmt.Sprintf("Fault %s (%s): %s", e.Rule, e.State, e.Outcome)
		}
		request := e.request()
		if e.Code != 0 { // like a rejection
			request = e.requestFor()
		}
		return fmt.Sprintf("Fault %s (%s) hit %s: %s", e.Rule, e.State, request, e.Outcome)
	case Delivery:
		return e.delivery()
	case Reader:
		return e.reader()
	case Strict:
		return "Because of the strict mode, " + e.Who() + " " + e.Reason
	case Registry:
		if e.Resource != "" {
			return "The schema registry " + e.Reason + " (" + strings.Replace(e.Resource, ":", " ", 1) + ")"
		}
		return "The schema registry " + e.Reason
	}
	return e.Kind.String()
}

// readable formats an Advance event (a partition's high watermark or last stable offset has moved) as a sentence that
// states up to which offset consumers can read.
func (e *Event) readable() string {
	switch {
	case e.HighWatermark <= 0:
		return fmt.Sprintf("Consumers cannot read anything in %s yet", e.Place())
	case e.LastStableOffset < e.HighWatermark:
		return fmt.Sprintf("Consumers can read %s up to offset %d, but read_committed consumers stop at offset %d",
			e.Place(), e.HighWatermark-1, e.LastStableOffset)
	}
	return "Consumers can read " + e.Place() + " up to offset " + number(e.HighWatermark-1)
}

func (e *Event) refusal() string {
	if e.Action != "" && e.Action != NoResponse && e.Code == kerr.UnknownServerError.Code {
		return fmt.Sprintf("Broker %d closed the connection of %s: %s", e.Node, e.Who(), e.Reason)
	}
	return fmt.Sprintf("Broker %d rejected %s%s with %s", e.Node, e.requestFor(), e.sequences(), e.codeAndReason())
}

// reader formats a Reader event as a sentence that states from which broker a consumer reads.
func (e *Event) reader() string {
	rack := ""
	if e.Rack != "" {
		rack = " (rack " + e.Rack + ")"
	}
	switch e.State {
	case Redirected:
		return fmt.Sprintf("Broker %d sent %s%s to broker %d, a follower of %s", e.Node, e.Who(), rack, e.Replica, e.Place())
	case Returned:
		return fmt.Sprintf("Broker %d sent %s%s to the leader of %s, because %s", e.Node, e.Who(), rack, e.Place(), e.Reason)
	case Left:
		return fmt.Sprintf("%s no longer reads %s from broker %d", e.Subject(), e.Place(), e.Node)
	case AtFollower:
		return fmt.Sprintf("%s%s reads %s from broker %d, a follower", e.Subject(), rack, e.Place(), e.Replica)
	}
	return fmt.Sprintf("%s%s reads %s from broker %d, the leader", e.Subject(), rack, e.Place(), e.Replica)
}

// delivery formats a Delivery event as a sentence that states what happened to records of a share group.
func (e *Event) delivery() string {
	group := "Share group " + e.Group
	records := Offsets(e.Offset, e.LastOffset) + " of " + e.Place()
	switch {
	case e.Action == DeadLetter:
		return group + " " + e.DeadLetters(records)
	case e.Action == Renew:
		return group + " renewed the lock of " + e.Holder() + " on " + records
	case e.State == "acquired":
		return group + " delivered " + records + " to " + e.Holder() + " (delivery " + number(e.Deliveries) + ")"
	case e.State == "available":
		return group + " can deliver " + records + " again, because " + e.Return()
	case e.Action == Accept:
		return group + " is done with " + records + ": " + e.Return()
	case e.Action == Gap:
		return group + " skips " + records + ": the log has no record there"
	case e.Action == Reject:
		return group + " gave up " + records + ", because " + e.Return()
	}
	return group + " gave up " + records + " after delivery " + number(e.Deliveries) + ", because " + e.Return()
}

// DeadLetters returns a verb phrase that says whether a share group wrote records to its dead-letter topic, is still
// trying or has failed, for an event with the Action DeadLetter. records is the text that stands for the records.
func (e *Event) DeadLetters(records string) string {
	switch {
	case e.DeadLetterOffset < 0 && e.State == "archiving":
		return "cannot write " + records + " to its dead-letter topic " + e.DeadLetterTopic + " yet, and keeps trying: " +
			strings.TrimSuffix(e.Reason, ".")
	case e.DeadLetterOffset < 0:
		return "could not write " + records + " to its dead-letter topic: " + e.Reason
	}
	wrote := "wrote " + records + " to its dead-letter topic, at " + Offsets(e.DeadLetterOffset, e.DeadLetterOffset+e.LastOffset-e.Offset) +
		" of " + e.DeadLetterTopic + "-" + number(e.DeadLetterPartition)
	if e.Reason != "" {
		wrote += ", without key and value: " + e.Reason
	}
	return wrote
}

// Holder returns a name for the share group member that holds or held the event's records: its client id, or else its member id.
func (e *Event) Holder() string { return cmp.Or(e.Client, "member "+e.Member) }

// Return returns a phrase that explains why a share group member no longer holds the event's records, such as "the lock
// of worker expired".
func (e *Event) Return() string {
	switch e.Action {
	case Accept:
		return e.Holder() + " accepted " + Pronoun(e.Offset, e.LastOffset)
	case Release:
		return e.Holder() + " released " + Pronoun(e.Offset, e.LastOffset)
	case Reject:
		return e.Holder() + " rejected " + Pronoun(e.Offset, e.LastOffset)
	case Expire:
		return "the lock of " + e.Holder() + " expired"
	case Disconnect:
		return "the connection of " + e.Holder() + " ended"
	}
	return e.Holder() + " left the group"
}

// transaction formats a Transaction event as a sentence that describes the new state of the transactional id.
func (e *Event) transaction() string {
	id := e.TransactionalID
	state := fmt.Sprintf("(%s, epoch %d)", e.State, e.ProducerEpoch)
	switch {
	case e.State == "Ongoing" && e.Topic != "" && e.From != e.State:
		return fmt.Sprintf("%s began a transaction, which writes to %s", id, e.Place())
	case e.State == "Ongoing" && e.Topic != "":
		return fmt.Sprintf("The transaction of %s also writes to %s", id, e.Place())
	case e.State == "Empty":
		return fmt.Sprintf("%s has a new producer epoch, %d: %s", id, e.ProducerEpoch, e.Reason)
	case e.State == "PrepareCommit":
		return fmt.Sprintf("The transaction of %s will be committed %s: %s", id, state, e.Reason)
	case e.State == "PrepareAbort":
		return fmt.Sprintf("The transaction of %s will be aborted %s: %s", id, state, e.Reason)
	case e.State == "CompleteCommit":
		return fmt.Sprintf("The transaction of %s is committed %s: %s", id, state, e.Reason)
	case e.State == "CompleteAbort":
		return fmt.Sprintf("The transaction of %s is aborted %s: %s", id, state, e.Reason)
	case e.State == "Dead":
		return fmt.Sprintf("%s has expired: %s", id, e.Reason)
	}
	return fmt.Sprintf("%s is in state %s: %s", id, e.State, e.Reason)
}

func (e *Event) fence() string {
	which := "older producer"
	if hasTimedOut := e.API < 0 && e.Client == ""; hasTimedOut {
		which = "producer"
	}
	text := "The " + which + " of " + e.TransactionalID + " is fenced"
	if e.TransactionalID == "" {
		text = "A" + Article(which)[1:] + " is fenced"
	}
	if e.Client != "" {
		text += " by " + e.Client
	}
	return text + ": " + e.Reason
}

// brokerState returns the verb phrase for the state in a Broker event, such as "has started".
func (e *Event) brokerState() string {
	switch e.State {
	case "started":
		return "has started"
	case "stopped":
		return "has stopped"
	case "killed", "paused":
		return "was " + e.State
	case "resumed":
		return "runs again"
	case "isolated":
		return "was cut off from the other brokers"
	case "rejoined":
		return "can reach the other brokers again"
	case "reset":
		return "has reset the cluster: all topics, groups and transactions are deleted"
	case "deleted":
		return "has deleted the topic " + e.Topic
	case "clear":
		return "has cleared the cluster: the records of all topics are deleted"
	case "cleared":
		return "has cleared " + Offsets(e.Offset, e.LastOffset) + " of " + e.Place()
	case "clock":
		return "let time go by: " + e.Reason
	}
	return e.State
}

// request returns a phrase for the event's request, such as "the Produce request of shop".
func (e *Event) request() string {
	if e.API < 0 {
		return "a request of " + e.Who()
	}
	return "the " + kmsg.NameForKey(e.API) + " request of " + e.Who()
}

// requestFor returns a phrase for the event's request that includes its topic or partition, if any: "the Produce
// request of shop for orders-0".
func (e *Event) requestFor() string {
	if e.Topic == "" {
		return e.request()
	}
	return e.request() + " for " + e.Place()
}

// codeAndReason returns the name of the event's error code, followed by Reason if it is set.
func (e *Event) codeAndReason() string {
	if e.Reason == "" {
		return e.CodeName()
	}
	return e.CodeName() + ": " + e.Reason
}

// sequences formats the producer epoch and sequence numbers of the event's batch in parentheses. It returns "" unless
// the batch is from an idempotent producer.
func (e *Event) sequences() string {
	switch {
	case e.ProducerID < 0 || e.Sequence < 0:
		return ""
	case e.LastSequence <= e.Sequence:
		return " (epoch " + number(e.ProducerEpoch) + ", sequence " + number(e.Sequence) + ")"
	}
	return " (epoch " + number(e.ProducerEpoch) + ", sequences " + number(e.Sequence) + "-" + number(e.LastSequence) + ")"
}

// CodeName returns Kafka's name for the error code, such as NOT_ENOUGH_REPLICAS, or "" if there is no error.
func (e *Event) CodeName() string {
	if e.Code == 0 {
		return ""
	}
	return apiname.OfError(e.Code)
}

// Place returns the event's partition as "topic-N", or only the topic if the event has no partition.
func (e *Event) Place() string {
	if e.Partition < 0 {
		return e.Topic
	}
	return e.Topic + "-" + number(e.Partition)
}

// Who returns the event's client id, or "a client" if it is empty.
func (e *Event) Who() string {
	return cmp.Or(e.Client, "a client")
}

// Subject returns the event's client id for the start of a sentence: unchanged, or "A client" if it is empty.
func (e *Event) Subject() string {
	return cmp.Or(e.Client, "A client")
}

// Records formats the number of records from offset first through last: "one record", "3 records".
func Records(first, last int64) string {
	if last <= first {
		return "one record"
	}
	return number(last-first+1) + " records"
}

// Offsets formats an inclusive range of offsets: "offset 7", "offsets 7-9".
func Offsets(first, last int64) string {
	if last <= first {
		return "offset " + number(first)
	}
	return "offsets " + number(first) + "-" + number(last)
}

func number[N int16 | int32 | int64](n N) string { return strconv.FormatInt(int64(n), 10) }

// Pronoun returns "it" if the offsets first through last are a single record, and otherwise "them".
func Pronoun(first, last int64) string {
	if last <= first {
		return "it"
	}
	return "them"
}

// Article returns name with "a" or "an" in front of it.
func Article(name string) string {
	if strings.ContainsAny(name[:min(len(name), 1)], "AEIOUaeiou") {
		return "an " + name
	}
	return "a " + name
}
