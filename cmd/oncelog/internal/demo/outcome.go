package demo

import (
	"fmt"
	"slices"
	"strings"
)

// A Mark describes a record whose counts would mislead.
type Mark string

const (
	markLate     Mark = "late"     // it is stored after a record that was sent later
	markBlocked  Mark = "blocked"  // it is still in the log, but its consumer does not advance
	markDelayed  Mark = "delayed"  // its consumer had to wait for an open transaction
	markRejected Mark = "rejected" // the broker was right not to store it
)

// Mark sets the mark of the records with these keys in the demo's table of outcomes.
func (sc *Scene) Mark(mark Mark, keys ...string) {
	for _, key := range keys {
		sc.ledger.count(key, func(row *Row) { row.Mark = mark })
	}
}

// A conclusion is the outcome of a scene that is not about the number of lost and duplicated records.
type conclusion struct {
	good             bool
	outcome, verdict string
}

// EndsWell states the scene's good outcome in at most 40 characters, and its verdict as a sentence. They replace those
// of the ledger only if the scene meets all its expectations.
func (sc *Scene) EndsWell(outcome, verdict string) {
	sc.conclusion = &conclusion{true, outcome, verdict}
}

// EndsBadly is like EndsWell, for a scene that shows harm or has escaped it only by luck.
func (sc *Scene) EndsBadly(outcome, verdict string) {
	sc.conclusion = &conclusion{false, outcome, verdict}
}

// conclude sets Outcome and Good from own or, if that is nil, from the counts. expected reports whether the scene has
// met all its expectations.
func (r *SceneResult) conclude(own *conclusion, expected bool) {
	var wrong []string
	note := func(n int, what string) {
		if n > 0 {
			wrong = append(wrong, fmt.Sprint(n, " ", what))
		}
	}
	note(r.Lost, "lost")
	note(r.Doubled, "duplicated")
	note(r.Dirty, r.Effect+" although aborted")
	note(r.Unsure, "stored despite an error")
	switch {
	case !expected:
		r.Outcome = "not as expected"
	case own != nil:
		r.Good, r.Outcome, r.Verdict = own.good, own.outcome, own.verdict
	case len(wrong) > 0:
		r.Outcome = strings.Join(wrong, ", ")
	case slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Aborted }):
		r.Good, r.Outcome = true, "only committed records "+r.Effect
	default:
		r.Good, r.Outcome = true, "none lost or duplicated"
	}
}
