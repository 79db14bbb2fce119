package search

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// A field is a query such as customer.id=42. Its path may begin at any depth, and passes through arrays with or without an index.
type field struct {
	path   []byte // folded, with a dot after each name
	starts []int  // the index in path of each name, and the length of path
	value  *needle
	bytes  []byte // the value as hexadecimal digits; nil: it has other characters
	name   []byte // scratch memory
}

// A depths has bit n set if the last n names that lead to a JSON value are the first n names of the path. Bit 0 is always set.
type depths uint64

// parseField parses name=value, and "name": value as it is copied from formatted JSON. It returns nil for other text.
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
	f := &field{path: appendFolded(nil, []byte(name+".")), starts: []int{0}, value: newNeedle(value)}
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

// enter returns the depths of the member with a name. The name may itself contain dots.
func (f *field) enter(at depths, name []byte) depths {
	next := depths(1)
	if len(name) > 4*len(f.path) {
		return next
	}
	f.name = append(appendFolded(f.name[:0], name), '.')
	for ; at != 0; at &= at - 1 {
		if start := f.starts[bits.TrailingZeros64(uint64(at))]; bytes.HasPrefix(f.path[start:], f.name) {
			next |= 1 << slices.Index(f.starts, start+len(f.name))
		}
	}
	return next
}

func (f *field) reached(at depths) bool { return at>>(len(f.starts)-1) != 0 }

// find returns the index in c.text at which the field's value ends, or -1 if c has no such field.
func (f *field) find(c *content) int {
	at := f.enter(1, []byte(c.name))
	if c.name == headersName {
		at = f.enter(at|f.enter(1, []byte("header")), []byte(c.header))
	}
	if f.reached(at) && f.isWhole(c) {
		return len(c.text)
	}
	if !f.value.in(c.text) {
		return -1
	}
	return f.findInJSON(c.text, at, c.format == "avro", maxNesting)
}

// isWhole reports whether all of the content is the field's value.
func (f *field) isWhole(c *content) bool {
	if c.stored == nil {
		return f.value.equals([]byte("null"))
	}
	return f.value.equals(c.text) || f.bytes != nil && bytes.Equal(c.text, f.bytes) && !isText(c.text)
}

// mayBeIn reports whether a record without escapes and schemas can have the field's value.
func (f *field) mayBeIn(encoded []byte) bool {
	return string(f.value.folded) == "null" || f.value.inPlain(encoded) || f.bytes != nil && bytes.Contains(encoded, f.bytes)
}

func (f *field) findInJSON(text []byte, at depths, avro bool, nesting int) int {
	trimmed := trimStart(text)
	if nesting == 0 || !startsLikeJSON(trimmed) || !json.Valid(trimmed) {
		return -1
	}
	w := walker{field: f, rest: trimmed, avro: avro, nesting: nesting}
	if !w.walk(at) {
		return -1
	}
	return len(text) - len(w.rest)
}

// A walker looks for a field in valid JSON, without building its values.
type walker struct {
	*field
	rest    []byte
	avro    bool
	nesting int
}

// next skips white space and separators, and returns the first byte of the next token.
func (w *walker) next() byte {
	for w.rest[0] <= ' ' || w.rest[0] == ',' || w.rest[0] == ':' {
		w.rest = w.rest[1:]
	}
	return w.rest[0]
}

// walk consumes one value, and reports whether it contains the field. If so, it stops after the field's value.
func (w *walker) walk(at depths) bool {
	switch w.next() {
	case '{':
		return w.walkObject(at)
	case '[':
		return w.walkArray(at)
	case '"':
		text := w.readString()
		return w.reached(at) && w.value.equals(text) || w.findInJSON(text, at, false, w.nesting-1) >= 0
	}
	size := bytes.IndexAny(w.rest, ",]}"+jsonSpace) // a number, true, false or null, which is always inside an object or array
	literal := w.rest[:size]
	w.rest = w.rest[size:]
	return w.reached(at) && w.value.equals(literal)
}

func (w *walker) walkObject(at depths) bool {
	for w.rest = w.rest[1:]; w.next() != '}'; {
		name := w.readString()
		inner := w.enter(at, name)
		if w.avro && isAvroType(name) {
			inner |= at
		}
		if w.walk(inner) {
			return true
		}
	}
	w.rest = w.rest[1:]
	return false
}

func (w *walker) walkArray(at depths) bool {
	var digits [20]byte
	w.rest = w.rest[1:]
	for i := int64(0); w.next() != ']'; i++ {
		if w.walk(at | w.enter(at, strconv.AppendInt(digits[:0], i, 10))) {
			return true
		}
	}
	w.rest = w.rest[1:]
	return false
}

func (w *walker) readString() []byte {
	end, escaped := 1, false
	for ; w.rest[end] != '"'; end++ {
		if w.rest[end] == '\\' {
			escaped = true
			end++
		}
	}
	text := w.rest[1:end]
	w.rest = w.rest[end+1:]
	if escaped {
		return appendUnescaped(nil, text)
	}
	return text
}

// isAvroType reports whether a name looks like the branch of a union, as in {"long": 5}. A path may leave these out.
func isAvroType(name []byte) bool {
	switch string(name) {
	case "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map":
		return true
	}
	return bytes.ContainsRune(name, '.') || len(name) > 0 && name[0]-'A' < 26
}
