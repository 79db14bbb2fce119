package main

import (
	"maps"
	"slices"
)

// guarantee returns the true delivery guarantee of the consumer in the spelling of --expect, apart from its conditions.
// It follows from the switches and the hazards of docs/concepts/how-delivery-goes-wrong.md, and not from the failures of
// oncelog try.
func (c combination) guarantee() string {
	switch loses, duplicates := c.loses(), c.duplicates(); {
	case loses && duplicates:
		return "none"
	case loses:
		return "at-most-once"
	case duplicates:
		return "at-least-once"
	}
	return "effectively-once"
}

// at returns a consumer whose guarantee is the one that c has for the named output.
func (c combination) at(output string) combination {
	if c.has("unchecked-audit") && output == resultTopic {
		c = maps.Clone(c)
		c["variant"] = ""
	}
	return c
}

// loses reports whether an offset can be committed while its record has no result, and is stored nowhere else.
func (c combination) loses() bool {
	commitsEarly := c.is("commit", "before", "timer", "completion") // commit-before-work
	// unchecked-send, gives-up, dead-letter-failure and commit-after-failed-send
	dropsFailed := c.is("error", "give-up", "skip", "no-seek", "memory", "retry-topic-once")
	severalResults := !c.is("pace", "one") && c.is("records", "one")
	retries := c.is("error", "retry-topic") || c.is("error", "retry") && !c.is("commit", "transaction")
	abandons := c.is("shutdown", "commit") && (severalResults || retries) // shutdown
	passesOver := c.dropsAhead() || c.has("skips-second")                 // a later commit covers records that were never written
	return commitsEarly || dropsFailed || abandons || passesOver || c.has("unchecked-audit", "unchecked-letter")
}

// duplicates reports whether the result of a record can be stored twice.
func (c combination) duplicates() bool {
	redelivered := !c.is("commit", "before") // crash-before-commit
	forwarded := c.is("error", "retry-topic", "retry-topic-once")
	switch {
	case c.ignoresPending(): // the next instance reads the records of a committed transaction whose markers are still under way
		return true
	case c.has(auditVariants...) && c.is("error", "retry"): // after an error of the other topic, the stored record is sent again
		return !c.is("commit", "transaction")
	case c.is("result", "topic"): // retry-without-idempotence, because acks=1 rules out idempotence
		return redelivered && !c.is("commit", "transaction") || c.is("setting", "acks-1")
	case c.is("dedup", "no"): // repeated-side-effect, also after a lost response
		return redelivered || forwarded || c.is("error", "retry", "give-up", "memory")
	}
	// changed-key: the Idempotency-Key names a batch, and a record that is read again can be in another one.
	return c.is("result", "calls") && c.is("records", "many") && (redelivered || forwarded)
}

// conditions returns the IDs of the settings that must stand beside the verdict, because they break the guarantee when a
// leader fails, a request comes late, or the input has aborted records.
func (c combination) conditions() []string {
	if c.is("setting", "safe") {
		return nil
	}
	return []string{c["setting"]}
}

// produces reports whether the consumer writes to a topic, at least after an error.
func (c combination) produces() bool {
	return c.is("result", "topic") || c.is("error", "retry-topic", "retry-topic-once", "dead-letter")
}

// is reports whether the named switch has one of the values.
func (c combination) is(name string, values ...string) bool { return slices.Contains(values, c[name]) }
