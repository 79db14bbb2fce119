package search

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/oncelog/oncelog/protocol/record"
)

// A matcher compares records with a query. A text such as a=b matches both as text and as a field, so base64 is found too.
type matcher struct {
	key     *string
	text    *needle  // nil matches any text
	bytes   []byte   // the text decoded from hexadecimal, which is how binary data is shown; nil if it has other characters
	integer *integer // nil if the text is not an integer
	field   *field   // nil if the text is not a field query
	unpacker
}

// minHex is the minimum number of digits that are also searched as bytes. Fewer would match most binary data.
const minHex = 8

func newMatcher(text string, key *string) *matcher {
	m := &matcher{key: key}
	if text == "" {
		return m
	}
	m.text, m.field = newNeedle(text), parseField(text)
	m.integer = parseInteger(text)
	if decoded, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && 2*len(decoded) >= minHex {
		m.bytes = decoded
	}
	return m
}

// filters reports whether the query has a key or a text, so that some records may not match.
func (m *matcher) filters() bool { return m.key != nil || m.text != nil }

// mayMatch reports whether a record might match, by a quick check of its encoded bytes. If it returns false, the record
// does not match.
func (m *matcher) mayMatch(one *record.Record, encoded []byte) bool {
	switch {
	case !m.filters() || isEncoded(one.Key) || mayHaveSchemaHeader(one, encoded):
		return true
	case m.key != nil && !(&content{stored: one.Key, text: one.Key}).equals(*m.key):
		return false
	case m.text == nil || isEncoded(one.Value) || bytes.IndexByte(encoded, '\\') >= 0:
		return true
	case m.integer.mayBeIn(encoded):
		return true
	case !m.text.ascii && !utf8.Valid(one.Key): // its last byte and the length of the value may look like one character
		return true
	}
	return m.text.inPlain(encoded) || m.bytes != nil && bytes.Contains(encoded, m.bytes) || m.field != nil && m.field.mayBeIn(encoded)
}

// matches reports whether a record matches the search query. If it does not, and its key or value could not be decoded,
// matches adds a warning.
func (r *Run) matches(ctx context.Context, p *partition, one *record.Record) bool {
	m := r.matcher
	if !m.filters() {
		return true
	}
	key := r.contentOf(ctx, p.topic, keyName, one.Key, one.Headers)
	if m.key != nil && !key.equals(*m.key) {
		if key.err != nil && !isHex(*m.key) {
			r.warnOfUndecoded(p, one.Offset, &key)
		}
		return false
	}
	if m.text == nil || r.findIn(ctx, p.topic, &key) || slices.ContainsFunc(one.Headers, m.containsHeader) {
		return true
	}
	value := r.contentOf(ctx, p.topic, valueName, one.Value, one.Headers)
	if r.findIn(ctx, p.topic, &value) {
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

// findIn reports whether the key or value c contains the search text, directly or after decompression or conversion
// from UTF-16. It sets c.err if a part could not be searched.
func (r *Run) findIn(ctx context.Context, t *topic, c *content) bool {
	const maxLayers = 3
	inner := *c
	for layer := 0; !r.matcher.contains(&inner); layer++ {
		if !isEncoded(inner.stored) || ctx.Err() != nil {
			return false
		}
		data, err := r.matcher.unpack(inner.stored)
		if data != nil && layer == maxLayers {
			data, err = nil, errors.New("it is compressed too many times")
		}
		if c.err = cmp.Or(c.err, err); data == nil {
			return false
		}
		inner = r.contentOf(ctx, t, c.name, data, nil)
		c.err = cmp.Or(c.err, inner.err)
	}
	return true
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

// equals reports whether text equals the key or value c: its stored bytes, its decoded JSON or, for binary data, its
// hexadecimal form. A null c equals nothing.
func (c *content) equals(text string) bool {
	if c.stored == nil {
		return false
	}
	return string(c.stored) == text || string(c.text) == text ||
		len(text) == 2*len(c.text) && !isText(c.text) && hex.EncodeToString(c.text) == text
}

func (m *matcher) contains(c *content) bool {
	if m.text.in(c.text) || m.integer.equals(c.text) || m.bytes != nil && bytes.Contains(c.text, m.bytes) && !isText(c.text) {
		return true
	}
	if data := c.payload(); data != nil && (m.text.in(data) || m.bytes != nil && bytes.Contains(data, m.bytes)) {
		return true
	}
	return m.field != nil && m.field.find(c) >= 0
}

func (m *matcher) containsHeader(h record.Header) bool {
	return m.text.in([]byte(h.Key)) || m.contains(&content{name: headersName, header: h.Key, stored: h.Value, text: h.Value})
}

// locate returns the index in c.text at which the first match of the search query ends, or 0 if there is none.
func (m *matcher) locate(c *content) int {
	if m.text == nil {
		return 0
	}
	if m.field != nil {
		if end := m.field.find(c); end >= 0 {
			return end
		}
	}
	if at := bytes.Index(c.text, m.bytes); m.bytes != nil && at >= 0 {
		return at + len(m.bytes)
	}
	return m.text.end(c.text)
}
