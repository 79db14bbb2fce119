package commits

import (
	"errors"
	"fmt"
)

// A Content is what a request had to lose when a rule hit it.
type Content int

// The contents of requests.
const (
	NoRecords      Content = iota + 1 // a fetch for which the broker had no selected records
	SameOffsets                       // a commit that changed no selected offset
	UnseenFetch                       // a Fetch that was hit before the proxy could see its records
	UnseenAcquired                    // the same for a ShareFetch
	FirstCommit                       // a commit that may repeat an offset from before the proxy saw the group
	Work                              // any other request
)

// Changes has the partitions in which a request commits a new offset, or acknowledges records. Each has FirstCommit or Work.
type Changes map[Partition]Content

// In returns the greatest content among the selected partitions, or 0 if the request changes none of them.
func (c Changes) In(selects func(Partition) bool) (greatest Content) {
	for partition, content := range c {
		if content > greatest && selects(partition) {
			greatest = content
		}
	}
	return greatest
}

// Escaped follows "a ShareFetch" in the text about records that a rule has let pass.
const Escaped = "that was already waiting, or that named no partition, has delivered records unharmed, because the broker " +
	"had acquired them. Use lose-response or at=response, or start the consumer after the rule and its records"

// contents summarizes what the requests had that one rule has hit.
type contents struct {
	act      string
	greatest Content
	escaped  bool
}

// SeeContent records the content of a request that a rule has hit.
func (t *Targets) SeeContent(rule Rule, content Content) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := entryOf(&t.contents, rule.ID)
	c.act, c.greatest = rule.Act, max(c.greatest, content)
}

// SeeEscape records that a ShareFetch has delivered records that a rule selects, but on which it could no longer act.
func (t *Targets) SeeEscape(ruleID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	entryOf(&t.contents, ruleID).escaped = true
}

const missedRecords = "has missed records: a ShareFetch " + Escaped

// check returns an error if no hit has met a request that matters. c may be nil.
func (c *contents) check() error {
	const orAny = ". If the fault is meant for idle requests, write idle=any"
	switch {
	case c == nil || c.greatest == 0 || c.greatest >= FirstCommit: // a rule without a hit has an error of its own
		return nil
	case c.escaped:
		return errors.New(missedRecords + orAny)
	case c.greatest == NoRecords:
		return errors.New("has hit only fetches without records that it selects. " +
			"Name the fetch with api=, and add idle=no, so that it waits for such a record" + orAny)
	case c.greatest == SameOffsets:
		return errors.New("has hit only commits that changed no offset, or other idle requests. " +
			"Name the commit with api=, and add idle=no, so that it waits for a new offset" + orAny)
	}
	return nil
}

// notes has the note for a rule, by the greatest content that it has hit.
var notes = map[Content]string{
	UnseenFetch:    "may have hit only fetches without records. Add idle=no, so that it waits for a record",
	UnseenAcquired: "may have hit only fetches without records. To wait for a record, use lose-response or at=response, and add idle=no",
	FirstCommit: "may have hit only commits that changed no offset, because the proxy had seen no earlier commit of their partitions. " +
		"Let the group commit a record of each partition before you add the rule",
}

// note returns the note for a rule whose hits may have tested nothing, or "". c may be nil.
func (c *contents) note(ruleID string) string {
	if c == nil || c.greatest == 0 || c.check() != nil { // the test fails
		return ""
	}
	text := notes[c.greatest]
	if c.escaped {
		text = missedRecords
	}
	if text == "" {
		return ""
	}
	return fmt.Sprintf("rule %s (%s) %s", ruleID, c.act, text)
}
