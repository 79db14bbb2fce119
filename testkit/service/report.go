package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// maxProblemBytes limits what a report repeats of the test's own error.
const maxProblemBytes = 4 << 10

// ReportedText replaces the broker's explanation of a failed test if a report of each_fault has it. The explanation of the whole
// test would blame the faults of earlier rounds.
const ReportedText = "The error of each_fault has what the broker saw."

// A report identifies the last failure of each_fault.
type report struct {
	at    time.Time // zero if there was none
	after uint64    // the number of the last event before it
}

// HasReported reports whether each_fault has failed since the given time, and the test has neither sent nor deleted records after that.
func (h *Harness) HasReported(since time.Time) bool {
	h.mu.Lock()
	last := h.reported
	h.mu.Unlock()
	if last.at.IsZero() || last.at.Before(since) {
		return false
	}
	for e := range h.config.Events.All {
		isDeletion := e.Kind == event.Broker && (e.State == "clear" || e.State == "reset")
		if e.N > last.after && (isDeletion || e.Kind == event.Append && isOfTest(e)) {
			return false
		}
	}
	return true
}

// summary returns the line of the present round in the list of earlier ones.
func (r *Rounds) summary() string {
	var happened []string
	switch {
	case r.hasHit:
		happened = append(happened, "hit")
	case r.ruleIDs != nil:
		happened = append(happened, "not hit")
	}
	r.h.mu.Lock()
	happened = append(happened, r.h.round.happened...)
	r.h.mu.Unlock()
	if r.wasLate {
		happened = append(happened, "passed when the check was repeated")
	}
	line := fmt.Sprintf("%3d %s", r.number, phrase.Printable(r.name()))
	if len(happened) > 0 {
		line += ": " + strings.Join(happened, ", ")
	}
	return line
}

// report returns the text with which the test fails.
func (r *Rounds) report(ctx context.Context, failure error) string {
	problem := phrase.PrintableLines(phrase.Shorten(strings.TrimSpace(failure.Error()), maxProblemBytes))
	blocks := []string{r.heading(failure) + "\n" + indented(problem), r.explanation(ctx), r.h.output()}
	if len(r.history) > 0 {
		blocks = append(blocks, "The earlier rounds:\n"+strings.Join(r.history, "\n"))
	}
	if r.trial != nil {
		name := phrase.Printable(r.trial.name)
		blocks = append(blocks, fmt.Sprintf("To repeat only this fault, set %s=%s. To leave it out, pass %q in skip.",
			OnlyVariable, shell.Quote(name), name))
	}
	r.h.mu.Lock()
	r.h.reported = report{at: time.Now(), after: r.h.config.Events.Last()}
	r.h.mu.Unlock()
	return strings.Join(slices.DeleteFunc(blocks, func(block string) bool { return block == "" }), "\n\n")
}

// heading returns the first sentences of a report, which say what was done to the service.
func (r *Rounds) heading(failure error) string {
	if r.trial == nil {
		return "each_fault has failed before its first fault."
	}
	words := phrase.Printable(r.trial.words)
	r.h.mu.Lock()
	rules := r.h.round.rules
	r.h.mu.Unlock()
	switch {
	case errors.As(failure, new(missedError)):
		return fmt.Sprintf("The fault %q could not be caused.", r.trial.name)
	case !slices.ContainsFunc(rules, r.h.hasHit):
		return fmt.Sprintf("Round %d has failed before its fault, %q, could happen.", r.number, r.trial.name)
	case r.ruleIDs == nil:
		return fmt.Sprintf("Round %d has failed. It had no fault, but in the round before it, %s.", r.number, words)
	}
	return fmt.Sprintf("Round %d has failed after this fault: %s.", r.number, words)
}

// explanation returns what the brokers have seen since the newest trial began.
func (r *Rounds) explanation(ctx context.Context) string {
	heading := "What the broker saw since that fault:\n"
	if r.trial == nil {
		heading = "What the broker saw:\n"
	}
	if r.h.config.CatchUp != nil {
		r.h.config.CatchUp(ctx)
	}
	summary, err := explain.SummarizeRing(context.WithoutCancel(ctx), r.h.config.Reach(), r.h.config.Events, explain.Query{Since: r.began})
	if err != nil {
		return heading + indented("That is not known: "+err.Error())
	}
	brief := strings.Replace(explain.Brief(summary, false), explain.AccountHeading+"\n", "", 1) // it covers less than the test
	return heading + indented(strings.TrimRight(brief, "\n"))
}

func indented(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }
