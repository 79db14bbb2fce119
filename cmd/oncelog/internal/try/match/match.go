// Package match finds the input records that a result of the program under test belongs to. match.go finds the first
// key in a result. place.go learns where an output names its records, from the fields that fields.go finds.
package match

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A Matcher finds the input record that a result belongs to.
type Matcher struct {
	Keys    []string // of the input, the longest first
	Open    bool     // there is no input, so a result that names none of the keys is its own key
	field   string
	pattern *regexp.Regexp

	known   map[string]bool // Keys
	lengths []int           // of Keys, the longest first
	records int             // how many input records there are
	numeric bool            // some key is a small number
}

// New returns a matcher for the given input keys. match is the value of --match: empty, the name of a JSON
// field, or a regular expression whose first group is the key.
func New(match string, keys []string) (*Matcher, error) {
	m := &Matcher{Open: len(keys) == 0}
	m.SetKeys(keys)
	if !strings.Contains(match, "(") {
		m.field = match
		return m, nil
	}
	pattern, err := regexp.Compile(match)
	if err != nil {
		return nil, fmt.Errorf("--match: %w", err)
	}
	if pattern.NumSubexp() == 0 {
		return nil, fmt.Errorf("--match %s has no group: put the part that is the key in parentheses", match)
	}
	m.pattern = pattern
	return m, nil
}

// SetKeys replaces the input keys.
func (m *Matcher) SetKeys(keys []string) {
	m.Keys, m.known = LongestFirst(keys), map[string]bool{}
	m.lengths, m.numeric = nil, slices.ContainsFunc(keys, IsSmallNumber)
	m.records = len(keys)
	for _, key := range m.Keys {
		m.known[key] = true
		if key != "" && !slices.Contains(m.lengths, len(key)) {
			m.lengths = append(m.lengths, len(key))
		}
	}
}

func (m *Matcher) isKey(text string) bool { return text != "" && m.known[text] }

// named returns the keys that occur in text as whole words, in their order, and as often as they do.
func (m *Matcher) named(text string) (keys []string) {
	for from := 0; from < len(text); from++ {
		if !story.IsWord(text, from, len(text)) {
			continue
		}
		for _, n := range m.lengths {
			if to := from + n; to <= len(text) && story.IsWord(text, from, to) && m.known[text[from:to]] {
				keys = append(keys, text[from:to])
				from = to - 1
				break
			}
		}
	}
	return keys
}

// LongestFirst returns the distinct keys sorted by decreasing length, so that none is mistaken for a shorter one that it contains.
func LongestFirst(keys []string) []string {
	sorted := slices.Clone(keys)
	slices.SortFunc(sorted, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	return slices.Compact(sorted)
}

// Record returns the key of the input record that an output record with this key and value belongs to, and whether there is one.
func (m *Matcher) Record(key, value []byte) (string, bool) {
	if m.field == "" && m.pattern == nil {
		if own := story.Identity(key, value); m.Open || m.known[own] {
			return own, true
		}
		if found, ok := m.Find(string(key)); ok {
			return found, true
		}
	}
	return m.Line(string(value))
}

// Line returns the key of the input record that a line or a value refers to, and whether there is one.
func (m *Matcher) Line(text string) (string, bool) {
	switch {
	case m.field != "":
		return JSONField([]byte(text), m.field)
	case m.pattern != nil:
		groups := m.pattern.FindStringSubmatch(text)
		if groups == nil {
			return "", false
		}
		return groups[1], true
	}
	if key, found := m.Find(text); found || !m.Open {
		return key, found
	}
	return text, true
}

// JSONField returns a field of a JSON object as text. A name with dots may be a path, such as order.id. Numbers keep their digits.
func JSONField(object []byte, name string) (text string, found bool) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(object, &fields) != nil {
		return "", false
	}
	value, found := fields[name]
	if outer, inner, nested := strings.Cut(name, "."); !found && nested {
		return JSONField(fields[outer], inner)
	}
	if !found || string(value) == "null" {
		return "", false
	}
	if json.Unmarshal(value, &text) != nil { // it is not a string
		text = string(value)
	}
	return text, true
}

// IsEffect reports whether text names an input record.
func (m *Matcher) IsEffect(text string) bool {
	_, found := m.Line(text)
	return found
}

// Find returns the first of the matcher's keys that occurs in text as a whole word.
func (m *Matcher) Find(text string) (string, bool) {
	for _, key := range m.Keys {
		if key != "" && story.Mentions(text, key) {
			return key, true
		}
	}
	return "", false
}
