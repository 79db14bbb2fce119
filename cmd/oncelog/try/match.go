package try

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A matcher finds the input record that a result belongs to.
type matcher struct {
	keys    []string // of the input, the longest first
	open    bool     // there is no input, so a result that names none of the keys is its own key
	field   string
	pattern *regexp.Regexp
}

// newMatcher returns a matcher for the given input keys. match is the value of --match: empty, the name of a JSON
// field, or a regular expression whose first group is the key.
func newMatcher(match string, keys []string) (*matcher, error) {
	m := &matcher{keys: longestFirst(keys), open: len(keys) == 0}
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

// longestFirst returns the distinct keys sorted by decreasing length, so that none is mistaken for a shorter one that it contains.
func longestFirst(keys []string) []string {
	sorted := slices.Clone(keys)
	slices.SortFunc(sorted, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	return slices.Compact(sorted)
}

// inputMatcher returns a matcher for the keys of the run's input records.
func (t *trial) inputMatcher() (*matcher, error) {
	var keys []string
	for _, r := range t.input {
		keys = append(keys, identity(r.Key, r.Value))
	}
	return newMatcher(t.settings.Match, keys)
}

// matcher returns a matcher for the keys of the run's input or, for a program without input, for the keys that it
// produced in the baseline run.
func (t *trial) matcher() (*matcher, error) {
	m, err := t.inputMatcher()
	if err == nil && m.open {
		m.keys = longestFirst(slices.Collect(maps.Keys(t.sent)))
	}
	return m, err
}

// record returns the key of the input record that an output record with this key and value belongs to, and whether there is one.
func (m *matcher) record(key, value []byte) (string, bool) {
	if m.field == "" && m.pattern == nil {
		if own := identity(key, value); m.open || slices.Contains(m.keys, own) {
			return own, true
		}
		if found, ok := m.find(string(key)); ok {
			return found, true
		}
	}
	return m.line(string(value))
}

// line returns the key of the input record that a line or a value refers to, and whether there is one.
func (m *matcher) line(text string) (string, bool) {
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
	if key, found := m.find(text); found || !m.open {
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

// isEffect reports whether text names an input record.
func (m *matcher) isEffect(text string) bool {
	_, found := m.line(text)
	return found
}

// find returns the first of the matcher's keys that occurs in text as a whole word, so that order-1 is not found in order-12.
func (m *matcher) find(text string) (string, bool) {
	for _, key := range m.keys {
		for from := 0; key != ""; {
			at := strings.Index(text[from:], key)
			if at < 0 {
				break
			}
			at += from
			before, _ := utf8.DecodeLastRuneInString(text[:at])
			after, _ := utf8.DecodeRuneInString(text[at+len(key):])
			if !inWord(before) && !inWord(after) {
				return key, true
			}
			from = at + 1
		}
	}
	return "", false
}

// mentions reports whether written equals key or contains it as a whole word.
func mentions(written, key string) bool {
	_, found := (&matcher{keys: []string{key}}).find(written)
	return written == key || found
}

func inWord(r rune) bool {
	return r != utf8.RuneError && (unicode.IsLetter(r) || unicode.IsDigit(r))
}
