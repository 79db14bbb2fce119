package explain

import (
	"fmt"
	"maps"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/diagnosis"
	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/broker/internal/readers"
	"github.com/oncelog/oncelog/protocol"
)

// This file finds the records at which a consumer began again and again. Each gets a line of fact, and no advice: an error handler that
// gives up on a record commits past it, and so does a program whose last attempt has succeeded.

const (
	// minAttempts is how many deliveries such a record needs. A consumer that has only fetched it ahead gets it twice.
	minAttempts = 3
	// maxRetryLines limits the lines. The last one counts those that are left out.
	maxRetryLines = 5
)

// A retry is a record at which one reader has made at least minAttempts attempts.
type retry struct {
	*Range      // its newest repeat
	deliveries  int
	isCommitted bool
	isDiagnosed bool // the line of its group already names it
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

// offsetOf returns the committed offset of a reader, or -1. The history of fetches lacks transactions, and outlasts the events.
func (p *readership) offsetOf(reader *readers.Reader) int64 {
	if c := history.Last(p.commits(reader.Group), (*history.Commit).TookEffect); c != nil {
		return c.Offset
	}
	return reader.Committed
}

// findRetries returns the retries among the problems of consumers, those with the most deliveries first. rest holds the problems
// without the seeks to a record that the group has then committed past.
func findRetries(problems []Explanation) (found []retry, rest []Explanation) {
	repeats, hasEnded := map[string][]*Range{}, map[*Range]bool{}
	for _, x := range problems {
		if key := x.Range.reader + x.Range.start(); x.isRetry() {
			repeats[key] = append(repeats[key], x.Range)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(repeats)) {
		if same := repeats[key]; 1+len(same) >= minAttempts {
			c := same[0].from
			isCommitted := c.in.offsetOf(c.reader) > c.First
			found = append(found, retry{Range: same[0], deliveries: len(readers.Containing(c.reader.Ranges, c.First)), isCommitted: isCommitted})
			for _, one := range same {
				hasEnded[one] = isCommitted
			}
		}
	}
	slices.SortStableFunc(found, func(a, b retry) int { return b.deliveries - a.deliveries })
	return found, slices.DeleteFunc(problems, func(x Explanation) bool { return x.Cause == Repositioned && hasEnded[x.Range] })
}

// retryLines returns a printable line for each of the first records.
func retryLines(all []retry) (lines []string) {
	for _, r := range all[:min(len(all), maxRetryLines)] {
		count := timesInWords(r.deliveries)
		if mayBeMore := r.from.in.missing != "" || r.Group == "" || len(r.from.reader.Possible) > 0; mayBeMore {
			count = "at least " + count
		}
		line := fmt.Sprintf("%s was sent %s %s", capital(r.reader), r.start(), count)
		if r.isCommitted {
			line += ", and then committed past it"
		} else if r.Group != "" {
			line += ", and has not committed past it"
		}
		lines = append(lines, protocol.Printable(line+"."))
	}
	if more := len(all) - len(lines); more > 0 {
		lines[len(lines)-1] += fmt.Sprintf(" Not shown: %s with at least %d deliveries.", protocol.Count(more, "more record"), minAttempts)
	}
	return lines
}
