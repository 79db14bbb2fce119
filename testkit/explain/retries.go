package explain

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// This file finds the records at which a consumer began again and again. Each gets a line of fact, and no advice: an error handler that
// gives up on a record commits past it, and so does a program whose last attempt has succeeded.

const (
	// minAttempts is how many deliveries such a record needs. A consumer that has only fetched it ahead gets it twice.
	minAttempts = 3
	// maxStarts limits the records that are named. It is high, because an error handler also seeks back in the other partitions.
	maxStarts = 50
)

// A retry is a record at which one reader has made at least minAttempts attempts.
type retry struct {
	*Range      // its newest repeat
	deliveries  int
	outcome     string // a clause that follows the count, or ""
	isDiagnosed bool   // the line of its group already names it
}

// is reports whether r is the record of the loop in d.
func (r retry) is(d *diagnosis.Diagnosis) bool {
	l := d.Loop
	return l != nil && r.Group == d.Group && r.Topic == l.Topic && r.Partition == l.Partition && r.First == l.Offset
}

// isRetry reports whether x can be another attempt at its first record. It cannot if a rebalance or a lost response has caused it,
// or if the group had committed the record. A consumer of a retry topic goes back until the record is due, and a share group counts
// its deliveries by itself.
func (x *Explanation) isRetry() bool {
	r := x.Range
	isInterruption := r.ending.Kind == readers.Rebalanced && r.from.After.LookedUp || x.Cause == FetchLost || x.Cause == DeliveredTwice
	isExempt := r.from.After.Share || readers.IsRetryTopic(r.Topic) || protocol.IsChangelog(r.Topic)
	return x.Problem == Redelivered && !isInterruption && !isExempt && !r.from.in.wasCommitted(r.from.Finding)
}

// The outcomes that end the attempts.
const (
	thenPassed    = ", and then passed it without a commit"
	thenCommitted = ", and then committed past it. " +
		"The program may have given up on such a record, processed it in the end, or only fetched it ahead"
)

// never is later than any time.
const never = math.MaxInt64

// committedPastAt returns by when the group had committed past c.First after that repeat, or never. The commit also counts if it has
// expired since, or was deleted or undone.
func (c *candidate) committedPastAt() int64 {
	at, from := int64(never), c.After.Began.At
	for _, commit := range history.During(c.in.commits(c.reader.Group), from, never) {
		if commit.TookEffect() && commit.Offset > c.First {
			at = commit.At
			break
		}
	}
	for _, e := range c.in.fetches.Partition(c.in.partition).Commits { // these lack transactions, but outlast the events
		if e.Group == c.reader.Group && e.End > c.First && e.Last.At >= from {
			at = min(at, e.Last.At)
		}
	}
	return at
}

// wasCommittedEarlier reports whether the group has committed past c.First between its first delivery and that repeat.
func (c *candidate) wasCommittedEarlier() bool {
	f := c.Finding
	f.Before = cmp.Or(history.First(c.reader.Ranges, func(r *readers.Range) bool { return r.Contains(c.First) }), f.Before)
	return c.in.wasCommitted(f)
}

// deliveries returns how often the reader was sent c.First, until it committed past it.
func (c *candidate) deliveries() int {
	until := c.committedPastAt()
	return len(slices.DeleteFunc(readers.Containing(c.reader.Ranges, c.First), func(r *readers.Range) bool { return r.Began.At > until }))
}

// outcome returns the end of the line for offset c.First: whether the group has committed past that offset, passed it without a commit,
// or done neither. It returns "" if the reader has no group, or if only earlier deliveries were committed.
func (c *candidate) outcome() string {
	switch _, isPassed := c.in.passedAt(c.reader, c.First); {
	case c.reader.Group == "":
		return ""
	case isPassed:
		return thenPassed
	case c.committedPastAt() != never:
		return thenCommitted
	case c.wasCommittedEarlier():
		return ""
	}
	return ", and has not committed past it"
}

// findRetries returns the retries among the problems of consumers, in the order in which their attempts ended: a handler that gives
// up on a record fetches the other partitions once more. It marks the seeks of attempts that have ended as a habit, so that they are
// counted, but get no entry.
func findRetries(problems []Explanation) (found []retry) {
	repeats, hasEnded := map[string][]*Range{}, map[*Range]bool{}
	for _, x := range problems {
		if key := x.Range.reader + x.Range.start(); x.isRetry() {
			repeats[key] = append(repeats[key], x.Range)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(repeats)) {
		if same := repeats[key]; 1+len(same) >= minAttempts {
			c := same[0].from
			r := retry{Range: same[0], deliveries: c.deliveries(), outcome: c.outcome()}
			found = append(found, r)
			for _, one := range same {
				hasEnded[one] = r.outcome == thenCommitted || r.outcome == thenPassed
			}
		}
	}
	for _, x := range problems {
		if x.Cause == Repositioned && hasEnded[x.Range] {
			x.Range.habit = fetchedAhead
		}
	}
	slices.SortStableFunc(found, func(a, b retry) int { return cmp.Compare(a.subject.At, b.subject.At) })
	return found
}

// retryLines returns a printable line for the records of each reader that have the same outcome.
func retryLines(all []retry) (lines []string) {
	var keys [][2]string
	records := map[[2]string][]string{}
	for _, r := range all[:min(len(all), maxStarts)] {
		key, count := [2]string{r.reader, r.outcome}, timesInWords(r.deliveries)
		if mayBeMore := r.from.in.missing != "" || r.Group == "" || len(r.from.reader.Possible) > 0; mayBeMore {
			count = "at least " + count
		}
		if records[key] = append(records[key], r.start()+" "+count); len(records[key]) == 1 {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		outcome := key[1]
		if len(records[key]) > 1 {
			outcome = strings.Replace(outcome, " it", " them", 1)
		}
		lines = append(lines, phrase.Printable(capital(key[0])+" was sent "+strings.Join(records[key], ", ")+outcome+"."))
	}
	if more := len(all) - maxStarts; more > 0 {
		lines[len(lines)-1] += fmt.Sprintf(" Not shown: %s with repeated attempts.", phrase.Count(more, "later record"))
	}
	return lines
}
