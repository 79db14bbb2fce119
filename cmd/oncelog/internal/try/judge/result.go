package judge

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
)

// MaxValues limits the bytes of a whole output that are compared.
const MaxValues = 16 << 20

// A Harm is the damage that a failure does to a record: a loss or a duplicate.
type Harm string

// The harms.
const (
	Lost    Harm = "lost"
	Doubled Harm = "doubled"
	Aborted Harm = "aborted" // an input record of an aborted transaction has a result
)

// A Cause is a mistake of the program that is recognized from its requests.
type Cause struct {
	Name   string `json:"name"`
	Run    int    `json:"run"` // the run that shows it
	Harm   Harm   `json:"harm,omitempty"`
	What   string `json:"what"`   // what the program does, in one sentence
	Advice string `json:"advice"` // what to do, in the terms of the program's client

	Effects []string `json:"-"` // the outputs that it harms
}

// A Yield holds the results of one run in one output, by input record.
type Yield struct {
	Effect string         `json:"effect"`
	Counts map[string]int `json:"counts"`        // by the key of the input record
	Raw    map[string]int `json:"raw,omitempty"` // of a topic: with the records of aborted transactions

	Values    values.Texts `json:"values,omitzero"`     // the results themselves; nil if they are too large
	Initial   values.Texts `json:"initial,omitempty"`   // the content that --before has put there
	Unchanged bool         `json:"unchanged,omitempty"` // the program did not change Initial

	// InitialUnstable has the fields of Initial that --before fills differently each time, such as a serial id.
	InitialUnstable []string `json:"initial_unstable,omitempty"`
	// Changes has the number of rows of each key that the program has added to Initial, updated or deleted. Counts has all rows.
	Changes map[string]int `json:"changes,omitzero"`

	OwnKeys bool `json:"own_keys,omitempty"` // its records name no input record, so they are listed under their own keys
	// Inferred is set for a topic beside --effects that --output does not name. It has no Values.
	Inferred bool `json:"inferred,omitempty"`
	// Last holds the last value of each key of a topic. It is indexed like Values, and omits the entries that equal those.
	Last values.Texts `json:"last,omitempty"`

	Stored  map[string][]story.Location `json:"-"` // of a topic: the locations of the results
	size    int                         // of Values
	Printed bool                        `json:"-"` // the output is the program's stdout
}

// NewYield returns an empty Yield of the output named effect.
func NewYield(effect string) Yield {
	return Yield{Effect: effect, Counts: map[string]int{}, Values: values.Texts{}}
}

// Add counts one result of the input record key in the output y, and stores its text. Once the texts exceed MaxValues
// bytes, it drops them all. The key "" is for a line that names no record, which is not counted.
func (y *Yield) Add(key, text string) {
	if key != "" {
		y.Counts[key]++
	}
	if y.size += len(text); y.size > MaxValues || y.Values == nil {
		y.Values = nil
		return
	}
	y.Values[key] = append(y.Values[key], text)
}

// SortByLocation sorts the values of each key whose results span several partitions, because partitions have no common order.
func (y *Yield) SortByLocation() {
	for key, at := range y.Stored {
		if slices.ContainsFunc(at, func(l story.Location) bool { return l.Partition != at[0].Partition }) {
			slices.Sort(y.Values[key])
		}
	}
}

// Wrong describes how one output of a run deviates from the baseline run.
type Wrong struct {
	Effect  string   `json:"effect"`
	Lost    []string `json:"lost,omitempty"`    // keys of input records
	Doubled []string `json:"doubled,omitempty"` // keys of input records
	Aborted []string `json:"aborted,omitempty"` // keys of aborted input records that have a result
	// Uncommitted holds the keys of records that are committed once, and are also in an aborted transaction. They keep the
	// guarantee for readers with isolation.level=read_committed.
	Uncommitted []string `json:"uncommitted,omitempty"`

	Calls     bool     `json:"calls,omitempty"`     // the effect is a service of --calls
	Differs   []string `json:"differs,omitempty"`   // keys whose value has changed for an unknown reason; "" for lines without a key
	Values    []Value  `json:"values,omitempty"`    // of the keys that are lost, doubled or differ by their value
	Reordered []string `json:"reordered,omitempty"` // keys whose results came in another order
	Aside     []string `json:"put_aside,omitempty"` // keys that are missing, but are in the topic AsideIn
	AsideIn   string   `json:"put_aside_in,omitempty"`
	Repeated  bool     `json:"repeated,omitempty"` // a value differs, and the program had a reason to process its record twice
	Inferred  bool     `json:"inferred,omitempty"` // as in Yield: only Lost breaks a guarantee
	// Unchanged holds those keys of Lost that have a row which is still as --before left it.
	Unchanged []string `json:"unchanged,omitempty"`
	// Steps is what happened to the first record of each harm for which the run shows no cause.
	Steps []string `json:"steps,omitempty"`
	// DeadLetter explains why the dead letter of a key in Lost does not make up for the loss.
	DeadLetter string `json:"dead_letter,omitempty"`
}

// Broken reports whether records were lost or duplicated, or aborted ones have results.
func (w Wrong) Broken() bool { return len(w.Lost)+len(w.Doubled)+len(w.Aborted) > 0 }

// MayHideLoss reports whether a value differs in a way that repeated work does not explain.
func (w Wrong) MayHideLoss() bool {
	return slices.ContainsFunc(w.Differs, func(key string) bool {
		return !slices.ContainsFunc(w.Values, func(v Value) bool { return v.Key == key && v.Overshoots })
	})
}

// isNotable reports whether w has any deviation to report, including those that do not break a guarantee.
func (w Wrong) isNotable() bool {
	return w.Broken() || len(w.Uncommitted)+len(w.Differs)+len(w.Reordered)+len(w.Aside) > 0
}

// A Value is a result that differs from the baseline run.
type Value struct {
	Key    string   `json:"key"`
	Harm   Harm     `json:"harm,omitempty"`   // "" if it only differs
	Got    string   `json:"got"`              // the number that shows the harm, or else the whole text
	Usual  string   `json:"usual"`            // the same without a failure
	Ignore []string `json:"ignore,omitempty"` // patterns for --ignore that would hide the difference
	// Overshoots is set if the record was delivered again, and only numbers differ, which have moved further than without a failure.
	Overshoots bool `json:"overshoots,omitempty"`
}

// A Stop describes a program that makes no progress after a failure has ended, also after a restart.
type Stop struct {
	Record    string `json:"record"`          // the key of the input record at which it is stuck
	Duplicate bool   `json:"duplicate"`       // it had processed that record before
	Exits     int    `json:"exits"`           // how often it exited by itself
	Error     string `json:"error,omitempty"` // the last error that it printed
}

// String describes where the program under test is stuck, as in "the program stops at order-1". It omits s.Error.
func (s *Stop) String() string {
	text := "the program stops"
	if s.Record != "" {
		text += " at " + story.InLine(s.Record)
	}
	if s.Duplicate {
		text += ", which it had processed before"
	}
	if s.Exits > 0 {
		return fmt.Sprintf("%s (it exited %s)", text, phrase.Count(s.Exits, "time"))
	}
	return text
}
