package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/txn"
)

// A recordNarrator builds the answer about one stored batch.
type recordNarrator struct {
	narrator
	*Stretch
	b  *stored
	at int // index of its append event; -1 if unknown
}

// Record explains the record at an offset (its origin, duplicates and visibility) from the log and from all, the
// brokers' events, oldest first. Without events, it uses the log alone.
func (s *Stretch) Record(all []event.Event, offset int64) (Answer, error) {
	answer, err := s.explainRecord(all, offset)
	if err == nil && s.silent {
		answer.Text += fmt.Sprintf(" The leader of %s-%d does not answer: this is what the brokers' events show.", s.topic, s.partition)
	}
	return answer, err
}

func (s *Stretch) explainRecord(all []event.Event, offset int64) (Answer, error) {
	b := s.holding(offset)
	if b == nil || offset < s.LogStart || b.left != nil && !slices.Contains(b.left, offset) {
		return s.missing(all, offset)
	}
	n := &recordNarrator{narrator{all: all}, s, b, s.appendEvent(all, b)}
	if b.control != "" {
		n.marker()
	} else {
		n.record(offset)
		n.origin(offset)
		n.readers()
		n.shared(offset)
		n.overwritten()
	}
	return n.answer(), nil
}

// appendEvent returns the index in all of the event in which a leader stored the batch b, or -1 if there is none.
func (s *Stretch) appendEvent(all []event.Event, b *stored) int {
	at := lastBefore(all, len(all), func(e *event.Event) bool {
		return (e.Kind == event.Append || e.Kind == event.Marker) && e.Offset == b.first && e.Topic == s.topic && e.Partition == s.partition
	})
	if at >= 0 && (all[at].LeaderEpoch != b.leaderEpoch || all[at].ProducerID != b.producer) {
		return -1 // from a newer topic of this name, or from another leader
	}
	return at
}

// readers adds a sentence on which consumers can read the batch, given the state of its transaction and the last stable offset.
func (n *recordNarrator) readers() {
	it := theRecords(n.b.first, n.b.last)
	if !n.b.transactional {
		if n.b.last >= n.LastStable {
			n.addf("read_committed consumers cannot read %s yet: %s.", event.Pronoun(n.b.first, n.b.last), n.blocker("a"))
			return
		}
		if n.silent {
			n.addf("Consumers can read %s once the partition has a leader that responds.", event.Pronoun(n.b.first, n.b.last))
			return
		}
		n.addf("Every consumer can read %s.", event.Pronoun(n.b.first, n.b.last))
		return
	}
	id := n.transaction()
	switch marker := n.b.marker; {
	case marker == nil && n.b.last < n.LastStable, marker != nil && marker.control == "end":
		n.addf("%s has ended.", id)
	case marker == nil:
		n.addf("%s is open: read_committed consumers stop at offset %d until it is committed or aborted. read_uncommitted consumers already get %s.", id, n.LastStable, it)
	case marker.control == "abort":
		n.addf("%s was aborted%s: read_committed consumers skip %s, and read_uncommitted consumers get %s.", id, n.ending(marker), it, event.Pronoun(n.b.first, n.b.last))
	case n.b.last >= n.LastStable:
		n.addf("%s was committed%s, but read_committed consumers cannot read %s yet: %s.", id, n.ending(marker), it, n.blocker("an older"))
	default:
		n.addf("%s was committed%s: every consumer can read %s.", id, n.ending(marker), it)
	}
}

// transaction returns the phrase "The transaction of ..." for the batch, with its transactional id or, if that is
// unknown, its producer id.
func (n *recordNarrator) transaction() string {
	if id := n.transactionalID(); id != "" {
		return "The transaction of " + id
	}
	return fmt.Sprintf("The transaction of producer %d", n.b.producer)
}

// transactionalID returns the transactional id of the batch's producer, or "" if no event has it.
func (n *recordNarrator) transactionalID() string {
	for i := len(n.all) - 1; i >= 0; i-- {
		if e := &n.all[i]; e.ProducerID == n.b.producer && e.TransactionalID != "" {
			return e.TransactionalID
		}
	}
	return ""
}

// ending returns a clause, such as " by app", on which client ended the transaction of a marker or why it was aborted,
// or "" if no event shows it. If a newer instance or the coordinator aborted it, ending also sets the explanation's
// advice.
func (n *recordNarrator) ending(marker *stored) string {
	at := lastBefore(n.all, n.appendEvent(n.all, marker)+1, func(e *event.Event) bool {
		decided := e.State == txn.PrepareCommit.String() || e.State == txn.PrepareAbort.String()
		return e.Kind == event.Transaction && e.ProducerID == marker.producer && decided
	})
	if at < 0 {
		return ""
	}
	switch e := &n.all[at]; {
	case e.API == kmsg.EndTxn.Int16():
		if t := n.audit.endedBy(e); t != nil {
			if cause, _ := n.audit.lateEnd(t); cause != "" {
				n.advise(cause.Do())
				return " (" + string(cause) + ")"
			}
		}
		return " by " + e.Who()
	case e.API == kmsg.InitProducerID.Int16():
		n.advise(ownID)
		return fmt.Sprintf(", because %s started with the same transactional id", e.Who())
	case e.API < 0 && e.State == txn.PrepareAbort.String():
		cause, _ := fencedBy(e, n.all)
		n.advise(cause.Do())
		if cause == EndedByRule {
			return ", because a fault rule ended it"
		}
		return ", because it was open for longer than its timeout"
	}
	return ""
}

// ownID is the advice for two instances that fence each other.
const ownID = "if both instances must run, give each its own transactional id"

// marker adds sentences on the transaction marker n.b: which records it commits or aborts, and what that means for consumers.
func (n *recordNarrator) marker() {
	whose := cmp.Or(n.transactionalID(), fmt.Sprint("producer ", n.b.producer))
	switch decided := n.decided(); {
	case n.b.control == "end":
		n.addf("The marker of a transaction of %s, which has ended.", whose)
	case decided == "":
		n.addf("The marker of %s's %s: the transaction has no records near it.", whose, n.b.control)
	case n.b.control == "commit":
		n.addf("The marker of %s's commit: %s became readable for read_committed consumers.", whose, decided)
		if n.b.last >= n.LastStable {
			n.addf("They still wait, because %s.", n.blocker("an older"))
		}
	default:
		n.addf("The marker of %s's abort: read_committed consumers skip %s.", whose, decided)
		if ending := n.ending(n.b); ending != "" {
			n.addf("The transaction was aborted%s.", ending)
		}
	}
}

// decided returns the offsets of the records that the marker n.b commits or aborts as text, such as "offsets 3-5 and
// 7", or "" if none are nearby.
func (n *recordNarrator) decided() string {
	var spans [][2]int64
	for _, b := range n.decidedBy(n.b) {
		if last := len(spans) - 1; last >= 0 && spans[last][1]+1 == b.first {
			spans[last][1] = b.last
		} else {
			spans = append(spans, [2]int64{b.first, b.last})
		}
	}
	const limit = 4
	var names []string
	for _, s := range spans[:min(limit, len(spans))] {
		names = append(names, event.Offsets(s[0], s[1]))
	}
	if more := len(spans) - limit; more > 0 {
		names = append(names, fmt.Sprintf("%d more batches", more))
	}
	return strings.Join(names, " and ")
}

// overwritten adds a sentence if a former leader had stored another record at the batch's offsets, which is now lost.
func (n *recordNarrator) overwritten() {
	for _, x := range Losses(n.all, func(e *event.Event) bool {
		return e.Kind == event.Append && e.Topic == n.topic && e.Partition == n.partition && e.Offset <= n.b.last && e.LastOffset >= n.b.first && e.LeaderEpoch < n.b.leaderEpoch
	}) {
		n.addf("Another record from %s had this offset before. It is lost: %s.", x.Batch.Who(), x.Cause)
		n.advise(x.Do)
		return
	}
}

// missing explains why no record can be read at an offset: retention, compaction, truncation or incomplete replication.
// It returns an error if the offset does not exist yet or nothing is known about it.
func (s *Stretch) missing(all []event.Event, offset int64) (Answer, error) {
	n := &narrator{all: all}
	name := fmt.Sprintf("%s-%d", s.topic, s.partition)
	switch {
	case offset < s.LogStart:
		n.addf("No longer stored: retention or a DeleteRecords request has deleted the records before offset %d of %s.", s.LogStart, name)
		return n.answer(), nil
	case offset < s.HighWatermark && s.silent:
		return Answer{}, fmt.Errorf("the leader of %s does not answer, and the brokers no longer have the events of offset %d", name, offset)
	case offset < s.HighWatermark:
		n.addf("No longer stored: compaction has removed the record. It keeps only the newest record of each key.")
		return n.answer(), nil
	}
	at := lastBefore(all, len(all), func(e *event.Event) bool {
		within := e.Topic == s.topic && e.Partition == s.partition && e.Offset <= offset && offset <= e.LastOffset
		return within && (e.Kind == event.Append || e.Kind == event.Truncate)
	})
	switch {
	case at < 0 && offset == 0 && s.HighWatermark == 0:
		return Answer{}, fmt.Errorf("%s is empty", name)
	case at < 0:
		return Answer{}, fmt.Errorf("%s has no offset %d yet: the next record gets offset %d", name, offset, s.HighWatermark)
	}
	e := &all[at]
	records, it := event.Offsets(e.Offset, e.LastOffset), event.Pronoun(e.Offset, e.LastOffset)
	if e.Kind == event.Truncate {
		n.addf("No longer stored: broker %d removed %s at %s, because the new leader does not have %s.", e.Node, records, timeOf(e), it)
		n.lostBy(e)
		return n.answer(), nil
	}
	if lost := Losses(all, func(o *event.Event) bool { return o == e }); len(lost) > 0 {
		n.addf("%s from %s, which broker %d had accepted.", capital(event.Records(e.Offset, e.LastOffset)), e.Who(), e.Node)
		n.addf("%s lost: %s.", capital(isOrAre(e.Offset, e.LastOffset)), lost[0].Cause)
		n.advise(lost[0].Do)
		return n.answer(), nil
	}
	if newLedger(all).replaced[at] {
		n.addf("No longer stored: the new leader does not have %s. The events show no acknowledgment of %s.", records, it)
		return n.answer(), nil
	}
	n.addf("%s from %s, which only the leader, broker %d, has stored so far.", capital(event.Records(e.Offset, e.LastOffset)), e.Who(), e.Node)
	n.addf("No consumer can read %s before a majority of the replicas has stored %s.", it, it)
	return n.answer(), nil
}
