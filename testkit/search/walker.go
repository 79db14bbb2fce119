package search

import (
	"bytes"
	"encoding/base64"
	"strconv"
)

// maxDepth is how deep a walker follows objects and arrays. It treats deeper ones like separate documents.
const maxDepth = 1000

// findInJSON looks in text for the field f with the wanted value, and returns the index at which the value ends, or -1.
// The JSON may have other bytes around it, as in a line of a log, and there may be several documents. at tracks how
// much of the field's path is matched, format is that of the schema from which text was decoded, and nesting limits the
// levels of JSON encoded in strings.
func (f *field) findInJSON(text []byte, at depths, format string, nesting int) int {
	if nesting == 0 {
		return -1
	}
	w := walker{field: f, rest: trimStart(text), format: format, nesting: nesting}
	for first := startsLikeJSON(text) || format != ""; ; first = false {
		if !first {
			start := bytes.IndexByte(w.rest, '{')
			if start < 0 {
				return -1
			}
			w.rest = w.rest[start:]
		}
		if w.broken = false; w.walk(at) {
			return len(text) - len(w.rest)
		}
	}
}

// A walker looks for a field in JSON, without building its values. It accepts any word as a value, such as NaN.
type walker struct {
	*field
	rest    []byte
	format  string
	nesting int
	depth   int
	broken  bool // rest does not continue the document
}

// next skips white space and separators, and returns the first byte of the next token, or 0 at the end.
func (w *walker) next() byte {
	for ; len(w.rest) > 0; w.rest = w.rest[1:] {
		if c := w.rest[0]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
	return 0
}

// walk consumes one JSON value, and reports whether it contains the searched field with the wanted value. If so, it
// stops after that value. at tracks how much of the field's path is matched.
func (w *walker) walk(at depths) bool {
	switch c := w.next(); c {
	case '{', '[':
		if w.broken = w.depth == maxDepth; w.broken {
			return false
		}
		w.rest = w.rest[1:]
		w.depth++
		found := c == '{' && w.walkObject(at) || c == '[' && w.walkArray(at)
		w.depth--
		return found
	case '"':
		text := w.readString()
		return !w.broken && (w.inString(text, at) || w.inBytes(text, at))
	}
	size := bytes.IndexAny(w.rest, `,]}{["`+jsonSpace)
	if size < 0 && w.format != "" { // a schema of a single number
		size = len(w.rest)
	}
	if w.broken = size <= 0; w.broken { // at the end, a number may be cut
		return false
	}
	literal := w.rest[:size]
	w.rest = w.rest[size:]
	return w.reached(at) && (w.value.equals(literal) || w.equalsNumber(literal, w.format != ""))
}

func (w *walker) inString(text []byte, at depths) bool {
	return w.reached(at) && w.value.equals(text) || w.findInJSON(text, at, "", w.nesting-1) >= 0
}

// inBytes reports whether the JSON string text, interpreted as a field of type bytes, is or contains the field's value.
// Protobuf shows such a field as base64, and Avro with one character for each byte.
func (w *walker) inBytes(text []byte, at depths) bool {
	var data []byte
	switch w.format {
	case protobufFormat:
		var err error
		if data, err = base64.StdEncoding.AppendDecode(nil, text); err != nil {
			return false
		}
	case avroFormat:
		for _, r := range string(text) {
			if r > 0xff {
				return false
			}
			data = append(data, byte(r))
		}
	}
	return len(data) > 0 && (w.inString(data, at) || w.reached(at) && w.equalsHex(data))
}

// until consumes the closing byte end if it is next. It reports whether the walk through the object or array is over,
// because it has ended or is malformed.
func (w *walker) until(end byte) bool {
	if w.broken || w.next() != end {
		return w.broken
	}
	w.rest = w.rest[1:]
	return true
}

func (w *walker) walkObject(at depths) bool {
	for !w.until('}') {
		name := w.readString()
		if w.broken {
			break
		}
		inner := w.enter(at, name)
		if w.format == avroFormat && isAvroType(name) {
			inner |= at
		}
		if w.walk(inner) {
			return true
		}
	}
	return false
}

func (w *walker) walkArray(at depths) bool {
	var digits [20]byte
	for i := int64(0); !w.until(']'); i++ {
		if w.walk(at | w.enter(at, strconv.AppendInt(digits[:0], i, 10))) {
			return true
		}
	}
	return false
}

// readString consumes a JSON string and returns its unescaped content. If there is no complete string, it sets w.broken
// and returns nil.
func (w *walker) readString() []byte {
	if w.broken = w.next() != '"'; w.broken {
		return nil
	}
	end, escaped := 1, false
	for ; end < len(w.rest) && w.rest[end] != '"'; end++ {
		if w.rest[end] == '\\' {
			escaped = true
			end++
		}
	}
	if w.broken = end >= len(w.rest); w.broken {
		w.rest = nil
		return nil
	}
	text := w.rest[1:end]
	w.rest = w.rest[end+1:]
	if escaped {
		return appendUnescaped(nil, text)
	}
	return text
}

// isAvroType reports whether a JSON key looks like the type name of an Avro union branch, as in {"long": 5}. The field
// path of a query may leave such keys out.
func isAvroType(name []byte) bool {
	switch string(name) {
	case "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map":
		return true
	}
	return bytes.ContainsRune(name, '.') || len(name) > 0 && name[0]-'A' < 26
}
