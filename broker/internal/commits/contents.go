package commits

import "fmt"

// A Content is what a request had to lose when a rule hit it.
type Content int

// The contents of requests.
const (
	NoRecords     Content = iota + 1 // a fetch for which the broker had no selected records
	SameOffsets                      // a commit that changed no offset
	Unchecked                        // a fetch for which the proxy could not find that out
	PartlyChecked                    // a fetch without records in the partitions that it names, whose session may have others
	Work                             // any other request
)

// Escaped follows "a ShareFetch" in the text about records that a rule has let pass.
const Escaped = "that was already waiting, or that named no partition, has delivered records unharmed, because the broker " +
	"had acquired them. Use lose-response or at=response, or start the consumer after the rule and its records"

// contents summarizes what the requests had that one rule has hit.
type contents struct {
	act     string
	seen    [Work + 1]bool
	escaped bool
}

// SeeContent records the content of a request that a rule has hit.
func (t *Targets) SeeContent(rule Rule, content Content) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := entryOf(&t.contents, rule.ID)
	c.act, c.seen[content] = rule.Act, true
}

// SeeEscape records that a ShareFetch has delivered records that a rule selects, but on which it could no longer act.
func (t *Targets) SeeEscape(rule Rule) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := entryOf(&t.contents, rule.ID)
	c.act, c.escaped = rule.Act, true
}

// NeedsCheck reports whether it is worth a request to the broker to find the content of another fetch that a rule has hit.
func (t *Targets) NeedsCheck(ruleID string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.contents[ruleID]
	return c == nil || !c.seen[Work] && !c.seen[Unchecked]
}

// note returns the note for a rule whose hits may have tested nothing, or "". c may be nil.
func (c *contents) note(ruleID string) string {
	var text string
	switch {
	case c == nil || c.seen == [Work + 1]bool{}: // without a hit, the test fails
		return ""
	case c.escaped:
		text = "has missed records: a ShareFetch " + Escaped
	case c.seen[Work]:
		return ""
	case c.seen[Unchecked], c.seen[PartlyChecked]:
		text = "has hit fetches, but the proxy could not check whether the broker had records for them"
	case c.seen[NoRecords] && c.seen[SameOffsets]:
		text = "has hit only fetches without records, and commits that changed no offset. Write the input right after the rule"
	case c.seen[NoRecords]:
		text = "has hit only fetches without records that it selects, which an idle consumer sends all the time. " +
			"Write such a record first, right after the rule, or keep the rule with times=all until the consumer fetches again"
	default:
		text = "has hit only commits that changed no offset, which some idle consumers send at each interval. " +
			"Write the input right after the rule, or use times=all"
	}
	return fmt.Sprintf("rule %s (%s) %s", ruleID, c.act, text)
}
