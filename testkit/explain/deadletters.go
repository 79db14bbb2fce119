package explain

import (
	"slices"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// Advice about dead letters.
const (
	repairLetters = "correct what the reason names, and read the record from its own topic while retention keeps it"
	reviveLetters = "start the brokers of the dead-letter topic. The group stops share.partition.max.record.locks records behind this one"
)

// isLostLetter reports whether e shows that a share group archived records without writing them to its dead-letter topic.
func isLostLetter(e *event.Event) bool {
	return e.Action == event.DeadLetter && e.State == "archived" && e.DeadLetterOffset < 0
}

// lostLetters returns explanations, newest first, for up to limit wanted events in which a share group archived records
// without writing their dead letters.
func lostLetters(h *history.History, wanted func(*event.Event) bool, limit int) (found []Explanation) {
	for _, e := range slices.Backward(h.DeadLetters) {
		if len(found) >= limit || !isLostLetter(e.Event) || !wanted(e.Event) {
			continue
		}
		delivery := history.Last(history.Before(h.Partition(e.PartitionID()).Deliveries, e), func(o *history.Event) bool {
			return o.Group == e.Group && o.Action != event.DeadLetter && o.Overlaps(e.Offset, e.Offset)
		})
		found = append(found, aboutBatch(Lost, NoDeadLetter, e, e, delivery))
	}
	return found
}

// deadLetters adds a sentence to the answer on where the share group of s wrote the record's dead letter, or why it has
// not written it. It adds nothing if the record was not bound for a dead-letter topic.
func (n *recordNarrator) deadLetters(s *sharing) {
	written := slices.IndexFunc(s.letters, func(e *event.Event) bool { return e.DeadLetterOffset >= 0 })
	switch {
	case written >= 0:
		n.addf("Share group %s %s.", s.group, s.letters[written].DeadLetters("it"))
		if n.isReplaced(s.letters[written]) {
			n.addf("That dead letter is gone: its topic was deleted, and another record has the offset now.")
		}
	case len(s.letters) > 0:
		last := s.letters[len(s.letters)-1]
		n.addf("Share group %s %s.", s.group, last.DeadLetters("it"))
		n.adviseOnLetters(last)
	case len(s.moves) > 0 && s.moves[len(s.moves)-1].State == "archiving":
		n.addf("It goes to the dead-letter topic of the group; no event confirms the write yet.")
	}
}

// isReplaced reports whether a client's later append has taken the offset of a dead letter, which means that its topic
// was re-created.
func (n *narrator) isReplaced(letter *event.Event) bool {
	p := n.history.Partition(partitionID(letter.DeadLetterTopic, letter.DeadLetterPartition))
	b := history.Last(p.Batches, func(b *history.Batch) bool { return b.Overlaps(letter.DeadLetterOffset, letter.DeadLetterOffset) })
	return b != nil && b.At > letter.At && b.Client != ""
}

func (n *narrator) adviseOnLetters(e *event.Event) {
	switch {
	case isLostLetter(e):
		n.advise(repairLetters)
	case e.DeadLetterOffset < 0:
		n.advise(reviveLetters)
	}
}

// origin adds a sentence that names the original record, if the events show that the record at offset is a dead letter.
func (n *recordNarrator) origin(offset int64) {
	for _, e := range slices.Backward(n.history.DeadLetters) {
		original := e.Offset + offset - e.DeadLetterOffset
		here := e.DeadLetterTopic == n.topic && e.DeadLetterPartition == n.partition
		if here && e.Overlaps(original, original) && !n.isReplaced(e.Event) {
			n.addf("It is the dead letter of %s:%d@%d, which share group %s gave up.", e.Topic, e.Partition, original, e.Group)
			return
		}
	}
}
