package main

import (
	"regexp"
	"slices"
	"strings"
)

// allClear matches the sentences with which why says that it has found nothing.
const allClear = "Found no (record|problem)"

// routine has the causes of errors that any client can get at its start, or between two transactions.
const routine = "concurrent transactions|COORDINATOR"

// A hazardChecker compares statements with the history of a hazard.
type hazardChecker struct {
	complaints
	*history
	cell *cell
}

// checkHazard returns a line for each statement that is false or missing, and for harm that the advice should have prevented.
func checkHazard(of *cell, h *history, said statements) []string {
	c := &hazardChecker{complaints{source: "the program"}, h, of}
	c.require(of.expectsHarm() || len(h.harms()) == 0, "should have no harm, but has %q", h.harms())
	c.source = "why"
	if of.expectsHarm() && slices.Contains(h.harms(), of.hazard.harm) {
		c.explanation(said)
	}
	for _, p := range said.problems {
		c.problem(p)
	}
	c.onlyIf(slices.ContainsFunc(h.log, h.isHeld), "waits .*for transaction", said.text)
	c.onlyIf(!h.stuck, "nothing left to read|Found no problem", said.text)
	onlyWaits := slices.Equal(h.harms(), []string{noProgress}) && slices.ContainsFunc(h.log, h.isHeld) // so nothing is lost or rejected
	c.onlyIf(len(h.harms()) == 0 || onlyWaits || of.hazard.says == "", allClear, said.text)
	for _, r := range h.log {
		c.source = r.at.String()
		answers := slices.DeleteFunc(slices.Clone(said.answers), func(a answer) bool { return location{a.topic, a.at} != r.at })
		c.require(len(answers) == 3, "has %d answers of three sources", len(answers))
		for _, a := range answers {
			c.source = a.source + " " + r.at.String()
			c.answer(a, r)
			c.readers(a, r)
		}
	}
	return c.wrong
}

// explanation requires that why begins with the hazard and its repair, or says what it cannot see.
func (c *hazardChecker) explanation(said statements) {
	h, text := c.cell.hazard, said.text
	if h.says == "" {
		c.exactlyIf(true, "cannot see", text)
		for _, a := range said.answers {
			for _, r := range a.readers() {
				text += "\n" + r.Text
			}
		}
	} else {
		text, _, _ = strings.Cut(text, "\n\n")
		c.exactlyIf(true, h.says, text)
		c.exactlyIf(true, h.advice, text)
		listed := slices.ContainsFunc(said.problems, func(p problem) bool { return matches(h.says, p.Cause) })
		c.require(listed || slices.ContainsFunc(c.log, c.isHeld), "has no entry in JSON for %q", h.says) // a wait is only in the text
	}
	if slices.Contains(h.noTwin, c.cell.client.Name) {
		c.exactlyIf(true, h.noRepair, text)
	}
}

func matches(pattern, text string) bool {
	return pattern != "" && regexp.MustCompile(pattern).MatchString(text)
}

// problem checks the cause and the offsets of an entry.
func (c *hazardChecker) problem(p problem) {
	h := c.cell.hazard
	isTrue := c.cell.expectsHarm() && matches(h.says, p.Cause) || matches(h.causes, p.Cause) || matches(routine, p.Cause)
	c.require(isTrue, "gives the wrong cause for %s: %q", p.Problem, p.Cause)
	c.require(p.Range.Group == "" || p.Range.Group == billing, "names the group %q, which has not read", p.Range.Group)
	named := c.where(p.covers)
	if holds, known := c.claims()[p.Problem]; known {
		c.require(len(named) > 0, "reports %s for offsets without a record", p.Problem)
		wrong := without(named, c.where(holds))
		if p.Problem == "input-passed" && strings.Contains(p.Range.Text, "may be among them") && len(wrong) < len(named) {
			wrong = slices.DeleteFunc(wrong, func(at location) bool { return c.got[at] == 1 }) // it claims only that they were not sent again
		}
		c.require(len(wrong) == 0, "falsely reports %v as %s", wrong, p.Problem)
		return
	}
	switch p.Problem {
	case "lost":
		// No program writes after a leader has lost records. A batch that was taken for a retry has the offsets of the stored one.
		gone := len(named) == 0 || matches(reusedSequence, p.Cause)
		c.require(slices.ContainsFunc(c.trusted, c.isAbsent) && gone, "falsely reports %v as lost", p.Batch.location)
	case "refused":
		c.onlyIf(slices.ContainsFunc(c.sent, c.isAbsent), "^not stored", p.Records)
	case "fenced":
	default:
		c.require(false, "reports the problem %q: %s", p.Problem, p.Cause)
	}
}

// claims returns, for each problem with offsets, what it claims about their records.
func (h *history) claims() map[string]func(stored) bool {
	return map[string]func(stored) bool{
		"duplicated":     h.isDuplicate,
		"equal":          h.hasEqual,
		"sent-again":     h.isRedelivered,
		"aborted-sent":   h.isAbortedButGot,
		"input-passed":   h.lacksResult,
		"input-repeated": func(r stored) bool { return r.at.Topic == topic && len(h.counting(resultOf(r.at.Offset))) > 1 },
		"partial-transaction": func(r stored) bool {
			return slices.ContainsFunc(h.transactions, func(t *transaction) bool { return slices.Contains(t.values, r.value) && h.isTorn(t) })
		},
	}
}

// covers reports whether a record is in the problem's range or, without one, in its batch.
func (p problem) covers(r stored) bool {
	in := p.Range
	if in.Topic == "" {
		in = offsetRange{Topic: p.Batch.Topic, Partition: p.Batch.Partition, First: p.Batch.Offset, Last: p.Batch.Last}
	}
	return r.at.Topic == in.Topic && r.at.Partition == in.Partition && in.First <= r.at.Offset && r.at.Offset <= in.Last
}

// answer checks what an answer says about the transaction and the copies of its record.
func (c *hazardChecker) answer(a answer, r stored) {
	c.require(a.Error == "", "fails: %s", a.Error)
	text := a.Text + a.Copies.Text
	c.onlyIf(len(c.counting(r.value)) < 2, "stored once", text)
	c.onlyIf(c.hasEqual(r), "A duplicate of|stored here and again|are equal to", text)
	c.onlyIf(!c.isRetried(r), "no retry|The application sent it|Two (clients|producers) sent", text)
	if a.source == fromHistory {
		c.require(a.Transaction.State == r.state, "calls the transaction %q, not %q", a.Transaction.State, r.state)
		c.require((a.Copies.Role != "single") == c.hasEqual(r), "has the role %q", a.Copies.Role)
		return
	}
	c.exactlyIf(r.counts() && !c.isHeld(r), "[Ee]very consumer can read", text)
	c.exactlyIf(r.state == aborted, "was aborted.*: read_committed consumers skip", text)
}

// readers checks what an answer says about the deliveries of its record.
func (c *hazardChecker) readers(a answer, r stored) {
	counted, printed, isolation := 0, c.got[r.at], "read_committed"
	if c.uncommitted {
		isolation = "read_uncommitted"
	}
	for _, to := range a.readers() {
		counted += to.Times
		c.require(to.Group == billing, "names %s, which has not read: %s", describeGroup(to.Group), to.Text)
		c.require(to.Aborted == (r.state == aborted && c.uncommitted), "sets aborted to %t: %s", to.Aborted, to.Text)
		c.require(to.Times == 0 || to.Isolation == isolation, "has the isolation level %q", to.Isolation)
		c.onlyIf(printed == 0, "discards|Never sent", to.Text)
	}
	discarded := r.state == aborted && printed == 0 // by the library
	c.require(counted == printed || discarded, "counts %d deliveries, but the consumers printed %d", counted, printed)
}
