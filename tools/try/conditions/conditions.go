// Package conditions reads the conditions of a verdict from the JSON of oncelog try, and words them for the tables of
// docs/results.
package conditions

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// A Set holds the conditions of one verdict.
type Set struct {
	Settings        []string `json:"settings,omitempty"` // the ids of oncelog try, such as acks-1
	Loses           bool     `json:"loses,omitempty"`
	OnlyLongOutages bool     `json:"only_long_outages,omitempty"`
	// Transactions is the result with input from transactions: kept, aborted (such records had results), broken (in another
	// way) or untried. It is empty if the program reads no topic.
	Transactions string `json:"transactional_input,omitempty"`
}

// Read returns the conditions of the output with the given index in result. It returns nil if the result comes from a
// version of oncelog that reports none.
func Read(result []byte, output int) (*Set, error) {
	var r struct {
		Hazards []struct{} `json:"unchecked_hazards"`
		Effects []struct {
			Lost            int
			Conditions      []struct{ ID string }
			OnlyLongOutages bool `json:"only_long_outages"`
		}
		Transactions struct {
			Outcome string
			Aborted []string
		} `json:"transactional_input"`
	}
	if err := json.Unmarshal(result, &r); err != nil || r.Hazards == nil {
		return nil, err
	}
	e := r.Effects[output]
	s := &Set{Loses: e.Lost > 0, OnlyLongOutages: e.OnlyLongOutages, Transactions: r.Transactions.Outcome}
	if len(r.Transactions.Aborted) > 0 {
		s.Transactions = "aborted"
	}
	for _, c := range e.Conditions {
		s.Settings = append(s.Settings, c.ID)
	}
	return s, nil
}

var settings = map[string]string{"acks-0": "`acks=0`", "acks-1": "`acks=1`", "read-uncommitted": "`read_uncommitted`", "tv1": "TV1"}

// transactions words the values of Set.Transactions, the worst first.
var transactions = [][2]string{
	{"aborted", "processes aborted input"},
	{"broken", "fails with input from transactions"},
	{"kept", "skips aborted input"},
	{"untried", "input from transactions not tried"},
}

// Describe returns the conditions of all tries of a program, in parentheses after a space, or "" if there are none.
// It ignores the tries that are nil. Those of others that are not empty come last.
func Describe(tries []*Set, others ...string) string {
	var all []string
	tries = slices.DeleteFunc(slices.Clone(tries), func(s *Set) bool { return s == nil })
	some := func(is func(*Set) bool) bool { return slices.ContainsFunc(tries, is) }
	if some(func(s *Set) bool { return s.OnlyLongOutages }) && !some(func(s *Set) bool { return s.Loses && !s.OnlyLongOutages }) {
		all = append(all, "loses only in long outages")
	}
	for _, s := range tries {
		for _, id := range s.Settings {
			if text := cmp.Or(settings[id], id); !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	for _, outcome := range transactions {
		if some(func(s *Set) bool { return s.Transactions == outcome[0] }) {
			all = append(all, outcome[1])
			break
		}
	}
	if all = slices.DeleteFunc(slices.Concat(all, others), func(text string) bool { return text == "" }); len(all) == 0 {
		return ""
	}
	return " (" + strings.Join(all, "; ") + ")"
}
