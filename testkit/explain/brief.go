package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/phrase"
)

// This file has the short form of a Summary, which a failed test prints.

const (
	// BriefTime is how long the explanation may delay a failed test.
	BriefTime = 4 * time.Second
	// AccountHeading is the line above the account of the period.
	AccountHeading = "During this test:"
	// maxBriefLines leaves one of 15 lines for the heading of the test runner.
	maxBriefLines = 14
	// minAccountLines is how many of them the findings must leave to the account.
	minAccountLines = 4
)

// Brief returns the proven problems and, unless they show certain harm, the account of the period, in at most 14 printable lines.
// overlapped adds that they may belong to other tests.
//
// Repeated deliveries and rejected requests precede the account, because they are the likeliest causes of a failure.
func Brief(s *Summary, overlapped bool) string {
	blocks, likely, others := s.briefParts()
	facts := slices.Concat(likely, others)
	var last []string
	if len(s.Unknown) > 0 {
		last = append(last, "Not everything could be checked. "+phrase.Printable(s.Unknown[0]))
	}
	if overlapped {
		last = append(last, "Other tests used this broker at the same time, so these findings may belong to them.")
	}
	room := maxBriefLines - len(last)
	if len(s.account)+len(facts) == 0 {
		if len(blocks) == 0 {
			return strings.TrimSpace("No cause found. "+strings.Join(last, "\n")) + "\n"
		}
		return strings.Join(append(fit(blocks, room), last...), "\n") + "\n"
	}
	lines := append(fit(blocks, room-1-min(len(s.account)+len(facts), minAccountLines)), AccountHeading)
	room -= len(lines)
	shown := fit(facts, max(room-len(s.account), room/2))
	above := len(likely)
	if len(shown) < len(facts) { // the last line counts the rest
		above = min(above, len(shown)-1)
	}
	return strings.Join(slices.Concat(lines, shown[:above], s.Account(room-len(shown)), shown[above:], last), "\n") + "\n"
}

// briefParts returns the lines of each proven entry, a line for each repeated delivery and each rejected request, and one for each
// other fact that the account lacks.
func (s *Summary) briefParts() (blocks, likely, facts [][]string) {
	var repeated, rejected [][]string
	for _, line := range retryLines(s.retries) {
		facts = append(facts, []string{"  " + line})
	}
	for _, entry := range s.Entries {
		var proven, others []Explanation
		for _, x := range entry {
			if x.isProven() {
				proven = append(proven, x)
			} else if !x.needsNoLine(len(s.account) > 0) {
				others = append(others, x)
			}
		}
		if len(proven) > 0 {
			blocks = append(blocks, briefEntry(proven))
		}
		if len(others) == 0 {
			continue
		}
		line := []string{"  " + phrase.Printable(others[0].fact()) + moreLike(others)}
		switch others[0].Problem {
		case Redelivered:
			repeated = append(repeated, line)
		case Refused:
			rejected = append(rejected, line)
		default:
			facts = append(facts, line)
		}
	}
	for _, fact := range s.facts {
		facts = append(facts, []string{"  " + phrase.Printable(fact)})
	}
	return blocks, slices.Concat(repeated, rejected), facts
}

// moreLike counts the problems of an entry after the first. It names records that were passed, because any of them may be the lost one.
func moreLike(entry []Explanation) string {
	if len(entry) == 1 {
		return ""
	}
	if entry[0].Cause == BeganAgain {
		var starts []string
		for _, x := range entry[1:] {
			starts = append(starts, x.Range.start())
		}
		return " (also at " + phrase.Printable(phrase.FirstOf(starts, maxStarts)) + ")"
	}
	return fmt.Sprintf(" (and %d more like this)", len(entry)-1)
}

// fit returns at most limit lines: those of the first blocks, and one that counts the others.
func fit(blocks [][]string, limit int) (lines []string) {
	if all := slices.Concat(blocks...); len(all) <= limit {
		return all
	}
	for len(lines)+len(blocks[0]) < limit {
		lines, blocks = append(lines, blocks[0]...), blocks[1:]
	}
	return append(lines, fmt.Sprintf("Not shown: %s.", phrase.Count(len(blocks), "more finding")))
}

// brief returns the problem, its cause and the advice in one line each. The last two may be empty.
func (x *Explanation) brief() (title, cause, do string) {
	title, cause, do = x.subject(), x.causeText(), x.Do
	switch {
	case x.Problem == Duplicated:
		title += " of " + x.copy.original()
		cause, do = x.briefRetry()
	case x.Cause == NewProducer:
		title += " (" + x.copy.original() + ")"
		cause += " (first " + x.copy.earlier.Who() + ", then " + x.Batch.Who() + ")"
	case x.Cause == Crashed:
		title += " (" + x.copy.original() + ")"
	case x.Problem == Equal && x.copy != nil:
		title += " (" + x.copy.original() + ")"
		cause += x.copy.ruleRemark()
	case x.Cause == Injected && x.mayBeLoss:
		cause, do = "", "check the result of each send and commit, and repeat it or stop before you commit the input"
	case x.Cause == Injected: // the title names the rule, and the test has asked for it
		cause, do = "", ""
	case x.Problem == Partial:
	case x.Range != nil:
		cause = cmp.Or(x.Range.reason, x.Range.Text)
	}
	return title, cause, do
}

// briefEntry returns the lines for the newest problem of an entry.
func briefEntry(entry []Explanation) []string {
	x := &entry[0]
	title, cause, do := x.brief()
	lines := []string{phrase.Printable(title) + moreLike(entry)}
	for _, line := range [][2]string{{"cause", cause}, {"records", x.Records}, {"do", do}} {
		if line[1] != "" {
			lines = append(lines, fmt.Sprintf("  %-7s %s", line[0], phrase.Printable(line[1])))
		}
	}
	return lines
}

// original names the records that c repeats.
func (c *Copy) original() string {
	return (&Stretch{partition: c.Partition}).offsets(c.FirstPartition, c.First, c.First+c.Count-1)
}

// ruleRemark returns the words that follow the cause of c if that is a fault rule, or "".
func (c *Copy) ruleRemark() string {
	if c.evidence == nil || c.evidence.Rule == "" {
		return ""
	}
	return " (your fault rule)"
}

// retryTriggers has what happened before a client retried, by the cause of the duplicate.
var retryTriggers = map[Cause]string{
	AnswerLost:       "the response was lost",
	SentAgain:        "the connection was interrupted",
	GaveUp:           "the response did not come in time",
	ErrorAfterAppend: "the response was an error although the batch was stored",
	BrokerFailed:     "the broker failed before it responded",
}

// briefRetry returns the cause and the advice for a duplicate.
func (x *Explanation) briefRetry() (cause, do string) {
	trigger, isRetry := retryTriggers[x.Cause]
	cause, do = cmp.Or(trigger, x.Cause.text())+x.copy.ruleRemark(), x.Do
	how := "with another producer id, epoch or sequence number"
	if x.Batch.ProducerID < 0 {
		how, do = "without idempotence", x.library.Reword(library.SetIdempotence)
	}
	if isRetry {
		cause += fmt.Sprintf(", and %s retried %s", senderName(x.Batch.Who()), how)
	}
	return cause, do
}

// senderName returns the name of a client in a sentence, where the client id of oncelog's commands would read as the broker.
func senderName(id string) string {
	if id == commandClientID {
		return "the oncelog CLI"
	}
	return id
}
