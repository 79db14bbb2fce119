package main

import (
	"slices"
	"strings"
)

// stateOfProblem has the state of the records in the range of each problem of consumers.
var stateOfProblem = map[string]string{"sent-again": "again", "skipped": "never"}

// readingProblems checks the ranges that plain why lists.
func (c *checker) readingProblems(said statements) {
	for kind, state := range stateOfProblem {
		reported := map[string][]place{}
		for _, p := range said.problems {
			if r := p.Range; p.Problem == kind {
				c.require(r.Topic == topic && c.got[r.Group] != nil, "reports %s for the group %q in %q, which has not read", kind, r.Group, r.Topic)
				reported[r.Group] = append(reported[r.Group], span(r.Partition, r.First, r.Last)...)
				c.cause(p)
			}
		}
		for group := range c.got {
			compare := c.sameRecords
			// Without a group, a new connection looks like a second program, so only the answers about records must count it.
			if group == "" && !c.oneConnection || c.groupHidden && strings.Contains(said.text, "skipped is not known") {
				compare = c.noneFalse
			}
			compare(kind+" for "+describeGroup(group), reported[group], c.inState(group, state))
		}
	}
}

func describeGroup(group string) string {
	if group == "" {
		return "the consumer without a group"
	}
	return "the group " + group
}

// deliveries checks what an answer says about who was sent its record.
func (c *checker) deliveries(a answer) {
	if a.Sent == nil {
		c.require(len(c.got) == 0, "does not say to whom the record was sent")
		return
	}
	c.require(a.Sent.Complete, "calls the history incomplete: %s", a.Sent.Unknown)
	var counted, printed int
	for _, r := range a.Sent.Readers {
		counted += r.Times
		c.reader(r, a.at)
	}
	for group, got := range c.got {
		printed += got[a.at]
		listed := slices.ContainsFunc(a.Sent.Readers, func(r reader) bool { return r.Group == group })
		c.require(listed || group == "", "leaves out the group %s", group)
	}
	c.require(counted == printed, "counts %d deliveries, but the consumers printed %d", counted, printed)
	for _, g := range a.Groups {
		state := c.state(g.Name, a.at)
		passed := slices.Contains([]string{"past", "passed", "began_past", "accepted"}, g.State)
		contradicts := passed && state == "not-yet" || g.State == "before" && state != "not-yet" || g.State == "skipped" && state != "never"
		c.require(!contradicts, "gives the group %s the position %q, but the truth is %q", g.Name, g.State, state)
	}
}

// reader checks one entry of a record's readers.
func (c *checker) reader(r reader, at place) {
	times, state := c.got[r.Group][at], c.state(r.Group, at)
	c.exactlyIf(r.State == "never", "Never sent", r.Text)
	c.exactlyIf(r.State == "again", "and again", r.Text)
	switch {
	case r.Group == "" && (c.got[""] != nil || c.groupHidden):
		// Java gives each consumer a new client id, so one entry can have a part of the deliveries. The caller checks their sum.
		want := []string{"never", "once", "again"}[max(0, min(r.Times, 2))]
		c.require(r.State == want || r.State == state && r.Times == 0, "has the state %q for %d deliveries: %s", r.State, r.Times, r.Text)
		c.require(r.State != "never" || c.groupHidden || state != "not-yet", "says never, but no consumer has passed the record: %s", r.Text)
	case c.got[r.Group] == nil:
		c.require(false, "names %s, which has not read: %s", describeGroup(r.Group), r.Text)
	case r.State == "unknown" && c.groupHidden:
		c.require(r.Times <= times, "counts at least %d deliveries to %s, not %d: %s", r.Times, r.Group, times, r.Text)
	default:
		c.require(r.State == state && r.Times == times, "says %s (%d), but the truth is %s (%d): %s", r.State, r.Times, state, times, r.Text)
	}
}
