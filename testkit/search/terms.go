package search

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/oncelog/oncelog/internal/lazy"
)

// A term is a condition that one key, value or header can meet. Each of its forms is nil if it does not apply.
type term struct {
	text    *needle
	edges   *regexp.Regexp // finds the folded text if it must begin or end a word
	bytes   []byte         // the text decoded from hexadecimal, which is how binary data is shown
	integer *integer
	field   *field
}

// minHex is the minimum number of digits that are also searched as bytes. Fewer would match most binary data.
const minHex = 8

// textTerm returns the term for a whole query. A text such as a=b matches both as text and as a field, so base64 is found too.
func textTerm(text string) *term {
	t := &term{text: newNeedle(text), field: parseField(text), integer: parseInteger(text)}
	if decoded, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && 2*len(decoded) >= minHex {
		t.bytes = decoded
	}
	return t
}

// wordTerm returns the term in which white space around text stands for the edge of a word, or nil if there is no such
// space. So a pasted "order-1 " finds the key order-1, but not order-10.
func wordTerm(text string) *term {
	trimmed := strings.TrimSpace(text)
	if trimmed == text || trimmed == "" {
		return nil
	}
	pattern := regexp.QuoteMeta(string(appendFolded(nil, norm.NFC.Bytes([]byte(trimmed)))))
	if !strings.HasPrefix(text, trimmed) {
		pattern = `(?:^|[^\pL\pN])` + pattern
	}
	if !strings.HasSuffix(text, trimmed) {
		pattern += `(?:$|[^\pL\pN])`
	}
	edges, err := regexp.Compile(pattern)
	if err != nil {
		return nil // the text has megabytes, and is searched only as it was typed
	}
	t := textTerm(trimmed)
	t.edges = edges
	return t
}

// maxFields limits the field=value terms of a query.
const maxFields = 32

var (
	// firstField matches a name, = or ==, and the value if it has quotes.
	firstField = lazy.Regexp(`^("[^"=]+"|[^\s=]+)\s*==?(\s*"(?:[^"\\]|\\.)*"|\s*'[^']*')?`)
	// laterField matches the start of another term.
	laterField = lazy.Regexp(`\s+("[^"=]+"|[^\s=]+)\s*=`)
)

// fieldTerms returns the terms of a query such as `name=Ada King gift==true`, or nil if text has another form.
func fieldTerms(text string) (terms []*term) {
	for text = strings.TrimSpace(text); text != ""; {
		start := firstField().FindStringSubmatch(text)
		if start == nil || len(terms) == maxFields {
			return nil
		}
		rest := text[len(start[0]):]
		end := len(rest)
		if next := laterField().FindStringIndex(rest); next != nil {
			end = next[0]
		}
		f := parseField(start[1] + "=" + start[2] + rest[:end])
		if f == nil {
			return nil
		}
		terms = append(terms, &term{field: f})
		text = strings.TrimSpace(rest[end:])
	}
	return terms
}

// describeQuery returns how a query is read, in one or two sentences.
func describeQuery(text string) string {
	var fields []string
	for _, t := range fieldTerms(text) {
		fields = append(fields, t.field.described)
	}
	if f := parseField(text); f != nil && fields == nil {
		fields = []string{f.described}
	}
	reading := fmt.Sprintf("The query was read as the text %q.", text)
	if fields != nil {
		reading = fmt.Sprintf("The query was read as %s, or as text.", strings.Join(fields, " and "))
	}
	switch {
	case strings.ContainsAny(text, "<>") || strings.Contains(text, "!="):
		reading += " The only comparison is field=value."
	case strings.Contains(strings.ReplaceAll(text, "[*]", ""), "*"):
		reading += " There are no wildcards: a text without a field matches any part of a record."
	case fields == nil && strings.Contains(text, ":"):
		reading += " To compare a field, write field=value."
	}
	return reading
}

// mayBeIn reports whether the encoded bytes of a record without escapes and schemas might meet the term.
func (t *term) mayBeIn(encoded []byte) bool {
	return t.text != nil && t.text.inPlain(encoded) || t.integer.mayBeIn(encoded) ||
		t.bytes != nil && bytes.Contains(encoded, t.bytes) || t.field != nil && t.field.mayBeIn(encoded)
}

func (t *term) inText(text []byte) bool {
	if t.text == nil || !t.text.in(text) {
		return false
	}
	atEdges := func(text []byte) bool { return t.edges.Match(appendFolded(nil, norm.NFC.Bytes(text))) }
	return t.edges == nil || atEdges(text) || atEdges(appendUnescaped(nil, withoutEscapes(text)))
}

// in reports whether c meets the term.
func (t *term) in(c *content) bool {
	if t.inText(c.text) || t.integer.equals(c.stored) || t.bytes != nil && bytes.Contains(c.text, t.bytes) && !isText(c.text) {
		return true
	}
	if data := c.payload(); data != nil && (t.inText(data) || t.bytes != nil && bytes.Contains(data, t.bytes)) {
		return true
	}
	return c.name == headersName && t.inText([]byte(c.header)) || t.field != nil && t.field.find(c) >= 0
}

// locate returns the index in c.text at which the first match ends, or 0 if there is none.
func (t *term) locate(c *content) int {
	if t.field != nil {
		if end := t.field.find(c); end >= 0 {
			return end
		}
	}
	if at := bytes.Index(c.text, t.bytes); t.bytes != nil && at >= 0 {
		return at + len(t.bytes)
	}
	if t.text == nil {
		return 0
	}
	return t.text.end(c.text)
}
