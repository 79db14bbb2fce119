package search

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/protocol/record"
)

// A matcher compares records with a query. Its text can be read in several ways, and a record matches if it meets all
// terms of one reading.
type matcher struct {
	key      *string
	terms    []*term // nil matches any text
	readings []termSet
	ascii    bool // the text has no other characters
	dates    bool // the text may be a part of a date or a time
	unpacker
}

// A termSet has bit n set for the matcher's term n.
type termSet uint64

var partOfDate = lazy.Regexp(`\d[-:]\d`)

func newMatcher(text string, key *string) *matcher {
	m := &matcher{key: key, dates: partOfDate().MatchString(text)}
	if text == "" {
		return m
	}
	whole := textTerm(text)
	m.ascii = whole.text.ascii
	m.addReading(whole)
	if word := wordTerm(text); word != nil {
		m.addReading(word)
	}
	if fields := fieldTerms(text); len(fields) > 1 || len(fields) == 1 && strings.Contains(text, "==") {
		m.addReading(fields...)
	}
	return m
}

func (m *matcher) addReading(terms ...*term) {
	m.readings = append(m.readings, (1<<len(terms)-1)<<len(m.terms))
	m.terms = append(m.terms, terms...)
}

// accepts reports whether met contains all terms of a reading.
func (m *matcher) accepts(met termSet) bool {
	return slices.ContainsFunc(m.readings, func(reading termSet) bool { return reading&^met == 0 })
}

// termsIn returns the terms that c meets.
func (m *matcher) termsIn(c *content) (met termSet) {
	for i, t := range m.terms {
		if t.in(c) {
			met |= 1 << i
		}
	}
	return met
}

// filters reports whether the query has a key or a text, so that some records may not match.
func (m *matcher) filters() bool { return m.key != nil || m.terms != nil }

// mayMatch reports whether a record might match, by a quick check of its encoded bytes. If it returns false, the record
// does not match.
func (m *matcher) mayMatch(one *record.Record, encoded []byte) bool {
	switch {
	case !m.filters() || isEncoded(one.Key) || mayHaveSchemaHeader(one, encoded):
		return true
	case m.key != nil && !(&content{stored: one.Key, text: one.Key}).equals(*m.key):
		return false
	case m.terms == nil || isEncoded(one.Value) || bytes.IndexByte(encoded, '\\') >= 0:
		return true
	case !m.ascii && !utf8.Valid(one.Key): // its last byte and the length of the value may look like one character
		return true
	}
	var possible termSet
	for i, t := range m.terms {
		if t.mayBeIn(encoded) {
			possible |= 1 << i
		}
	}
	return m.accepts(possible)
}

// matches reports whether a record matches the search query. If it does not, and its key or value could not be decoded,
// matches adds a warning.
func (r *Run) matches(ctx context.Context, p *partition, one *record.Record) bool {
	m := r.matcher
	if !m.filters() {
		return true
	}
	key := r.contentOf(ctx, p.topic, keyName, one.Key, one.Headers, m.dates)
	if m.key != nil && !key.equals(*m.key) {
		if key.err != nil && !isHex(*m.key) {
			r.warnOfUndecoded(p, one.Offset, &key)
		}
		return false
	}
	var met termSet
	if m.terms == nil || r.findIn(ctx, p.topic, &key, &met) {
		return true
	}
	for _, h := range one.Headers {
		if met |= m.termsIn(headerContent(h)); m.accepts(met) {
			return true
		}
	}
	value := r.contentOf(ctx, p.topic, valueName, one.Value, one.Headers, m.dates)
	if r.findIn(ctx, p.topic, &value, &met) {
		return true
	}
	if key.err != nil {
		r.warnOfUndecoded(p, one.Offset, &key)
	}
	if value.err != nil {
		r.warnOfUndecoded(p, one.Offset, &value)
	}
	return false
}

// findIn adds the terms that any form of the key or value c meets to met, and reports whether the record then matches. It
// sets c.err if a part could not be searched.
func (r *Run) findIn(ctx context.Context, t *topic, c *content, met *termSet) bool {
	m := r.matcher
	r.eachForm(ctx, t, c, m.dates, func(form content) bool {
		*met |= m.termsIn(&form)
		return !m.accepts(*met)
	})
	return m.accepts(*met)
}

func (r *Run) warnOfUndecoded(p *partition, offset int64, c *content) {
	schema := ""
	if c.schemaID != 0 {
		schema = fmt.Sprintf(" with schema %d", c.schemaID)
	}
	r.omit(p.topic.name+" "+c.name, "some %ss of %s could not be decoded, so only their bytes were searched; "+
		"for example %v offset %d%s: %v", c.name, p.topic.name, p, offset, schema, c.err)
}

func isHex(text string) bool { return len(text)%2 == 0 && strings.Trim(text, "0123456789abcdef") == "" }

// equals reports whether text equals the key or value c: its stored bytes, its decoded JSON, the string in that JSON or,
// for binary data, its hexadecimal form or its integer. A null c equals nothing.
func (c *content) equals(text string) bool {
	switch {
	case c.stored == nil:
		return false
	case string(c.stored) == text || string(c.text) == text:
		return true
	case len(text) == 2*len(c.stored) && !isText(c.stored) && hex.EncodeToString(c.stored) == text:
		return true
	case c.schemaHeader == nil && text != "" && integerText(c.stored) == text: // it may fit a schema by chance
		return true
	case c.format == "":
		return false
	}
	return len(c.text) >= 2 && c.text[0] == '"' && string(appendUnescaped(nil, c.text[1:len(c.text)-1])) == text
}

func headerContent(h record.Header) *content {
	return &content{name: headersName, header: h.Key, stored: h.Value, text: h.Value}
}

// locate returns the index in c.text at which the first match of a term ends, or 0 if there is none.
func (m *matcher) locate(c *content) int {
	for _, t := range m.terms {
		if end := t.locate(c); end > 0 {
			return end
		}
	}
	return 0
}
