package explain

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// A coverage compares the offsets that one reader was sent with the transactions that wrote them, and with those that took them as input.
type coverage struct {
	*readership
	reader  *readers.Reader
	rewinds []*readers.Range // the ranges of all partitions in which the group was sent records again
	inputs  []*coverage      // of all partitions of the group
	topics  map[string]*fetching.TopicHistory
	found   []*candidate
	// unchecked holds the aborts that may have skipped input, but whose events a healthy program causes too. why.text has the reason.
	unchecked []*candidate
}

// mismatches returns the results of all comparisons.
func (c *coverage) mismatches() []*candidate {
	c.compareOutcomes()
	commits := slices.DeleteFunc(slices.Clone(c.commits(c.reader.Group)), func(one *history.Commit) bool { return !one.TookEffect() })
	if len(commits) > 0 {
		c.compareAborted(commits)
		c.compareCommitted(commits)
	}
	return c.found
}

// add notes that the offsets from first up to end, which the range r has sent, do not match the transaction t.
func (c *coverage) add(problem Problem, first, end int64, r *readers.Range, t *history.Transaction, why reason) {
	at := max(slices.MaxFunc(why.events, (*history.Event).Compare).At, r.SentAt(max(first, r.First)).From)
	one := c.candidate(problem, readers.Finding{First: first, End: end, Before: r, After: r}, c.reader, at)
	one.subject.TransactionalID, one.subject.ProducerID, one.why = t.ID, t.Begin.ProducerID, why
	c.found = append(c.found, one)
}

// sentBy returns the reader's ranges that had sent offset before e, oldest first.
func (c *coverage) sentBy(offset int64, e *history.Event) []*readers.Range {
	return slices.DeleteFunc(readers.Containing(c.reader.Ranges, offset), func(r *readers.Range) bool { return r.SentAt(offset).From > e.At })
}

// lacksFetchesAt reports whether fetches of the given time may be missing.
func (c *coverage) lacksFetchesAt(at int64) bool { return c.missing != "" && at <= c.fetches.Since }

// compareOutcomes finds the aborted records that were sent in response to read_uncommitted fetches.
func (c *coverage) compareOutcomes() {
	do := library.SetReadCommitted + ". That does not undo what the program has done with these records"
	if c.reader.IsShare() {
		do = "set the group's share.isolation.level=read_committed. That does not undo what workers have done with these records"
	}
	newest := map[*history.Transaction]*candidate{}
	for _, b := range c.history.Partition(c.id()).Batches {
		t := b.Transaction
		if t == nil || !t.Aborted || b.TruncatedBy != nil {
			continue
		}
		for _, r := range c.reader.Ranges {
			first, end := max(b.Offset, r.First), min(b.LastOffset+1, r.End)
			switch last := newest[t]; {
			case r.Committed || first >= end:
			case last != nil && last.First <= first && first <= last.End:
				last.End = max(last.End, end)
			default:
				text := fmt.Sprintf("offset %d was sent to %s %s, and its transaction was aborted", first, clientOf(r), sentTime(r, first))
				c.add(AbortedSent, first, end, r, t, reason{ReadUncommitted, text, do, evidence{b.Event, t.End}})
				newest[t] = history.Newest(c.found)
			}
		}
	}
}

// compareAborted finds input that an aborted transaction covered, and that the group has passed without fetching it again.
// commits holds the group's commits that took effect.
//
// It misses an offset that is committed before its transaction begins.
func (c *coverage) compareAborted(commits []*history.Commit) {
	settled := int64(-1)        // earlier offsets have committed results, or are reported already
	var unsent *history.Event   // the newest commit of results without offsets, after which the input begins at an unknown offset
	var reported *history.Event // the commit that passed the input of the newest finding
	for _, t := range c.workOf(c.reader.Group) {
		if t.Committed {
			if settled = max(settled, c.endOfInput(t)); len(t.Offsets) == 0 {
				unsent = t.End
			}
		}
		if !t.Aborted || c.lacksFetchesAt(t.Begin.At) {
			continue
		}
		first, exact := settled, unsent == nil
		if previous := history.Newest(history.Before(commits, t.Begin)); previous != nil {
			first, exact = max(first, previous.Offset), unsent.Before(previous.Event)
		}
		end, passed := c.inputOf(t, first, history.After(commits, t.Begin))
		source := history.Newest(c.sentBy(end-1, t.End))
		if passed == nil || source == nil {
			continue
		}
		if first < 0 {
			first = source.Origin().First
		}
		again := min(end, c.refetchedFrom(first, source, t, passed.Transaction))
		if first >= again || !exact && again != end {
			continue
		}
		switch {
		case len(t.Offsets) > 0:
		case c.hasRewound(source.Member, t.Begin, passed.Event): // its input was in another partition
			continue
		case c.hasHandedOver(source, t, passed), c.hasRefetchedBefore(source, t):
			c.leaveUnchecked(source, passed, unknownInput)
			continue
		case c.lacksOtherInput(t):
			c.leaveUnchecked(source, passed, missingInput)
			continue
		case passed.Is(reported): // nothing shows where the input of one transaction ends and the next begins
			previous := len(c.found) - 1
			first, c.found = c.found[previous].First, c.found[:previous]
		case t.End.Before(reported): // the newest finding includes it
			continue
		}
		c.add(InputPassed, first, again, source, t, c.whyPassed(t, passed, first, source))
		settled, reported = again, passed.Event
	}
}

// refetchedFrom returns the lowest offset at which the group began to fetch records from first on, other than for the aborted
// transaction t, whose input came from source. by is the transaction that has passed them, or nil.
func (c *coverage) refetchedFrom(first int64, source *readers.Range, t, by *history.Transaction) int64 {
	lowest := int64(math.MaxInt64)
	for _, r := range slices.Concat(c.reader.Ranges, c.reader.Possible, c.replacementsOf(source)) {
		byOther := by != nil && by.ID != t.ID && r.Member != source.Member
		if r.End > first && (r.Began.At >= t.Begin.At || byOther) {
			lowest = min(lowest, r.First)
		}
	}
	return lowest
}

// replacementsOf returns the ranges that began with the client id of r just as its connection was closed. A seek on a new
// connection can be taken for the fetch of another group that has the same client id and is at that offset.
func (c *coverage) replacementsOf(r *readers.Range) (found []*readers.Range) {
	for _, reader := range c.readers {
		for _, other := range reader.Ranges {
			if other.Client == r.Client && other.Replaces(r) {
				found = append(found, other)
			}
		}
	}
	return found
}

// endOfInput returns the reader's offset in the transaction t, or -1.
func (c *coverage) endOfInput(t *history.Transaction) int64 {
	if own := c.offsetIn(t, c.reader.Group); own != nil {
		return own.Offset
	}
	return -1
}

// inputOf returns the end of the input of the aborted transaction t, which begins at first, and the first of the later commits that
// passes it. passed is nil if there is none, or if a transaction has made up for t by covering exactly the same input.
//
// Such a transaction counts as a retry of t. If t was aborted before it sent offsets, its
// input is a guess: the finding can then name too many records, or miss a skip by a consumer that
// also reads other partitions.
func (c *coverage) inputOf(t *history.Transaction, first int64, later []*history.Commit) (end int64, passed *history.Commit) {
	end = c.endOfInput(t)
	if passed = history.First(later, func(one *history.Commit) bool { return one.Offset > first && one.Offset >= end }); passed == nil {
		return end, nil
	}
	by := passed.Transaction
	if sameInput := by != nil && passed.Offset == end; sameInput && (len(by.Outputs) > 0 || len(t.Outputs) == 0) {
		return end, nil
	}
	if len(t.Offsets) == 0 && (by == nil || by.ID == t.ID) { // its input can be anything that had been sent
		for _, r := range c.reader.Ranges {
			sent := r.End
			for _, span := range r.Spans {
				if span.From > t.End.At {
					sent = min(sent, span.First)
				}
			}
			if sent > r.First {
				end = max(end, min(sent, passed.Offset))
			}
		}
	}
	return end, passed
}

// hasRewound reports whether a member went back in another partition between two events.
func (c *coverage) hasRewound(member string, from, to *history.Event) bool {
	return slices.ContainsFunc(c.rewinds, func(r *readers.Range) bool {
		inTime := from.At <= r.Began.At && r.Began.At <= to.At
		return r.Member == member && inTime && !slices.Contains(c.reader.Ranges, r)
	})
}

// hasRefetchedBefore reports whether the member of source has aborted t for a rebalance that had already made it fetch records again.
// A transaction begins with its first write, so the member can have polled its input at any time since the previous one.
func (c *coverage) hasRefetchedBefore(source *readers.Range, t *history.Transaction) bool {
	since := int64(0)
	if t.Previous != nil {
		since = t.Previous.Begin.At
	}
	return c.isAbortForRebalance(source, t.End) && slices.ContainsFunc(c.rewinds, func(r *readers.Range) bool {
		inTime := since <= r.Began.At && r.Began.At <= t.Begin.At
		return r.Member == source.Member && r.Reassigned && inTime
	})
}

// The reasons why the aborts in coverage.unchecked were not checked.
const (
	unknownInput = "a transaction was aborted during a rebalance before it had offsets, so the events do not show its input"
	missingInput = "a transaction was aborted before it had offsets, and its input may be in a topic that was deleted or is not selected"
)

// leaveUnchecked notes that the commit passed may have skipped records of source.
func (c *coverage) leaveUnchecked(source *readers.Range, passed *history.Commit, why string) {
	one := c.candidate(InputPassed, readers.Finding{After: source}, c.reader, passed.At)
	one.why.text = why
	c.unchecked = append(c.unchecked, one)
}

// lacksOtherInput reports whether the group commits offsets of another topic whose fetches at the time of t are not in c.topics.
// They could show that the input of t was there, and was fetched again.
func (c *coverage) lacksOtherInput(t *history.Transaction) bool {
	for id, commits := range c.history.Group(c.reader.Group).Commits {
		if id.Topic == c.topic || history.Newest(commits).Before(c.history.LastReset()) {
			continue
		}
		isAbsent := c.topics[id.Topic] == nil
		if deleted := c.history.DeletedBy(id, isAbsent, 0); deleted >= t.Begin.At || isAbsent && deleted == 0 {
			return true
		}
	}
	return false
}

// hasHandedOver reports whether the member of source has aborted t for a rebalance, in which it gave up enough uncommitted records of
// other partitions for the results of t. Their next owner can begin before the abort, or long after the commit passed.
func (c *coverage) hasHandedOver(source *readers.Range, t *history.Transaction, passed *history.Commit) bool {
	var records int64
	for _, other := range c.inputs {
		position := int64(0)
		if previous := history.Last(history.Before(other.commits(source.Group), t.Begin), (*history.Commit).TookEffect); previous != nil {
			position = previous.Offset
		}
		held := history.Last(other.sentBy(position, t.End), func(r *readers.Range) bool { return r.Member == source.Member })
		if other != c && held != nil && held.Last.At <= passed.At {
			records += held.End - position
		}
	}
	return records > 0 && c.isAbortForRebalance(source, t.End) && resultsOf(t) <= records*c.fanOut(source.Group)
}

// whyPassed returns the reason why the commit passed has skipped the input of t, which source has sent from the offset first on.
func (c *coverage) whyPassed(t *history.Transaction, passed *history.Commit, first int64, source *readers.Range) reason {
	why := reason{cause: NoSeekBack, events: evidence{t.End, passed.Event}}
	why.do = "if results are missing, seek back to the group's committed offsets after each abort. " +
		"To process these records, use oncelog group seek"
	why.text = fmt.Sprintf("the transaction of %s with their offset was aborted", t.ID)
	if len(t.Offsets) == 0 {
		why.text = fmt.Sprintf("a transaction of %s was aborted without offsets, so its input may be among them", c.producerOf(t))
	}
	why.text += fmt.Sprintf(". The group committed offset %d without fetching them again. "+
		"The aborted results are missing, unless the program repeated the work from memory", passed.Offset)
	if f, beganAgain := c.passedAt(c.reader, first); beganAgain { // it had no offset to seek back to
		why.do = whyBeganAgain(f).do
		return why
	}
	if hasGivenUp := len(c.sentBy(source.First, t.End)) >= minAttempts && source.First >= first; hasGivenUp { // it does seek back
		why.do = "if the program should not have given up on these records, move the group back with oncelog group seek"
	}
	if passed.Transaction == nil {
		why.cause, why.do = CommittedOutside, offsetsInside+". Also, "+why.do
	}
	return why
}

// compareCommitted finds input that two committed transactions with results have covered.
func (c *coverage) compareCommitted(commits []*history.Commit) {
	var covered []*history.Commit // of such transactions that have reached a new offset
	position := int64(-1)
	for _, one := range commits {
		if t, highest := one.Transaction, history.Newest(covered); t != nil && len(t.Outputs) > 0 {
			if highest != nil && highest.Transaction != t {
				c.compareWith(covered, one, position)
			}
			if highest == nil || one.Offset > highest.Offset {
				covered = append(covered, one)
			}
		}
		position = one.Offset
	}
}

// compareWith compares the commit later, which found the group at position, with the earlier ones in covered.
// A commit names only the end of its input, so the beginning is taken from the fetches and from the earlier commits.
func (c *coverage) compareWith(covered []*history.Commit, later *history.Commit, position int64) {
	n, _ := slices.BinarySearchFunc(covered, later.Offset, func(o *history.Commit, offset int64) int { return cmp.Compare(o.Offset, offset) })
	n = min(n, len(covered)-1)
	earlier := covered[n]
	t, other := later.Transaction, earlier.Transaction
	end := min(later.Offset, earlier.Offset)
	sends := c.sentBy(end-1, later.Event)
	if len(sends) == 0 {
		return
	}
	source := history.Newest(sends)
	unfenced := other.ID != t.ID && min(later.Generation, earlier.Generation) < 0 && source.Member != sends[0].Member
	wentBack := unfenced || source.Began.At > earlier.At
	continues := func(r *readers.Range) bool { return r.Origin() == source.Origin() }
	resumed := slices.ContainsFunc(c.sentBy(end, later.Event), func(r *readers.Range) bool {
		return r.First == end && r.Began.At >= earlier.At && !continues(r)
	})
	first, repeats := source.Origin().First, len(sends) > 1
	switch {
	case later.Offset == position: // programs also send the offsets of partitions without new records
		repeats = !t.Advances
	case later.Offset <= earlier.Offset:
	case resumed, c.lacksFetchesAt(source.Began.At): // the fetch with which the group resumed may be among the missing ones
		repeats = false
	default:
		repeats = repeats && wentBack && slices.ContainsFunc(readers.Containing(c.reader.Ranges, later.Offset-1), continues)
	}
	if !repeats {
		return
	}
	if n > 0 {
		first = max(first, covered[n-1].Offset)
	}
	why := reason{cause: Unexplained, events: evidence{earlier.Event, other.End, later.Event, t.End}}
	why.text = fmt.Sprintf("%s committed results with offset %d, and then %s with offset %d. The results were not compared",
		other.ID, earlier.Offset, t.ID, later.Offset)
	switch reassigned := len(sends) > 1 && source.Reassigned && source.Member == sends[len(sends)-2].Member; {
	case resumed && later.Offset == position && !wentBack:
		first, end, why.cause, why.do = end, end+1, LastNotNext, LastNotNext.Do()
	case unfenced:
		why.cause, why.do = NoGeneration, NoGeneration.Do()
	case reassigned && source.Began.At < earlier.At:
		why.cause, why.do = MaybeInFlight, MaybeInFlight.Do()
	}
	c.add(InputRepeated, first, end, source, t, why)
}
