package explain

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A Summary explains at most maxRejections requests with one error code, and maxRanges problems of consumers.
const maxRejections, maxRanges = 500, 5000

// A Summary holds all problems for a person to read.
type Summary struct {
	Entries   [][]Explanation // the worst first; each holds the problems with one cause, the newest first
	Recovered map[string]int  // the number of errors from which clients recovered, by name
	Unknown   []string        // a sentence for each part that could not be checked
	Present   []string        // printable lines on what groups and readers are waiting for now
	Since     time.Time       // from when on the writes are known; zero if no event shows one

	habitual []Explanation   // the repeats that healthy programs cause too, which get no entry
	retries  []retry         // the records that were sent again and again, unless an entry names them as stuck
	facts    []string        // the part of Present that a failed test prints, without advice
	account  account.Account // nil if an entry has the cause; see hasCause
	omission string          // see Query.omission
	keptDown []string        // set only by SummarizeEvents
}

// Account returns what has happened in the period, in at most limit printable lines. It is empty if an entry shows certain harm.
func (s *Summary) Account(limit int) []string { return s.account.Text(max(limit, 2)) }

// KeptDown returns a printable phrase such as "rule 1 keeps broker 1 down", or "". Only the result of SummarizeEvents has one.
func (s *Summary) KeptDown() string { return strings.Join(s.keptDown, ", and ") }

// Period returns a phrase for the time that s covers. The account can begin before s.Since, because brokers keep the history of
// fetches, and other events, for longer than the events of writes.
func (s *Summary) Period() string {
	format := func(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
	switch began := s.account.Began(); {
	case began.IsZero() && s.Since.IsZero():
		return "none: the brokers have no events of writes"
	case s.Since.IsZero():
		return "from " + format(began) + " until now; the brokers have no events of writes"
	case !began.IsZero() && began.Unix() < s.Since.Unix():
		return "from " + format(began) + " until now; writes were checked only from " + format(s.Since)
	}
	return "from " + format(s.Since) + " until now"
}

// hasCause reports whether an entry proves harm, or a group that cannot go on. Anything less may not be what the user seeks.
func (s *Summary) hasCause() bool {
	return slices.ContainsFunc(s.Entries, func(entry []Explanation) bool { return entry[0].severity() <= noProgress && entry[0].isProven() })
}

// summarize ranks and groups the problems of a and those of consumers.
func summarize(ctx context.Context, client *kgo.Client, q Query, a *Audit) *Summary {
	reading, unknown := ReadingProblems(ctx, client, q, a.history, a.covered(q.selects), maxRanges)
	if len(reading) >= maxRanges {
		unknown = append(unknown, fmt.Sprintf("Only %d problems of consumers were checked.", maxRanges))
	}
	return rank(a, q.selects, reading, unknown)
}

// rank returns the Summary of the problems of a and those in reading.
func rank(a *Audit, wanted func(*event.Event) bool, reading []Explanation, unknown []string) *Summary {
	s := &Summary{Recovered: map[string]int{}, Unknown: slices.Compact(slices.Sorted(slices.Values(unknown)))}
	s.retries = findRetries(reading)
	found := a.newest(wanted, s.listRejections(a, wanted), math.MaxInt)
	found = reword(a.history, mostUrgent(withoutLateCommits(append(found, reading...)), math.MaxInt))
	slices.SortStableFunc(found, func(x, y Explanation) int { return x.severity() - y.severity() })
	entries := map[string]int{}
	for _, x := range found {
		key := fmt.Sprintln(x.severity(), x.Problem, x.Cause, x.causeText(), x.Records == notStored)
		switch {
		case x.Range != nil && x.Range.habit != noHabit:
			s.habitual = append(s.habitual, x)
			continue
		case x.Stopped != nil:
			key = x.title()
		case x.Cause == MissingPermission, x.Cause == AfterReset:
			key = x.Do
		case x.severity() == redelivery:
			key = ""
		}
		if _, exists := entries[key]; !exists {
			entries[key], s.Entries = len(s.Entries), append(s.Entries, nil)
		}
		s.Entries[entries[key]] = append(s.Entries[entries[key]], x)
	}
	return s
}

// listRejections returns the rejections that get an entry, and accounts for the others in s.Recovered or s.Unknown.
func (s *Summary) listRejections(a *Audit, wanted func(*event.Event) bool) (listed []*history.Rejection) {
	counts := map[int16]int{}
	for _, r := range rejections(a.history, wanted) {
		if a.recovered(r) {
			s.Recovered[r.CodeName()]++
			continue
		}
		if a.isBeingRetried(r) {
			continue
		}
		if counts[r.Code]++; counts[r.Code] <= maxRejections {
			listed = append(listed, r)
		} else if counts[r.Code] == maxRejections+1 {
			s.Unknown = append(s.Unknown, fmt.Sprintf("Only the newest %d errors with %s were checked.", maxRejections, r.CodeName()))
		}
	}
	return listed
}

// The severities of problems, the worst first.
const (
	certainLoss   = iota // lost records
	certainHarm          // stored duplicates, partly committed transactions, and aborted records that a consumer was sent
	noProgress           // partitions that take no records, and stuck groups
	possibleHarm         // possible losses and duplicates, such as skipped input, or rejected records that were not stored later
	reportedError        // other rejected requests, fenced producers, and records that were sent again after a rejected commit
	redelivery           // other records that were sent again; they share one entry
	oftenIntended        // records that are only equal, or older than their group
)

func (x *Explanation) severity() int {
	switch {
	case x.Problem == Lost, x.Cause == DeletedUnread:
		return certainLoss
	case x.Problem == Unavailable, x.Problem == Stuck:
		return noProgress
	case x.mayBeDuplicate():
		return possibleHarm
	case x.Problem == Equal, x.Cause == BeganLater, x.Cause == BeganAgain:
		return oftenIntended
	case x.Problem == Unknown, x.Problem == Skipped, x.mayBeLoss, x.Cause == MaybeSendFailed:
		return possibleHarm
	case x.Problem == InputPassed, x.Problem == InputRepeated, x.Cause == ResultsWithoutOffsets:
		return possibleHarm
	case x.Problem == Refused, x.Problem == Fenced, x.Cause == LastNotNext, x.Cause == MaybeLowOffset, x.Cause == CommitFailed:
		return reportedError
	case x.Problem == Redelivered:
		return redelivery
	}
	return certainHarm
}

// Write writes the first limit entries to w, then the lines in s.Present, and last what it has left out.
func (s *Summary) Write(w io.Writer, limit int) error {
	_, err := io.WriteString(w, s.text(limit))
	return err
}

func (s *Summary) text(limit int) string {
	var blocks []string
	for _, entry := range s.Entries[:min(max(limit, 0), len(s.Entries))] {
		blocks = append(blocks, entryText(entry))
	}
	unsaid := slices.DeleteFunc(slices.Clone(s.retries), func(r retry) bool { return r.isDiagnosed })
	lines := slices.Concat(s.Present, retryLines(unsaid))
	if all := len(s.Entries); all > len(blocks) {
		lines = append(lines, fmt.Sprintf("Not shown: %s. Use -n %d to see all.", phrase.Count(all-len(blocks), "more problem"), all))
	}
	total, names := 0, []string{}
	for _, name := range slices.Sorted(maps.Keys(s.Recovered)) {
		total, names = total+s.Recovered[name], append(names, fmt.Sprintf("%s (%d)", name, s.Recovered[name]))
	}
	if total > 0 {
		lines = append(lines, fmt.Sprintf("Clients recovered from %s: %s.", phrase.Count(total, "error"), strings.Join(names, ", ")))
	}
	if line := habitsLine(s.habitual); line != "" {
		lines = append(lines, line)
	}
	if s.omission != "" {
		lines = append(lines, s.omission)
	}
	if len(lines) > 0 {
		blocks = append(blocks, strings.Join(lines, "\n")+"\n")
	}
	return strings.Join(blocks, "\n")
}

// entryText explains the first problem of an entry, and counts all by whom they concern.
func entryText(entry []Explanation) string {
	const maxLines = 8
	var b strings.Builder
	first, advice := entry[0], []string{entry[0].Do}
	first.Do = "" // it follows the count
	b.WriteString(first.text())
	if len(entry) > 1 {
		counts := map[string]int{}
		for _, x := range entry {
			counts[x.concerns()]++
			if len(advice) < maxLines && !slices.Contains(advice, x.Do) {
				advice = append(advice, x.Do)
			}
		}
		lines := []string{fmt.Sprintf("%d times since %s; the newest is shown above", len(entry), timeOf(entry[len(entry)-1].event()))}
		for _, who := range slices.Sorted(maps.Keys(counts)) {
			lines = append(lines, timesInWords(counts[who])+" for "+who)
		}
		if more := len(counts) - maxLines; more > 0 {
			lines = append(lines[:1+maxLines], fmt.Sprintf("and %d more; select some with --topic, --group or --client", more))
		}
		writeLines(&b, "count", lines...)
	}
	writeLines(&b, "do", advice...)
	if first.Problem == Redelivered && !first.Range.wasCommitted {
		writeLines(&b, "note", "sent does not mean processed: consumers fetch ahead, so the program may have got each record only once")
	}
	return b.String()
}

// concerns returns what distinguishes x from the other problems of its entry.
func (x *Explanation) concerns() string {
	e := x.event()
	text := cmp.Or(e.TransactionalID, e.Who())
	if e.Group != "" {
		text = "group " + e.Group
	}
	if x.Cause == BeganAgain {
		text += " at " + x.Range.start()
	} else if e.Topic != "" {
		text += " in " + e.Topic
	}
	if x.severity() == redelivery {
		text += ": " + string(x.Cause)
	}
	return text
}
