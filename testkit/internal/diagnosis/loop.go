package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// minFailures is how many attempts at one record must have ended without progress for a loop. One or two are an ordinary
// retry or restart.
const minFailures = 3

// A Loop is a record that a group is sent again and again, without committing past it.
type Loop struct {
	progress.Place
	Offset      int64
	Deliveries  int
	Client      string           // the one that was sent it last
	First, Last time.Time        // of the deliveries
	Places      []progress.Place // all partitions in which the group loops, including Place
	Failure                      // how the attempts end
	IsStuck     bool             // false if a healthy program can cause the same deliveries

	isAssumed bool // another group has the same client id, so the deliveries are known only for that id
}

// Sent returns a phrase such as "was sent 3 times" for the record.
func (l *Loop) Sent() string {
	if l.isAssumed {
		return fmt.Sprintf("was sent to the group's client id at least %d times", l.Deliveries)
	}
	return fmt.Sprintf("was sent %d times", l.Deliveries)
}

// A Failure describes how a consumer's work on a delivery has ended without a commit.
type Failure struct {
	Cause    string         // the same for all failures of one kind
	Text     string         // what the client did
	Do       string         // how to prevent it
	Evidence *history.Event // nil for a seek
}

// The causes of failures.
const (
	tooSlow   = "the consumer loses its place in the group before it commits"
	restarts  = "the consumer ends before it commits, and starts again at the same record"
	rejected  = "the consumer's commits are rejected"
	aborted   = "the consumer's transactions do not commit"
	injected  = "a fault rule makes the attempts fail"
	seeksBack = "the consumer goes back to the same record"
)

const (
	pollSooner = library.PollSooner
	setAside   = "if the program fails on this record or a later one of its batch, catch the error, limit the retries, and then " +
		"skip the record or write it to a dead-letter topic, and commit past it"
)

// sameStart returns the newest of the ranges that were sent anything, as far back as they began at one offset. A record that
// a consumer has only fetched ahead lies further on in its ranges, however often that has happened.
func sameStart(ranges []*readers.Range) []*readers.Range {
	sent := slices.DeleteFunc(slices.Clone(ranges), func(r *readers.Range) bool { return r.End == r.First })
	first := len(sent)
	for first > 0 && sent[first-1].First == sent[len(sent)-1].First {
		first--
	}
	return sent[first:]
}

// findLoop returns the group's loop with the most deliveries, or nil. A share group has none: its delivery limit ends them.
func findLoop(f *facts) *Loop {
	if f.Type == progress.Share {
		return nil
	}
	var stuck, others []*Loop
	for _, p := range f.Unread {
		if l := f.loopIn(p); l != nil && l.IsStuck {
			stuck = append(stuck, l)
		} else if l != nil {
			others = append(others, l)
		}
	}
	if len(stuck) > 0 {
		others = stuck
	}
	if len(others) == 0 {
		return nil
	}
	longest := slices.MaxFunc(others, func(a, b *Loop) int { return a.Deliveries - b.Deliveries })
	for _, l := range others {
		longest.Places = append(longest.Places, l.Place)
	}
	return longest
}

// loopIn returns the loop in p, or nil.
func (f *facts) loopIn(p progress.Place) *Loop {
	d := f.deliveries[p]
	if len(d.repeats) == 0 || d.record < f.committed[p] {
		return nil
	}
	if hasMovedOn := history.Newest(d.attempts).Origin().First > d.record; hasMovedOn { // as after a restart at the end
		return nil
	}
	var failures []Failure
	var seeks []int64 // their times, since the group's last progress
	sinceProgress, refetchedUntil := 0, f.refetchedUntil(p, d.repeats)
	for i, r := range d.repeats {
		var next *readers.Range
		if i+1 < len(d.repeats) {
			next = d.repeats[i+1]
		}
		sent := r.SentAt(d.record).From
		failure := f.failureOf(p, r, next)
		if failure.Cause == seeksBack && sent <= refetchedUntil {
			continue
		}
		if failure.Cause == "" || sent <= f.advances[p] { // it was moved back since
			continue
		}
		switch failures = append(failures, failure); {
		case sent <= f.advanced:
		case failure.Cause == seeksBack:
			seeks = append(seeks, next.Began.At)
		default:
			sinceProgress++
		}
	}
	sends := f.uncommittedSends(p, d.attempts, d.record)
	if len(failures) < minFailures || len(sends) < minFailures {
		return nil
	}
	if f.isCommitOverdue(seeks, d.lacksRepeats) {
		sinceProgress += len(seeks)
	}
	first, last := sends[0], sends[len(sends)-1]
	l := &Loop{
		Place: p, Offset: d.record, Deliveries: len(sends), Client: last.Client, Failure: mostFrequent(failures),
		First: time.Unix(0, first.SentAt(d.record).From), Last: time.Unix(0, last.SentAt(d.record).From), isAssumed: d.isAssumed(),
	}
	// A consumer that works on other partitions discards what it has fetched ahead of this one whenever it pauses or restarts.
	// One that reads a retry topic goes back until the record is due, and can discard the records of its other topics each time.
	waitsUntilDue := l.Cause == seeksBack && (readers.IsRetryTopic(p.Topic) || f.discardsForRetry(d.repeats[len(d.repeats)-minFailures:]))
	mayBeOtherGroup := l.isAssumed && l.Evidence == nil // no event of this group shows the failures
	l.IsStuck = sinceProgress >= minFailures && !waitsUntilDue && !mayBeOtherGroup
	if !l.IsStuck && l.Cause == restarts {
		return nil
	}
	return l
}

// isCommitOverdue reports whether seeks, whose times are given, have gone on for so long that a timer would have committed. Until then,
// they may be those of a consumer that pauses its partitions for each job. The time counts from the first seek, because the first job can
// be long. If the history has lost that seek, it counts from the group's last progress or rebalance.
//
// So a consumer that pauses for each job can be called stuck: if it commits less often than that
// timer, or if it gets a burst after being idle and the history has overflowed.
func (f *facts) isCommitOverdue(seeks []int64, lacksFirst bool) bool {
	if len(seeks) == 0 {
		return false
	}
	from := seeks[0]
	if lacksFirst {
		from = min(from, max(f.advanced, f.stabilized))
	}
	return time.Duration(seeks[len(seeks)-1]-from) > patience
}

// discardsForRetry reports whether a consumer can have discarded the given ranges unread, because it went back in a retry topic.
func (f *facts) discardsForRetry(ranges []*readers.Range) bool {
	from, last := ranges[0], history.Newest(ranges)
	if from.Position > from.First { // it has fetched on, which such a client does only when its program has the records
		return false
	}
	for p, d := range f.deliveries {
		if !readers.IsRetryTopic(p.Topic) {
			continue
		}
		for i := 1; i < len(d.ranges); i++ {
			r := d.ranges[i]
			if r.Member == last.Member && r.Began.After(from.Began) && r.First < d.ranges[i-1].End {
				return true
			}
		}
	}
	return false
}

// mostFrequent returns the newest failure with the most frequent cause. The last one is often that a person stopped the program.
func mostFrequent(failures []Failure) (most Failure) {
	counts := map[string]int{}
	for _, failure := range failures {
		if counts[failure.Cause]++; counts[failure.Cause] >= counts[most.Cause] {
			most = failure
		}
	}
	return most
}

// apparentFailure returns how the work on r has ended. next is the range that repeats it, or nil. The result is zero if the work
// goes on, or if only a rebalance or a lost connection has interrupted it.
func (f *facts) apparentFailure(p progress.Place, r, next *readers.Range) Failure {
	from, until := r.Began.At, f.now.UnixNano()
	if next != nil {
		until = next.Began.At
	}
	ending := r.Ending
	if next != nil {
		ending = readers.Finding{Before: r, After: next}.Ending()
	}
	if ending.Removal != nil && ending.Removal.Action != "" {
		return f.removalFailure(r, ending)
	}
	if next == nil {
		return Failure{}
	}
	who := cmp.Or(r.Client, "the consumer")
	rejection := history.Last(history.During(f.rejectedCommits, from, until), func(e *history.Event) bool {
		return e.Client == r.Client && e.Code != kerr.RebalanceInProgress.Code
	})
	pending := history.Last(history.During(f.ineffective[p], from, until), func(e *history.Event) bool { return e.Offset > r.First })
	switch {
	case rejection != nil:
		text := fmt.Sprintf("the commit of %s was rejected with %s", who, rejection.CodeName())
		return Failure{rejected, text, "", rejection}
	case pending != nil:
		do := setAside
		if f.timedOutIDs[pending.TransactionalID] {
			do = "a transaction has timed out, so raise transaction.timeout.ms or put fewer records in each; " + do
		}
		return Failure{aborted, "the transaction of " + pending.TransactionalID + " with its offset did not commit", do, pending}
	case ending.Kind == readers.Sought:
		return Failure{seeksBack, who + " asked for it again, as after a seek", setAside, nil}
	case ending.Kind == readers.CleanStop, ending.Kind == readers.Disconnected: // a static member, or a consumer that uses assign()
		return Failure{restarts, who + " disconnected before it committed", setAside + commitNext, nil}
	}
	return Failure{}
}

const commitNext = ". If it does process the record, let it commit that offset plus 1 before it exits"

func stuck(f *facts) finding {
	l := f.loop
	if l == nil {
		return finding{}
	}
	text := fmt.Sprintf("it was sent offset %d of %s %d times, and has not committed past it", l.Offset, l.Place, l.Deliveries)
	switch {
	case l.IsStuck && l.isAssumed:
		text = fmt.Sprintf("it is stuck at offset %d of %s, which %s", l.Offset, l.Place, l.Sent())
	case l.IsStuck:
		text = fmt.Sprintf("it is stuck at offset %d of %s, which it was sent %d times", l.Offset, l.Place, l.Deliveries)
	case l.isAssumed:
		const format = "offset %d of %s %s, and the other groups with that id have committed past it, but this one has not"
		text = fmt.Sprintf(format, l.Offset, l.Place, l.Sent())
	}
	return finding{text: text + ": " + l.Text, do: l.Do, remark: !l.IsStuck}
}

// interruptedWork finds the first rounds of a slow consumer's loop: a test times out long before the third.
func interruptedWork(f *facts) finding {
	if f.loop != nil || f.Type == progress.Share {
		return finding{}
	}
	for _, p := range f.Unread {
		var next *readers.Range
		for _, r := range slices.Backward(f.deliveries[p].attempts) {
			failure := f.failureOf(p, r, next)
			if failure.Cause == tooSlow && failure.Evidence.At >= f.advanced && r.End > max(r.First, f.committed[p]) {
				return finding{text: failure.Text, do: failure.Do}
			}
			next = r
		}
	}
	if e := history.Newest(f.recent(f.rejectedCommits, max(f.advanced, f.stabilized))); e != nil && f.isBehind() {
		return finding{text: fmt.Sprintf("a commit of %s was rejected with %s %s", e.Who(), e.CodeName(), f.ago(e.At))}
	}
	return finding{}
}
