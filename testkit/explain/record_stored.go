package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// maxNamed is how many copies or equal records an answer names.
const maxNamed = 4

// A link connects a record with its original, or with one of its copies.
type link struct {
	*Copy
	other  recordPlace
	isCopy bool // other is the original
}

// links returns the original of the record at offset if that is a copy, and otherwise its copies.
func (s *Stretch) links(offset int64) (found []link) {
	own := recordPlace{s.partition, offset}
	for i := range s.audit.Copies {
		c := &s.audit.Copies[i]
		if original, ok := c.originalOf(own); ok && c.proven() {
			return []link{{c, original, true}}
		}
		if copied, ok := c.copyOf(own); ok && c.proven() {
			found = append(found, link{c, copied, false})
		}
	}
	if found == nil {
		return s.linksBySequence(offset)
	}
	return found
}

// linksBySequence is like links for the one cause that a log shows without events: a batch of an idempotent producer is stored
// again with the same sequence numbers, which its checksum covers.
func (s *Stretch) linksBySequence(offset int64) (found []link) {
	b := s.holding(offset)
	if s.silent || b.producer < 0 {
		return nil
	}
	for _, o := range s.batches {
		if o.producer != b.producer || o.crc != b.crc || o.first == b.first {
			continue
		}
		c := &Copy{Topic: s.topic, FirstPartition: s.partition, Partition: s.partition, Count: b.last - b.first + 1, Cause: Forgotten}
		c.First, c.Second = min(o.first, b.first), max(o.first, b.first)
		found = append(found, link{c, recordPlace{s.partition, o.first + offset - b.first}, o.first < b.first})
		if o.first < b.first {
			break
		}
	}
	return found
}

// record adds sentences on which client wrote the record at offset, and how often it is stored. They are about its whole batch
// if they hold for all of it; otherwise it narrows n.b to the record.
func (n *recordNarrator) record(offset int64) {
	links := n.links(offset)
	equal, anyEqual := n.equalTo(n.b, offset)
	batch := n.b
	othersDiffer := len(links) == 0 && (anyEqual || n.touchesCopy())
	if othersDiffer || slices.ContainsFunc(links, func(l link) bool { return !l.covers(batch) }) {
		one := *batch
		one.first, one.last = offset, offset
		n.b = &one
	}
	var where []string
	for _, l := range links {
		where = append(where, n.offsets(l.other.Partition, l.other.Offset-(offset-n.b.first), l.other.Offset+(n.b.last-offset)))
	}
	text := capital(event.Records(n.b.first, n.b.last))
	if n.write != nil {
		text += " from " + n.write.Who()
	}
	switch {
	case len(links) == 0:
		n.withoutCopy(text, offset, equal)
		n.recognized()
		return
	case links[0].isCopy:
		n.addf("A duplicate of %s.", where[0])
	default:
		n.addf("%s, stored here and again at %s.", text, someOf(where))
	}
	n.explainCopy(links[0].Copy)
}

// covers reports whether the link holds for all records of b.
func (l link) covers(b *stored) bool {
	first := l.First
	if l.isCopy {
		first = l.Second
	}
	return first <= b.first && b.last < first+l.Count
}

// touchesCopy reports whether a record of n.b is a copy or has one.
func (n *recordNarrator) touchesCopy() bool {
	return slices.ContainsFunc(n.audit.Copies, func(c Copy) bool {
		overlaps := func(partition int32, first int64) bool {
			return partition == n.partition && first <= n.b.last && first+c.Count > n.b.first
		}
		return overlaps(c.Partition, c.Second) || overlaps(c.FirstPartition, c.First)
	})
}

// offsets names a range of offsets, and its partition unless that is the one of s.
func (s *Stretch) offsets(partition int32, first, last int64) string {
	if partition == s.partition {
		return event.Offsets(first, last)
	}
	return fmt.Sprintf("%s in partition %d", event.Offsets(first, last), partition)
}

// someOf joins the first few names, and counts the others.
func someOf(names []string) string {
	if len(names) > maxNamed {
		return phrase.FirstOf(names, maxNamed)
	}
	return strings.Join(names, " and ")
}

// equalTo returns the other records in s that are equal to the one at offset in b, and reports whether any record of b has an equal.
func (s *Stretch) equalTo(b *stored, offset int64) (equal []twin, anyEqual bool) {
	own := map[uint64]int64{}
	for _, r := range b.records {
		if at, seen := own[r.digest]; !seen || at != offset {
			own[r.digest] = r.offset
		}
	}
	for i := range s.batches {
		for _, r := range s.batches[i].records {
			if at, ok := own[r.digest]; ok && at != r.offset && r.offset >= s.LogStart {
				anyEqual = true
				if at == offset {
					equal = append(equal, s.twinAt(&s.batches[i], r.offset))
				}
			}
		}
	}
	return equal, anyEqual
}

func (s *Stretch) twinAt(b *stored, offset int64) twin {
	return twin{recordPlace: recordPlace{s.partition, offset}, batch: b, headers: true, state: s.stateOf(b)}
}

// explainEqual names the records that are equal to the one at offset, and explains them as the record's history does.
func (n *recordNarrator) explainEqual(offset int64, equal []twin) {
	c := comparison{historian: &historian{recordNarrator: *n, offset: offset}, own: n.twinAt(n.holding(offset), offset), count: len(equal)}
	var names []string
	for _, t := range equal {
		if names = append(names, c.name(t)); t.state == "aborted" {
			c.aborted++
		}
		c.list(t)
	}
	n.addf("Its key, value and headers are equal to those at %s.", someOf(names))
	if c.explain(n) == "aborted" && !n.whole {
		n.addf("Only a part of the partition was compared.")
	}
}

// withoutCopy adds sentences on records of which no copy is known. subject names them. It says "once" only if the events cover
// their write, and the log has no equal record.
func (n *recordNarrator) withoutCopy(subject string, offset int64, equal []twin) {
	when := ""
	if n.write != nil {
		when = ", stored at " + timeOf(n.write.Event)
	}
	compared := !slices.ContainsFunc(n.batches, func(b stored) bool { return b.control == "" && b.records == nil })
	unknown := n.whyUnknown(offset)
	switch noRetry := unknown == "" && compared; {
	case len(equal) > 0:
		n.addf("%s%s.", subject, when)
		n.explainEqual(offset, equal)
		return
	case noRetry && (n.whole || n.b.producer >= 0):
		n.addf("%s, stored once at %s.", subject, timeOf(n.write.Event))
		return
	case compared && n.whole:
		n.addf("%s%s. The partition has no equal record.", subject, when)
		if len(n.detail.Partitions) > 1 && unknown != "" {
			n.addf("Other partitions were not compared.")
		}
	default:
		n.addf("%s%s. Only a part of the partition was compared.", subject, when)
	}
	n.noRetry(unknown)
}

// noRetry adds a sentence for a record of which no copy is known. unknown is the result of whyUnknown.
func (n *narrator) noRetry(unknown string) {
	if unknown == "" {
		n.addf("The events show no retry that was stored.")
	} else {
		n.retryUnknown = true
		n.addf("Whether the client retried is not known: %s.", strings.TrimSuffix(unknown, "."))
	}
}

// whyUnknown returns why the audit may have missed a retry of the record at offset, or "" if there is no such reason.
func (n *recordNarrator) whyUnknown(offset int64) string {
	if n.write == nil {
		return "the brokers have no events of this write"
	}
	for _, c := range n.audit.Copies {
		_, later := c.originalOf(recordPlace{n.partition, offset})
		_, earlier := c.copyOf(recordPlace{n.partition, offset})
		if later || earlier {
			return c.Cause.text()
		}
	}
	return n.audit.Unchecked[n.topic]
}

// explainCopy adds advice and a sentence on why the copy c was stored.
func (n *recordNarrator) explainCopy(c *Copy) {
	it := event.Pronoun(n.b.first, n.b.last)
	why := whyAgain(c.Cause, c.evidence, it)
	switch {
	case c.Cause == Forgotten:
		n.addf("%s, but the partition no longer knew the producer, so it did not recognize the retry.", why)
		n.advise(c.Cause.Do())
	case c.Cause == CommitRepeated:
		n.addf("%s.", capital(string(c.Cause)))
		n.advise(c.Cause.Do())
	case n.b.producer >= 0:
		n.addf("%s, and with another producer id, epoch or sequence number the broker cannot recognize %s.", why, it)
		n.advise(c.advice())
	default:
		n.addf("%s, and without a producer id the broker cannot recognize %s.", why, it)
		n.advise(noID)
	}
}

// whyAgain returns a clause on why records arrived again. e shows the cause, and it is the pronoun for the records.
func whyAgain(cause Cause, e *history.Event, it string) string {
	again := fmt.Sprintf("the client sent %s again", it)
	if e == nil {
		return capital(again)
	}
	when := "(" + timeOf(e.Event) + ")"
	if e.Rule != "" {
		when = fmt.Sprintf("(injected fault %s, %s)", e.Rule, timeOf(e.Event))
	}
	return cmp.Or(map[Cause]string{
		AnswerLost:       fmt.Sprintf("The broker's response was lost %s, %s", when, again),
		DeliveredTwice:   "The request reached the broker twice " + when,
		ErrorAfterAppend: fmt.Sprintf("The response was %s %s although the broker had stored %s, %s", e.CodeName(), when, it, again),
		GaveUp:           fmt.Sprintf("The response did not come in time %s, %s", when, again),
		BrokerFailed:     fmt.Sprintf("Broker %d failed before it responded %s, %s", e.Node, when, again),
		SentAgain:        fmt.Sprintf("The connection was interrupted %s, %s", when, again),
	}[cause], capital(again))
}

// recognized adds sentences on the batches that the broker took for retries of n.b, and did not store.
func (n *recordNarrator) recognized() {
	retries := 0
	var mistaken, similar *attempt
	for _, a := range n.audit.attempts {
		switch {
		case a.Result != history.TakenForRetry || a.write == nil || !a.write.Is(n.write):
		case a.isMistaken():
			mistaken = a
		case a.fate == fateOtherHeaders:
			similar = a
		default:
			retries++
		}
	}
	if retries > 0 {
		outcome := n.write.Outcome()
		why := whyAgain(retryReasons[outcome.Failure], outcome.Evidence, event.Pronoun(n.b.first, n.b.last))
		if retries > 1 {
			why += fmt.Sprintf(" %d times", retries)
		}
		n.addf("%s, and the broker recognized the retry by its producer id and sequence number.", why)
	}
	if similar != nil {
		n.addf("The broker took records from %s with the same keys and values for a retry%s.", similar.Who(), onlyHeadersDiffer)
	}
	if mistaken != nil {
		n.addf("Other records from %s had the same producer id and sequence numbers. The broker took them for a retry, so they are lost.",
			mistaken.Who())
		n.advise(ReusedID.Do())
	}
}
