package explain

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/testkit/internal/history"
)

// ownKeys is the advice for records that an application sends again.
const ownKeys = "if it must count once, give each record an id, and have consumers skip the ids that they have processed"

const notBothWrites = "the brokers do not have the events of both writes"

// explain adds sentences to n on why c.record and other records with its key and value are all stored, and returns the
// cause: "application", "producers", "aborted" or "unknown".
func (c *comparison) explain(n *recordNarrator) (cause string) {
	all, aborted := c.count+1, c.aborted
	if c.own.state == "aborted" {
		aborted++
	}
	first, second := c.twins[0], c.own
	if all-aborted > 1 && second.state == "aborted" {
		second = c.twins[1]
		n.addf("This record is aborted, but %s and %s repeat each other.", c.name(first), c.name(second))
	} else if !first.headers {
		defer n.addf("Their headers differ.")
	}
	if first.compare(second) > 0 {
		first, second = second, first
	}
	if all-aborted <= 1 {
		c.byAborts(n, first, second)
		return "aborted"
	}
	cause = c.whyBoth(n, first, second)
	if first.state == "ended" || second.state == "ended" {
		n.addf("One of them may be in an aborted transaction: its marker was not found.")
	}
	if aborted > 0 {
		n.addf("Aborts account for only %d of the %d equal records, so read_committed consumers can get it %d times.",
			aborted, all, all-aborted)
	}
	return cause
}

// whyBoth adds sentences to n on why two equal records, neither known to be aborted, are both stored, and returns the
// cause, such as "application".
func (c *comparison) whyBoth(n *recordNarrator, first, second twin) (cause string) {
	if !first.headers || !second.headers {
		n.addf("Only the key and the value are equal, so this is no retry.")
		return "application"
	}
	if first.Partition == second.Partition && first.batch.first == second.batch.first {
		n.sayEqual()
		n.addf("Both are in one batch, so this is no retry.")
		return "application"
	}
	if first.batch.producer >= 0 || second.batch.producer >= 0 {
		return c.byProducers(n, first, second)
	}
	return c.withoutProducers(n, first, second)
}

// sayEqual introduces two equal records, unless an earlier sentence has done that.
func (n *narrator) sayEqual() {
	if len(n.text) == 0 {
		n.addf("The records are equal.")
	}
}

// byAborts adds a sentence to n about two equal records of which at least one is in an aborted transaction.
func (c *comparison) byAborts(n *recordNarrator, first, second twin) {
	switch {
	case first.state == "aborted" && second.state == "aborted":
		n.addf("Both are in aborted transactions, so read_committed consumers get neither.")
	case first.state == "aborted":
		n.addf("The transaction of %s was aborted, and the application sent the record again. read_committed consumers skip the aborted one.",
			c.name(first))
	default:
		n.addf("The application sent it again, but the transaction of %s was aborted. read_committed consumers skip the aborted one.",
			c.name(second))
	}
}

func (c *comparison) name(t twin) string {
	switch {
	case t.recordPlace == c.own.recordPlace:
		return "this record"
	case t.Partition == c.partition:
		return fmt.Sprint("offset ", t.Offset)
	}
	return fmt.Sprintf("offset %d in partition %d", t.Offset, t.Partition)
}

// appendEventOf returns the event in which a leader stored the batch of the record t, or nil if there is none.
func (c *comparison) appendEventOf(t twin) *history.Event {
	return (&Stretch{topic: c.topic, partition: t.Partition}).appendEvent(c.history, t.batch)
}

// byProducers adds sentences to n about two equal records of which at least one has a producer id, and returns the
// cause: "application", "producers" or "unknown".
func (c *comparison) byProducers(n *recordNarrator, first, second twin) (cause string) {
	a, b := c.appendEventOf(first), c.appendEventOf(second)
	switch {
	case first.batch.producer == second.batch.producer && first.batch.epoch == second.batch.epoch:
		n.sayEqual()
		n.addf("One idempotent producer wrote both as new records, with different sequence numbers.")
		unknown := n.whyUnknown(c.offset)
		if a == nil || b == nil {
			unknown = notBothWrites
		}
		if n.noRetry(unknown); unknown != "" { // KafkaJS can retry with new sequence numbers
			return "unknown"
		}
		return "application"
	case first.batch.producer == second.batch.producer:
		n.addf("Producer %d sent it in epoch %d and again in epoch %d. The epoch changes with a restart, after some errors, "+
			"and with each transaction of newer clients. Idempotence removes only retries within one epoch.",
			first.batch.producer, first.batch.epoch, second.batch.epoch)
		n.advise(ownKeys)
		return "producers"
	case a != nil && b != nil && a.Client != b.Client:
		n.addf("Two clients sent it: first %s, then %s.", a.Who(), b.Who())
	default:
		n.addf("Two producers sent it, such as two instances of an application, or one before and after a restart.")
	}
	n.addf("Idempotence removes only the retries of one producer.")
	n.advise(ownKeys)
	return "producers"
}

// withoutProducers adds sentences to n about two equal records in different batches without a producer id, of which neither is
// known to be a copy of the other. It returns the cause: "producers" or "unknown".
func (c *comparison) withoutProducers(n *recordNarrator, first, second twin) (cause string) {
	a, b := c.appendEventOf(first), c.appendEventOf(second)
	n.sayEqual()
	switch {
	case a == nil || b == nil:
		n.noRetry(notBothWrites)
	case a.Client != b.Client:
		n.addf("Two clients sent them: first %s, then %s.", a.Who(), b.Who())
		return "producers"
	default:
		n.noRetry(n.whyUnknown(c.offset))
	}
	return "unknown"
}

// explainRetry adds sentences to n about a record that is a copy or has one, lists the other record first, and returns the role.
func (c *comparison) explainRetry(n *recordNarrator) (role string) {
	l := c.retries[0]
	n.explainCopy(l.Copy)
	c.twins = slices.DeleteFunc(c.twins, func(t twin) bool { return t.recordPlace == l.other })
	c.twins = slices.Insert(c.twins[:min(len(c.twins), maxTwins-1)], 0, twin{recordPlace: l.other})
	if l.isCopy {
		return "copy"
	}
	return "original"
}
