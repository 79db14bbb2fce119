package main

import "slices"

// guarantee returns the true delivery guarantee of the consumer under the failures that docs/reference/try.md lists, in the
// spelling of --expect. It follows from the switches alone, and shares no code with oncelog try.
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

// loses reports whether an offset can be committed while its record has no result, and is stored nowhere else.
func (c combination) loses() bool {
	commitsEarly := c.is("commit", "before", "timer", "completion")
	dropsFailed := c.is("error", "give-up", "skip", "no-seek", "memory", "retry-topic-once")
	return commitsEarly || dropsFailed
}

// duplicates reports whether the result of a record can be stored twice.
func (c combination) duplicates() bool {
	if c.is("dedup", "yes") || c.is("commit", "transaction") {
		return false
	}
	redelivered := !c.is("commit", "before") // after a kill between the work and the commit
	// A lost response is an error for the program, except in Kafka, where the idempotent producer resolves it.
	repeated := !c.is("result", "topic") && c.is("error", "retry", "give-up", "memory", "retry-topic", "retry-topic-once")
	return redelivered || repeated
}

// is reports whether the named switch has one of the values.
func (c combination) is(name string, values ...string) bool { return slices.Contains(values, c[name]) }
