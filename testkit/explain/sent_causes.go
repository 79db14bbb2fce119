package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// The causes of records that a consumer was sent again, or has skipped.
const (
	LeftUncommitted     Cause = "the consumer left the group before it committed"
	TimedOutUncommitted Cause = "the consumer timed out before it committed"
	Rebalanced          Cause = "the group rebalanced before the consumer committed"
	Uncommitted         Cause = "the offset was not committed"
	CommitFailed        Cause = "the commit was rejected"
	OffsetsAborted      Cause = "the transaction with the offset was aborted"
	OffsetMoved         Cause = "the group's offset was moved"
	FetchLost           Cause = "the response to a fetch was lost"
	Repositioned        Cause = "the consumer asked for another offset"
	NotAccepted         Cause = "the worker did not accept the records"
	BeganLater          Cause = "the group began after the records"
	BeganAgain          Cause = "the group had no committed offset when its next consumer began"
	DeletedUnread       Cause = "the records were deleted before they were read"
	Unexplained         Cause = "the events do not show the cause"
)

const (
	safeToRepeat  = "make the work safe to repeat: store each event's id with its result, and skip a record that is already there"
	moveBack      = "if the group needs the records, stop it and move it back with oncelog group seek"
	beginEarliest = library.SetEarliest + ". Once it has committed, stop it and move it back with oncelog group seek"
)

// An evidence lists the events that show a cause.
type evidence = []*history.Event

// A reason explains why offsets were sent again or skipped.
type reason struct {
	cause    Cause
	text, do string
	events   evidence
}

func (r reason) sentence() string {
	if r.cause == Unexplained {
		return capital(string(r.cause))
	}
	return "The cause: " + r.text
}

// between returns the elements of a list of the history from the time from until f.After began.
func between[T history.Timed](list []T, from int64, f readers.Finding) []T {
	return history.During(list, from, f.After.Began.At)
}

func (p *readership) isHere(e *event.Event) bool {
	return e.Topic == p.topic && e.Partition == p.partition
}

// whyRepeated returns the reason why f.After was sent offsets of f.Before, which began earlier.
func (p *readership) whyRepeated(f readers.Finding) reason {
	before, after := f.Before, f.After
	if after.Share {
		return p.whyRedelivered(f)
	}
	if why, found := p.byFailedFetch(f); found {
		return why
	}
	fromLogStart := after.GroupOffset < 0 && after.First == after.LogStart
	resumed := after.LookedUp && (after.GroupOffset == after.First || fromLogStart)
	if why, found := p.byTransactions(f); found {
		return why
	}
	if why, found := p.whyNotCommitted(f); found && resumed {
		return why
	}
	if resumed {
		return p.whyResumed(f)
	}
	if sameMember := after.Member != "" && after.Member == before.Member; after.LookedUp || after.SameConnection(before) || sameMember {
		text := fmt.Sprintf("%s asked for offset %d again. A client does that after a seek, or if it has discarded what it fetched ahead",
			clientOf(after), after.First)
		return reason{cause: Repositioned, text: text}
	}
	last := history.Last(between(p.commits(after.Group), before.Began.At, f), (*history.Commit).TookEffect)
	if isKnownMember := after.Member != "" && p.missing == ""; isKnownMember && last != nil && last.Offset > after.First {
		text := fmt.Sprintf("the group had committed offset %d, but %s began at offset %d without fetching that offset. "+
			"A client does that if its program sets the position", last.Offset, clientOf(after), after.First)
		return reason{Repositioned, text, "", evidence{last.Event}}
	}
	return reason{cause: Unexplained}
}

// byFailedFetch explains a repeat by a fault that kept the last response of f.Before from its client, or that has sent a fetch
// twice. The program has then got each record once.
func (p *readership) byFailedFetch(f readers.Finding) (why reason, found bool) {
	who := clientOf(f.Before)
	for _, r := range slices.Backward(p.history.FailedFetches) {
		switch {
		case r.CopyOf != nil && (isLastOf(r, f.After) || isLastOf(r, f.Before)):
			return reason{DeliveredTwice, "a fault sent the fetch of " + who + " twice, and the client got one response", "", evidence{r.Evidence}}, true
		case r.Failure == history.Repeated, !isLastOf(r, f.Before), r.Evidence.Began() > f.After.Began.At:
		case f.After.First != f.Before.Position || f.After.Member != f.Before.Member: // it did not repeat that fetch
		case r.Failure == history.NoFailure && f.After.SameConnection(f.Before): // it has waited for a late response
		default:
			text := "the response to the earlier fetch of " + who + " " + cmp.Or(fetchFailures[r.Failure], "did not come in time")
			return reason{FetchLost, text + ", so it asked again", "", evidence{r.Evidence}}, true
		}
	}
	return why, false
}

var fetchFailures = map[history.Failure]string{history.ResponseLost: "was lost", history.ErrorResponse: "was replaced with an error"}

// isLastOf reports whether r can be the last fetch of a range. Only the broker's event names the range's connection, but brokers
// discard it sooner than that of the fault.
func isLastOf(r *history.Request, of *readers.Range) bool {
	e := cmp.Or(r.Response, r.Evidence)
	if r.Response != nil && e.Conn != of.Conn {
		return false
	}
	return e.Node == of.Node && e.Client == of.Client && e.At > of.Last.At-int64(time.Microsecond)
}

// byTransactions explains a repeat by the transactions that ended after the first delivery, and after the group's last commit.
func (p *readership) byTransactions(f readers.Finding) (why reason, found bool) {
	since := f.Before.SentAt(f.First).From
	last := &history.Commit{}                       // precedes all events
	fromStart := f.First == f.Before.Origin().First // of the work since that commit
	for _, c := range between(p.commits(f.After.Group), since, f) {
		if !c.TookEffect() {
			continue
		}
		if last = c; c.Offset > f.First {
			return why, false
		}
	}
	fromStart = fromStart || last.Event != nil && f.First == last.Offset
	for _, t := range p.workOf(f.After.Group, f.Before.Client) {
		if t.End.Before(last.Event) || t.End.At < since || t.Begin.At > f.After.Began.At {
			continue
		}
		own := p.offsetIn(t, f.After.Group)
		byOther := last.Transaction != nil && last.Transaction.ID != t.ID
		switch {
		case t.Aborted && own != nil && own.Offset > f.First:
			why = reason{OffsetsAborted, "the transaction of " + t.ID + " with this offset was aborted", onlyOutside, evidence{own.Event, t.End}}
		case len(t.Offsets) > 0 || byOther:
		case p.mayBeOtherProgram(t) && p.mayBeFetchedAhead(f): // such as an outbox relay beside a consumer
		case t.Aborted && t.End.At > f.After.Began.At && f.After.Member != f.Before.Member: // the partition had moved before
		case t.Aborted && p.isOfOtherMember(t, f.Before):
		case t.Aborted:
			why = reason{AttemptAborted, "a transaction of " + p.producerOf(t) + " was aborted before it had offsets", onlyOutside, evidence{t.End}}
		case len(t.Outputs) == 0 || t.Begin.Before(last.Event):
		case fromStart || f.After.LookedUp:
			return p.withoutOffsets(t), true
		}
	}
	return why, why.cause != ""
}

// withoutOffsets returns the reason for a repeat after t was committed without offsets.
func (p *readership) withoutOffsets(t *history.Transaction) reason {
	if cause, _ := lateEnd(t); cause != "" { // the program may have had no chance to add them
		text := "between the two deliveries, a transaction of " + p.producerOf(t) + " was committed before it had offsets: " +
			string(cause) + ". If it has results of this input, the repeat duplicates them"
		return reason{ResultsWithoutOffsets, text, useTV2, evidence{t.End}}
	}
	text := "between the two deliveries, " + p.producerOf(t) + " committed a transaction that had records, but no offsets. " +
		"If these records are results of this input, the repeat duplicates them"
	return reason{ResultsWithoutOffsets, text, offsetsInside, evidence{t.End}}
}

// whyNotCommitted looks for a commit past f.First that was undone, or for one that was rejected.
func (p *readership) whyNotCommitted(f readers.Finding) (why reason, found bool) {
	sent := f.Before.SentAt(f.First).From
	commits := between(p.commits(f.After.Group), sent, f.AtLookup())
	last := history.Last(commits, (*history.Commit).TookEffect)
	if passed := history.Last(commits, func(c *history.Commit) bool { return c.Offset > f.First && c.TookEffect() }); passed != nil {
		if passed == last {
			return reason{cause: Unexplained}, true
		}
		text := fmt.Sprintf("%s moved the group's offset back from %d to %d", last.Who(), passed.Offset, last.Offset)
		return reason{OffsetMoved, text, "", evidence{passed.Event, last.Event}}, true
	}
	rejected := p.rejectedCommit(f)
	if rejected == nil {
		return why, false
	}
	text := fmt.Sprintf("the commit of %s was rejected with %s", clientOf(f.Before), rejected.CodeName())
	if f.Ending().Kind == readers.Dismissed {
		text = fmt.Sprintf("a fault rule removed %s from the group, and its commit was rejected with %s", clientOf(f.Before), rejected.CodeName())
	}
	return reason{CommitFailed, text, safeToRepeat, evidence{rejected.Event}}, true
}

// byLowOffset explains a repeat by a commit that seems to be lower than the program meant it to be.
func (p *readership) byLowOffset(f readers.Finding) (why reason, found bool) {
	before := f.Before
	c := history.Newest(between(p.commits(f.After.Group), before.SentAt(f.First).To, f))
	if c == nil {
		return why, false
	}
	isOwn := c.Client == before.Client || c.Transaction != nil
	namesLast := c.Offset == f.First && p.isLastIn(before, f.First)
	if isOwn && namesLast && p.isOneShort(f) {
		text := fmt.Sprintf("%s committed %d, the offset of the last record that the group had been sent", c.Who(), f.First)
		return reason{LastNotNext, text, LastNotNext.Do(), evidence{c.Event}}, true
	}
	if t := c.Transaction; c.Offset <= f.First && p.hasExtraResults(c) {
		text := fmt.Sprintf("%s committed %s with offset %d, which moved the group forward by at most %d. "+
			"That is correct only if a record can have several results", t.ID, phrase.Count(int(resultsOf(t)), "result"), c.Offset, t.Distance)
		return reason{MaybeLowOffset, text, MaybeLowOffset.Do(), evidence{c.Event, t.End}}, true
	}
	return why, false
}

// isLastIn reports whether offset is that of the last record of r, which the marker of its transaction can follow.
func (p *readership) isLastIn(r *readers.Range, offset int64) bool {
	return r.End == offset+1 || r.End == offset+2 && p.history.Partition(p.id()).HasMarkerAt(offset+1)
}

// settleTime is how long a consumer can take to process a record and to commit it by a timer.
const settleTime = int64(10 * time.Second)

// isOneShort looks for a second sign that a group commits the offset of its last record. One such commit shows nothing: a correct
// consumer makes it if it stops with one record fetched ahead.
func (p *readership) isOneShort(f readers.Finding) bool {
	commits := p.commits(f.After.Group)
	// The first transaction of such a consumer has one result more than its offset covers.
	if own := between(commits, f.Before.Origin().Began.At, f); len(own) > 0 && p.hasExtraResults(own[0]) {
		return true
	}
	newest := history.Newest(commits)
	if readers.IsRetryTopic(p.topic) || !p.isLastIn(f.After, newest.Offset) {
		return false
	}
	// The group has got the record again, and still stays at its last record.
	sent := f.After.SentAt(newest.Offset).To
	hasSettled := newest.Offset == f.First || f.After.Last.At-sent > settleTime
	isOfPredecessor := newest.Member != f.After.Member && newest.Member == f.Before.Member
	hasFetchedOn := max(f.Before.Position, f.After.Position) > f.First // or else it may be unable to deserialize the record
	return hasSettled && hasFetchedOn && !isOfPredecessor && len(history.During(commits, sent, newest.At)) > 0
}

// whyResumed returns the reason for a repeat by a consumer that began at the group's committed offset.
func (p *readership) whyResumed(f readers.Finding) reason {
	who := clientOf(f.Before)
	if slices.ContainsFunc(p.fetches.Partition(p.partition).Commits, f.AtLookup().WasCommittedBy) { // its event is gone
		return reason{cause: Unexplained}
	}
	if why, found := p.byLowOffset(f); found {
		return why
	}
	ending := f.Ending()
	switch removed := ending.Removal; {
	case ending.Kind == readers.Dismissed:
		return reason{Rebalanced, "a fault rule removed " + who + " from the group before it committed", safeToRepeat, evidence{removed}}
	case removed != nil && removed.Action == event.Leave:
		do := safeToRepeat
		if p.neverCommits(f.After) {
			do = "if the program has processed records, commit their offsets: the next consumer has also left without a commit. Also " + do
		}
		return reason{LeftUncommitted, who + " left the group before it committed", do, evidence{removed}}
	case removed != nil && removed.Action == event.Expire:
		return reason{TimedOutUncommitted, "the group removed " + who + " after a timeout, before it committed", safeToRepeat, evidence{removed}}
	case ending.Rebalance != nil:
		do := "commit the offsets of the processed records when partitions are revoked, and " + safeToRepeat
		return reason{Rebalanced, "the group rebalanced before " + who + " committed", do, evidence{ending.Rebalance}}
	}
	text := fmt.Sprintf("the group had no committed offset past it, so %s began at offset %d", clientOf(f.After), f.After.First)
	return reason{Uncommitted, text, safeToRepeat, nil}
}

// neverCommits reports whether the consumer of r has been closed, and the events show no commit of its group at any time.
// A client that a fault rule has given a final error may have had nothing to commit.
func (p *readership) neverCommits(r *readers.Range) bool {
	group := p.history.Group(r.Group)
	endsClient := func(e *history.Rejection) bool { return e.Injected && e.Client == r.Client && !e.Err().Retriable }
	neverTried := len(group.Commits) == 0 && len(group.Rejections) == 0
	return r.Ending.Kind == readers.CleanStop && neverTried && !slices.ContainsFunc(p.history.Rejections, endsClient)
}

// whyRedelivered returns the reason why a share group delivered f.First again.
func (p *readership) whyRedelivered(f readers.Finding) reason {
	from, until := f.Before.SentAt(f.First).From, f.After.SentAt(f.First).To
	partition := p.history.Partition(p.id())
	returned := history.Last(history.During(partition.Deliveries, from, until), func(e *history.Event) bool {
		ofWorker := e.Group == f.After.Group && e.Member == f.Before.Member
		return ofWorker && e.State == "available" && e.Overlaps(f.First, f.First)
	})
	moved := history.Last(history.During(partition.ShareStarts, from, until), func(e *history.Event) bool {
		return e.Group == f.After.Group && e.Offset <= f.First && e.At > from
	})
	switch {
	case moved.After(returned):
		return reason{OffsetMoved, fmt.Sprintf("the group was moved back to offset %d", moved.Offset), "", evidence{moved}}
	case returned == nil:
		return reason{cause: Unexplained}
	}
	e, n := *returned.Event, narrator{}
	e.Offset, e.LastOffset = f.First, f.End-1
	n.adviseWorker(&e)
	n.advise(safeToRepeat)
	return reason{NotAccepted, e.Return(), n.do, evidence{returned}}
}

// whyBeganAgain returns the reason why a group has passed the offsets of f without a commit.
func whyBeganAgain(f readers.Finding) reason {
	text := fmt.Sprintf("it had no committed offset, and began at offset %d", f.After.First)
	if f.First < f.After.LogStart {
		return reason{BeganAgain, fmt.Sprintf("%s. The records before offset %d had been deleted", text, f.After.LogStart), "", nil}
	}
	return reason{BeganAgain, text, "if the program had not processed the records, and the group needs them, " + beginEarliest, nil}
}

// whySkipped returns the reason why a reader has passed the offsets of f.
func (p *readership) whySkipped(f readers.Finding) reason {
	after := f.After
	switch {
	case p.wasBehindAtClear(f):
		text := fmt.Sprintf("it was behind at a clear, and then went on at offset %d", f.End)
		return reason{BehindAtClear, text, waitBeforeClear, nil}
	case f.First < after.LogStart:
		text := fmt.Sprintf("the records before offset %d were deleted before it read them, and it went on at offset %d", after.LogStart, f.End)
		return reason{DeletedUnread, text, "keep records for longer (retention.ms, retention.bytes) than a consumer can be down or behind", nil}
	case after.LookedUp && after.GroupOffset == after.First:
		if c := history.Newest(between(p.commits(after.Group), 0, f)); c != nil && c.Offset == after.First {
			return reason{OffsetMoved, fmt.Sprintf("%s set the group's offset to %d", c.Who(), f.End), moveBack, evidence{c.Event}}
		}
		return reason{OffsetMoved, fmt.Sprintf("it went on at its committed offset %d", f.End), moveBack, nil}
	case after.LookedUp && after.GroupOffset < 0:
		text := fmt.Sprintf("it had no committed offset, and began at offset %d", f.End)
		return reason{BeganLater, text, "if the group needs the records, " + beginEarliest, nil}
	case f.Before == nil && after.Share:
		return reason{BeganLater, fmt.Sprintf("it began at offset %d", f.End), beginBefore, nil}
	case f.Before == nil:
		return reason{BeganLater, fmt.Sprintf("it began at offset %d", f.End), moveBack, nil}
	case after.Share || after.Group != f.Before.Group:
		return reason{cause: Unexplained, text: fmt.Sprintf("it went on at offset %d", f.End)}
	}
	text := fmt.Sprintf("%s jumped from offset %d to %d, as after a seek", clientOf(after), f.First, f.End)
	return reason{cause: Repositioned, text: text}
}
