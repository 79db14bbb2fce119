package match

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// A Place is where the results of one output name their input records. With the zero Place, a result belongs to the
// first key that is found in it.
type Place struct {
	Fields  []string `json:"fields,omitempty"`   // labels; the first one that a result has counts
	Many    bool     `json:"many,omitempty"`     // a result may stand for several records, so its text is not compared
	OwnKeys bool     `json:"own_keys,omitempty"` // the records of a topic name no input record, and count under their own keys
}

// IsZero reports whether p is the zero Place.
func (p Place) IsZero() bool { return len(p.Fields) == 0 && !p.Many && !p.OwnKeys }

// At returns the keys of the input records that r stands for, given the Place of its output, which must not be zero.
func (m *Matcher) At(p Place, r Result) []string {
	fields := m.fields(r)
	for _, label := range p.Fields {
		if keys := fields[label]; len(keys) > 0 {
			return keys
		}
	}
	switch own, found := m.Record([]byte(r.Key), []byte(r.Text)); { // a result of another form, such as a row of a second table
	case m.numeric || !found:
		return nil
	case p.Many && len(m.named(r.Text)) > 0:
		return m.named(r.Text)
	default:
		return []string{own}
	}
}

// A candidate is a field that holds input keys.
type candidate struct {
	label   string
	results map[string][]string // the texts of the results, by the key in the field
	many    bool                // some result has different keys in it
}

// candidates returns the fields of the results that hold input keys, those with the most distinct keys first.
func (m *Matcher) candidates(results []Result) []*candidate {
	all := map[string]*candidate{}
	for _, r := range results {
		for label, keys := range m.fields(r) {
			if all[label] == nil {
				all[label] = &candidate{label: label, results: map[string][]string{}}
			}
			for _, key := range keys {
				all[label].results[key] = append(all[label].results[key], r.Text)
				all[label].many = all[label].many || key != keys[0]
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(len(b.results), len(a.results)), cmp.Compare(a.label, b.label))
	})
}

func (c *candidate) place() Place { return Place{Fields: []string{c.label}, Many: c.many} }

// Learn returns the Place of an output from its results in a run without a failure. If small numbers make that a guess,
// it also returns the keys to omit from the input of another run, whose results Confirm needs.
func (m *Matcher) Learn(results []Result) (p Place, omit []string) {
	if m.Open || m.field != "" || m.pattern != nil || len(m.Keys) < 2 {
		return Place{}, nil
	}
	if !m.numeric {
		return m.learnNames(results), nil
	}
	if m.haveOwnKeys(results) {
		return Place{Fields: []string{ownKey}}, nil
	}
	if !slices.ContainsFunc(results, func(r Result) bool { return len(m.named(r.Text)) > 1 }) {
		return Place{}, nil
	}
	for _, c := range m.candidates(results) {
		if p.IsZero() {
			p = c.place()
		}
		// A serial id has no gap where the smallest key is omitted.
		if key := smallest(slices.Collect(maps.Keys(c.results))); !slices.Contains(omit, key) && 2*len(omit) < len(m.Keys)-1 {
			omit = append(omit, key)
		}
	}
	return p, omit
}

func smallest(keys []string) string {
	return slices.MinFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
}

// haveOwnKeys reports whether each result has an input key as its own, and each input key occurs so. That does not
// count for batches, which may have the key of their first record.
func (m *Matcher) haveOwnKeys(results []Result) bool {
	keys := map[string]bool{}
	for _, r := range results {
		if keys[r.Key] = true; !m.isKey(r.Key) {
			return false
		}
	}
	isBatch := func(c *candidate) bool { return c.many && len(c.results) == len(m.Keys) }
	return len(keys) == len(m.Keys) && (len(results) >= m.records || !slices.ContainsFunc(m.candidates(results), isBatch))
}

// learnNames is Learn for keys that no result contains by chance.
func (m *Matcher) learnNames(results []Result) Place {
	named, first := map[string]bool{}, map[string]bool{}
	most := 0
	for _, r := range results {
		keys := LongestFirst(m.named(r.Text))
		most = max(most, len(keys))
		for _, key := range keys {
			named[key] = true
		}
		if m.isKey(r.Key) {
			keys = []string{r.Key}
		}
		if len(keys) > 0 {
			first[keys[0]], named[keys[0]] = true, true
		}
	}
	if most < 2 || m.haveOwnKeys(results) {
		return Place{}
	}
	complete := slices.DeleteFunc(m.candidates(results), func(c *candidate) bool { return len(c.results) < len(named) })
	switch batch := slices.IndexFunc(complete, func(c *candidate) bool { return c.many }); {
	case batch >= 0:
		return complete[batch].place()
	case most == 2 && len(first) == len(named): // such as a transfer between two accounts
		return Place{}
	case len(complete) > 0:
		return complete[0].place()
	}
	return Place{Many: true}
}

// An AmbiguousError reports a result whose input record cannot be determined.
type AmbiguousError struct {
	Text string
	Keys []string // that it contains
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%s may belong to any of %v", e.Text, e.Keys)
}

// Confirm returns the Place of an output from its results without a failure, and those of a run whose input lacked the
// keys that Learn returned. A field holds the key if exactly the results with those keys in it are gone.
//
// Errors: *AmbiguousError if no field does, or if two that do contradict each other.
func (m *Matcher) Confirm(results, fewer []Result, omitted []string) (p Place, err error) {
	after := map[string]map[string][]string{}
	for _, c := range m.candidates(fewer) {
		after[c.label] = c.results
	}
	hasAllKeys := map[string]bool{} // A field with only some keys, such as the day of a date, can follow them by chance.
	for _, c := range m.candidates(results) {
		if c.follows(after[c.label], omitted) {
			hasAllKeys[c.label] = len(c.results) == len(m.Keys)
			p.Fields = append(p.Fields, c.label)
			p.Many = p.Many || c.many
		}
	}
	for _, r := range results {
		if keys := LongestFirst(m.named(r.Text)); len(keys) > 0 && len(p.Fields) == 0 && (err == nil || len(keys) > 1) {
			err = &AmbiguousError{r.Text, keys}
		}
		fields := m.fields(r)
		for _, label := range p.Fields {
			isOverruled := hasAllKeys[p.Fields[0]] && !hasAllKeys[label] && len(fields[p.Fields[0]]) > 0
			if keys := fields[label]; len(keys) > 0 && !p.Many && !isOverruled && keys[0] != m.At(p, r)[0] {
				return p, &AmbiguousError{r.Text, []string{m.At(p, r)[0], keys[0]}}
			}
		}
	}
	return p, err
}

// follows reports whether the field changed as a key does, given its results after the keys omitted were left out of
// the input: other keys have as many results as before, and the omitted ones have none, or a row that was there before
// the program started and now has other values.
func (c *candidate) follows(after map[string][]string, omitted []string) bool {
	var gone, kept int
	prefilled := len(after) == len(c.results)
	for key, before := range c.results {
		switch now := after[key]; {
		case !slices.Contains(omitted, key) && len(now) == len(before):
			kept++
		case slices.Contains(omitted, key) && (len(now) == 0 || prefilled && !slices.Equal(now, before) && len(now) == len(before)):
			gone++
		default:
			return false
		}
	}
	return gone > 0 && kept > 0
}
