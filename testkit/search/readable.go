package search

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// eachForm calls visit with each form of c until it returns false: c itself, its JSON with dates, and what is inside each
// layer of compression or UTF-16. A search compares all forms, and people are shown the last. It sets c.err if a layer
// cannot be read.
func (r *Run) eachForm(ctx context.Context, t *topic, c *content, dates bool, visit func(content) bool) {
	const maxLayers = 3
	form := *c
	if c.schemaHeader != nil && !visit(content{name: c.name, stored: c.stored, text: c.stored}) {
		return
	}
	for layer := 0; visit(form); layer++ {
		if form.withDates != nil && !bytes.Equal(form.withDates, form.text) {
			form.text, form.steps = form.withDates, append(form.steps, "dates")
			visit(form)
		}
		if form.format != "" || c.name == headersName || !isEncoded(form.stored) || ctx.Err() != nil {
			return
		}
		data, err := r.matcher.unpack(form.stored)
		if data != nil && layer == maxLayers {
			data, err = nil, errors.New("it is compressed too many times")
		}
		if c.err = cmp.Or(c.err, err); data == nil {
			return
		}
		steps := append(form.steps, cmp.Or(compressionOf(form.stored), "UTF-16"))
		form = r.contentOf(ctx, t, c.name, data, nil, dates)
		form.steps, c.err = steps, cmp.Or(c.err, form.err)
	}
}

// readable returns c as people read it. The result has no steps if that is c's own text. It sets c.err as eachForm does.
func (r *Run) readable(ctx context.Context, t *topic, c *content) (form content) {
	r.eachForm(ctx, t, c, true, func(next content) bool {
		form = next
		return true
	})
	step := ""
	switch {
	case r.showsAsInteger(c, &form):
		form = content{name: c.name, header: c.header, stored: c.stored, text: []byte(integerText(c.stored))}
		step = "int" + strconv.Itoa(8*len(c.stored))
	case c.err == nil && isLatin1(form.text):
		form.text, step = fromLatin1(form.text), "Latin-1"
	case form.format != avroFormat && isText(form.text): // Avro's escapes stand for bytes
		if plain := withoutEscapes(form.text); len(plain) != len(form.text) {
			form.text, step = plain, "escapes"
		}
	}
	if step != "" {
		form.steps = append(form.steps, step)
	}
	return form
}

// showsAsInteger reports whether c, whose last form is given, is shown as an integer. Four or eight bytes can also be a
// short text in Latin-1 or UTF-16; then the query decides, or else what is more common.
func (r *Run) showsAsInteger(c, form *content) bool {
	if c.format != "" || c.err != nil || integerText(c.stored) == "" {
		return false
	}
	for _, t := range r.matcher.terms {
		if t.integer.equals(c.stored) || t.field != nil && t.field.integer.equals(c.stored) {
			return true
		}
	}
	if len(form.steps) > 0 {
		return len(c.stored) == intSize && r.matcher.termsIn(form) == 0
	}
	return !isLatin1(c.stored)
}

// The sizes of the numbers from Kafka's IntegerSerializer and LongSerializer.
const intSize, longSize = 4, 8

// integerText returns four or eight bytes that are not text as a decimal number, and "" for other data.
func integerText(b []byte) string {
	switch {
	case len(b) == intSize && !isText(b):
		return strconv.Itoa(int(int32(binary.BigEndian.Uint32(b))))
	case len(b) == longSize && !isText(b):
		return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10)
	}
	return ""
}

// isLatin1 reports whether b looks like text in Latin-1: it is not UTF-8, has no control characters, and is mostly ASCII.
func isLatin1(b []byte) bool {
	isControl := func(c byte) bool { return unicode.IsControl(rune(c)) && c != '\t' && c != '\n' && c != '\r' }
	if utf8.Valid(b) || slices.ContainsFunc(b, isControl) {
		return false
	}
	others := 0
	for _, c := range b {
		others += int(c >> 7)
	}
	return 2*others < len(b)
}

func fromLatin1(b []byte) (text []byte) {
	for _, c := range b {
		text = utf8.AppendRune(text, rune(c))
	}
	return text
}

// withoutEscapes replaces the escapes of JSON that stand for visible characters, such as \u00fc and \/, also in JSON that
// is stored as a string. Quotes, backslashes and invisible characters keep theirs, so JSON stays valid.
func withoutEscapes(text []byte) []byte {
	isJSON := startsLikeJSON(text)
	if !bytes.Contains(text, []byte(`\u`)) && !(isJSON && bytes.Contains(text, []byte(`\/`))) {
		return text
	}
	out := make([]byte, 0, len(text))
	nested := false // whether the current string contains JSON
	for len(text) > 0 {
		if text[0] == '"' {
			nested = bytes.HasPrefix(bytes.TrimLeft(text[1:], "{[ "), []byte(`\"`)) && (text[1] == '{' || text[1] == '[')
		}
		size := 1
		if text[0] == '\\' && len(text) > 1 {
			var r rune
			r, size = unescapeIn(text, nested)
			if unicode.IsGraphic(r) && r != '"' && r != '\\' && (r != '/' || isJSON) {
				out, text = utf8.AppendRune(out, r), text[size:]
				continue
			}
		}
		out, text = append(out, text[:size]...), text[size:]
	}
	return out
}

// unescapeIn is like unescape. If nested is set, it also resolves an escape whose backslashes are doubled.
func unescapeIn(text []byte, nested bool) (r rune, size int) {
	const single, doubled = len(`\u0000`), len(`\\u0000`)
	if nested && bytes.HasPrefix(text, []byte(`\\\\`)) {
		return '\\', len(`\\\\`)
	}
	if nested && bytes.HasPrefix(text, []byte(`\\u`)) && len(text) >= doubled {
		units := text[1:doubled:doubled]
		if bytes.HasPrefix(text[doubled:], []byte(`\\u`)) { // perhaps the second half of a surrogate pair
			units = append(units, text[doubled+1:min(len(text), 2*doubled)]...)
		}
		if r, size = unescape(units); size >= single {
			return r, size / single * doubled
		}
	}
	return unescape(text)
}
