package traffic

import (
	"errors"
	"slices"
	"sync"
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

// Contents records what the requests had that each rule has hit, to find the rules that have met only idle ones.
// It is safe for concurrent use.
type Contents struct {
	mu    sync.Mutex // guards rules
	rules map[string]contents
}

// contents summarizes the hits of one rule.
type contents struct {
	hits    [Work + 1]int // by Content
	escaped bool
}

// greatest returns the greatest content among the hits, or 0.
func (c contents) greatest() Content {
	for content, count := range slices.Backward(c.hits[:]) {
		if count > 0 {
			return Content(content)
		}
	}
	return 0
}

// update changes the entry of a rule.
func (t *Contents) update(ruleID string, change func(*contents)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rules == nil {
		t.rules = map[string]contents{}
	}
	c := t.rules[ruleID]
	change(&c)
	t.rules[ruleID] = c
}

// See records the content of a request that a rule has hit.
func (t *Contents) See(ruleID string, content Content) {
	t.update(ruleID, func(c *contents) { c.hits[content]++ })
}

// Reveal records the content of a request that See has got as an UnseenFetch.
func (t *Contents) Reveal(ruleID string, content Content) {
	t.update(ruleID, func(c *contents) {
		c.hits[UnseenFetch]--
		c.hits[content]++
	})
}

// SeeEscape records that a ShareFetch has delivered records that a rule selects, but on which it could no longer act.
func (t *Contents) SeeEscape(ruleID string) {
	t.update(ruleID, func(c *contents) { c.escaped = true })
}

// Forget drops what is known about a rule.
func (t *Contents) Forget(ruleID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.rules, ruleID)
}

// notes has the note for a rule, by the greatest content that it has hit.
var notes = map[Content]string{
	UnseenFetch:    "may have hit only fetches without records. Add idle=no, so that it waits for a record",
	UnseenAcquired: "may have hit only fetches without records. To wait for a record, use lose-response or at=response, and add idle=no",
	FirstCommit: "may have hit only commits that changed no offset, because the proxy had seen no earlier commit of their partitions. " +
		"Let the group commit a record of each partition before you add the rule",
}

// Judge returns an error if no hit of a rule has met a request that matters, and a note if that is possible. Both follow
// the name of the rule.
func (t *Contents) Judge(ruleID string) (note string, err error) {
	const missedRecords = "has missed records: a ShareFetch " + Escaped
	const orAny = ". If the fault is meant for idle requests, write idle=any"
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.rules[ruleID]
	switch greatest := c.greatest(); {
	case greatest == 0: // a rule without a hit has an error of its own
		return "", nil
	case c.escaped && greatest >= FirstCommit:
		return missedRecords, nil
	case c.escaped:
		return "", errors.New(missedRecords + orAny)
	case greatest == NoRecords:
		return "", errors.New("has hit only fetches without records that it selects. " +
			"Add idle=no, so that it waits for such a record" + orAny)
	case greatest == SameOffsets:
		return "", errors.New("has hit only commits that changed no offset, or other idle requests. " +
			"Add idle=no, so that it waits for a new offset" + orAny)
	default:
		return notes[greatest], nil
	}
}
