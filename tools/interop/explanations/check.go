package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A checker compares statements with the truth of a situation.
type checker struct {
	truth
	complaints
}

// complaints collects the statements that contradict the truth, and the facts that were not reported.
type complaints struct {
	source string // of the current statement
	wrong  []string
}

// check returns a line for each statement that is false or missing.
func check(t truth, said statements) []string {
	c := &checker{t, complaints{source: "why"}}
	c.writingProblems(said)
	c.readingProblems(said)
	c.require(len(said.answers) == 3*len(t.log), "%d answers of three sources about %d records", len(said.answers), len(t.log))
	for _, a := range said.answers {
		c.source = a.source + " " + a.at.String()
		c.require(a.Error == "", "fails: %s", a.Error)
		c.storage(a)
		c.deliveries(a)
	}
	return c.wrong
}

func (c *complaints) require(holds bool, format string, args ...any) {
	if line := c.source + ": " + fmt.Sprintf(format, args...); !holds && !slices.Contains(c.wrong, line) {
		c.wrong = append(c.wrong, line)
	}
}

// onlyIf requires that text has no sentence that matches a pattern, unless that claim is true.
func (c *complaints) onlyIf(isTrue bool, pattern, text string) {
	claim := regexp.MustCompile(`[^.\n]*(` + pattern + `)[^.\n]*`).FindString(text)
	c.require(isTrue || claim == "", "falsely says %q", strings.TrimSpace(claim))
}

// exactlyIf is like onlyIf, but also requires the claim if it is true.
func (c *complaints) exactlyIf(isTrue bool, pattern, text string) {
	c.onlyIf(isTrue, pattern, text)
	c.require(!isTrue || regexp.MustCompile(pattern).MatchString(text), "does not say %q, but %q", pattern, text)
}

// cause requires that a problem has the cause of the situation, or says that the cause is not known.
func (c *checker) cause(p problem) {
	c.require(matches(c.causes, p.Cause) || p.Cause == unexplained, "gives the wrong cause for %s: %q", p.Problem, p.Cause)
}

const unexplained = "the events do not show the cause"

// writingProblems checks what plain why says about producers.
func (c *checker) writingProblems(said statements) {
	duplicates, missing := c.where(c.isDuplicate), c.missing()
	var reported []place
	var lost, refused bool
	for _, p := range said.problems {
		places := span(p.Batch.Partition, p.Batch.Offset, p.Batch.Last)
		switch p.Problem {
		case "duplicated":
			reported = append(reported, places...)
			c.cause(p)
		case "equal":
			for _, at := range places {
				c.require(c.repeats(at), "falsely calls %v equal to an earlier record", at)
			}
		case "lost":
			lost = true
		case "refused":
			refused = true
			lost = lost || strings.HasPrefix(p.Records, "not stored")
		case "sent-again", "skipped":
		default:
			c.require(false, "reports the problem %q: %s", p.Problem, p.Cause)
		}
	}
	c.sameRecords("duplicated", reported, duplicates)
	c.require(lost || missing == 0, "does not report that %d records are not stored", missing)
	c.require(!lost || missing > 0, "reports a loss, but all records are stored")
	c.require(refused || !c.rejected, "does not report the rejected batch")
	c.onlyIf(len(duplicates) == 0 && missing == 0 && !c.rejected, allClear, said.text)
	c.onlyIf(missing == 0, "nothing is lost|is already stored", said.text)
	c.exactlyIf(len(duplicates) > 0, "is a duplicate|are duplicates", said.text)
}

// sameRecords requires that exactly the records in want are reported.
func (c *checker) sameRecords(as string, reported, want []place) {
	c.noneFalse(as, reported, want)
	c.require(len(without(want, reported)) == 0, "does not report %v as %s", without(want, reported), as)
}

func (c *checker) noneFalse(as string, reported, want []place) {
	c.require(len(without(reported, want)) == 0, "falsely reports %v as %s", without(reported, want), as)
}

func without[T comparable](all, some []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(at T) bool { return slices.Contains(some, at) })
}

// storage checks what an answer says about how often its record is stored.
func (c *checker) storage(a answer) {
	others := without(c.equals(a.at), []place{a.at})
	retried, text := c.retried(a.at), a.Text+a.Copies.Text
	c.onlyIf(!retried, "stored once|no retry|The application sent it|Two (clients|producers) sent", text)
	c.onlyIf(c.faulty, "was lost|recognized the retry", text)
	if a.source != fromHistory {
		c.exactlyIf(c.isDuplicate(a.at), "A duplicate of", text)
		c.exactlyIf(retried && !c.repeats(a.at), "stored here and again", text)
		return
	}
	role, causes := "single", []string{""}
	if len(others) > 0 {
		role, causes = "original", []string{"application", "unknown"}
	}
	if c.repeats(a.at) {
		role = "copy"
	}
	if retried {
		causes = []string{"retry"}
	}
	c.require(a.Copies.Role == role, "has the role %q, not %q", a.Copies.Role, role)
	c.require(slices.Contains(causes, a.Copies.Cause), "has the cause %q, not one of %q: %s", a.Copies.Cause, causes, text)
	c.require(a.Copies.Count == len(others), "counts %d equal records, not %d", a.Copies.Count, len(others))
	c.sameRecords("equal", a.Copies.Others, others)
}
