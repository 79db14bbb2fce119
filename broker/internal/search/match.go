package search

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/oncelog/oncelog/protocol/record"
)

// A matcher compares records with a query. A text such as a=b matches both as text and as a field, so base64 is found too.
type matcher struct {
	key   *string
	text  *needle // nil: any
	bytes []byte  // the text as hexadecimal digits, which is how binary data is shown; nil: it has other characters
	field *field  // nil: the text names none
}

// minHex is the least number of digits that are also searched as bytes. Fewer would match most binary data.
const minHex = 8

func newMatcher(text string, key *string) *matcher {
	m := &matcher{key: key}
	if text == "" {
		return m
	}
	m.text, m.field = newNeedle(text), parseField(text)
	if decoded, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && 2*len(decoded) >= minHex {
		m.bytes = decoded
	}
	return m
}

// filters reports whether some records may not match.
func (m *matcher) filters() bool { return m.key != nil || m.text != nil }

// The names by which the path of a field can begin.
const (
	keyName     = "key"
	valueName   = "value"
	headersName = "headers"
)

// A content is a key, a value or the value of a header.
type content struct {
	name, header string // one of the names above; the header's key
	stored       []byte
	text         []byte // stored, or its JSON
	format       string // of the schema; "": it was not decoded
	schemaID     int32
	err          error // of decoding
}

var errNoRegistry = errors.New("no schema registry was found")

// namesSchema reports whether a key or value begins with a byte 0 and the id of a schema.
func namesSchema(b []byte) bool {
	const header = 5
	return len(b) >= header && b[0] == 0 && int32(binary.BigEndian.Uint32(b[1:])) > 0
}

// mayMatch is a quick check of a record's encoded bytes. If it returns false, the record does not match.
func (m *matcher) mayMatch(one *record.Record, encoded []byte) bool {
	switch {
	case namesSchema(one.Key):
		return true
	case m.key != nil && !(&content{stored: one.Key, text: one.Key}).equals(*m.key):
		return false
	case m.text == nil || namesSchema(one.Value) || bytes.IndexByte(encoded, '\\') >= 0:
		return true
	}
	return m.text.inPlain(encoded) || m.bytes != nil && bytes.Contains(encoded, m.bytes) || m.field != nil && m.field.mayBeIn(encoded)
}

// contentOf decodes a key or value if it begins with the id of a schema.
func (r *Run) contentOf(ctx context.Context, t *topic, name string, b []byte) content {
	c := content{name: name, stored: b, text: b}
	if !namesSchema(b) {
		return c
	}
	var json []byte
	if c.err = errNoRegistry; r.Decode != nil {
		json, c.format, c.err = r.Decode(ctx, t.name, t.id, name == keyName, b)
	}
	if c.err == nil && json != nil {
		c.text = json
	} else {
		c.format = ""
	}
	if c.err != nil || json != nil {
		c.schemaID = int32(binary.BigEndian.Uint32(b[1:]))
	}
	return c
}

// matches reports whether a record matches the query. It warns if the record might match after decoding.
func (r *Run) matches(ctx context.Context, p *partition, one *record.Record) bool {
	m := r.matcher
	if !m.filters() {
		return true
	}
	key := r.contentOf(ctx, p.topic, keyName, one.Key)
	if m.key != nil && !key.equals(*m.key) {
		if key.err != nil && !isHex(*m.key) {
			r.warnOfUndecoded(p, one.Offset, &key)
		}
		return false
	}
	if m.text == nil || m.contains(&key) {
		return true
	}
	for _, h := range one.Headers {
		if m.containsHeader(h) {
			return true
		}
	}
	value := r.contentOf(ctx, p.topic, valueName, one.Value)
	if m.contains(&value) {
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

func (r *Run) warnOfUndecoded(p *partition, offset int64, c *content) {
	r.omit(p.topic.name+" "+c.name, "some %ss of %s could not be decoded, so only their bytes were searched; "+
		"for example %v offset %d with schema %d: %v", c.name, p.topic.name, p, offset, c.schemaID, c.err)
}

func isHex(text string) bool { return len(text)%2 == 0 && strings.Trim(text, "0123456789abcdef") == "" }

// equals reports whether the content is stored or shown as the text.
func (c *content) equals(text string) bool {
	if c.stored == nil {
		return false
	}
	return string(c.stored) == text || string(c.text) == text ||
		len(text) == 2*len(c.text) && !isText(c.text) && hex.EncodeToString(c.text) == text
}

func (m *matcher) contains(c *content) bool {
	if m.text.in(c.text) || m.bytes != nil && bytes.Contains(c.text, m.bytes) && !isText(c.text) {
		return true
	}
	return m.field != nil && m.field.find(c) >= 0
}

func (m *matcher) containsHeader(h record.Header) bool {
	return m.text.in([]byte(h.Key)) || m.contains(&content{name: headersName, header: h.Key, stored: h.Value, text: h.Value})
}

// locate returns the index in c.text at which the first match ends, or 0.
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
