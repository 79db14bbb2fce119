package demo

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/oncelog/oncelog/internal/phrase"
)

// A Count is the number of records that a scene is expected to lose or duplicate.
type Count int

// Some means at least one; the exact number depends on the timing of a fault.
const Some Count = -1

func (c Count) is(n int) bool { return n == int(c) || c == Some && n > 0 }

func (c Count) String() string {
	if c == Some {
		return "some"
	}
	return strconv.Itoa(int(c))
}

// A Fate is what went wrong with a record, or "" if nothing did.
type Fate string

const (
	fateLost    Fate = "lost"
	fateDoubled Fate = "doubled"
	fateDirty   Fate = "dirty" // it had an effect although its transaction was aborted
)

// A Row is the outcome of one record.
type Row struct {
	Record    string  `json:"record"`
	Sent      int     `json:"sent"`      // how often the application sent it
	Acked     int     `json:"acked"`     // how often it was acknowledged
	Failed    int     `json:"failed"`    // how often sending it failed
	Stored    int     `json:"stored"`    // copies in the log
	Processed int     `json:"processed"` // how often it had its effect
	Offsets   []int64 `json:"offsets,omitempty"`
	Aborted   bool    `json:"aborted,omitempty"` // its transaction was aborted, so it must have no effect
	Often     int     `json:"often"`             // Processed, or Stored in a scene that processes no records
	Fate      Fate    `json:"fate,omitempty"`
	Mark      Mark    `json:"mark,omitempty"`  // if set, it describes the record better than Fate
	Words     string  `json:"words,omitempty"` // a short description of the outcome
}

// A SceneResult is the ledger of a scene and its verdict.
type SceneResult struct {
	Scene     string `json:"scene"`
	Effect    string `json:"effect,omitempty"` // the effect of processing a record, such as "charged"; empty if none are processed
	Rows      []Row  `json:"rows"`
	Lost      int    `json:"lost"`       // records without an effect or, if the scene has no effect, without a stored copy
	AckedLost int    `json:"acked_lost"` // lost records that were acknowledged
	Doubled   int    `json:"doubled"`
	Dirty     int    `json:"dirty,omitempty"`  // aborted records that had an effect
	Unsure    int    `json:"unsure,omitempty"` // stored records whose producer got an error
	Verdict   string `json:"verdict"`
	Outcome   string `json:"outcome"` // the verdict in at most 40 characters
	Good      bool   `json:"good"`    // false also if only luck has prevented harm
}

// A ledger counts what happens to each record. It is safe for concurrent use.
type ledger struct {
	mu   sync.Mutex // guards the fields below
	rows map[string]*Row
	keys []string // in order of first appearance
}

func newLedger() *ledger { return &ledger{rows: map[string]*Row{}} }

func (l *ledger) count(record string, how func(*Row)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.rows[record]
	if r == nil {
		r = &Row{Record: record}
		l.rows[record], l.keys = r, append(l.keys, record)
	}
	how(r)
}

// acked returns the number of distinct records that were acknowledged.
func (l *ledger) acked() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.rows {
		if r.Acked > 0 {
			n++
		}
	}
	return n
}

// processed returns how often records were processed, in total.
func (l *ledger) processed() (n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.rows {
		n += int64(r.Processed)
	}
	return n
}

// result classifies each record of a demo scene, for example as lost or duplicated, and returns the scene's totals and
// verdict. Records are judged by how often they were processed if the plan names an Effect of processing, such as
// "charged", and otherwise by how often they were stored.
func (l *ledger) result(plan *Plan) SceneResult {
	l.mu.Lock()
	defer l.mu.Unlock()
	result := SceneResult{Scene: plan.Name, Effect: plan.Effect, Rows: []Row{}}
	for _, key := range l.keys {
		r := *l.rows[key]
		slices.Sort(r.Offsets)
		r.classify(plan.Effect)
		result.Rows = append(result.Rows, r)
		switch r.Fate {
		case fateLost:
			result.Lost++
			if r.Acked > 0 {
				result.AckedLost++
			}
		case fateDoubled:
			result.Doubled++
		case fateDirty:
			result.Dirty++
		}
		if r.isUnsure() {
			result.Unsure++
		}
	}
	result.Verdict = result.verdict()
	return result
}

// isUnsure reports whether the record is stored although its producer got only errors for it.
func (r *Row) isUnsure() bool { return r.Fate == "" && !r.Aborted && r.Failed > 0 && r.Acked == 0 }

// classify sets the record's count (Often), its outcome (Fate), such as lost or duplicated, and a description (Words).
// It counts how often the record was processed or, if effect is empty, stored. effect is the word for processing it,
// such as "charged".
func (r *Row) classify(effect string) {
	r.Often = r.Processed
	if effect == "" {
		r.Often = r.Stored
	}
	switch {
	case r.Aborted && r.Processed > 0:
		r.Fate = fateDirty
		r.Words = "aborted, but " + effect
	case r.Aborted:
		r.Words = "aborted"
	case r.Often == 0:
		r.Fate = fateLost
		r.Words = "lost"
	case r.Often > 1:
		r.Fate = fateDoubled
		r.Words = "duplicated"
	case r.isUnsure():
		r.Words = "stored, but reported as failed"
	}
	r.Words = cmp.Or(string(r.Mark), r.Words)
}

// verdict returns a sentence that lists the records of a demo scene that were lost, duplicated, or processed although
// aborted, or states that each was handled once.
func (r *SceneResult) verdict() string {
	effect := cmp.Or(r.Effect, "stored")
	var wrong []string
	if r.Lost > 0 {
		text := r.name(fateLost) + " lost"
		if r.Effect != "" {
			text = r.name(fateLost) + " never " + r.Effect
		}
		if r.AckedLost > 0 {
			text += ", although the broker had acknowledged " + r.ackedLost()
		}
		wrong = append(wrong, text)
	}
	if r.Doubled > 0 {
		wrong = append(wrong, fmt.Sprintf("%s %s more than once", r.name(fateDoubled), effect))
	}
	if r.Dirty > 0 {
		wrong = append(wrong, fmt.Sprintf("%s %s, although aborted", r.name(fateDirty), effect))
	}
	if len(wrong) > 0 {
		return strings.Join(wrong, ", and ")
	}
	each := "Each record"
	if slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Aborted }) {
		each = "Each committed record"
	}
	text := fmt.Sprintf("%s was %s once", each, effect)
	if r.Unsure > 0 {
		text += ", but the producer got an error for " + phrase.Count(r.Unsure, "record")
	}
	return text
}

// ackedLost returns the phrase for the lost records that were acknowledged: "it", "them" or "N of them".
func (r *SceneResult) ackedLost() string {
	switch {
	case r.AckedLost < r.Lost:
		return fmt.Sprintf("%d of them", r.AckedLost)
	case r.Lost == 1:
		return "it"
	}
	return "them"
}

// name returns the start of a sentence about the records with the given outcome (lost, duplicated, or processed
// although aborted), such as "order-2 was" or "3 of 40 records were".
func (r *SceneResult) name(fate Fate) string {
	some := slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return row.Fate != fate })
	if len(some) == 1 {
		return some[0].Record + " was"
	}
	return fmt.Sprintf("%d of %s were", len(some), phrase.Count(len(r.Rows), "record"))
}

// Wrong returns the rows of the records that were lost, duplicated, or processed although their transaction was aborted.
func (r *SceneResult) Wrong() []Row {
	return slices.DeleteFunc(slices.Clone(r.Rows), func(row Row) bool { return row.Fate == "" })
}
