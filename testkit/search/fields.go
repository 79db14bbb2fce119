package search

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// A field is a query such as customer.id=42. Its path may begin at any depth, and passes through arrays with or without an index.
type field struct {
	path    []byte // folded, with a dot after each name
	starts  []int  // the index in path of each name, and the length of path
	value   *needle
	stem    *needle  // what every form of the value contains: the value, or a number without the zeros that end its fraction
	number  *float64 // nil if the value is not a number
	integer *integer
	bytes   []byte // the value decoded from hexadecimal; nil if it has other characters
	name    []byte // scratch memory

	described string // for people

	// protobuf is the same field with a path that ignores underscores, because order_id is decoded as orderId.
	protobuf           *field
	ignoresUnderscores bool
}

// A depths has bit n set if the last n names that lead to a JSON value are the first n names of the path. Bit 0 is always set.
type depths uint64

// parseField parses a search for a field's value, written as name=value, or as "name": value as it is copied from
// formatted JSON. It returns nil for other text.
func parseField(text string) *field {
	text = strings.TrimSpace(text)
	name, value, found := strings.Cut(text, "=")
	if quoted, rest, isJSON := strings.Cut(text, `":`); isJSON && strings.LastIndex(quoted, `"`) == 0 {
		name = quoted[1:]
		value = strings.TrimSuffix(rest, ",")
		found = true
	}
	name = strings.NewReplacer("[]", "", "[*]", "", "[", ".", "]", "").Replace(strings.Trim(strings.TrimSpace(name), `"`))
	name = strings.TrimPrefix(strings.TrimPrefix(name, "$."), ".")
	if !found || name == "" || strings.Count(name, ".") >= 63 {
		return nil
	}
	value = strings.TrimSpace(value)
	if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
		value = string(appendUnescaped(nil, []byte(value[1:n-1])))
	}
	f := newField(name, value)
	f.described = fmt.Sprintf("the field %q with the value %q", name, value)
	f.protobuf = newField(strings.ReplaceAll(name, "_", ""), value)
	f.protobuf.ignoresUnderscores = true
	return f
}

func newField(name, value string) *field {
	f := &field{path: appendFolded(nil, []byte(name+".")), starts: []int{0}, value: newNeedle(value)}
	f.stem, f.integer = f.value, parseInteger(value)
	if number, err := strconv.ParseFloat(value, 64); err == nil && json.Valid([]byte(value)) {
		f.number, f.stem = &number, newNeedle(string(trimFraction([]byte(value))))
	}
	if decoded, err := hex.DecodeString(value); err == nil && value != "" {
		f.bytes = decoded
	}
	for i, c := range f.path {
		if c == '.' {
			f.starts = append(f.starts, i+1)
		}
	}
	return f
}

// enter returns which prefixes of the searched field's path match after descending into the JSON member with the given
// name. at holds those that matched before; both are bit sets of prefix lengths. The name may itself contain dots.
func (f *field) enter(at depths, name []byte) depths {
	next := depths(1)
	if len(name) > 4*len(f.path) {
		return next
	}
	f.name = append(appendFolded(f.name[:0], name), '.')
	if f.ignoresUnderscores {
		f.name = slices.DeleteFunc(f.name, func(c byte) bool { return c == '_' })
	}
	for ; at != 0; at &= at - 1 {
		if start := f.starts[bits.TrailingZeros64(uint64(at))]; bytes.HasPrefix(f.path[start:], f.name) {
			next |= 1 << slices.Index(f.starts, start+len(f.name))
		}
	}
	return next
}

func (f *field) reached(at depths) bool { return at>>(len(f.starts)-1) != 0 }

// find looks in c, a record's key, value or header, for the searched field with the searched value. It returns the
// index in c.text at which that value ends, or -1 if there is no match.
func (f *field) find(c *content) int {
	if c.format == protobufFormat {
		f = f.protobuf
	}
	at := f.enter(1, []byte(c.name))
	if c.name == headersName {
		at = f.enter(at|f.enter(1, []byte("header")), []byte(c.header))
	}
	if f.reached(at) && f.isWhole(c) {
		return len(c.text)
	}
	mayHaveExponent := c.format != "" && f.number != nil
	if !f.stem.in(c.text) && !mayHaveExponent && !f.mayBeInPayload(c.payload()) {
		return -1
	}
	return f.findInJSON(c.text, at, c.format, maxNesting)
}

// isWhole reports whether c, a record's key, value or header, as a whole equals the searched value, as text, in
// hexadecimal or as a binary integer. A null c equals "null".
func (f *field) isWhole(c *content) bool {
	if c.stored == nil {
		return f.value.equals([]byte("null"))
	}
	return f.value.equals(c.text) || f.equalsHex(c.text) || f.integer.equals(c.stored)
}

func (f *field) equalsHex(data []byte) bool {
	return f.bytes != nil && bytes.Equal(data, f.bytes) && !isText(data)
}

// equalsNumber reports whether a JSON number literal equals the searched value. Numbers with an exponent are compared
// only if decoded is set, which means that the JSON was decoded with a schema. All others are compared by their digits,
// because a float64 cannot tell large ids apart.
func (f *field) equalsNumber(literal []byte, decoded bool) bool {
	switch {
	case f.number == nil:
		return false
	case !bytes.ContainsAny(literal, "eE") && !bytes.ContainsRune(f.value.folded, 'e'):
		return f.stem.equals(trimFraction(literal))
	case !decoded:
		return false
	}
	number, err := strconv.ParseFloat(string(literal), 64)
	return err == nil && number == *f.number
}

// trimFraction removes the trailing zeros of a number's fraction, and then a trailing decimal point.
func trimFraction(number []byte) []byte {
	if !bytes.ContainsRune(number, '.') || bytes.ContainsAny(number, "eE") {
		return number
	}
	return bytes.TrimSuffix(bytes.TrimRight(number, "0"), []byte("."))
}

// mayBeIn reports whether the encoded bytes of a record without escapes and schemas might contain the searched field
// value. It is a quick check that can give false positives.
func (f *field) mayBeIn(encoded []byte) bool {
	return string(f.value.folded) == "null" || f.stem.inPlain(encoded) || f.integer.mayBeIn(encoded) ||
		f.bytes != nil && bytes.Contains(encoded, f.bytes)
}

// mayBeInPayload reports whether a field of type bytes in the Avro or Protobuf data payload might contain the searched value.
func (f *field) mayBeInPayload(payload []byte) bool {
	return payload != nil && (f.stem.in(payload) || f.bytes != nil && bytes.Contains(payload, f.bytes))
}
