// Package match finds the input records that a result of the program under test belongs to.
package match

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

// A Matcher finds the input record that a result belongs to.
type Matcher struct {
	Keys    []string // of the input, the longest first
	Open    bool     // there is no input, so a result that names none of the keys is its own key
	field   string
	pattern *regexp.Regexp
}

// New returns a matcher for the given input keys. match is the value of --match: empty, the name of a JSON
// field, or a regular expression whose first group is the key.
func New(match string, keys []string) (*Matcher, error) {
	m := &Matcher{Keys: LongestFirst(keys), Open: len(keys) == 0}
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

// LongestFirst returns the distinct keys sorted by decreasing length, so that none is mistaken for a shorter one that it contains.
func LongestFirst(keys []string) []string {
	sorted := slices.Clone(keys)
	slices.SortFunc(sorted, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	return slices.Compact(sorted)
}

// Record returns the key of the input record that an output record with this key and value belongs to, and whether there is one.
func (m *Matcher) Record(key, value []byte) (string, bool) {
	if m.field == "" && m.pattern == nil {
		if own := story.Identity(key, value); m.Open || slices.Contains(m.Keys, own) {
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
		if story.Occurrences(text, key) > 0 {
			return key, true
		}
	}
	return "", false
}
