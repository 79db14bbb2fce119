package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/readers"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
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
	DeletedUnread       Cause = "the records were deleted before they were read"
	Unexplained         Cause = "the events do not show the cause"
)

const (
	safeToRepeat = "make the work safe to repeat: store each record's id or offset with its result, and skip a record that is already there"
	moveBack     = "if the group needs the records, stop it and move it back with oncelog group seek"
)

// A reason explains why offsets were sent again or skipped.
type reason struct {
	cause    Cause
	text, do string
	events   []int // the evidence, as indexes
}

func (r reason) sentence() string {
	if r.cause == Unexplained {
		return capital(string(r.cause))
	}
	return "The cause: " + r.text
}

// between returns the index of the last event that satisfies is, from the time from until f.After began, or -1.
func (p *readership) between(from int64, f readers.Finding, is func(*event.Event) bool) int {
	from -= from % int64(time.Microsecond) // the precision of events in JSON
	return lastBefore(p.all, len(p.all), func(e *event.Event) bool { return from <= e.At && e.At <= f.After.Began.At && is(e) })
}

// commitOf returns a filter for the commits of f's group in this partition.
func (p *readership) commitOf(f readers.Finding) func(*event.Event) bool {
	return func(e *event.Event) bool { return e.Kind == event.Commit && e.Group == f.After.Group && p.isHere(e) }
}

func (p *readership) isHere(e *event.Event) bool {
	return e.Topic == p.topic && e.Partition == p.partition
}

// whyRepeated returns the reason why f.After was sent offsets of f.Before.
func (p *readership) whyRepeated(f readers.Finding) reason {
	if f.Before.Began.After(f.After.Began) { // a former member went on fetching
		f.Before, f.After = f.After, f.Before
	}
	before, after := f.Before, f.After
	if after.Share {
		return p.whyRedelivered(f)
	}
	lost := p.between(before.Last.At, f, func(e *event.Event) bool {
		return e.Kind == event.Fault && e.API == kmsg.Fetch.Int16() && e.Client == before.Client && e.State == "lose-answer"
	})
	if lost >= 0 && after.First == before.Position && after.Member == before.Member {
		return reason{FetchLost, "the response to the earlier fetch of " + clientOf(before) + " was lost, so it asked again", "", []int{lost}}
	}
	resumed := after.LookedUp && (after.GroupOffset == after.First || after.GroupOffset < 0 && after.First == after.LogStart)
	if why, found := p.byTransactions(f); found {
		return why
	}
	if why, found := p.whyNotCommitted(f); found && resumed {
		return why
	}
	if resumed {
		return p.whyResumed(f)
	}
	if after.LookedUp || after.SameConnection(before) || after.Member != "" && after.Member == before.Member {
		text := fmt.Sprintf("%s asked for offset %d again. A client does that after a seek, or if it has discarded what it fetched ahead",
			clientOf(after), after.First)
		return reason{Repositioned, text, safeToRepeat, nil}
	}
	return reason{cause: Unexplained, do: safeToRepeat}
}

// byTransactions explains a repeat by the transactions that ended after the first delivery, and after the group's last commit.
func (p *readership) byTransactions(f readers.Finding) (why reason, found bool) {
	l, in, since := p.loadLedger(), p.inputFor(f.After.Group), f.Before.SentAt(f.First).From
	last := -1
	for _, i := range l.commits[in] {
		if e := &p.all[i]; since <= e.At && e.At <= f.After.Began.At && l.tookEffect(i) {
			if last = i; e.Offset > f.First {
				return why, false
			}
		}
	}
	fromStart := f.First == f.Before.Origin().First || last >= 0 && f.First == p.all[last].Offset // of the work since that commit
	for _, t := range l.workOn(p.all, in, f.Before.Client) {
		byOther := l.of[last] != nil && l.of[last].id != t.id
		if t.ended < last || p.all[t.ended].At < since || p.all[t.began].At > f.After.Began.At {
			continue
		}
		own := slices.IndexFunc(t.offsets, func(i int) bool { return p.commitOf(f)(&p.all[i]) && p.all[i].Offset > f.First })
		switch {
		case own >= 0 && t.aborted:
			why = reason{OffsetsAborted, "the transaction of " + t.id + " with this offset was aborted", onlyOutside, []int{t.offsets[own], t.ended}}
		case len(t.offsets) > 0 || byOther:
		case t.aborted && p.all[t.ended].At > f.After.Began.At && f.After.Member != f.Before.Member: // the partition had moved before
		case t.aborted:
			why = reason{AttemptAborted, "a transaction of " + l.nameOf(t) + " was aborted before it had offsets", onlyOutside, []int{t.ended}}
		case len(t.outputs) > 0 && t.began > last && (fromStart || f.After.LookedUp):
			text := "in between, " + l.nameOf(t) + " committed records without offsets. " +
				"If they are results of this input, the repeat duplicates them"
			return reason{ResultsWithoutOffsets, text, offsetsInside, []int{t.ended}}, true
		}
	}
	return why, why.cause != ""
}

// whyNotCommitted looks for a commit past f.First that was undone, or for one that was rejected.
func (p *readership) whyNotCommitted(f readers.Finding) (why reason, found bool) {
	sent, isCommit := f.Before.SentAt(f.First).From, p.commitOf(f)
	passed := p.between(sent, f, func(e *event.Event) bool { return isCommit(e) && e.Offset > f.First })
	if last := p.between(sent, f, isCommit); passed >= 0 && last > passed {
		text := fmt.Sprintf("%s moved the group's offset back to %d", p.all[last].Who(), p.all[last].Offset)
		return reason{OffsetMoved, text, safeToRepeat, []int{passed, last}}, true
	}
	if passed >= 0 {
		return reason{cause: Unexplained, do: safeToRepeat}, true
	}
	rejected := p.between(sent, f, func(e *event.Event) bool {
		return e.API == kmsg.OffsetCommit.Int16() && e.Code != 0 && e.Group == f.Before.Group && e.Client == f.Before.Client &&
			(e.Member == "" || e.Member == f.Before.Member)
	})
	if rejected < 0 || rejected < p.between(sent, f, isCommit) {
		return why, false
	}
	text := fmt.Sprintf("the commit of %s was rejected with %s", clientOf(f.Before), p.all[rejected].CodeName())
	return reason{CommitFailed, text, safeToRepeat, []int{rejected}}, true
}

// whyResumed returns the reason for a repeat by a consumer that began at the group's committed offset.
func (p *readership) whyResumed(f readers.Finding) reason {
	before, who := f.Before, clientOf(f.Before)
	if slices.ContainsFunc(p.history.Partition(p.partition).Commits, f.WasCommittedBy) { // its event is gone
		return reason{cause: Unexplained, do: safeToRepeat}
	}
	// The last record can be followed by the marker of its transaction.
	isLast := before.End == f.First+1 || before.End == f.First+2 && p.between(0, f, func(e *event.Event) bool {
		return e.Kind == event.Marker && p.isHere(e) && e.Offset == f.First+1
	}) >= 0
	at := p.between(before.SentAt(f.First).To, f, p.commitOf(f))
	if isLast && at >= 0 && p.all[at].Offset == f.First && (p.all[at].Client == before.Client || p.all[at].TransactionalID != "") {
		text := fmt.Sprintf("%s committed %d, the offset of the last record that the group had been sent", p.all[at].Who(), f.First)
		return reason{LastNotNext, text, LastNotNext.Do() + ". Also " + safeToRepeat, []int{at}}
	}
	if l := p.loadLedger(); at >= 0 && p.all[at].Offset <= f.First && l.hasExtraResults(p.all, p.inputFor(before.Group), l.of[at]) {
		t := l.of[at]
		text := fmt.Sprintf("%s committed %s with offset %d, which moved the group forward by at most %d. "+
			"That is correct only if a record can have several results", t.id, protocol.Count(int(t.results(p.all)), "result"),
			p.all[at].Offset, t.distance)
		return reason{MaybeLowOffset, text, MaybeLowOffset.Do(), []int{at, t.ended}}
	}
	removed := p.between(before.Began.At, f, func(e *event.Event) bool {
		return e.Kind == event.Group && e.Group == before.Group && e.Member == before.Member && e.Action != ""
	})
	rebalanced := p.between(before.Began.At, f, func(e *event.Event) bool {
		return e.Kind == event.Group && e.Group == before.Group && e.From == "Stable" && e.State != e.From
	})
	switch {
	case removed >= 0 && p.all[removed].Action == event.Leave:
		return reason{LeftUncommitted, who + " left the group before it committed", safeToRepeat, []int{removed}}
	case removed >= 0:
		return reason{TimedOutUncommitted, "the group removed " + who + " after a timeout, before it committed", safeToRepeat, []int{removed}}
	case rebalanced >= 0 && (f.After.Member != before.Member || f.After.Reassigned):
		do := "commit the offsets of the processed records when partitions are revoked, and " + safeToRepeat
		return reason{Rebalanced, "the group rebalanced before " + who + " committed", do, []int{rebalanced}}
	}
	text := fmt.Sprintf("the group had no committed offset past it, so %s began at offset %d", clientOf(f.After), f.After.First)
	return reason{Uncommitted, text, safeToRepeat, nil}
}

// whyRedelivered returns the reason why a share group delivered f.First again.
func (p *readership) whyRedelivered(f readers.Finding) reason {
	from, until := f.Before.SentAt(f.First).From, f.After.SentAt(f.First).To
	at := lastBefore(p.all, len(p.all), func(e *event.Event) bool {
		returned := e.Kind == event.Delivery && e.State == "available" && e.Member == f.Before.Member && f.First <= e.LastOffset
		return from <= e.At && e.At <= until && e.Group == f.After.Group && p.isHere(e) && e.Offset <= f.First &&
			(returned || e.Kind == event.Group && e.At > from)
	})
	switch {
	case at < 0:
		return reason{cause: Unexplained, do: safeToRepeat}
	case p.all[at].Kind == event.Group:
		return reason{OffsetMoved, fmt.Sprintf("the group was moved back to offset %d", p.all[at].Offset), safeToRepeat, []int{at}}
	}
	e, n := p.all[at], narrator{}
	e.Offset, e.LastOffset = f.First, f.End-1
	n.adviseWorker(&e)
	n.advise(safeToRepeat)
	return reason{NotAccepted, e.Return(), n.do, []int{at}}
}

// whySkipped returns the reason why a reader has passed the offsets of f.
func (p *readership) whySkipped(f readers.Finding) reason {
	after := f.After
	switch {
	case f.First < after.LogStart:
		text := fmt.Sprintf("the records before offset %d were deleted before it read them, and it went on at offset %d", after.LogStart, f.End)
		return reason{DeletedUnread, text, "keep records for longer (retention.ms, retention.bytes) than a consumer can be down or behind", nil}
	case after.LookedUp && after.GroupOffset == after.First:
		if at := p.between(0, f, p.commitOf(f)); at >= 0 && p.all[at].Offset == after.First {
			return reason{OffsetMoved, fmt.Sprintf("%s set the group's offset to %d", p.all[at].Who(), f.End), moveBack, []int{at}}
		}
		return reason{OffsetMoved, fmt.Sprintf("it went on at its committed offset %d", f.End), moveBack, nil}
	case after.LookedUp && after.GroupOffset < 0:
		text := fmt.Sprintf("it had no committed offset, and began at offset %d", f.End)
		return reason{BeganLater, text, moveBack + ". With auto.offset.reset=earliest, a new group begins at the oldest record", nil}
	case f.Before == nil && after.Share:
		return reason{BeganLater, fmt.Sprintf("it began at offset %d", f.End), beginBefore, nil}
	case f.Before == nil:
		return reason{BeganLater, fmt.Sprintf("it began at offset %d", f.End), moveBack, nil}
	case after.Share || after.Group != f.Before.Group:
		return reason{Unexplained, fmt.Sprintf("it went on at offset %d", f.End), moveBack, nil}
	}
	text := fmt.Sprintf("%s jumped from offset %d to %d, as after a seek", clientOf(after), f.First, f.End)
	return reason{Repositioned, text, "check where the program seeks, and its auto.offset.reset", nil}
}
