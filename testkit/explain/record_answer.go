package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A recordNarrator builds the answer about one stored batch.
type recordNarrator struct {
	narrator
	*Stretch
	b     *stored
	write *history.Event // of b; nil if it is not known
}

func newRecordNarrator(h *history.History, s *Stretch, b *stored, write *history.Event) *recordNarrator {
	n := &recordNarrator{narrator{history: h}, s, b, write}
	if write != nil {
		n.library = h.Libraries().Of(write.Event)
	}
	return n
}

// Record explains the record at an offset (its origin, duplicates and visibility) from the log and from the history.
// Without events, it uses the log alone.
func (s *Stretch) Record(h *history.History, offset int64) (Answer, error) {
	answer, err := s.explainRecord(h, offset)
	if err == nil && s.silent {
		answer.Text += fmt.Sprintf(" The leader of %s-%d does not respond: this is what the brokers' events show.", s.topic, s.partition)
	}
	return answer, err
}

func (s *Stretch) explainRecord(h *history.History, offset int64) (Answer, error) {
	b := s.holding(offset)
	if !s.has(b, offset) {
		return s.missing(h, offset)
	}
	n := newRecordNarrator(h, s, b, s.appendEvent(h, b))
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

// appendEvent returns the event in which a leader stored the batch b, or nil if there is none.
func (s *Stretch) appendEvent(h *history.History, b *stored) *history.Event {
	return history.Last(h.Partition(s.id()).Writes, func(e *history.Event) bool {
		return e.Offset == b.first && e.LeaderEpoch == b.leaderEpoch && e.ProducerID == b.producer
	})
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
func (n *recordNarrator) transactionalID() string { return n.history.TransactionalID(n.b.producer) }

// ending returns a clause, such as " by app", on which client ended the transaction of a marker or why it was aborted,
// or "" if no event shows it. If a newer instance or the coordinator aborted it, ending also sets the explanation's
// advice.
func (n *recordNarrator) ending(marker *stored) string {
	written := n.appendEvent(n.history, marker)
	if written == nil {
		return ""
	}
	switch e := n.history.DecisionFor(written); {
	case e == nil:
	case e.API == kmsg.EndTxn.Int16():
		if t := history.Last(n.history.Transactions, func(t *history.Transaction) bool { return t.End == e }); t != nil {
			if cause, _ := lateEnd(t); cause != "" {
				n.advise(cause.Do())
				return " (" + string(cause) + ")"
			}
		}
		return " by " + e.Who()
	default:
		return n.fenced(e)
	}
	return ""
}

// fenced is like ending for a transaction that the coordinator has aborted with the given decision.
func (n *recordNarrator) fenced(decision *history.Event) string {
	var cause Cause // stays empty if a new coordinator has only resumed the abort
	if f := history.Last(n.history.Fences, func(f *history.Fence) bool { return f.Transition == decision }); f != nil {
		cause, _ = explainFence(n.history, f)
	}
	switch {
	case cause.isOfRule():
		n.advise(cause.Do())
		return ", because a fault rule ended it"
	case cause == EndedByCommand:
		n.advise(fenceAdvice(cause))
		return ", because a command such as oncelog txn abort ended it"
	case decision.API == kmsg.InitProducerID.Int16():
		n.advise(ownID)
		return fmt.Sprintf(", because %s started with the same transactional id", decision.Who())
	case cause == TimedOut:
		n.advise(fenceAdvice(cause))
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
	if lost := lostAt(n.history.Partition(n.id()), n.b.first, n.b.last, n.b.leaderEpoch); lost != nil {
		x := explainLoss(n.history, lost)
		n.addf("Another record from %s had this offset before. It is lost: %s.", lost.Who(), x.Cause)
		n.advise(x.Do)
	}
}

// missing explains why no record can be read at an offset: a clear, retention, compaction, truncation or incomplete replication.
// It returns an error if the offset does not exist yet or nothing is known about it.
func (s *Stretch) missing(h *history.History, offset int64) (Answer, error) {
	n := &narrator{history: h}
	name := fmt.Sprintf("%s-%d", s.topic, s.partition)
	switch cleared := h.Partition(s.id()).ClearedBy(offset); {
	case offset < s.LogStart && cleared != nil:
		n.addf("No longer stored: a clear deleted %s of %s at %s.", event.Offsets(cleared.Offset, cleared.LastOffset), name, timeOf(cleared.Event))
		return n.answer(), nil
	case offset < s.LogStart:
		n.addf("No longer stored: retention or a DeleteRecords request has deleted the records before offset %d of %s.", s.LogStart, name)
		return n.answer(), nil
	case offset < s.HighWatermark && s.silent:
		return Answer{}, fmt.Errorf("the leader of %s does not respond, and the brokers no longer have the events of offset %d", name, offset)
	case offset < s.HighWatermark:
		n.addf("No longer stored: compaction has removed the record. It keeps only the newest record of each key.")
		return n.answer(), nil
	}
	p := h.Partition(s.id())
	b := history.Last(p.Batches, func(b *history.Batch) bool { return b.Overlaps(offset, offset) })
	switch e := history.Last(p.Truncations, func(e *history.Event) bool { return e.Overlaps(offset, offset) }); {
	case b != nil && b.After(e):
		n.unreplicated(b)
	case e != nil:
		records, it := event.Offsets(e.Offset, e.LastOffset), event.Pronoun(e.Offset, e.LastOffset)
		n.addf("No longer stored: broker %d removed %s at %s, because the new leader does not have %s.", e.Node, records, timeOf(e.Event), it)
		n.lostBy(e)
	case offset == 0 && s.HighWatermark == 0:
		return Answer{}, fmt.Errorf("%s is empty", name)
	default:
		return Answer{}, fmt.Errorf("%s has no offset %d yet: the next record gets offset %d", name, offset, s.HighWatermark)
	}
	return n.answer(), nil
}

// unreplicated adds sentences on a batch beyond the high watermark.
func (n *narrator) unreplicated(b *history.Batch) {
	records, it := capital(event.Records(b.Offset, b.LastOffset)), event.Pronoun(b.Offset, b.LastOffset)
	switch {
	case isLost(b):
		x := explainLoss(n.history, b)
		n.addf("%s from %s, which broker %d had accepted.", records, b.Who(), b.Node)
		n.addf("%s lost: %s.", capital(isOrAre(b.Offset, b.LastOffset)), x.Cause)
		n.advise(x.Do)
	case b.TruncatedBy != nil:
		offsets := event.Offsets(b.Offset, b.LastOffset)
		n.addf("No longer stored: the new leader does not have %s. The events show no acknowledgment of %s.", offsets, it)
	default:
		n.addf("%s from %s, which only the leader, broker %d, has stored so far.", records, b.Who(), b.Node)
		n.addf("No consumer can read %s before a majority of the replicas has stored %s.", it, it)
	}
}
