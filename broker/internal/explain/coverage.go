package explain

import (
	"fmt"
	"math"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/readers"
)

// A coverage compares the offsets that one reader was sent with the transactions that wrote them, and with those that took them as input.
type coverage struct {
	*readership
	*ledger
	reader  *readers.Reader
	input   input
	rewinds []*readers.Range // the ranges of all partitions in which the group was sent records again
	found   []*candidate
}

// mismatches returns the results of all comparisons.
func (c *coverage) mismatches() []*candidate {
	c.compareOutcomes()
	if len(c.commits[c.input]) > 0 {
		c.compareAborted()
		c.compareCommitted()
	}
	return c.found
}

// add notes that the offsets from first up to end, which the range r has sent, do not match the transaction t.
func (c *coverage) add(problem Problem, first, end int64, r *readers.Range, t *transaction, why reason) {
	at := max(c.all[slices.Max(why.events)].At, r.SentAt(max(first, r.First)).From)
	one := c.candidate(problem, readers.Finding{First: first, End: end, Before: r, After: r}, c.reader, at)
	one.subject.TransactionalID, one.subject.ProducerID, one.why = t.id, c.all[t.began].ProducerID, why
	c.found = append(c.found, one)
}

// sentBy returns the reader's ranges that had sent offset before the event with the index at, oldest first.
func (c *coverage) sentBy(offset int64, at int) []*readers.Range {
	return slices.DeleteFunc(readers.Containing(c.reader.Ranges, offset), func(r *readers.Range) bool {
		return r.SentAt(offset).From > c.all[at].At
	})
}

// compareOutcomes finds the aborted records that were sent in response to read_uncommitted fetches.
func (c *coverage) compareOutcomes() {
	do := "set isolation.level=read_committed. That does not undo what the program has done with these records. " + keepAborted
	if c.reader.IsShare() {
		do = "set the group's share.isolation.level=read_committed. That does not undo what workers have done with these records"
	}
	for _, t := range c.transactions {
		if !t.aborted {
			continue
		}
		var last *candidate
		for _, i := range t.writes {
			e := &c.all[i]
			for _, r := range c.reader.Ranges {
				first, end := max(e.Offset, r.First), min(e.LastOffset+1, r.End)
				switch {
				case r.Committed || first >= end || !c.isHere(e) || c.replaced[i]:
				case last != nil && last.First <= first && first <= last.End:
					last.End = max(last.End, end)
				default:
					text := fmt.Sprintf("offset %d was sent to %s %s, and its transaction was aborted", first, clientOf(r), sentTime(r, first))
					c.add(AbortedSent, first, end, r, t, reason{ReadUncommitted, text, do, []int{i, t.ended}})
					last = c.found[len(c.found)-1]
				}
			}
		}
	}
}

// compareAborted finds input that an aborted transaction covered, and that the group has passed without fetching it again.
func (c *coverage) compareAborted() {
	commits := slices.DeleteFunc(slices.Clone(c.commits[c.input]), func(i int) bool { return !c.tookEffect(i) })
	settled := int64(-1) // earlier offsets have committed results, or are reported already
	unsent := -1         // index of the newest commit of results without offsets, after which the input begins at an unknown offset
	reported := -1       // index of the commit that passed the input of the newest finding
	for _, t := range c.workOn(c.all, c.input) {
		if t.committed {
			if settled = max(settled, c.offsetIn(t)); len(t.offsets) == 0 {
				unsent = t.ended
			}
		}
		if !t.aborted || c.missing != "" && c.all[t.began].At <= c.history.Since {
			continue
		}
		next, _ := slices.BinarySearch(commits, t.began)
		first, exact := settled, unsent < 0
		if next > 0 {
			first, exact = max(first, c.all[commits[next-1]].Offset), unsent < commits[next-1]
		}
		end, passed := c.inputOf(t, first, commits[next:])
		sends := c.sentBy(end-1, t.ended)
		if passed < 0 || len(sends) == 0 {
			continue
		}
		source, by := sends[len(sends)-1], c.of[passed]
		if first < 0 {
			first = source.Origin().First
		}
		again := min(end, c.refetchedFrom(first, source, t, by))
		rewound := len(t.offsets) == 0 && c.hasRewound(source.Member, t.began, passed)
		included := len(t.offsets) == 0 && t.ended < reported && passed != reported // in the newest finding
		if first >= again || !exact && again != end || rewound || included {
			continue
		}
		if len(t.offsets) == 0 && passed == reported { // nothing shows where the input of one transaction ends and the next begins
			previous := len(c.found) - 1
			first, c.found = c.found[previous].First, c.found[:previous]
		}
		c.add(InputPassed, first, again, source, t, c.whyPassed(t, passed))
		settled, reported = again, passed
	}
}

// refetchedFrom returns the lowest offset at which the group began to fetch records from first on, other than for the aborted
// transaction t, whose input came from source. by is the transaction that has passed them, or nil.
func (c *coverage) refetchedFrom(first int64, source *readers.Range, t, by *transaction) int64 {
	lowest := int64(math.MaxInt64)
	for _, r := range slices.Concat(c.reader.Ranges, c.reader.Possible) {
		byOther := by != nil && by.id != t.id && r.Member != source.Member
		if r.End > first && (r.Began.At >= c.all[t.began].At || byOther) {
			lowest = min(lowest, r.First)
		}
	}
	return lowest
}

// offsetIn returns the reader's offset in the transaction t, or -1.
func (c *coverage) offsetIn(t *transaction) int64 {
	for _, i := range slices.Backward(t.offsets) {
		if e := &c.all[i]; e.Group == c.input.group && c.isHere(e) {
			return e.Offset
		}
	}
	return -1
}

// inputOf returns the end of the input of the aborted transaction t, which begins at first, and the first of the later commits that
// passes it. passed is -1 if there is none, or if a transaction has made up for t by covering exactly the same input.
func (c *coverage) inputOf(t *transaction, first int64, later []int) (end int64, passed int) {
	end = c.offsetIn(t)
	n := slices.IndexFunc(later, func(i int) bool { return c.all[i].Offset > first && c.all[i].Offset >= end })
	if n < 0 {
		return end, -1
	}
	by, offset := c.of[later[n]], c.all[later[n]].Offset
	if by != nil && offset == end && (len(by.outputs) > 0 || len(t.outputs) == 0) {
		return end, -1
	}
	if len(t.offsets) == 0 && (by == nil || by.id == t.id) { // its input can be anything that had been sent
		for _, r := range c.reader.Ranges {
			sent := r.End
			for _, span := range r.Spans {
				if span.From > c.all[t.ended].At {
					sent = min(sent, span.First)
				}
			}
			if sent > r.First {
				end = max(end, min(sent, offset))
			}
		}
	}
	return end, later[n]
}

// hasRewound reports whether a member went back in another partition between the events with the given indexes.
func (c *coverage) hasRewound(member string, from, to int) bool {
	return slices.ContainsFunc(c.rewinds, func(r *readers.Range) bool {
		return r.Member == member && c.all[from].At <= r.Began.At && r.Began.At <= c.all[to].At && !slices.Contains(c.reader.Ranges, r)
	})
}

func (c *coverage) whyPassed(t *transaction, passed int) reason {
	why := reason{cause: NoSeekBack, events: []int{t.ended, passed}}
	why.do = "after an abort, seek back to the group's committed offsets. To process these records, use oncelog group seek"
	why.text = fmt.Sprintf("the transaction of %s with their offset was aborted", t.id)
	if len(t.offsets) == 0 {
		why.text = fmt.Sprintf("a transaction of %s was aborted without offsets, so its input may be among them", c.nameOf(t))
	}
	why.text += fmt.Sprintf(". The group committed offset %d without fetching them again. "+
		"The aborted results are missing, unless the program repeated the work from memory", c.all[passed].Offset)
	if c.of[passed] == nil {
		why.cause, why.do = CommittedOutside, offsetsInside+". Also, "+why.do
	}
	return why
}

// compareCommitted finds input that two committed transactions with results have covered.
func (c *coverage) compareCommitted() {
	var covered []int // the commits of such transactions that have reached a new offset
	position := int64(-1)
	for _, i := range c.commits[c.input] {
		if !c.tookEffect(i) {
			continue
		}
		if t, n := c.of[i], len(covered); t != nil && len(t.outputs) > 0 {
			if n > 0 && c.of[covered[n-1]] != t {
				c.compareWith(covered, i, position)
			}
			if n == 0 || c.all[i].Offset > c.all[covered[n-1]].Offset {
				covered = append(covered, i)
			}
		}
		position = c.all[i].Offset
	}
}

// compareWith compares the commit with the index at, which found the group at position, with the earlier ones in covered.
// A commit names only the end of its input, so the beginning is taken from the fetches and from the earlier commits.
func (c *coverage) compareWith(covered []int, at int, position int64) {
	e, t := &c.all[at], c.of[at]
	n, _ := slices.BinarySearchFunc(covered, e.Offset, func(i int, offset int64) int { return int(c.all[i].Offset - offset) })
	n = min(n, len(covered)-1)
	earlier, other := &c.all[covered[n]], c.of[covered[n]]
	end := min(e.Offset, earlier.Offset)
	sends := c.sentBy(end-1, at)
	if len(sends) == 0 {
		return
	}
	source := sends[len(sends)-1]
	unfenced := other.id != t.id && min(e.Generation, earlier.Generation) < 0 && source.Member != sends[0].Member
	continues := func(r *readers.Range) bool { return r.Origin() == source.Origin() }
	resumed := slices.ContainsFunc(c.sentBy(end, at), func(r *readers.Range) bool {
		return r.First == end && r.Began.At >= earlier.At && !continues(r)
	})
	first, repeats := source.Origin().First, len(sends) > 1
	switch {
	case e.Offset == position: // programs also send the offsets of partitions without new records
		repeats = !t.advances
	case e.Offset > earlier.Offset && c.missing != "" && source.Began.At <= c.history.Since:
		repeats = false // the fetch with which the group resumed may be among the missing events
	case e.Offset > earlier.Offset:
		wentOn := slices.ContainsFunc(readers.Containing(c.reader.Ranges, e.Offset-1), continues)
		repeats = repeats && !resumed && wentOn && (unfenced || source.Began.At > earlier.At)
	}
	if !repeats {
		return
	}
	if n > 0 {
		first = max(first, c.all[covered[n-1]].Offset)
	}
	why := reason{cause: Unexplained, events: []int{covered[n], other.ended, at, t.ended}}
	why.do = "look for duplicates among the results. Resume at the group's committed offset, and " + repeatCommit
	why.text = fmt.Sprintf("%s committed results with offset %d, and then %s with offset %d. The results were not compared",
		other.id, earlier.Offset, t.id, e.Offset)
	if resumed && e.Offset == position && !unfenced && source.Began.At <= earlier.At { // otherwise it went back before that offset
		first, end, why.cause, why.do = end, end+1, LastNotNext, LastNotNext.Do()
	} else if unfenced {
		why.cause, why.do = NoGeneration, NoGeneration.Do()
	} else if len(sends) > 1 && source.Reassigned && source.Member == sends[len(sends)-2].Member && source.Began.At < earlier.At {
		why.cause, why.do = MaybeInFlight, MaybeInFlight.Do()+". Also "+why.do
	}
	c.add(InputRepeated, first, end, source, t, why)
}
